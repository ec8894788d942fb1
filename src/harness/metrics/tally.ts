/** Counts requests by class and outcome, with the latencies of the successful ones. */

import { assert } from "../../base/assert.ts";
import { getOrAdd } from "../../base/get-or-add.ts";
import { Histogram } from "../../base/histogram.ts";
import type { Operations } from "../history/operations.ts";
import { isBackpressure, isTimeout } from "../model/etcd-errors.ts";
import type { OperationOutcome } from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import { isIdle } from "../model/plan.ts";
import {
  type ClassSummary,
  type RequestMeasurements,
  type RequestSummary,
  type SideSummary,
  type WorkloadSummaries,
  workloadSummaries,
} from "../model/samples.ts";
import type { WorkloadSubject } from "../model/timings.ts";
import { FaultService } from "./fault-service.ts";
import { type Interval, lengthOf } from "./intervals.ts";
import { Latencies } from "./latencies.ts";
import { latencyStartNs } from "./latency-start.ts";
import { OverdueRequests } from "./overdue.ts";
import { percentilesOf } from "./percentiles.ts";
import type { Throttling } from "./throttling.ts";

/** What the metrics need to know of a finished operation. */
export interface MeasuredRequest {
  readonly name: OperationClass;
  readonly member: string;
  readonly phase: string;
  readonly outcome: OperationOutcome["kind"];
  /** The error, or "" for a success. */
  readonly reason: string;
  readonly intendedNs: number;
  readonly startNs: number;
  /** When its latency began: see `latencyStartNs`. */
  readonly fromNs: number;
  readonly endNs: number;
}

/** Returns a function from a row to its request. */
export function requestsOf(operations: Operations, granularityNs?: number): (row: number) => MeasuredRequest {
  const classAt = classesOf(operations);
  const { members, phases } = operations.texts;
  return (row) => ({
    name: classAt(row),
    member: members.text(operations.member.get(row)),
    phase: phases.text(operations.phase.get(row)),
    outcome: operations.outcome(row),
    reason: operations.isOk(row) ? "" : operations.reason(row),
    intendedNs: operations.intendedNs.get(row),
    startNs: operations.startNs.get(row),
    fromNs: latencyStartNs(operations, row, granularityNs),
    endNs: operations.endNs.get(row),
  });
}

/** One class of operations over one interval. */
export class Tally {
  ok = 0;
  failed = 0;
  unknown = 0;
  dropped = 0;
  backpressure = 0;
  /** The successes that ended in the interval. The other fields count requests by their scheduled start. */
  completed = 0;
  /** Those of `completed` that ended while the host throttled the run. */
  completedThrottled = 0;
  /** The successes at a member that was rejoining the others. Their rate would otherwise lack its share of the load. */
  rejoining = 0;
  readonly service: FaultService = new FaultService();
  readonly overdue: OverdueRequests = new OverdueRequests();
  #unfinishedNs = 0;
  readonly #latencies = new Latencies();

  /** Latencies of successful requests only: a quick error is not a fast response, and a timeout has no latency. */
  get latency(): Histogram {
    return this.#latencies.histogram;
  }

  get timeouts(): number {
    return this.#latencies.timeouts;
  }

  /** Counts one request. `reason` is that of its error. `latencyNs` includes the scheduling delay `delayNs`. */
  add(outcome: OperationOutcome["kind"], reason: string, latencyNs: number, isStalled = false, delayNs = 0): void {
    this[outcome] += 1;
    if (outcome === "ok") this.#latencies.record(latencyNs, isStalled, delayNs);
    else if (isTimeout(reason)) this.#latencies.addTimeouts(1, isStalled);
    else if (isBackpressure(reason)) this.backpressure += 1;
  }

  /** Counts a success towards the throughput. */
  addCompleted(isThrottled: boolean): void {
    this.completed++;
    if (isThrottled) this.completedThrottled++;
  }

  /** Counts requests that the store kept from being sent. Their clients would have waited as for a timeout. */
  addDropped(count: number, isStalled = false): void {
    this.failed += count;
    this.#latencies.addTimeouts(count, isStalled);
    this.dropped += count;
  }

  /** Notes a request that its client stopped waiting for after `latencyNs`, which is neither a success nor an error. */
  addUnfinished(latencyNs: number): void {
    this.#unfinishedNs = Math.max(this.#unfinishedNs, latencyNs);
  }

  merge(other: Tally): void {
    this.ok += other.ok;
    this.failed += other.failed;
    this.unknown += other.unknown;
    this.dropped += other.dropped;
    this.backpressure += other.backpressure;
    this.completed += other.completed;
    this.completedThrottled += other.completedThrottled;
    this.rejoining += other.rejoining;
    this.service.merge(other.service);
    this.overdue.merge(other.overdue);
    this.addUnfinished(other.#unfinishedNs);
    this.#latencies.merge(other.#latencies);
  }

  /** Summarizes the requests. `spanNs` is the length of the interval, from which the throughput is computed. */
  summary(spanNs: number, percentiles: readonly number[], isInFaults = false): RequestSummary {
    const { ok, failed, unknown, timeouts, dropped, backpressure, latency } = this;
    const rateOf = (count: number): number => (spanNs > 0 ? count / (spanNs / 1e9) : 0);
    const isUnavailable = this.service.isUnavailable(ok, failed + unknown);
    return {
      ok,
      failed,
      unknown,
      timeouts,
      ...(dropped === 0 ? {} : { dropped }),
      ...(backpressure === 0 ? {} : { backpressure }),
      ...(this.#unfinishedNs === 0 ? {} : { unfinishedNs: this.#unfinishedNs }),
      perSecond: rateOf(this.completed),
      ...(isInFaults && {
        inFaults: {
          okPerSecond: rateOf(ok + this.rejoining),
          isUnavailable,
          ...(!isUnavailable && !this.service.hasServed && { isUnproven: true }),
        },
      }),
      ...this.overdue.summary(),
      latency: this.#latencies.summary(percentiles),
      ...(timeouts === 0 ? {} : { withTimeoutsNs: percentilesOf(latency, percentiles, timeouts) }),
    };
  }
}

function areInFaults(intervals: readonly Interval[]): boolean {
  return intervals.length > 0 && intervals.every(({ faults }) => faults.length > 0);
}

/** A tally for each operation class. */
export class ClassTallies {
  readonly classes: Map<OperationClass, Tally> = new Map();

  of(name: OperationClass): Tally {
    let tally = this.classes.get(name);
    if (tally === undefined) {
      tally = new Tally();
      this.classes.set(name, tally);
    }
    return tally;
  }

  add({ name, outcome, reason, startNs, fromNs, endNs }: MeasuredRequest, isStalled = false): void {
    this.of(name).add(outcome, reason, endNs - fromNs, isStalled, startNs - fromNs);
  }

  merge(other: ClassTallies): void {
    for (const [name, tally] of other.classes) this.of(name).merge(tally);
  }

  /** Summarizes the tallies of these intervals. A throughput is not diluted by phases that send no such requests. */
  summariesIn(
    intervals: readonly Interval[],
    percentiles: readonly number[],
    throttling?: Throttling,
  ): Pick<RequestMeasurements, "classes" | "requests"> {
    const orAll = (own: readonly Interval[]): readonly Interval[] => (lengthOf(own) > 0 ? own : intervals);
    const loaded = orAll(intervals.filter(({ phase }) => !isIdle(phase)));
    const sending = (name: OperationClass): readonly Interval[] =>
      orAll(intervals.filter(({ phase }) => (phase.mix[name] ?? 0) > 0));
    const isInFaults = areInFaults(intervals);
    const { requests } = this;
    return {
      classes: this.summaries((name) => lengthOf(sending(name)), percentiles, isInFaults).map((summary) => ({
        ...summary,
        ...throttling?.estimate(summary.class, this.of(summary.class), sending(summary.class)),
      })),
      requests: {
        ...requests.summary(lengthOf(loaded), percentiles, isInFaults),
        ...throttling?.estimate("request", requests, loaded),
      },
    };
  }

  /** One summary per class. `spanNs` returns how long a class was being sent, from which its throughput is computed. */
  summaries(
    spanNs: (name: OperationClass) => number,
    percentiles: readonly number[],
    isInFaults = false,
  ): readonly ClassSummary[] {
    return OPERATION_CLASSES.flatMap((name) => {
      const tally = this.classes.get(name);
      if (tally === undefined || tally.ok + tally.failed + tally.unknown === 0) return [];
      return [{ class: name, ...tally.summary(spanNs(name), percentiles, isInFaults) }];
    });
  }

  /** The tally of all operation classes together. */
  get requests(): Tally {
    const all = new Tally();
    for (const tally of this.classes.values()) all.merge(tally);
    return all;
  }

  get ok(): number {
    let ok = 0;
    for (const tally of this.classes.values()) ok += tally.ok;
    return ok;
  }
}

/** The tallies of one period: its operations by class, its workloads' timings, and its puts' watch deliveries. */
export class PeriodTally extends ClassTallies {
  readonly deliveries: Latencies = new Latencies();
  /** Watch delivery latencies measured from the put's acknowledgement instead of its start. */
  readonly lags: Latencies = new Latencies();
  readonly watchService: FaultService = new FaultService();
  /** The scheduling delays of open-loop requests. */
  readonly startLags: Histogram = new Histogram();
  /** The successful reads, and how many of them found their key. */
  readonly reads = { count: 0, hits: 0 };
  readonly #workloads = new Map<WorkloadSubject, Tally>();

  ofWorkload(subject: WorkloadSubject): Tally {
    return getOrAdd(this.#workloads, subject, () => new Tally());
  }

  override summariesIn(
    intervals: readonly Interval[],
    percentiles: readonly number[],
    throttling?: Throttling,
  ): Pick<RequestMeasurements, "classes" | "requests"> & WorkloadSummaries {
    const entries = [...this.#workloads]
      .filter(([, { ok, failed, unknown }]) => ok + failed + unknown > 0)
      .map(([subject, tally]) => {
        const summary = tally.summary(lengthOf(intervals), percentiles, areInFaults(intervals));
        return [subject, { ...summary, ...throttling?.estimate("workload", tally, intervals) }] as const;
      });
    return { ...super.summariesIn(intervals, percentiles, throttling), ...workloadSummaries(entries) };
  }

  watchSummaryIn(
    intervals: readonly Interval[],
    percentiles: readonly number[],
  ): Pick<SideSummary, "watchDelivery" | "watchLag" | "isWatchSilent"> {
    const watchDelivery = this.deliveries.summary(percentiles);
    const isWatchSilent = areInFaults(intervals) && this.watchService.isUnavailable(watchDelivery.count);
    return { watchDelivery, watchLag: this.lags.summary(percentiles), ...(isWatchSilent && { isWatchSilent }) };
  }

  /** Merges the tallies of several periods. */
  static sum(periods: readonly PeriodTally[]): PeriodTally {
    const all = new PeriodTally();
    for (const period of periods) {
      all.merge(period);
      all.deliveries.merge(period.deliveries);
      all.reads.count += period.reads.count;
      all.reads.hits += period.reads.hits;
      all.watchService.merge(period.watchService);
      all.lags.merge(period.lags);
      all.startLags.merge(period.startLags);
      for (const [subject, tally] of period.#workloads) all.ofWorkload(subject).merge(tally);
    }
    return all;
  }
}

/** Returns a function from a row to its operation class, memoized by request flags. */
export function classesOf(operations: Operations): (row: number) => OperationClass {
  const known: OperationClass[] = [];
  return (row) => {
    const flags = operations.requestFlags(row);
    known[flags] ??= classOf(operations, row);
    return known[flags] as OperationClass;
  };
}

function classOf(operations: Operations, row: number): OperationClass {
  const condition = operations.condition(row);
  const kind = operations.isGet(row) ? "get" : operations.isDelete(row) ? "delete" : "put";
  const wanted = condition?.wanted ?? kind;
  const serializable = operations.isSerializable(row);
  const name = OPERATION_CLASSES.find((one) => {
    const known = OPERATIONS[one];
    if (known.request !== wanted || known.conditional !== (condition !== undefined)) return false;
    return known.serializable === serializable && known.form === operations.form(row);
  });
  assert(name !== undefined, "every request belongs to an operation class", { kind });
  return name;
}

/** The histogram's `q`-quantile, or null if it has fewer than `samplesMin` values. */
export function quantile(histogram: Histogram, q: number, samplesMin: number): number | null {
  return histogram.count < samplesMin ? null : Math.round(histogram.quantile(q));
}
