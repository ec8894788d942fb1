/** Handles SIGINT, SIGTERM and SIGHUP: the first signal requests a graceful stop, and a second one forces it. */
import type { StopSignal } from "../../harness/model/events.ts";
import { SIGNAL_EXITS } from "../../harness/model/exit.ts";

/** A signal within this time of the first one is ignored, because npm delivers each SIGINT twice. */
const DUPLICATE_WINDOW_MS = 1000;

/** Returns the conventional exit code for a signal: 128 plus its number. */
export function stoppedBy(signal: StopSignal): number {
  return SIGNAL_EXITS[signal];
}

export class Interrupt {
  readonly #controller = new AbortController();
  readonly #again: Promise<StopSignal>;
  readonly #listeners: (readonly [StopSignal, () => void])[] = [];
  #firstMs: number | null = null;
  #by: StopSignal | null = null;

  /** `onFirst` runs at the first signal. `again` resolves at another signal more than a second later. */
  constructor(onFirst: (signal: StopSignal) => void) {
    this.#again = new Promise((resolve) => {
      for (const signal of Object.keys(SIGNAL_EXITS) as StopSignal[]) {
        const listener = (): void => {
          const nowMs = performance.now();
          if (this.#firstMs === null) {
            this.#firstMs = nowMs;
            this.#by = signal;
            onFirst(signal);
            this.#controller.abort();
          } else if (nowMs - this.#firstMs > DUPLICATE_WINDOW_MS) {
            resolve(signal);
          }
        };
        process.on(signal, listener);
        this.#listeners.push([signal, listener]);
      }
    });
  }

  /**
   * Aborted at the first signal, which requests a graceful stop: heal the faults, stop the cluster and save the
   * results.
   */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get by(): StopSignal | null {
    return this.#by;
  }

  /** Resolves at the second signal, which forces an immediate stop. */
  get again(): Promise<StopSignal> {
    return this.#again;
  }

  /**
   * Removes the signal handlers. After a signal they stay installed, so that another one cannot change the exit code.
   */
  close(): void {
    if (this.#by !== null) return;
    for (const [signal, listener] of this.#listeners) process.off(signal, listener);
  }
}
