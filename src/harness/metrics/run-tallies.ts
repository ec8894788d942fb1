/** Counts the records of a run into everything that its samples are made of. Keeps no record. */
import { getOrAdd } from "../../base/get-or-add.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { shapeTotals } from "../history/account.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { AccountEntry, ShapeTotal } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import { CANCELLED_REASON } from "../model/history.ts";
import { OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import { IntervalTallies } from "./interval-tallies.ts";
import { isWithin } from "./intervals.ts";
import { Periods } from "./periods.ts";
import { Place } from "./places.ts";
import type { RecentPuts } from "./puts.ts";
import { Recovery } from "./recovery.ts";
import { SeriesTallies } from "./series.ts";
import { type MeasuredRequest, type PeriodTally, requestsOf } from "./tally.ts";
import { TimelineTallies } from "./timeline.ts";
import { SuccessCounts } from "./warm-up.ts";

/** What the plan says about a run's metrics. */
export interface SamplesSettings {
  readonly phases: readonly Phase[];
  /** Without it, ranges do not count towards the hit rate. */
  readonly keysPerRange?: number;
  /** Percentiles to record in addition to the standard ones: see `percentilesIn`. */
  readonly percentiles?: readonly number[];
  /** The places in which a request to this member counts. Default: none. */
  readonly placesOf?: (member: string) => readonly string[];
}

/**
 * An operation, or the delivery of a put's event, belongs to the interval of the operation's scheduled start, unless a
 * fault started while it was in flight. Throughput alone counts an operation in the interval in which it ended, so that
 * a store that falls behind is not credited with its backlog.
 */
export class RunTallies {
  readonly settings: SamplesSettings;
  readonly total: IntervalTallies = new IntervalTallies();
  readonly places: Map<string, Place> = new Map();
  readonly series: SeriesTallies = new SeriesTallies();
  readonly timeline: TimelineTallies = new TimelineTallies();
  readonly successes: SuccessCounts = new SuccessCounts();
  readonly recovery: Recovery = new Recovery();
  /** Absent in runs of earlier versions, which have no account. */
  account: readonly ShapeTotal[] | undefined;
  /** The start of the latest operation. */
  latestStartNs = 0;
  #periods = new Periods([], [], 0);
  readonly #scopesByMember = new Map<string, readonly IntervalTallies[]>();

  constructor(settings: SamplesSettings) {
    this.settings = settings;
  }

  /** Sets the events up to `untilNs`, which must cover the records that are added next. */
  cover(events: readonly RunEvent[], untilNs: number): void {
    this.#periods = new Periods(this.settings.phases, events, untilNs);
    this.series.cover(this.#periods.charted);
    this.timeline.cover(this.#periods.measured);
    this.recovery.cover(events);
  }

  addOperations(operations: Operations): void {
    const requestAt = requestsOf(operations);
    for (let row = 0; row < operations.length; row++) {
      const request = requestAt(row);
      this.latestStartNs = Math.max(this.latestStartNs, request.startNs);
      if (request.outcome !== "ok" && operations.reason(row) === CANCELLED_REASON) continue;
      this.series.add(request);
      this.timeline.add(request);
      this.recovery.add(request);
      const tally = this.#addScheduled(request);
      if (tally === null || request.outcome !== "ok") continue;
      this.#addCompleted(request);
      if (OPERATIONS[request.name].request === "get") this.#addRead(operations, row, tally);
    }
  }

  addWatchEvents(events: WatchEvents, puts: RecentPuts): void {
    for (let row = 0; row < events.length; row++) {
      const atNs = events.atNs.get(row);
      const put = puts.behind(events, row);
      this.timeline.addEvent(events.texts.members.text(events.member.get(row)), atNs, put);
      if (put === null) continue;
      const index = this.#periods.intervalOf(put.intendedNs, atNs, put.phase);
      if (index < 0) continue;
      const { deliveries, lags } = this.total.at(this.#periods, index);
      // A faulty server may deliver an event before its put. Reporting that is the watch check's job.
      deliveries.record(Math.max(0, atNs - put.intendedNs));
      if (put.acknowledgedNs !== null) lags.record(Math.max(0, atNs - put.acknowledgedNs));
    }
  }

  addEntries(entries: readonly AccountEntry[]): void {
    this.account = shapeTotals(entries, this.account);
    for (const entry of entries) {
      this.recovery.addEntry(entry);
      if (entry.heldUpBy === "store") this.#addDropped(entry);
    }
  }

  /** Finds the outages up to `untilNs`. Every operation that had ended by then must have been added. */
  settle(untilNs: number): void {
    for (const scope of [this.total, ...this.places.values()]) scope.settle(untilNs, this.#periods);
  }

  /** Counts a request in its interval, and returns that interval's tally; null if its phase is not measured. */
  #addScheduled(request: MeasuredRequest): PeriodTally | null {
    const { name, member, outcome, intendedNs, startNs, endNs } = request;
    const index = this.#periods.intervalOf(intendedNs, endNs, request.phase);
    const phase = this.#periods.intervals[index]?.phase;
    if (phase === undefined) return null;
    const isOpenLoop = phase.loop.kind === "open";
    for (const scope of this.#scopesOf(member)) {
      scope.at(this.#periods, index).add(request);
      if (isOpenLoop) scope.acknowledged.add(name, phase, outcome === "ok", endNs);
    }
    const tally = this.total.at(this.#periods, index);
    if (isOpenLoop) tally.startLags.record(Math.max(0, startNs - intendedNs));
    return tally;
  }

  /** Counts a success towards the throughput of the interval in which it ended, if there is one. */
  #addCompleted({ name, member, endNs }: MeasuredRequest): void {
    const { intervals } = this.#periods;
    this.successes.add(endNs);
    // The end is included, because a slice ends with its last response.
    const index = partitionPoint(intervals, (interval) => interval.endNs < endNs);
    if (endNs < (intervals[index]?.startNs ?? Infinity)) return;
    for (const scope of this.#scopesOf(member)) scope.at(this.#periods, index).of(name).completed++;
  }

  /** Counts a successful read towards the hit rate. */
  #addRead(operations: Operations, row: number, { reads }: PeriodTally): void {
    const isRange = operations.form(row) === "range";
    const wanted = isRange ? this.settings.keysPerRange : 1;
    const found = isRange ? operations.details(row)?.range?.count : Number(operations.hasValue(row));
    if (wanted === undefined || found === undefined) return;
    reads.count++;
    reads.hits += found / wanted;
  }

  /** Adds operations of the mix that were not sent. */
  #addDropped({ shape, member, count, startNs }: AccountEntry): void {
    const name = shape as OperationClass;
    const index = this.#periods.latestAt(startNs);
    const interval = this.#periods.intervals[index];
    if (interval === undefined || !isWithin(startNs, interval)) return;
    this.series.addDropped(name, startNs, count);
    for (const scope of this.#scopesOf(member)) {
      scope.acknowledged.add(name, interval.phase, false, startNs);
      scope.at(this.#periods, index).of(name).addDropped(count);
    }
  }

  /** Where a request to `member` counts: in the total, and in the member's places. */
  #scopesOf(member: string): readonly IntervalTallies[] {
    return getOrAdd(this.#scopesByMember, member, () => {
      const names = this.settings.placesOf?.(member) ?? [];
      const places = names.map((name) => getOrAdd(this.places, name, () => new Place(name)));
      for (const place of places) place.members.push(member);
      return [this.total, ...places];
    });
  }
}
