import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { isMember } from "../../cluster/cluster.ts";
import type { FaultContext } from "../fault.ts";
import { isHeld } from "../holds.ts";
import { keepDown } from "./down.ts";

/** For a member to come back after a restart and confirm a read: it may have a large store to open. */
const BACK_LIMIT_MS = 60_000;
const SERVES_LIMIT_MS = 1000;
const NOT_BACK = `does not serve ${BACK_LIMIT_MS / 1000} s after its restart`;

/** One member's restart. */
export interface Turn {
  readonly member: string;
  /** Done while it is down. */
  readonly between?: () => Promise<void>;
  /** Done once it serves again, before the next one's turn. */
  readonly after?: () => Promise<void>;
}

/**
 * Restarts members one by one, evenly over `durationMs`, as operators do: the next one's turn comes when the one before serves again. When
 * the fault's time is over the rest follow without a pause; an interrupted run lets them be. Resolves with the longest time in which one
 * did not serve, in nanoseconds; rejects when a member does not come back.
 */
export async function restartInTurn(
  turns: readonly Turn[],
  { cluster, durationMs, interrupted, undo }: Pick<FaultContext, "cluster" | "durationMs" | "interrupted" | "undo">,
  ended: AbortSignal,
): Promise<number> {
  const beganMs = performance.now();
  let longestMs = 0;
  for (const [i, { member, between, after }] of turns.entries()) {
    const dueMs = beganMs + (i * durationMs) / turns.length;
    await delay(Math.max(0, dueMs - performance.now()), undefined, { signal: ended }).catch(() => undefined);
    if (interrupted.aborted) break;
    const downMs = performance.now();
    const start = await keepDown(cluster, [member]);
    undo(start);
    await cluster.terminate(member);
    await between?.();
    await start();
    await comeBack(member, { cluster, interrupted });
    longestMs = Math.max(longestMs, performance.now() - downMs);
    if (!interrupted.aborted && isMember(cluster, member)) await after?.();
  }
  return Math.round(longestMs * 1e6);
}

/**
 * Resolves when it serves, has left the cluster, or the run has been interrupted. Rejects when it crashes, or takes too long. Its
 * time begins anew when another fault has kept it down.
 */
export async function comeBack(
  member: string,
  { cluster, interrupted }: Pick<FaultContext, "cluster" | "interrupted">,
): Promise<void> {
  const beganMs = performance.now();
  let startedMs = beganMs;
  const isBack = async (): Promise<boolean> => {
    if (await cluster.servesLinearizable(member, SERVES_LIMIT_MS)) return true;
    if (interrupted.aborted || !isMember(cluster, member)) return true;
    if (isHeld(cluster, member, "down")) startedMs = performance.now();
    else if (cluster.members.some(({ name, hasCrashed }) => name === member && hasCrashed))
      throw new Error(`${member} ended when it was started again`);
    if (startedMs > beganMs + BACK_LIMIT_MS) throw new Error(`another fault keeps ${member} down`);
    if (performance.now() > startedMs + BACK_LIMIT_MS) throw new Error(`${member} ${NOT_BACK}`);
    return false;
  };
  await pollUntil(isBack, { clock: nodeClock, intervalMs: 50 });
}

/** Whether a fault is unproven because `comeBack` waited in vain for a member that runs. */
export function saysNotBack(reason: string): boolean {
  return reason.endsWith(NOT_BACK);
}
