/** A machine's clocks. Monotonic time may run slightly fast or slow, and wall time may jump. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { Scheduler } from "./scheduler.ts";

/** An arbitrary start date, 2023-11-14. */
const EPOCH_MS = 1_700_000_000_000;

export class MachineClock {
  readonly #scheduler: Scheduler;
  readonly #rate: number;
  #wallOffsetMs = 0;
  #startedWallMs = EPOCH_MS;

  constructor(scheduler: Scheduler, rate: number) {
    this.#scheduler = scheduler;
    this.#rate = rate;
  }

  monotonicMs(): number {
    return 1000 + (this.#scheduler.nowUs / 1000) * this.#rate;
  }

  wallMs(): number {
    return EPOCH_MS + this.#wallOffsetMs + this.#scheduler.nowUs / 1000;
  }

  /** Moves the wall clock. Null resets it to its value when the process started. */
  jump(byMs: number | null): void {
    this.#wallOffsetMs += byMs ?? this.#startedWallMs - this.wallMs();
  }

  /**
   * The clock for a newly started process. Timers fire through `run`, which defers or drops them if the process is
   * paused or dead.
   */
  forProcess(run: (action: () => void) => void): Clock {
    this.#startedWallMs = this.wallMs();
    return {
      monotonicMs: () => this.monotonicMs(),
      wallMs: () => this.wallMs(),
      after: (delayMs, action): Timer => {
        let cancelled = false;
        // A delay must not round to nothing, or a timer that waits again for its remainder would stop time.
        const delayUs = delayMs > 0 ? Math.max(1, (delayMs * 1000) / this.#rate) : 0;
        const event = this.#scheduler.after(delayUs, () =>
          run(() => {
            // After a pause, the process may cancel a timer that has already fired and was deferred.
            if (!cancelled) action();
          }),
        );
        return {
          cancel: () => {
            cancelled = true;
            event.action = null;
          },
        };
      },
    };
  }
}
