/** Server-side enforcement of gRPC's keepalive policy. */
import type { Clock } from "../env/clock.ts";

/** Minimum PING interval on a connection without calls: two hours, as in grpc-go. */
const IDLE_MIN_MS = 2 * 3_600_000;
const STRIKES_MAX = 2;

/** Limits how often a client may send keepalive PINGs (gRPC proposal A8). The third strike closes the connection. */
export class PingPolicy {
  readonly #clock: Clock;
  readonly #minMs: number;
  #lastMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;

  constructor(clock: Clock, minMs: number) {
    this.#clock = clock;
    this.#minMs = minMs;
  }

  /**
   * Returns false if the connection must be closed. `hasSent` means that we sent DATA since the last PING, which resets
   * the strikes.
   */
  allow(hasSent: boolean, hasCalls: boolean): boolean {
    const nowMs = this.#clock.monotonicMs();
    const isTooSoon = nowMs - this.#lastMs < (hasCalls ? this.#minMs : IDLE_MIN_MS);
    this.#lastMs = nowMs;
    if (hasSent) this.#strikes = 0;
    else if (isTooSoon) this.#strikes++;
    return this.#strikes <= STRIKES_MAX;
  }
}
