/** A deadline that is extended while progress is being made. */

export interface ProgressDeadlineOptions {
  /** When the wait began, on the same clock as `nowMs`. */
  readonly startMs: number;
  /** The deadline expires after this long without progress. */
  readonly idleMs: number;
  /** Upper bound on the total wait, however much progress is made. */
  readonly maxMs: number;
  /** A longer gap between observations shows that the host stood still, and counts as progress. Default: none does. */
  readonly gapMaxMs?: number;
}

/** Distinguishes slow from stuck, so that a busy host does not cause false timeouts. */
export class ProgressDeadline {
  readonly #options: ProgressDeadlineOptions;
  #untilMs: number;
  #observedMs: number;
  #reached: number | null = null;

  constructor(options: ProgressDeadlineOptions) {
    this.#options = options;
    this.#observedMs = options.startMs;
    this.#untilMs = options.startMs + options.idleMs;
  }

  /** Records a progress counter. A new maximum extends the deadline; the first call sets the baseline. */
  observe(reached: number, nowMs: number): void {
    const { startMs, idleMs, maxMs, gapMaxMs = Number.POSITIVE_INFINITY } = this.#options;
    const hasAdvanced = this.#reached !== null && reached > this.#reached;
    if (hasAdvanced || nowMs - this.#observedMs > gapMaxMs) this.#untilMs = Math.min(nowMs + idleMs, startMs + maxMs);
    this.#observedMs = nowMs;
    this.#reached = Math.max(reached, this.#reached ?? 0);
  }

  /** When the deadline expires, unless there is more progress. */
  get untilMs(): number {
    return this.#untilMs;
  }

  isExpired(nowMs: number): boolean {
    return nowMs > this.#untilMs;
  }
}
