/** The one policy for transient errors, which every request, exec and log stream is under. */
import { randomInt } from "node:crypto";
import pRetry from "p-retry";
import type { Clock } from "../../../../env/clock.ts";
import { pause } from "../../../../env/poll.ts";
import { isTransient, KubernetesError } from "../error.ts";

const FIRST_BACKOFF_MS = 100;
const BACKOFF_MAX_MS = 5000;
/** Shorter outages are not worth a line of progress. */
const QUIET_MS = 2000;

interface RetryOptions {
  readonly clock: Clock;
  /** How long after the first failure an attempt may still begin, in milliseconds. With 0 there is one attempt. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Gets the cause, once, if the failures last for more than a moment. */
  readonly onOutage: (cause: string) => void;
}

/**
 * Repeats `attempt` while it fails with a transient `KubernetesError`, with exponential backoff and jitter. The timeout
 * counts from the first failure, because an attempt may be a long transfer or wait for a login. Rejects with the
 * signal's reason or with the last error, which is then no longer transient, so nested retries do not multiply.
 */
export async function withRetries<T>(attempt: () => Promise<T>, options: RetryOptions): Promise<T> {
  const { clock, timeoutMs, signal, onOutage } = options;
  let firstFailureMs: number | undefined;
  let isReported = false;
  signal?.throwIfAborted();
  // p-retry does not get the signal, because it would discard the result of an attempt that succeeds after an abort.
  return await pRetry(attempt, {
    retries: Number.POSITIVE_INFINITY,
    // The pause is taken below, because p-retry's own cannot follow a Retry-After.
    minTimeout: 0,
    async onFailedAttempt({ error, attemptNumber: attempts }) {
      signal?.throwIfAborted();
      if (!isTransient(error)) throw error;
      firstFailureMs ??= clock.monotonicMs();
      const failingMs = clock.monotonicMs() - firstFailureMs;
      if (failingMs >= timeoutMs) {
        const effort = attempts === 1 ? "" : ` (${attempts} attempts in ${Math.round(failingMs / 1000)} s)`;
        throw new KubernetesError(error.message + effort, { status: error.status, reason: error.reason });
      }
      if (failingMs >= QUIET_MS && !isReported) onOutage(error.message);
      isReported = failingMs >= QUIET_MS;
      const backoffMs = Math.min(FIRST_BACKOFF_MS * 2 ** (attempts - 1), BACKOFF_MAX_MS);
      const waitMs = Math.max(randomInt(backoffMs / 2, backoffMs + 1), error.retryAfterMs);
      await pause(clock, Math.min(waitMs, timeoutMs - failingMs), signal);
      signal?.throwIfAborted();
    },
  });
}
