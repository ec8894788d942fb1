import { setTimeout as delay } from "node:timers/promises";
import type { FaultContext } from "./fault.ts";

/** For a member to come back after a restart and confirm a read: it may have a large store to open. */
const BACK_LIMIT_MS = 60_000;
const SERVES_LIMIT_MS = 1000;
const POLL_MS = 50;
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
  { cluster, durationMs, interrupted }: Pick<FaultContext, "cluster" | "durationMs" | "interrupted">,
  ended: AbortSignal,
): Promise<number> {
  const beganMs = performance.now();
  let longestMs = 0;
  for (const [i, { member, between, after }] of turns.entries()) {
    const dueMs = beganMs + (i * durationMs) / turns.length;
    await delay(Math.max(0, dueMs - performance.now()), undefined, { signal: ended }).catch(() => undefined);
    if (interrupted.aborted) break;
    const downMs = performance.now();
    await cluster.terminate(member);
    await between?.();
    await cluster.restart(member);
    await comeBack(member, { cluster, interrupted });
    longestMs = Math.max(longestMs, performance.now() - downMs);
    if (!interrupted.aborted) await after?.();
  }
  return Math.round(longestMs * 1e6);
}

/** Those that are down in the middle of their restart. */
export async function startAll(cluster: FaultContext["cluster"]): Promise<void> {
  const down = cluster.members.filter(({ pid }) => pid === null);
  await Promise.all(down.map(({ name }) => cluster.restart(name)));
}

/** Resolves when it serves, or the run has been interrupted. Rejects when it ends, or takes too long. */
export async function comeBack(
  member: string,
  { cluster, interrupted }: Pick<FaultContext, "cluster" | "interrupted">,
): Promise<void> {
  const untilMs = performance.now() + BACK_LIMIT_MS;
  while (!(await cluster.servesLinearizable(member, SERVES_LIMIT_MS))) {
    if (interrupted.aborted) return;
    const { pid = null } = cluster.members.find(({ name }) => name === member) ?? {};
    if (pid === null) throw new Error(`${member} ended when it was started again`);
    if (performance.now() > untilMs) throw new Error(`${member} ${NOT_BACK}`);
    await delay(POLL_MS);
  }
}

/** Whether a fault is unproven because `comeBack` waited in vain for a member that runs. */
export function saysNotBack(reason: string): boolean {
  return reason.endsWith(NOT_BACK);
}
