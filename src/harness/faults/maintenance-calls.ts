/** Records when a fault has maintenance calls under way, since it explains only the requests that overlap them. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { RunEvent } from "../model/events.ts";

/** Calls that follow each other within this time form one period, because a fault may make hundreds per second. */
const JOIN_MS = 1000;
/** After this many periods, the last one lasts until the fault ends, so that a run of days has room for its events. */
const PERIODS_MAX = 20_000;

interface MaintenanceCallsOptions {
  readonly fault: string;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
}

/** Holds a timer until `end` is called. */
export class MaintenanceCalls {
  readonly #options: MaintenanceCallsOptions;
  #periods = 0;
  #inFlight = 0;
  #period: { endNs: number; hasFailedCall: boolean } | null = null;
  #timer: Timer | null = null;

  constructor(options: MaintenanceCallsOptions) {
    this.#options = options;
  }

  /** Makes the call, and resolves or rejects as it does. */
  async during<Result>(call: () => Promise<Result>): Promise<Result> {
    const { fault, clock, nowNs, record } = this.#options;
    this.#timer?.cancel();
    if (this.#period === null) {
      this.#period = { endNs: nowNs(), hasFailedCall: false };
      this.#periods++;
      record({ atNs: this.#period.endNs, kind: "calls-started", fault });
    }
    const period = this.#period;
    this.#inFlight++;
    try {
      return await call();
    } catch (error) {
      period.hasFailedCall = true;
      throw error;
    } finally {
      this.#inFlight--;
      period.endNs = nowNs();
      if (this.#inFlight === 0 && this.#periods < PERIODS_MAX) this.#timer = clock.after(JOIN_MS, () => this.end());
    }
  }

  /** Ends the current period, if there is one. No call may be under way. */
  end(): void {
    const { fault, record } = this.#options;
    this.#timer?.cancel();
    if (this.#period === null) return;
    const { endNs, hasFailedCall } = this.#period;
    this.#period = null;
    record({ atNs: endNs, kind: "calls-ended", fault, ...(hasFailedCall && { mayContinue: true }) });
  }
}
