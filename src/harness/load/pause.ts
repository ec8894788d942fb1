/** Sleeps that are cut short when a phase ends. */
import type { Clock } from "../../env/clock.ts";

/** Every pending `wait` resolves when `ended` aborts, and later ones resolve immediately. */
export class Pauses {
  readonly #clock: Clock;
  readonly #ended: AbortSignal;
  readonly #open = new Set<() => void>();

  constructor(clock: Clock, ended: AbortSignal) {
    this.#clock = clock;
    this.#ended = ended;
    // All waits share one listener, because adding a listener to a signal searches all of its others.
    ended.addEventListener("abort", () => {
      for (const over of this.#open) over();
    });
  }

  get over(): boolean {
    return this.#ended.aborted;
  }

  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#ended.aborted) return resolve();
      const timer = this.#clock.after(ms, () => over());
      const over = (): void => {
        timer.cancel();
        this.#open.delete(over);
        resolve();
      };
      this.#open.add(over);
    });
  }
}
