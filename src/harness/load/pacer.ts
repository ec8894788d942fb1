/** Limits the rate of a closed loop that must send a fixed set of requests, such as a preload. */

/** Timers fire late, so a loop may make up for this much time. Otherwise it could not exceed 1,000 a second. */
const CREDIT_MS = 2;

export class Pacer {
  readonly intervalMs: number;
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(perSecond: number) {
    this.intervalMs = 1000 / perSecond;
  }

  /** Returns 0 and counts a request if one may start at `nowMs`. Otherwise returns the time until one may. */
  take(nowMs: number): number {
    if (nowMs < this.#dueMs) return this.#dueMs - nowMs;
    this.#dueMs = Math.max(this.#dueMs, nowMs - CREDIT_MS) + this.intervalMs;
    return 0;
  }
}
