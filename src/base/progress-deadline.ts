/** A deadline that is extended while progress is being made. */

export interface ProgressDeadlineOptions {
  /** When the wait began, on the same clock as `nowMs`. */
  readonly startMs: number;
  /** The deadline expires after this long without progress. */
  readonly idleMs: number;
  /** Upper bound on the total wait, however much progress is made. */
  readonly maxMs: number;
}

/** Distinguishes slow from stuck, so that a busy host does not cause false timeouts. */
export class ProgressDeadline {
  readonly #options: ProgressDeadlineOptions;
  #untilMs: number;
  #reached: number | null = null;

  constructor(options: ProgressDeadlineOptions) {
    this.#options = options;
    this.#untilMs = options.startMs + options.idleMs;
  }

  /** Records a progress counter. Only a new maximum extends the deadline; the first call sets the baseline. */
  observe(reached: number, nowMs: number): void {
    const { startMs, idleMs, maxMs } = this.#options;
    if (this.#reached !== null && reached > this.#reached) this.#untilMs = Math.min(nowMs + idleMs, startMs + maxMs);
    this.#reached = Math.max(reached, this.#reached ?? 0);
  }

  isExpired(nowMs: number): boolean {
    return nowMs > this.#untilMs;
  }
}
