export interface PatienceOptions {
  /** Milliseconds, as all times here. */
  readonly startMs: number;
  /** So long without any progress ends the waiting. */
  readonly idleMs: number;
  /** So long altogether. */
  readonly mostMs: number;
}

/** Waits longer for who still gets on: on a busy machine late is not lost. */
export class Patience {
  readonly #options: PatienceOptions;
  #untilMs: number;
  #reached: number | null = null;

  constructor(options: PatienceOptions) {
    this.#options = options;
    this.#untilMs = options.startMs + options.idleMs;
  }

  /** How far the slowest is: only more than ever before is progress. */
  sees(reached: number, nowMs: number): void {
    const { startMs, idleMs, mostMs } = this.#options;
    if (this.#reached !== null && reached > this.#reached) this.#untilMs = Math.min(nowMs + idleMs, startMs + mostMs);
    this.#reached = Math.max(reached, this.#reached ?? 0);
  }

  isOver(nowMs: number): boolean {
    return nowMs > this.#untilMs;
  }
}
