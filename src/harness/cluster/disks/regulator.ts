/** Runs the controller of write-limit.ts: samples a member's syncs, and applies each new limit to its cgroup. */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { Throttle } from "../../host/cgroup-io.ts";
import type { Regulation, SyncFeedback, Syncs } from "../disk-faults.ts";
import { adjusted, initialLimit, sampleEveryMs, type WriteLimit, writesPerSecond } from "./write-limit.ts";

interface RegulatorOptions {
  /** It has the nominal limit for the delay. */
  readonly throttle: Pick<Throttle, "writes" | "setLimit">;
  readonly delayMs: number;
  readonly usualSyncMs: number;
  readonly feedback: SyncFeedback;
  readonly clock: Clock;
}

/** Starts at once. The owner must call `stop` before it ends the throttle. */
export class Regulator {
  readonly #options: RegulatorOptions;
  readonly #stopped = new AbortController();
  #limit: WriteLimit;
  #last: { readonly atMs: number; readonly syncs: Syncs; readonly writes: number };
  #timer: Timer;
  #failure: Error | null = null;

  constructor(options: RegulatorOptions) {
    const { delayMs, usualSyncMs, feedback, clock } = options;
    this.#options = options;
    this.#limit = initialLimit(delayMs, usualSyncMs);
    this.#last = { atMs: clock.monotonicMs(), syncs: feedback.atStart, writes: 0 };
    this.#timer = this.#schedule();
  }

  /** Throws the error that has ended the regulation, if one has. */
  status(): Regulation {
    if (this.#failure !== null) throw this.#failure;
    return { usualSyncMs: this.#options.usualSyncMs, waitedMs: this.#limit.waitedMs };
  }

  stop(): void {
    this.#stopped.abort();
    this.#timer.cancel();
  }

  #schedule(): Timer {
    return this.#options.clock.after(sampleEveryMs(this.#limit), () => {
      this.#adjust().catch((error: Error) => (this.#failure = error));
    });
  }

  async #adjust(): Promise<void> {
    const { throttle, feedback, clock } = this.#options;
    const { signal } = this.#stopped;
    const last = this.#last;
    // The syncs that a failed scrape has missed are in the next one.
    const syncs = (await feedback.read(signal)) ?? last.syncs;
    if (signal.aborted) return;
    const applied = writesPerSecond(this.#limit);
    this.#last = { atMs: clock.monotonicMs(), syncs, writes: throttle.writes() };
    this.#limit = adjusted(this.#limit, {
      elapsedMs: this.#last.atMs - last.atMs,
      syncs: syncs.count - last.syncs.count,
      syncedMs: (syncs.sumSeconds - last.syncs.sumSeconds) * 1000,
      writes: this.#last.writes - last.writes,
      hasWalGrown: syncs.walBytes !== last.syncs.walBytes,
    });
    // The kernel starts a new slice whenever the limit is set, which could starve a write under a low one.
    if (writesPerSecond(this.#limit) !== applied) throttle.setLimit(writesPerSecond(this.#limit));
    this.#timer = this.#schedule();
  }
}
