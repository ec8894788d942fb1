/** Rate-limits HTTP/2 frames that a peer could abuse for denial of service. */
import type { Clock } from "../env/clock.ts";

/**
 * A token bucket for frames that are cheap to send but cost the receiver work (PING, SETTINGS, RST_STREAM, empty
 * frames). Exceeding `burst` and `perSecond` is treated as an attack (RFC 9113, section 10.5).
 */
export class FloodGuard {
  readonly #clock: Clock;
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #refilledAtMs: number;

  constructor(clock: Clock, burst: number, perSecond: number) {
    this.#clock = clock;
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#refilledAtMs = clock.monotonicMs();
  }

  /** Adds one token for each useful frame (DATA), up to the burst size. */
  earn(frames: number): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + frames);
  }

  /** Takes one token. Returns false if the limit is exceeded. */
  allow(): boolean {
    if (this.#tokens < 1) {
      const nowMs = this.#clock.monotonicMs();
      this.#tokens = Math.min(this.#burst, this.#tokens + ((nowMs - this.#refilledAtMs) / 1_000) * this.#perSecond);
      this.#refilledAtMs = nowMs;
      if (this.#tokens < 1) return false;
    }
    this.#tokens--;
    return true;
  }
}
