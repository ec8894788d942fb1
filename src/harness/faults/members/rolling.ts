/** Restarts members one at a time, and waits for a restarted member to serve. */
import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { isMember } from "../../cluster/cluster.ts";
import { type FaultContext, UnverifiedError } from "../fault.ts";
import { isHeld } from "../holds.ts";
import { markStuck, SERVES_TIMEOUT_MS } from "../stuck-members.ts";
import { keepDown } from "./down.ts";
import { requireMembers } from "./lost.ts";

/** Timeout for a restarted member to serve a linearizable read. It may have a large store to open. */
const RESTART_TIMEOUT_MS = 60_000;

/** One member's restart. */
export interface Restart {
  readonly member: string;
  /** Runs while the member is down. */
  readonly between?: () => Promise<void>;
  /** Runs once the member serves again, before the next restart. */
  readonly after?: () => Promise<void>;
}

/**
 * Restarts members one by one, spread evenly over `durationMs`; each restart waits until the previous member serves.
 * After `ended` aborts, the remaining restarts follow without a pause; after an interrupt they are skipped. Resolves
 * with the longest downtime of a member in nanoseconds. Rejects if a member does not come back.
 */
export async function rollingRestart(
  turns: readonly Restart[],
  context: Pick<FaultContext, "cluster" | "durationMs" | "interrupted" | "undo" | "recordStanding">,
  ended: AbortSignal,
): Promise<number> {
  const { cluster, durationMs, interrupted } = context;
  const beganMs = performance.now();
  let longestMs = 0;
  for (const [i, { member, between, after }] of turns.entries()) {
    const dueMs = beganMs + (i * durationMs) / turns.length;
    await delay(Math.max(0, dueMs - performance.now()), undefined, { signal: ended }).catch(() => undefined);
    if (interrupted.aborted) break;
    const downMs = performance.now();
    await restartAfter(member, () => cluster.terminate(member).then(between), context);
    longestMs = Math.max(longestMs, performance.now() - downMs);
    if (!interrupted.aborted && isMember(cluster, member)) await after?.();
  }
  return Math.round(longestMs * 1e6);
}

/** Starts the member again once `end` has ended its process, and waits as `waitUntilServing` does. */
export async function restartAfter(
  member: string,
  end: () => Promise<void>,
  context: Pick<FaultContext, "cluster" | "interrupted" | "undo" | "recordStanding">,
): Promise<void> {
  const { cluster, undo, recordStanding } = context;
  const start = await keepDown(cluster, [member]);
  undo(start);
  if (isMember(cluster, member)) recordStanding(member, "changing");
  await end();
  await start();
  await waitUntilServing(member, context);
}

/**
 * Resolves when the member serves, has left the cluster, or the run is interrupted. Rejects if it is lost or on
 * timeout. The timeout restarts while another fault holds the member down.
 */
export async function waitUntilServing(
  member: string,
  { cluster, interrupted, recordStanding }: Pick<FaultContext, "cluster" | "interrupted" | "recordStanding">,
): Promise<void> {
  const beganMs = performance.now();
  let startedMs = beganMs;
  const isBack = async (): Promise<boolean> => {
    if (await cluster.servesLinearizable(member, SERVES_TIMEOUT_MS)) {
      recordStanding(member, "voting");
      return true;
    }
    if (interrupted.aborted || !isMember(cluster, member)) return true;
    requireMembers(cluster, [member]);
    if (isHeld(cluster, member, "down")) startedMs = performance.now();
    if (startedMs > beganMs + RESTART_TIMEOUT_MS) throw new Error(`another fault keeps ${member} down`);
    if (performance.now() > startedMs + RESTART_TIMEOUT_MS) {
      markStuck(cluster, member);
      throw new UnverifiedError(
        "restart-timeout",
        `${member} does not serve ${RESTART_TIMEOUT_MS / 1000} s after its restart`,
      );
    }
    return false;
  };
  await pollUntil(isBack, { clock: nodeClock, intervalMs: 50 });
}
