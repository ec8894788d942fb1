/** Drives the member's logical clock: one tick per heartbeat interval. */
import type { Clock, Timer } from "../../env/clock.ts";

export class Ticker {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #tick: (nowMs: number) => void;
  #timer: Timer | null = null;
  #dueMs = 0;

  constructor(clock: Clock, intervalMs: number, tick: (nowMs: number) => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#tick = tick;
  }

  /** Starts ticking. The first tick fires synchronously. */
  start(): void {
    this.#dueMs = this.#clock.monotonicMs();
    this.#fire();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Fires one tick, however late the timer is. Missed ticks are skipped: a local pause is no sign that the leader has
   * failed.
   */
  #fire(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs + this.#intervalMs, nowMs + this.#intervalMs / 2);
    this.#timer = this.#clock.after(this.#dueMs - nowMs, () => this.#fire());
    this.#tick(nowMs);
  }
}
