/** Polling on an injected clock. */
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
