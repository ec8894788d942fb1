/** A limit on a member's device writes that outlasts its processes, since a disk stays slow across a restart. */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { Throttle } from "../../host/cgroup-io.ts";

/** A container's counter of writes ends with it, so the counter is also read at this interval. */
const COUNT_EVERY_MS = 250;

/** Limits nothing until `attach` is called. The owner must call `end`. */
export class MemberThrottle implements Throttle {
  readonly #clock: Clock;
  #writesPerSecond: number;
  /** The limit on the latest process. Null until there is one. */
  #current: Throttle | null = null;
  #earlierWrites = 0;
  #failure: unknown = null;
  #timer: Timer;

  constructor(writesPerSecond: number, clock: Clock) {
    this.#writesPerSecond = writesPerSecond;
    this.#clock = clock;
    this.#timer = this.#countLater();
  }

  /** Moves the limit to the process that `throttle` limits. Throws its errors. */
  attach(throttle: (writesPerSecond: number) => Throttle): void {
    this.#earlierWrites = this.writes();
    this.#detach();
    this.#current = throttle(this.#writesPerSecond);
  }

  /** Makes `writes` throw an error that had no caller to go to, so that the fault is not taken as verified. */
  fail(error: unknown): void {
    this.#failure ??= error;
  }

  writes(): number {
    if (this.#failure !== null) throw this.#failure;
    return this.#earlierWrites + (this.#current?.writes() ?? 0);
  }

  setLimit(writesPerSecond: number): void {
    this.#writesPerSecond = writesPerSecond;
    this.#current?.setLimit(writesPerSecond);
  }

  end(): void {
    this.#timer.cancel();
    this.#detach();
  }

  #detach(): void {
    this.#current?.end();
    this.#current = null;
  }

  #countLater(): Timer {
    return this.#clock.after(COUNT_EVERY_MS, () => {
      try {
        this.writes();
        this.#timer = this.#countLater();
      } catch (error) {
        this.fail(error);
      }
    });
  }
}
