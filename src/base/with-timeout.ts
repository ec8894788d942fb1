/** Adds a timeout to an abort signal. */

/** A signal that aborts with `signal`, or with a `TimeoutError` after `timeoutMs`. It keeps no process alive. */
export function withTimeout(signal: AbortSignal, timeoutMs: number): AbortSignal {
  const timeout = AbortSignal.timeout(timeoutMs);
  // Node 20 garbage-collects a timeout signal that only `AbortSignal.any` refers to, and it then never fires.
  timeout.addEventListener("abort", () => {});
  return AbortSignal.any([signal, timeout]);
}
