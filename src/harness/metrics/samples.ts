/** Computes a run's `Samples` (throughput, latency, outages and time series) from its history. */

import { assert } from "../../base/assert.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { shapeTotals } from "../history/account.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { AccountEntry } from "../model/account.ts";
import type { RunEvent } from "../model/events.ts";
import { STANDARD_PERCENTILES } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import { isIdle, type Phase } from "../model/plan.ts";
import type {
  CapacitySummary,
  Distribution,
  IntervalSummary,
  NamedIntervalSummary,
  Outage,
  Overview,
  Samples,
  SeriesPoint,
  WindowSummary,
} from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import { comparisonsOf } from "./comparisons.ts";
import { type CpuReading, cpuIn, memoryIn } from "./cpu.ts";
import { degradationNsOf } from "./degradation.ts";
import { countElections, type Elections, electionsOf } from "./elections.ts";
import { isIndicativeOnly, withIndicative } from "./indicative.ts";
import {
  conditionOf,
  type Interval,
  idleNs,
  lengthOf,
  type Span,
  splitIntoIntervals,
  type TimedPhase,
  timedPhases,
} from "./intervals.ts";
import { Acknowledgements } from "./outages.ts";
import { summaryOf } from "./percentiles.ts";
import { Place } from "./places.ts";
import { recoveryNsOf } from "./recovery.ts";
import { largest, serverUsageIn } from "./server.ts";
import { classesOf, PeriodTally, quantile } from "./tally.ts";
import { timelineOf } from "./timeline.ts";
import { WarmUp } from "./warm-up.ts";

/** Minimum samples for the p99 of a chart bucket. Lower than for a metric, because a chart only shows the trend. */
const SERIES_P99_SAMPLES_MIN = 100;

const SERIES_BUCKETS_NS = [250e6, 500e6, 1e9, 2e9, 5e9, 10e9, 30e9, 60e9, 600e9];
const SERIES_COLUMNS_MAX = 240;
/** A chart bucket is omitted if more than this fraction of it lies between phases. */
const IDLE_SHARE_MAX = 0.1;
const DISTRIBUTION_PER_OCTAVE = 8;
const WRITES: readonly OperationClass[] = OPERATION_CLASSES.filter((name) => OPERATIONS[name].request !== "get");

/** The facts about a run that its history does not contain. */
export interface SamplesInput
  extends Pick<Samples, "run" | "command" | "startedAt" | "durationNs" | "environment" | "unsent"> {
  readonly phases: readonly Phase[];
  readonly events: readonly RunEvent[];
  readonly cpu: readonly CpuReading[];
  /** Without it, there is no warm CPU and no store size. */
  readonly server?: ServerSamples;
  /** Without it, ranges do not count towards the hit rate. */
  readonly keysPerRange?: number;
  /** The account of requests. Absent in runs of earlier versions. */
  readonly entries?: readonly AccountEntry[];
  /** Percentiles to record in addition to the standard ones: see `percentilesIn`. */
  readonly percentiles?: readonly number[];
  /** Whether a fault explains an election at this time. Without it, there is no `electionsWithoutFault`. */
  readonly isDisrupted?: (atNs: number) => boolean;
  /** The places in which a request to this member counts. Default: none. */
  readonly placesOf?: (member: string) => readonly string[];
}

/**
 * Summarizes the measured phases of a run. An operation, or the delivery of a put's event, belongs to the interval of
 * the operation's scheduled start, unless a fault started while it was in flight. The windows `before`, `during` and
 * `after` are split at the first injection and the last heal within the open-loop phases. Throughput alone counts an
 * operation in the interval in which it ended, so that a store that falls behind is not credited with its backlog.
 */
export function samplesOf(input: SamplesInput, operations: Operations, watchEvents: WatchEvents): Samples {
  const builder = new SamplesBuilder(input, operations, watchEvents);
  for (let row = 0; row < operations.length; row++) builder.operation(row);
  for (let row = 0; row < watchEvents.length; row++) builder.delivery(row);
  const { events, entries } = input;
  if (entries === undefined) return builder.finish();
  for (const entry of entries) if (entry.heldUpBy === "store") builder.dropped(entry);
  const recoveryNs = recoveryNsOf(events, operations, entries);
  const degradationNs = degradationNsOf(events);
  return {
    ...builder.finish(),
    account: shapeTotals(entries),
    ...(recoveryNs === null ? {} : { recoveryNs }),
    ...(degradationNs === null ? {} : { degradationNs }),
  };
}

/** Accumulates the samples. Add all operations, then all watch events, then call `finish`. */
class SamplesBuilder {
  readonly #input: SamplesInput;
  readonly #operations: Operations;
  readonly #watchEvents: WatchEvents;
  readonly #classOf: (row: number) => OperationClass;
  readonly #measured: readonly TimedPhase[];
  readonly #open: readonly TimedPhase[];
  /** The open-loop phases that send requests. The others cannot show an outage. */
  readonly #loaded: readonly TimedPhase[];
  readonly #closed: readonly TimedPhase[];
  readonly #fault: Span | null;
  /** The run's intervals, sorted by time. Every other period that is summarized consists of whole intervals. */
  readonly #intervals: readonly Interval[];
  readonly #tallies: readonly PeriodTally[];
  /** For each interval, whether it ends because another fault starts. */
  readonly #endsInFault: readonly boolean[];
  readonly #percentiles: readonly number[];
  readonly #elections: readonly Elections[] | null;
  readonly #server: ServerSamples;
  readonly #warmUp: WarmUp;
  #hint = 0;
  /** The phases that the charts cover: the open-loop ones, or the closed-loop ones if there are none. */
  readonly #charted: readonly TimedPhase[];
  readonly #bucketNs: number;
  readonly #columns = new Map<number, PeriodTally>();
  /**
   * Maps a value to the row of its put, for histories from other tools. The load generator's values are their own row
   * numbers.
   */
  readonly #otherPuts = new Map<number, number>();
  /** The completion times of successful open-loop operations, from which outages are computed. */
  readonly #acknowledged = new Acknowledgements();
  readonly #places = new Map<string, Place>();
  readonly #placesByMember = new Map<string, readonly Place[]>();

  constructor(input: SamplesInput, operations: Operations, watchEvents: WatchEvents) {
    this.#watchEvents = watchEvents;
    this.#input = input;
    this.#operations = operations;
    this.#classOf = classesOf(operations);
    const { phases, events, durationNs } = input;
    this.#server = input.server ?? { members: [] };
    this.#warmUp = new WarmUp(this.#server, events, durationNs);
    const timed = timedPhases(phases, events, durationNs);
    this.#elections = electionsOf(events, timed);
    const measured = timed.filter(({ phase }) => phase.measured);
    this.#measured = measured;
    this.#open = measured.filter(({ phase }) => phase.loop.kind === "open");
    this.#loaded = this.#open.filter(({ phase }) => !isIdle(phase));
    this.#closed = measured.filter(({ phase }) => phase.loop.kind === "closed");
    this.#fault = faultSpan(events, Math.max(0, ...this.#open.map(({ endNs }) => endNs)));
    this.#intervals = splitIntoIntervals(measured, events);
    this.#tallies = this.#intervals.map(() => new PeriodTally());
    this.#endsInFault = this.#intervals.map((interval, i) => addsFault(interval, this.#intervals[i + 1]));
    this.#percentiles = [...new Set([...STANDARD_PERCENTILES, ...(input.percentiles ?? [])])].sort((a, b) => a - b);
    this.#charted = this.#open.length > 0 ? this.#open : this.#closed;
    this.#bucketNs = bucketFor(this.#charted);
  }

  operation(row: number): void {
    const operations = this.#operations;
    const name = this.#classOf(row);
    const outcome = operations.outcome(row);
    const reason = outcome === "ok" ? "" : operations.reason(row);
    const phaseName = operations.texts.phases.text(operations.phase.get(row));
    const [intendedNs, endNs] = [operations.intendedNs.get(row), operations.endNs.get(row)];
    if (this.#charted.some(({ phase }) => phase.name === phaseName))
      this.#column(intendedNs)
        .of(name)
        .add(outcome, reason, endNs - intendedNs);
    const index = this.#intervalOf(intendedNs, endNs, phaseName);
    const tally = this.#tallies[index];
    if (tally === undefined) return;
    tally.of(name).add(outcome, reason, endNs - intendedNs);
    const places = this.#placesOf(operations.texts.members.text(operations.member.get(row)));
    const interval = this.#intervals[index] as Interval;
    for (const place of places)
      place
        .during(interval)
        .of(name)
        .add(outcome, reason, endNs - intendedNs);
    if (outcome === "ok") this.#completed(name, endNs, places);
    if (outcome === "ok" && OPERATIONS[name].request === "get") this.#read(row, name, tally);
    if (!this.#isOpenLoop(row)) return;
    tally.startLags.record(Math.max(0, operations.startNs.get(row) - intendedNs));
    if (this.#isPut(row) && operations.value.get(row) !== row) this.#otherPuts.set(operations.value.get(row), row);
    this.#acknowledged.add(name, interval.phase, outcome === "ok", endNs);
    for (const place of places) place.acknowledged.add(name, interval.phase, outcome === "ok", endNs);
  }

  /** Counts a successful read towards the hit rate. */
  #read(row: number, name: OperationClass, { reads }: PeriodTally): void {
    const isRange = name === "range";
    const wanted = isRange ? this.#input.keysPerRange : 1;
    const found = isRange ? this.#operations.details(row)?.range?.count : Number(this.#operations.hasValue(row));
    if (wanted === undefined || found === undefined) return;
    reads.count++;
    reads.hits += found / wanted;
  }

  /** Counts a success towards the throughput of the interval in which it ended, if there is one. */
  #completed(name: OperationClass, atNs: number, places: readonly Place[]): void {
    this.#warmUp.succeeded(atNs);
    // The end is included, because a slice ends with its last response.
    const index = partitionPoint(this.#intervals, ({ endNs }) => endNs < atNs);
    const interval = this.#intervals[index];
    if (interval === undefined || atNs < interval.startNs) return;
    (this.#tallies[index] as PeriodTally).of(name).completed++;
    for (const place of places) place.during(interval).of(name).completed++;
  }

  #placesOf(member: string): readonly Place[] {
    const known = this.#placesByMember.get(member);
    if (known !== undefined) return known;
    const places = (this.#input.placesOf?.(member) ?? []).map((name) => this.#places.get(name) ?? new Place(name));
    for (const place of places) {
      place.members.push(member);
      this.#places.set(place.name, place);
    }
    this.#placesByMember.set(member, places);
    return places;
  }

  /** Adds operations of the mix that were not sent. */
  dropped({ shape, member, count, startNs }: AccountEntry): void {
    const name = shape as OperationClass;
    const index = this.#intervals.findIndex((interval) => isWithin(startNs, interval));
    const interval = this.#intervals[index];
    if (interval === undefined) return;
    const places = this.#placesOf(member);
    this.#acknowledged.add(name, interval.phase, false, startNs);
    for (const place of places) place.acknowledged.add(name, interval.phase, false, startNs);
    const ofPlaces = places.map((place) => place.during(interval));
    for (const tallies of [this.#tallies[index], this.#column(startNs), ...ofPlaces])
      tallies?.of(name).addDropped(count);
  }

  delivery(row: number): void {
    const put = this.#measuredPutOf(row);
    if (put < 0) return;
    const { intendedNs, endNs } = this.#operations;
    const atNs = this.#watchEvents.atNs.get(row);
    const tally = this.#tallies[this.#intervalOf(intendedNs.get(put), atNs, null)];
    // Clamp at zero, because a faulty server may deliver an event before its put. Reporting that is the watch check's
    // job.
    tally?.deliveries.record(Math.max(0, atNs - intendedNs.get(put)));
    if (this.#operations.isOk(put)) tally?.lags.record(Math.max(0, atNs - endNs.get(put)));
  }

  /** The row of the open-loop put behind a watch event, or -1 if there is none. */
  #measuredPutOf(event: number): number {
    const put = this.#watchEvents.isDelete(event) ? -1 : this.#putOf(this.#watchEvents.value.get(event));
    return put >= 0 && this.#isOpenLoop(put) ? put : -1;
  }

  /** The row of the put that wrote this value, or -1 if there is none. */
  #putOf(value: number): number {
    const other = this.#otherPuts.get(value);
    if (other !== undefined) return other;
    const isOwn = value >= 0 && value < this.#operations.length && this.#isPut(value);
    return isOwn && this.#operations.value.get(value) === value ? value : -1;
  }

  #isPut(row: number): boolean {
    return !this.#operations.isGet(row) && !this.#operations.isDelete(row);
  }

  /** Whether the operation belongs to a measured open-loop phase. */
  #isOpenLoop(row: number): boolean {
    const name = this.#operations.texts.phases.text(this.#operations.phase.get(row));
    return this.#open.some(({ phase }) => phase.name === name);
  }

  finish(): Samples {
    const { run, command, startedAt, durationNs, environment, unsent, isDisrupted } = this.#input;
    const windows = windowsAround(this.#open, this.#fault).map((window) => ({
      ...window,
      tally: this.#sum(({ phase, startNs }) => phase.loop.kind === "open" && isWithin(startNs, window)),
    }));
    const startLag = summaryOf(this.#sum(() => true).startLags);
    const overview = this.#charted.length === 0 ? {} : { overview: this.#overview() };
    const comparisons = comparisonsOf(this.#input.phases, (phase) => this.#ratesOf(phase));
    return {
      run,
      command,
      startedAt,
      durationNs,
      environment,
      stretches: this.#summaries(),
      total: this.#summarize(this.#intervals, [...this.#places.values()]),
      ...overview,
      timeline: timelineOf(this.#measured, bucketFor(this.#measured), this.#operations, {
        events: this.#watchEvents,
        putOf: (row) => this.#measuredPutOf(row),
      }),
      capacity: phasesIn(this.#closed).map((phase) => this.#capacity(phase)),
      ...(comparisons.length === 0 ? {} : { comparisons }),
      windows: windows.map(({ name, startNs, endNs, tally }) => ({
        name,
        startNs,
        endNs,
        classes: tally.summaries(() => overlapNs(this.#loaded, { startNs, endNs }), STANDARD_PERCENTILES),
        watchDelivery: summaryOf(tally.deliveries),
      })),
      bucketNs: this.#bucketNs,
      series: this.#series(),
      distributions: windows.flatMap(({ name, tally }) => distributions(name, tally)),
      outage: this.#outage(),
      startLag,
      indicativeOnly: isIndicativeOnly({ startLag, ...overview }),
      unsent,
      ...(this.#elections &&
        isDisrupted && { electionsWithoutFault: countElections(this.#elections, (atNs) => !isDisrupted(atNs)) }),
    };
  }

  /** The index of the interval of a request in flight from `startNs` to `endNs`; -1 if `phase` is not measured. */
  #intervalOf(startNs: number, endNs: number, phase: string | null): number {
    let index = this.#intervalAt(startNs, phase);
    while (this.#endsInFault[index] === true && endNs > (this.#intervals[index] as Interval).endNs) index++;
    return index;
  }

  /**
   * The index of the interval at `atNs`. Falls back to the phase's last interval just after its end; -1 for an
   * unmeasured phase.
   */
  #intervalAt(atNs: number, phase: string | null): number {
    const fits = (interval: Interval | undefined): boolean =>
      interval !== undefined && isWithin(atNs, interval) && (phase === null || interval.phase.name === phase);
    // Records are ordered by start time, so the previous interval usually fits.
    if (!fits(this.#intervals[this.#hint])) {
      const found = this.#intervals.findIndex(fits);
      if (found < 0)
        return this.#intervals.findLastIndex((interval) => phase === null || interval.phase.name === phase);
      this.#hint = found;
    }
    return this.#hint;
  }

  #sum(chosen: (interval: Interval) => boolean): PeriodTally {
    return PeriodTally.sum(this.#tallies.filter((_, i) => chosen(this.#intervals[i] as Interval)));
  }

  /** One summary per interval name, in order of first occurrence. */
  #summaries(): readonly NamedIntervalSummary[] {
    return [...new Set(this.#intervals.map(({ name }) => name))].map((name) => {
      const spans = this.#intervals.filter((interval) => interval.name === name);
      const [{ phase, faults, startNs }] = spans as [Interval];
      return {
        name,
        phase: phase.name,
        loop: phase.loop.kind,
        faults,
        startNs,
        ...this.#summarize(spans, [...this.#places.values()]),
      };
    });
  }

  #overview(): Overview {
    const loop = this.#open.length > 0 ? "open" : "closed";
    const intervals = this.#intervals.filter(({ phase }) => phase.loop.kind === loop);
    const outageIn = (spans: readonly Span[]): Outage | null => this.#acknowledged.outage(WRITES, spans, this.#loaded);
    const conditions = intervals.map((interval) => conditionOf(interval, this.#input.events));
    const byCondition = (conditions.some((name) => name !== "healthy") ? [...new Set(conditions)] : []).map((name) => {
      return [name, this.#summarize(intervals.filter((_, i) => conditions[i] === name))] as const;
    });
    return {
      loop,
      ...(byCondition.length === 0 ? {} : { conditions: Object.fromEntries(byCondition) }),
      phases: phasesIn(this.#charted).map(({ name }) => name),
      ...this.#summarize(intervals),
      writeOutage: outageIn(this.#open),
      faultOutages: [...new Set(intervals.flatMap(({ faults }) => faults))].flatMap((fault) => {
        const outage = outageIn(intervals.filter(({ faults }) => faults.includes(fault)));
        return outage === null ? [] : [{ fault, ...outage }];
      }),
    };
  }

  #summarize(spans: readonly Interval[], places: readonly Place[] = []): IntervalSummary {
    const percentiles = this.#percentiles;
    const durationNs = lengthOf(spans);
    const tally = this.#sum((interval) => spans.includes(interval));
    const byPlace = places
      .flatMap((place) => place.summary(spans, percentiles) ?? [])
      .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
    const cpu = cpuIn(spans, this.#input.cpu);
    const dbBytes = largest(serverUsageIn(this.#server, spans).map(({ peakDbBytes }) => peakDbBytes ?? undefined));
    const memory = memoryIn(spans, this.#input.cpu);
    const open = spans.filter(({ phase }) => phase.loop.kind === "open");
    const outage = this.#acknowledged.outage(OPERATION_CLASSES, open, this.#loaded);
    const isOwn = (atNs: number): boolean =>
      spans.includes(this.#intervals.findLast(({ startNs }) => startNs <= atNs) as Interval);
    const summary = {
      durationNs,
      ...tally.summariesIn(spans, percentiles),
      ...(byPlace.length === 0 ? {} : { places: byPlace }),
      watchDelivery: summaryOf(tally.deliveries, percentiles),
      watchLag: summaryOf(tally.lags, percentiles),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
      outagesNs: this.#acknowledged.outagesIn(open, this.#loaded),
      ...(outage === null ? {} : { outageNs: outage.endNs - outage.startNs }),
      ...this.#warmUp.summary(spans),
      ...(tally.reads.count === 0 ? {} : { reads: tally.reads }),
      ...(dbBytes === undefined ? {} : { dbBytes }),
      ...(memory === null ? {} : { memory }),
      ...(this.#elections && { elections: countElections(this.#elections, isOwn) }),
    };
    return withIndicative(summary, summaryOf(tally.startLags, percentiles));
  }

  #column(atNs: number): PeriodTally {
    const column = Math.floor(atNs / this.#bucketNs);
    let tally = this.#columns.get(column);
    if (tally === undefined) {
      tally = new PeriodTally();
      this.#columns.set(column, tally);
    }
    return tally;
  }

  /** Successful requests per nanosecond in each of the phase's intervals. */
  #ratesOf(phase: Phase): readonly number[] {
    return this.#intervals.flatMap((interval, i) =>
      interval.phase === phase ? (this.#tallies[i] as PeriodTally).requests.completed / lengthOf([interval]) : [],
    );
  }

  #capacity(phase: Phase): CapacitySummary {
    const spans = this.#closed.filter((timed) => timed.phase === phase);
    assert(phase.loop.kind === "closed", "capacity is measured in a closed loop");
    const tally = this.#sum((interval) => interval.phase === phase);
    const cpu = cpuIn(spans, this.#input.cpu);
    return {
      phase: phase.name,
      concurrency: phase.loop.concurrency,
      classes: tally.summaries(() => lengthOf(spans), STANDARD_PERCENTILES),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
    };
  }

  /**
   * A point for every class of the mix in every bucket, even an empty one, so that an outage shows as zero. Buckets
   * that span a gap between phases are skipped, because they would look like an outage.
   */
  #series(): readonly SeriesPoint[] {
    const points = new Map<string, SeriesPoint>();
    for (const { phase, startNs, endNs } of this.#charted) {
      const classes = OPERATION_CLASSES.filter((name) => (phase.mix[name] ?? 0) > 0);
      const last = Math.ceil(endNs / this.#bucketNs);
      for (let column = Math.floor(startNs / this.#bucketNs); column < last; column++) {
        const span = { startNs: column * this.#bucketNs, endNs: (column + 1) * this.#bucketNs };
        if (idleNs(this.#charted, span) > IDLE_SHARE_MAX * this.#bucketNs) continue;
        for (const name of classes) points.set(`${column} ${name}`, this.#point(column, name));
      }
    }
    return [...points.values()];
  }

  #point(column: number, name: OperationClass): SeriesPoint {
    const atNs = column * this.#bucketNs;
    const tally = this.#columns.get(column)?.classes.get(name);
    if (tally === undefined) return { atNs, class: name, ok: 0, failed: 0, unknown: 0, p50Ns: null, p99Ns: null };
    const { ok, failed, unknown, latency } = tally;
    const p50Ns = quantile(latency, 0.5, 1);
    return { atNs, class: name, ok, failed, unknown, p50Ns, p99Ns: quantile(latency, 0.99, SERIES_P99_SAMPLES_MIN) };
  }

  /** The longest gap between acknowledged writes that overlaps or follows the faults. */
  #outage(): Outage | null {
    const endNs = this.#open.at(-1)?.endNs;
    if (this.#fault === null || endNs === undefined) return null;
    return this.#acknowledged.outage(WRITES, [{ startNs: this.#fault.startNs, endNs }], this.#loaded);
  }
}

/** Whether `next` continues the phase with all faults of `interval` and at least one more. */
function addsFault(interval: Interval, next: Interval | undefined): boolean {
  if (next?.phase !== interval.phase || next.faults.length <= interval.faults.length) return false;
  return interval.faults.every((fault) => next.faults.includes(fault));
}

function phasesIn(spans: readonly TimedPhase[]): readonly Phase[] {
  return [...new Set(spans.map(({ phase }) => phase))];
}

/** CPU time per successful operation. Returns null if the CPU time is unknown or no operation succeeded. */
function perOperation(micros: number | null | undefined, { ok }: PeriodTally): number | null {
  return micros === null || micros === undefined || ok === 0 ? null : micros / ok;
}

function distributions(window: WindowSummary["name"], { classes }: PeriodTally): readonly Distribution[] {
  return OPERATION_CLASSES.flatMap((name) => {
    const buckets = classes.get(name)?.latency.sparse(DISTRIBUTION_PER_OCTAVE) ?? [];
    if (buckets.length === 0) return [];
    const edgesNs: number[] = [];
    const counts: number[] = [];
    for (const { lower, upper, count } of buckets) {
      const last = edgesNs.at(-1);
      if (last === undefined) edgesNs.push(lower);
      // A gap between two buckets becomes one empty bucket.
      else if (last !== lower) {
        edgesNs.push(lower);
        counts.push(0);
      }
      edgesNs.push(upper);
      counts.push(count);
    }
    return [{ window, class: name, edgesNs, counts }];
  });
}

/** The span from the first injection to the last heal, or to `endNs` if a fault was not healed. */
function faultSpan(events: readonly RunEvent[], endNs: number): Span | null {
  const injected = events.filter((event) => event.kind === "fault-injected");
  const healed = events.filter((event) => event.kind === "fault-healed");
  const first = injected[0];
  if (first === undefined || first.atNs >= endNs) return null;
  const last = healed.at(-1);
  return { startNs: first.atNs, endNs: last !== undefined && healed.length >= injected.length ? last.atNs : endNs };
}

function windowsAround(
  open: readonly TimedPhase[],
  fault: Span | null,
): readonly (Span & { readonly name: WindowSummary["name"] })[] {
  const first = open[0];
  const last = open.at(-1);
  if (first === undefined || last === undefined) return [];
  const { startNs } = first;
  const { endNs } = last;
  if (fault === null) return [{ name: "before", startNs, endNs }];
  const injectedNs = Math.max(startNs, fault.startNs);
  const healedNs = Math.min(endNs, Math.max(injectedNs, fault.endNs));
  const windows = [
    { name: "before" as const, startNs, endNs: injectedNs },
    { name: "during" as const, startNs: injectedNs, endNs: healedNs },
    { name: "after" as const, startNs: healedNs, endNs },
  ];
  return windows.filter((window) => window.endNs > window.startNs);
}

function isWithin(atNs: number, { startNs, endNs }: Span): boolean {
  return atNs >= startNs && atNs < endNs;
}

function overlapNs(phases: readonly Span[], span: Span): number {
  return phases.reduce(
    (sum, phase) => sum + Math.max(0, Math.min(phase.endNs, span.endNs) - Math.max(phase.startNs, span.startNs)),
    0,
  );
}

/** The narrowest bucket width that keeps a chart within SERIES_COLUMNS_MAX buckets. */
function bucketFor(phases: readonly Span[]): number {
  const totalNs = lengthOf(phases);
  const fits = SERIES_BUCKETS_NS.find((bucketNs) => totalNs / bucketNs <= SERIES_COLUMNS_MAX);
  return fits ?? (SERIES_BUCKETS_NS.at(-1) as number);
}
