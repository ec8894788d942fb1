/** Polling on an injected clock. */
import { ProgressDeadline } from "../base/progress-deadline.ts";
import type { Clock } from "./clock.ts";

export interface PollOptions {
  readonly clock: Clock;
  /** The pause between the end of one attempt and the start of the next. */
  readonly intervalMs: number;
  /** Timeout for the whole polling. Default: none. An attempt in progress is never interrupted. */
  readonly timeoutMs?: number;
  /** Ends the current pause and, after one more attempt, the polling. */
  readonly signal?: AbortSignal | undefined;
}

type Pending = false | null | undefined;

/**
 * Calls `attempt` until it returns something other than false, null or undefined, and resolves with that. Resolves with
 * null on timeout or abort. There is always at least one attempt, and one follows every pause, so a stalled process
 * does not time out on a condition that has long been true. Rejects if `attempt` does.
 */
export async function pollUntil<T>(
  attempt: () => T | Pending | Promise<T | Pending>,
  { clock, intervalMs, timeoutMs = Number.POSITIVE_INFINITY, signal }: PollOptions,
): Promise<T | null> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const result = await attempt();
    if (result !== false && result !== null && result !== undefined) return result;
    if (signal?.aborted === true || clock.monotonicMs() >= deadlineMs) return null;
    await pause(clock, intervalMs, signal);
  }
}

/**
 * Polls until `remaining` is 0, and resolves with whether it is. It gives up on abort, or once that count has not
 * reached a new minimum for `timeoutMs`, so many slow steps take as long as they need.
 */
export async function pollUntilNone(
  remaining: () => number,
  { timeoutMs, ...polling }: PollOptions & { readonly timeoutMs: number },
): Promise<boolean> {
  const { clock } = polling;
  const first = remaining();
  const maxMs = timeoutMs * (1 + first);
  // Starting thousands of steps can keep this thread from seeing that any of them has ended.
  const deadline = new ProgressDeadline({
    startMs: clock.monotonicMs(),
    idleMs: timeoutMs,
    maxMs,
    gapMaxMs: timeoutMs,
  });
  const isOver = (): boolean => {
    const left = remaining();
    deadline.observe(first - left, clock.monotonicMs());
    return left === 0 || deadline.isExpired(clock.monotonicMs());
  };
  await pollUntil(isOver, polling);
  return remaining() === 0;
}

/** Resolves after `ms` milliseconds, or when `signal` aborts during them. */
export function pause(clock: Clock, ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.after(ms, end);
    signal?.addEventListener("abort", end);
  });
}
