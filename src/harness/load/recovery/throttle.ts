/** Keeps the recovery probe from overloading the cluster, whose timeouts would then be the probe's own doing. */
import type { Clock } from "../../../env/clock.ts";
import type { Pauses } from "../pause.ts";

const IN_FLIGHT_MIN = 8;
const IN_FLIGHT_MAX = 96;
/** An attempt that takes less than this share of a request's deadline shows that the cluster has capacity to spare. */
const QUICK_SHARE = 1 / 4;
/** How long requests are paced after a sign of overload. */
const PACED_MS = 5000;
/** A plan with hardly any load says nothing about the cluster's capacity. */
const PER_SECOND_MIN = 50;

export interface ThrottleSettings {
  /** The successful requests per second during the load. */
  readonly servedPerSecond: number;
  /** Whether requests are always paced, and not only after a sign of overload. */
  readonly isPaced: boolean;
  /** The most requests per second, which also paces them always. Default: no limit. */
  readonly maxRate?: number | undefined;
  readonly deadlineMs: number;
}

/**
 * Limits the attempts in flight, like TCP's congestion window. The limit starts at the number that the cluster can
 * answer quickly at the rate that it served before, and grows only while attempts are quick. A fixed pace at that rate
 * would make the probe of a light plan last minutes.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #pauses: Pauses;
  readonly #quickMs: number;
  readonly #intervalMs: number;
  readonly #waiting: (() => void)[] = [];
  #limit: number;
  #inFlight = 0;
  #pacedUntilMs: number;
  #nextRequestMs = 0;

  constructor({ servedPerSecond, isPaced, maxRate, deadlineMs }: ThrottleSettings, clock: Clock, pauses: Pauses) {
    this.#clock = clock;
    this.#pauses = pauses;
    this.#quickMs = deadlineMs * QUICK_SHARE;
    this.#intervalMs = 1000 / Math.min(maxRate ?? Infinity, Math.max(servedPerSecond, PER_SECOND_MIN));
    this.#limit = Math.max(IN_FLIGHT_MIN, Math.floor((servedPerSecond * this.#quickMs) / 1000));
    this.#pacedUntilMs = isPaced || maxRate !== undefined ? Number.POSITIVE_INFINITY : 0;
  }

  /** Runs `attempt` once the limit allows it, in order of arrival. */
  async run(attempt: () => Promise<void>): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
      this.#admit();
    });
    const startMs = this.#clock.monotonicMs();
    try {
      await attempt();
    } finally {
      const endMs = this.#clock.monotonicMs();
      if (endMs - startMs < this.#quickMs && endMs >= this.#pacedUntilMs) this.#limit++;
      this.#inFlight--;
      this.#admit();
    }
  }

  /** Resolves when the next request may be sent. */
  async pace(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#pacedUntilMs) return;
    const dueMs = Math.max(nowMs, this.#nextRequestMs);
    this.#nextRequestMs = dueMs + this.#intervalMs;
    if (dueMs > nowMs) await this.#pauses.wait(dueMs - nowMs);
  }

  /** Falls back to the lowest limit and to the load's rate, after a timeout or backpressure. */
  backOff(): void {
    this.#limit = IN_FLIGHT_MIN;
    this.#pacedUntilMs = Math.max(this.#pacedUntilMs, this.#clock.monotonicMs() + PACED_MS);
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#inFlight < Math.min(this.#limit, IN_FLIGHT_MAX)) {
      this.#inFlight++;
      this.#waiting.shift()?.();
    }
  }
}
