/** A deadline that is extended while progress is being made. */

export interface PatienceOptions {
  /** When the wait began, on the same clock as `nowMs`. */
  readonly startMs: number;
  /** The deadline expires after this long without progress. */
  readonly idleMs: number;
  /** Upper bound on the total wait, however much progress is made. */
  readonly mostMs: number;
}

/** Distinguishes slow from stuck, so that a busy host does not cause false timeouts. */
export class Patience {
  readonly #options: PatienceOptions;
  #untilMs: number;
  #reached: number | null = null;

  constructor(options: PatienceOptions) {
    this.#options = options;
    this.#untilMs = options.startMs + options.idleMs;
  }

  /** Records a progress counter. Only a new maximum extends the deadline; the first call sets the baseline. */
  sees(reached: number, nowMs: number): void {
    const { startMs, idleMs, mostMs } = this.#options;
    if (this.#reached !== null && reached > this.#reached) this.#untilMs = Math.min(nowMs + idleMs, startMs + mostMs);
    this.#reached = Math.max(reached, this.#reached ?? 0);
  }

  isOver(nowMs: number): boolean {
    return nowMs > this.#untilMs;
  }
}
