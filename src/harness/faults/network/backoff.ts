/**
 * Bounds how long TCP stays silent after its packets were dropped. It doubles the interval between retransmissions, so
 * the next one may be as far away as the first one is in the past.
 */
import { assert } from "../../../base/assert.ts";

/** Linux's TCP_RTO_MAX. */
const SILENCE_MAX_MS = 120_000;

/** The backoff of one link. A drop that begins during the silence after another one continues that one's backoff. */
export class Backoff {
  #sinceMs = 0;
  #silentUntilMs = Number.NEGATIVE_INFINITY;
  #drops = 0;

  dropBegan(nowMs: number): void {
    if (this.#drops === 0 && nowMs > this.#silentUntilMs) this.#sinceMs = nowMs;
    this.#drops++;
  }

  /** Returns how long the link may stay silent from now on. */
  dropEnded(nowMs: number): number {
    assert(this.#drops > 0, "a drop ends after it has begun");
    this.#drops--;
    const silenceMs = Math.min(nowMs - this.#sinceMs, SILENCE_MAX_MS);
    this.#silentUntilMs = nowMs + silenceMs;
    return silenceMs;
  }
}
