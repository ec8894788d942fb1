/** Collects latencies, and tells how much of them a stall of the host or the load generator may have caused. */
import { Histogram } from "../../base/histogram.ts";
import type { LatencySummary } from "../model/samples.ts";
import { markRaised } from "./indicative.ts";
import { rankOf, samplesNeeded, summaryOf } from "./percentiles.ts";

/** The latencies of the successes, and the number of timeouts. */
class Outcomes {
  readonly histogram: Histogram = new Histogram();
  timeouts = 0;

  get count(): number {
    return this.histogram.count + this.timeouts;
  }

  merge(other: Outcomes): this {
    this.histogram.merge(other.histogram);
    this.timeouts += other.timeouts;
    return this;
  }

  /** The latency with this rank, counted from 1; null if it is a timeout, which ranks above every success. */
  at(rank: number): number | null {
    const { count } = this.histogram;
    return rank > count ? null : Math.round(this.histogram.quantile((rank - 0.5) / count));
  }
}

/** A request or event `isStalled` if it was under way during a stall or its aftermath. */
export class Latencies {
  readonly #all = new Outcomes();
  /** Null as long as it equals `#all`, so that a quiet host costs nothing. */
  #outsideStalls: Outcomes | null = null;
  /** The successes' latencies without their scheduling delay. Null as long as none has included one. */
  #fromSending: Histogram | null = null;

  /** The latencies of all successes. */
  get histogram(): Histogram {
    return this.#all.histogram;
  }

  get timeouts(): number {
    return this.#all.timeouts;
  }

  /** `delayNs` is the scheduling delay that the latency includes. */
  record(latencyNs: number, isStalled: boolean, delayNs = 0): void {
    if (delayNs > 0) this.#separateDelays();
    this.#fromSending?.record(Math.max(0, latencyNs - delayNs));
    if (isStalled) this.#separateStalls();
    else this.#outsideStalls?.histogram.record(latencyNs);
    this.#all.histogram.record(latencyNs);
  }

  /** Like `record`, for the time from `fromNs` to each of `timesNs`, or 0 for an earlier one. */
  recordSince(fromNs: number, timesNs: readonly number[], isStalled: boolean, delayNs = 0): void {
    if (delayNs > 0) this.#separateDelays();
    this.#fromSending?.recordSince(fromNs + delayNs, timesNs);
    if (isStalled) this.#separateStalls();
    else this.#outsideStalls?.histogram.recordSince(fromNs, timesNs);
    this.#all.histogram.recordSince(fromNs, timesNs);
  }

  addTimeouts(count: number, isStalled: boolean): void {
    if (isStalled) this.#separateStalls();
    else if (this.#outsideStalls !== null) this.#outsideStalls.timeouts += count;
    this.#all.timeouts += count;
  }

  merge(other: Latencies): void {
    if (other.#fromSending !== null) this.#separateDelays();
    this.#fromSending?.merge(other.#fromSending ?? other.histogram);
    if (other.#outsideStalls !== null) this.#separateStalls();
    this.#outsideStalls?.merge(other.#outsideStalls ?? other.#all);
    this.#all.merge(other.#all);
  }

  summary(percentiles: readonly number[]): LatencySummary {
    let summary = summaryOf(this.histogram, percentiles);
    if (this.#fromSending !== null) summary = markRaised(summary, summaryOf(this.#fromSending, percentiles));
    const outside = this.#outsideStalls;
    if (outside === null) return summary;
    const { count, timeouts, histogram } = outside;
    const latenciesNs: Record<string, number | null> = {};
    for (const percentile of percentiles) {
      const measure = `p${percentile}`;
      // Too few requests for a percentile of their own still bound that of all: the stalled ones may have been fast.
      const stalled = count < samplesNeeded(measure) ? this.#all.count - count : 0;
      const rank = rankOf(percentile, count + stalled) - stalled;
      if (rank > 0 && count + stalled >= samplesNeeded(measure)) latenciesNs[measure] = outside.at(rank);
    }
    if (count >= samplesNeeded("mean")) latenciesNs["mean"] = timeouts > 0 ? null : Math.round(histogram.mean);
    if (count >= samplesNeeded("max")) latenciesNs["max"] = timeouts > 0 ? null : histogram.max;
    return { ...summary, outsideStalls: { count, latenciesNs } };
  }

  #separateStalls(): void {
    this.#outsideStalls ??= new Outcomes().merge(this.#all);
  }

  #separateDelays(): void {
    if (this.#fromSending !== null) return;
    this.#fromSending = new Histogram();
    this.#fromSending.merge(this.histogram);
  }
}
