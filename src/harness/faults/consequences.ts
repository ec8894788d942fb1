import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { FaultMetric, RunEvent } from "../model/events.ts";

const SAMPLE_INTERVAL_MS = 10;
/** After a fault, for writes to go on. */
const LATE_MS = 10_000;

export interface Witness {
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  /** The revision of the newest change that the load knows of. */
  readonly newestChange: () => number;
}

/** What a fault did to the cluster as a whole: when another leader came, and for how long nothing was written. */
export class Consequences {
  readonly #witness: Witness;
  readonly #sinceNs: number;
  readonly #timer: NodeJS.Timeout;
  #leaderNs: number | null = null;
  #newest: number;
  #changedNs: number;
  #longestNs = 0;
  #hasWrites = false;

  /** From now on. */
  constructor(witness: Witness) {
    this.#witness = witness;
    this.#sinceNs = witness.nowNs();
    this.#changedNs = this.#sinceNs;
    this.#newest = witness.newestChange();
    this.#timer = setInterval(() => this.#look(), SAMPLE_INTERVAL_MS);
  }

  happened(event: RunEvent): void {
    if (event.kind === "leader" && event.atNs > this.#sinceNs) this.#leaderNs ??= event.atNs;
  }

  /** The fault has been healed: waits until something is written, at most until the load is `over` or some seconds have passed. */
  async end(over: AbortSignal): Promise<readonly FaultMetric[]> {
    const healedNs = this.#witness.nowNs();
    try {
      const isDone = (): boolean => this.#changedNs >= healedNs || this.#witness.nowNs() >= healedNs + LATE_MS * 1e6;
      await pollUntil(isDone, { clock: nodeClock, intervalMs: SAMPLE_INTERVAL_MS, signal: over });
    } finally {
      clearInterval(this.#timer);
    }
    const figures: FaultMetric[] = [];
    if (this.#leaderNs !== null)
      figures.push({ name: "new leader after", value: this.#leaderNs - this.#sinceNs, unit: "ns" });
    if (this.#hasWrites) figures.push({ name: "longest without a write", value: this.#longestNs, unit: "ns" });
    return figures;
  }

  #look(): void {
    const [nowNs, newest] = [this.#witness.nowNs(), this.#witness.newestChange()];
    if (newest === this.#newest) return;
    this.#hasWrites = true;
    this.#longestNs = Math.max(this.#longestNs, nowNs - this.#changedNs);
    this.#newest = newest;
    this.#changedNs = nowNs;
  }
}
