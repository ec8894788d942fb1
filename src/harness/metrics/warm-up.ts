/** Separates the CPU cost of a warm server from that of one whose compiler, heap and caches are still settling. */
import { partitionPoint } from "../../base/partition-point.ts";
import { sum } from "../../base/sum.ts";
import type { RunEvent } from "../model/events.ts";
import type { Qualifier } from "../model/qualifiers.ts";
import type { IntervalSummary, Samples } from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import { type Interval, lengthOf, type Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** The members count as warm this long after the load began, or after one of them last started. */
const WARM_AFTER_NS = 30e9;
/** Processes are sampled once a second, so a shorter time says little. */
const MEASURED_MIN_NS = 4e9;
const SAMPLED_SHARE_MIN = 0.9;
const BIN_MIN_NS = 10e6;
/** Enough for 87 minutes at the full resolution, and for a week in bins of 1.3 s. */
const BINS_MAX = 2 ** 19;
/** An interval is warming up if a request cost this many times as much in its first half as in its second. */
const WARMING_RATIO = 1.25;
/** The OS counts CPU time in ticks of 10 ms, which would decide the ratio of smaller amounts. */
const COMPARED_MIN_MICROS = 500_000;

/** Whether these spans, timed from the start of the load, are late and long enough for a warm CPU cost. */
export function hasWarmTime(spans: readonly Span[]): boolean {
  return (
    sum(spans.map(({ startNs, endNs }) => Math.max(0, endNs - Math.max(startNs, WARM_AFTER_NS)))) >= MEASURED_MIN_NS
  );
}

/** Counts successes by the time of their completion, in bins that widen as the run goes on. */
export class SuccessCounts {
  #binNs = BIN_MIN_NS;
  #bins = new Uint32Array(1024);

  add(atNs: number): void {
    while (atNs >= this.#bins.length * this.#binNs) this.#doubleRange();
    (this.#bins[Math.floor(atNs / this.#binNs)] as number)++;
  }

  within({ startNs, endNs }: Span): number {
    const bins = this.#bins.subarray(Math.round(startNs / this.#binNs), Math.round(endNs / this.#binNs));
    return bins.reduce((total, count) => total + count, 0);
  }

  #doubleRange(): void {
    const before = this.#bins;
    const merged = before.length < BINS_MAX ? 1 : 2;
    this.#bins = new Uint32Array((2 * before.length) / merged);
    this.#binNs *= merged;
    for (let i = 0; i < before.length; i++) (this.#bins[Math.floor(i / merged)] as number) += before[i] as number;
  }
}

/** Relates the members' process samples to the requests that completed in the same time. */
export class WarmUp {
  readonly #server: ServerSamples;
  /** When the load began, and when members started. */
  readonly #coldNs: readonly number[];
  readonly #firstFaultNs: number;
  readonly #successes: SuccessCounts;

  constructor(server: ServerSamples, events: readonly RunEvent[], successes: SuccessCounts) {
    const first = events.find(({ kind }) => kind === "phase-started");
    this.#server = server;
    this.#firstFaultNs = events.find(({ kind }) => kind === "fault-injected")?.atNs ?? Infinity;
    this.#coldNs = events.filter((event) => event === first || event.kind === "member-started").map(({ atNs }) => atNs);
    this.#successes = successes;
  }

  /** The warm CPU cost of these intervals together, and whether a single one was still warming up. */
  summary(intervals: readonly Interval[]): Pick<IntervalSummary, "warmCpu" | "warmingRatio"> {
    const warm = intervals
      .map((interval) => ({ startNs: this.#warmFromNs(interval), endNs: interval.endNs }))
      .filter(({ startNs, endNs }) => startNs < endNs);
    const warmCpu = lengthOf(warm) < MEASURED_MIN_NS ? null : this.costIn(warm);
    const warmingRatio = intervals.length === 1 ? this.#ratioOfHalves(intervals[0] as Interval) : 0;
    return { ...(warmCpu && { warmCpu }), ...(warmingRatio >= WARMING_RATIO && { warmingRatio }) };
  }

  #warmFromNs({ startNs, endNs }: Span): number {
    const coldNs = this.#coldNs[partitionPoint(this.#coldNs, (atNs) => atNs < endNs) - 1] ?? -Infinity;
    return Math.max(startNs, coldNs + WARM_AFTER_NS);
  }

  /** 0 unless the interval begins cold under a constant load: a ramp, a fault or a recovery changes the cost too. */
  #ratioOfHalves(interval: Interval): number {
    const { startNs, endNs, phase } = interval;
    const isRamp = phase.loop.kind === "open" && phase.loop.to !== undefined;
    if (isRamp || endNs > this.#firstFaultNs) return 0;
    if (endNs - startNs < MEASURED_MIN_NS || this.#warmFromNs(interval) === startNs) return 0;
    const middleNs = (startNs + endNs) / 2;
    const early = this.costIn([{ startNs, endNs: middleNs }]);
    const late = this.costIn([{ startNs: middleNs, endNs }]);
    if (early === null || late === null || late.microsPerRequest * late.requests < COMPARED_MIN_MICROS) return 0;
    return early.microsPerRequest / late.microsPerRequest;
  }

  /** The CPU per request, warm or not. Null if no request succeeded, or if the samples are missing or have a gap. */
  costIn(spans: readonly Span[]): NonNullable<IntervalSummary["warmCpu"]> | null {
    if (this.#server.members.length === 0) return null;
    const requests = sum(spans.map((span) => this.#successes.within(span)));
    const measured = new SpanSet(spans);
    const sharedNs = (sample: Span): number => measured.sharedNs(sample);
    let seconds = 0;
    for (const { process: samples } of this.#server.members) {
      const sampledShare = sum(samples.map(sharedNs)) / lengthOf(spans);
      if (sampledShare < SAMPLED_SHARE_MIN) return null;
      seconds +=
        sum(samples.map((sample) => (sample.cpuSeconds * sharedNs(sample)) / lengthOf([sample]))) / sampledShare;
    }
    return requests === 0 ? null : { microsPerRequest: (seconds * 1e6) / requests, requests };
  }
}

/** One qualifier for each measured interval that was still warming up. */
export function warmingQualifiers({ stretches = [] }: Pick<Samples, "stretches">): readonly Qualifier[] {
  return stretches.flatMap(({ name, warmingRatio }) =>
    warmingRatio === undefined ? [] : { kind: "warming-up", interval: name, cpuRatio: warmingRatio },
  );
}
