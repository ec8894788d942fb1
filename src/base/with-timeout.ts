/** Adds a timeout to an abort signal. */

/** A signal that aborts with `signal`, or with a `TimeoutError` after `timeoutMs`. It keeps no process alive. */
export function withTimeout(signal: AbortSignal, timeoutMs: number): AbortSignal {
  return AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
}
