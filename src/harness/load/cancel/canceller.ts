/** Chooses the requests that a plan's `clients.cancel` cancels in flight, and when, and counts them. */
import type { Prng } from "../../../base/prng.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import type { RunEvent } from "../../model/events.ts";
import { plural } from "../../model/format.ts";
import type { CancelPlan } from "../../model/plan.ts";

/** The plan's settings, and the number of cancelled requests in memory that all threads share. */
export interface Cancellations extends CancelPlan {
  readonly count: BigUint64Array;
}

export function newCancellations(plan: CancelPlan): Cancellations {
  return { ...plan, count: new BigUint64Array(new SharedArrayBuffer(BigUint64Array.BYTES_PER_ELEMENT)) };
}

/** The cancellations of one thread. */
export class Canceller {
  readonly #cancellations: Cancellations;
  readonly #clock: Clock;
  readonly #prng: Prng;
  #isActive = false;

  constructor(cancellations: Cancellations, clock: Clock, prng: Prng) {
    this.#cancellations = cancellations;
    this.#clock = clock;
    this.#prng = prng;
  }

  /** Cancels requests only while `load` runs: those that set a run up, or examine its result, must get responses. */
  async during<Result>(load: () => Promise<Result>): Promise<Result> {
    this.#isActive = true;
    try {
      return await load();
    } finally {
      this.#isActive = false;
    }
  }

  /**
   * Call when a request is sent. Returns null if it is left alone, or else a timer that the caller must stop when the
   * request ends. The choice never depends on how long a request takes, so one that hangs is as likely to be left to
   * time out as any other.
   */
  schedule(cancel: () => void): Timer | null {
    const { percent, withinMs, count } = this.#cancellations;
    if (!this.#isActive || this.#prng.float() * 100 >= percent) return null;
    // Log-uniform delays hit both a read of one millisecond and a lock that waits for seconds.
    const delayMs = (withinMs + 1) ** this.#prng.float() - 1;
    return this.#clock.after(delayMs, () => {
      if (!this.#isActive) return;
      Atomics.add(count, 0, 1n);
      cancel();
    });
  }

  /** Reports the cancellations of all threads. Like a fault without effect, none at all make the run inconclusive. */
  result(atNs: number): RunEvent {
    const count = Number(Atomics.load(this.#cancellations.count, 0));
    if (count > 0) return { atNs, kind: "note", text: `the clients cancelled ${plural(count, "request")} in flight` };
    const reason = "no request was cancelled before its response; lower `within`, or raise `percent` or the load";
    return { atNs, kind: "fault-unproven", fault: "clients.cancel", cause: "no-effect", reason };
  }
}
