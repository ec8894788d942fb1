/** Measures a fault's effect on the cluster as a whole: the longest write outage. */
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { FaultMetric } from "../model/events.ts";
import { longWaitNs } from "../model/long-wait.ts";

const SAMPLE_INTERVAL_MS = 10;
/** Maximum wait for writes to resume after a fault has healed. */
const RECOVERY_TIMEOUT_MS = 10_000;

export interface LoadProgressSource {
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  /** A count, not a revision: in the midst of an outage, a read can reveal a write that was never acknowledged. */
  readonly acknowledgedWrites: () => number;
  /** Tells an outage from a gap in which no write failed or waited long. Without it, every gap counts. */
  readonly unservedWrites?: (() => { readonly failed: number; readonly waitingSinceNs: number }) | undefined;
  /** When the phase ended, or a restore that outlasted it; infinite while it runs. A later gap is no outage. */
  readonly loadEndNs?: (() => number) | undefined;
  /** Whether the load sends no requests now, as in an idle step of a ramp. A gap is then no outage. */
  readonly isLoadIdle?: (() => boolean) | undefined;
}

/** Measures one fault's impact. It starts when it is constructed, and holds a timer until `end` is called. */
export class ImpactMeter {
  readonly #witness: LoadProgressSource;
  readonly #timer: NodeJS.Timeout;
  #writes: number;
  #changedNs: number;
  #longestNs = 0;
  #hasWrites = false;
  /** The failed writes at the start of the current gap, and the longest wait that was seen in it. */
  #failed: number | undefined;
  #waitNs = 0;

  constructor(progress: LoadProgressSource) {
    this.#witness = progress;
    this.#changedNs = progress.nowNs();
    this.#writes = progress.acknowledgedWrites();
    this.#failed = progress.unservedWrites?.().failed;
    this.#timer = setInterval(() => this.#poll(), SAMPLE_INTERVAL_MS);
  }

  /**
   * Called once the fault has healed. Waits until a write succeeds, `over` aborts or a timeout passes; returns the
   * metrics.
   */
  async end(over: AbortSignal): Promise<readonly FaultMetric[]> {
    const healedNs = this.#witness.nowNs();
    try {
      const isDone = (): boolean =>
        this.#changedNs >= healedNs || this.#witness.nowNs() >= healedNs + RECOVERY_TIMEOUT_MS * 1e6;
      await pollUntil(isDone, { clock: nodeClock, intervalMs: SAMPLE_INTERVAL_MS, signal: over });
    } finally {
      clearInterval(this.#timer);
    }
    this.#poll();
    const untilNs = Math.min(this.#witness.nowNs(), this.#witness.loadEndNs?.() ?? Infinity);
    const longestNs = Math.max(this.#longestNs, this.#outageNs(untilNs));
    return this.#hasWrites && longestNs > 0 ? [{ name: "longest without a write", value: longestNs, unit: "ns" }] : [];
  }

  #poll(): void {
    const writes = this.#witness.acknowledgedWrites();
    const hasNewWrites = writes !== this.#writes;
    const nowNs = this.#witness.nowNs();
    const { failed, waitingSinceNs = Infinity } = this.#witness.unservedWrites?.() ?? {};
    this.#waitNs = Math.max(this.#waitNs, nowNs - Math.max(waitingSinceNs, this.#changedNs));
    if (!hasNewWrites && this.#witness.isLoadIdle?.() !== true) return;
    this.#hasWrites ||= hasNewWrites;
    this.#longestNs = Math.max(this.#longestNs, this.#outageNs(nowNs));
    this.#writes = writes;
    this.#changedNs = nowNs;
    this.#failed = failed;
    this.#waitNs = 0;
  }

  /** The length of the current gap, or 0 if it is idle. */
  #outageNs(untilNs: number): number {
    const gapNs = untilNs - this.#changedNs;
    const failed = this.#witness.unservedWrites?.().failed;
    return failed === undefined || failed !== this.#failed || this.#waitNs >= longWaitNs(gapNs) ? gapNs : 0;
  }
}
