import { assert } from "../../base/assert.ts";
import { Histogram } from "../../base/histogram.ts";
import type { Operations } from "../history/operations.ts";
import type { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import { isTimeout } from "../model/history.ts";
import { STANDARD_PERCENTILES } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type {
  CapacitySummary,
  Distribution,
  IntervalSummary,
  NamedIntervalSummary,
  Outage,
  Samples,
  SeriesPoint,
  WindowSummary,
} from "../model/samples.ts";
import { type CpuReading, cpuIn, memoryIn } from "./cpu.ts";
import { isIndicativeOnly } from "./indicative.ts";
import { cutIntoStretches, idleNs, type Span, type Stretch, type TimedPhase, timedPhases } from "./intervals.ts";
import { Acknowledgements } from "./outages.ts";
import { summaryOf } from "./percentiles.ts";
import { classesOf, quantile, TimeTally } from "./tally.ts";

/** A chart's column may be rougher: a line of hints, not a figure. */
const SERIES_P99_SAMPLES_MIN = 100;

const SERIES_BUCKETS_NS = [250e6, 500e6, 1e9, 2e9, 5e9, 10e9, 30e9, 60e9, 600e9];
const SERIES_COLUMNS_MAX = 240;
/** Of a column. */
const IDLE_SHARE_MAX = 0.1;
const DISTRIBUTION_PER_OCTAVE = 8;
const WRITES: readonly OperationClass[] = OPERATION_CLASSES.filter((name) => OPERATIONS[name].request !== "get");

/** What the history does not say, handed in by whoever ran the load. */
export interface SamplesInput
  extends Pick<Samples, "run" | "command" | "startedAt" | "durationNs" | "environment" | "unsent"> {
  readonly phases: readonly Phase[];
  readonly events: readonly RunEvent[];
  readonly cpu: readonly CpuReading[];
  /** To record in addition to the standard ones: see `percentilesIn`. */
  readonly percentiles?: readonly number[];
}

/**
 * Turns a run's records into its metrics, for measured phases only. An operation, or the delivery of a put's event,
 * belongs to the stretch in which the operation was meant to start, unless a fault started while it was in flight.
 * `before`, `during` and `after` lie around the first injection and the last heal within the open-loop phases.
 */
export function samplesOf(input: SamplesInput, operations: Operations, watchEvents: WatchEvents): Samples {
  const builder = new SamplesBuilder(input, operations);
  for (let row = 0; row < operations.length; row++) builder.operation(row);
  for (let row = 0; row < watchEvents.length; row++) builder.delivery(watchEvents, row);
  return builder.finish();
}

/** Takes in the operations, then the events, then `finish`. */
class SamplesBuilder {
  readonly #input: SamplesInput;
  readonly #operations: Operations;
  readonly #classOf: (row: number) => OperationClass;
  readonly #open: readonly TimedPhase[];
  readonly #closed: readonly TimedPhase[];
  readonly #fault: Span | null;
  /** In the order of time. Every other time that is summed up consists of whole stretches. */
  readonly #stretches: readonly Stretch[];
  readonly #tallies: readonly TimeTally[];
  /** For each stretch: whether it ends because a further fault starts. */
  readonly #endsInFault: readonly boolean[];
  readonly #percentiles: readonly number[];
  #hint = 0;
  /** Columns of the charts: the open-loop phases, or every phase when there is none. */
  readonly #charted: readonly TimedPhase[];
  readonly #bucketNs: number;
  readonly #columns = new Map<number, TimeTally>();
  readonly #startLag: Histogram = new Histogram();
  /** Puts whose value is not their row, as the driver's own are, by value. */
  readonly #otherPuts = new Map<number, number>();
  /** Of the open loops. */
  readonly #acknowledged = new Acknowledgements();

  constructor(input: SamplesInput, operations: Operations) {
    this.#input = input;
    this.#operations = operations;
    this.#classOf = classesOf(operations);
    const { phases, events, durationNs } = input;
    const measured = timedPhases(phases, events, durationNs).filter(({ phase }) => phase.measured);
    this.#open = measured.filter(({ phase }) => phase.loop.kind === "open");
    this.#closed = measured.filter(({ phase }) => phase.loop.kind === "closed");
    this.#fault = faultSpan(events, Math.max(0, ...this.#open.map(({ endNs }) => endNs)));
    this.#stretches = cutIntoStretches(measured, events);
    this.#tallies = this.#stretches.map(() => new TimeTally());
    this.#endsInFault = this.#stretches.map((stretch, i) => addsFault(stretch, this.#stretches[i + 1]));
    this.#percentiles = [...new Set([...STANDARD_PERCENTILES, ...(input.percentiles ?? [])])].sort((a, b) => a - b);
    this.#charted = this.#open.length > 0 ? this.#open : this.#closed;
    this.#bucketNs = bucketFor(this.#charted);
  }

  operation(row: number): void {
    const operations = this.#operations;
    const name = this.#classOf(row);
    const outcome = operations.outcome(row);
    const timedOut = outcome !== "ok" && isTimeout(operations.reason(row));
    const phaseName = operations.texts.phases.text(operations.phase.get(row));
    const [intendedNs, endNs] = [operations.intendedNs.get(row), operations.endNs.get(row)];
    if (this.#charted.some(({ phase }) => phase.name === phaseName))
      this.#column(intendedNs)
        .of(name)
        .add(outcome, timedOut, endNs - intendedNs);
    const tally = this.#tallyOf(intendedNs, endNs, phaseName);
    if (tally === null) return;
    tally.of(name).add(outcome, timedOut, endNs - intendedNs);
    if (!this.#isOpen(row)) return;
    this.#startLag.record(Math.max(0, operations.startNs.get(row) - intendedNs));
    if (this.#isPut(row) && operations.value.get(row) !== row) this.#otherPuts.set(operations.value.get(row), row);
    this.#acknowledged.add(name, outcome === "ok", endNs);
  }

  delivery(events: WatchEvents, row: number): void {
    if (events.isDelete(row)) return;
    const put = this.#putOf(events.value.get(row));
    if (put < 0 || !this.#isOpen(put)) return;
    const { intendedNs, endNs } = this.#operations;
    const atNs = events.atNs.get(row);
    const tally = this.#tallyOf(intendedNs.get(put), atNs, null);
    // Clamped for a server that makes events up: the checks say so, this only counts.
    tally?.deliveries.record(Math.max(0, atNs - intendedNs.get(put)));
    if (this.#operations.isOk(put)) tally?.lags.record(Math.max(0, atNs - endNs.get(put)));
  }

  /** The row of the put of this value; -1: there is none. */
  #putOf(value: number): number {
    const other = this.#otherPuts.get(value);
    if (other !== undefined) return other;
    const isOwn = value >= 0 && value < this.#operations.length && this.#isPut(value);
    return isOwn && this.#operations.value.get(value) === value ? value : -1;
  }

  #isPut(row: number): boolean {
    return !this.#operations.isGet(row) && !this.#operations.isDelete(row);
  }

  /** Asked by a measured open loop. */
  #isOpen(row: number): boolean {
    const name = this.#operations.texts.phases.text(this.#operations.phase.get(row));
    return this.#open.some(({ phase }) => phase.name === name);
  }

  finish(): Samples {
    const { run, command, startedAt, durationNs, environment, unsent } = this.#input;
    const windows = windowsAround(this.#open, this.#fault).map((window) => ({
      ...window,
      tally: this.#sum(({ phase, startNs }) => phase.loop.kind === "open" && isWithin(startNs, window)),
    }));
    const startLag = summaryOf(this.#startLag);
    return {
      run,
      command,
      startedAt,
      durationNs,
      environment,
      stretches: this.#summaries(),
      total: this.#interval(this.#stretches),
      capacity: this.#closed.map((timed) => this.#capacity(timed)),
      windows: windows.map(({ name, startNs, endNs, tally }) => ({
        name,
        startNs,
        endNs,
        classes: tally.summaries(() => overlapNs(this.#open, { startNs, endNs }), STANDARD_PERCENTILES),
        watchDelivery: summaryOf(tally.deliveries),
      })),
      bucketNs: this.#bucketNs,
      series: this.#series(),
      distributions: windows.flatMap(({ name, tally }) => distributions(name, tally)),
      outage: this.#outage(),
      startLag,
      indicativeOnly: isIndicativeOnly({ startLag }),
      unsent,
    };
  }

  /** The tally for a request in flight from `startNs` to `endNs`. Null when `phase`, if given, is not measured. */
  #tallyOf(startNs: number, endNs: number, phase: string | null): TimeTally | null {
    let index = this.#stretchAt(startNs, phase);
    while (this.#endsInFault[index] === true && endNs > (this.#stretches[index] as Stretch).endNs) index++;
    return this.#tallies[index] ?? null;
  }

  /** The index of the stretch at an instant; the phase's last one just after its end; -1 for an unmeasured phase. */
  #stretchAt(atNs: number, phase: string | null): number {
    const fits = (stretch: Stretch | undefined): boolean =>
      stretch !== undefined && isWithin(atNs, stretch) && (phase === null || stretch.phase.name === phase);
    // Records come in the order of their starts, so the previous stretch usually fits.
    if (!fits(this.#stretches[this.#hint])) {
      const found = this.#stretches.findIndex(fits);
      if (found < 0) return this.#stretches.findLastIndex((stretch) => phase === null || stretch.phase.name === phase);
      this.#hint = found;
    }
    return this.#hint;
  }

  #sum(chosen: (stretch: Stretch) => boolean): TimeTally {
    return TimeTally.sum(this.#tallies.filter((_, i) => chosen(this.#stretches[i] as Stretch)));
  }

  /** A row for each name, in the order of their first times. */
  #summaries(): readonly NamedIntervalSummary[] {
    return [...new Set(this.#stretches.map(({ name }) => name))].map((name) => {
      const spans = this.#stretches.filter((stretch) => stretch.name === name);
      const [{ phase, faults, startNs }] = spans as [Stretch];
      return { name, phase: phase.name, loop: phase.loop.kind, faults, startNs, ...this.#interval(spans) };
    });
  }

  #interval(spans: readonly Stretch[]): IntervalSummary {
    const percentiles = this.#percentiles;
    const durationNs = lengthOf(spans);
    const tally = this.#sum((stretch) => spans.includes(stretch));
    // The throughput of a class is not diluted by phases that do not send it.
    const sentNs = (name: OperationClass): number =>
      lengthOf(spans.filter(({ phase }) => (phase.mix[name] ?? 0) > 0)) || durationNs;
    const cpu = cpuIn(spans, this.#input.cpu);
    const memory = memoryIn(spans, this.#input.cpu);
    const open = spans.filter(({ phase }) => phase.loop.kind === "open");
    const outage = this.#acknowledged.outage(OPERATION_CLASSES, open, this.#open);
    return {
      durationNs,
      classes: tally.summaries(sentNs, percentiles),
      requests: tally.requests.summary(durationNs, percentiles),
      watchDelivery: summaryOf(tally.deliveries, percentiles),
      watchLag: summaryOf(tally.lags, percentiles),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
      outagesNs: this.#acknowledged.outagesIn(open, this.#open),
      ...(outage === null ? {} : { outageNs: outage.endNs - outage.startNs }),
      ...(memory === null ? {} : { memory }),
    };
  }

  #column(atNs: number): TimeTally {
    const column = Math.floor(atNs / this.#bucketNs);
    let tally = this.#columns.get(column);
    if (tally === undefined) {
      tally = new TimeTally();
      this.#columns.set(column, tally);
    }
    return tally;
  }

  #capacity(timed: TimedPhase): CapacitySummary {
    const { phase, startNs, endNs } = timed;
    assert(phase.loop.kind === "closed", "capacity is measured in a closed loop");
    const tally = this.#sum((stretch) => stretch.phase === phase);
    const cpu = cpuIn([timed], this.#input.cpu);
    return {
      phase: phase.name,
      concurrency: phase.loop.concurrency,
      classes: tally.summaries(() => endNs - startNs, STANDARD_PERCENTILES),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
    };
  }

  /**
   * A point for every class of the mix in every column, also where nothing happened: a silence must show as zero. Not in a column that
   * reaches over a time between phases, which would look like one.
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

  /** The longest time without an acknowledged write that touches the fault or lies behind it. */
  #outage(): Outage | null {
    const endNs = this.#open.at(-1)?.endNs;
    if (this.#fault === null || endNs === undefined) return null;
    return this.#acknowledged.outage(WRITES, [{ startNs: this.#fault.startNs, endNs }], this.#open);
  }
}

/** Whether `next` continues the phase with all faults of `stretch` and at least one more. */
function addsFault(stretch: Stretch, next: Stretch | undefined): boolean {
  if (next?.phase !== stretch.phase || next.faults.length <= stretch.faults.length) return false;
  return stretch.faults.every((fault) => next.faults.includes(fault));
}

function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { startNs, endNs }) => sum + endNs - startNs, 0);
}

/** Null where it is not known, or nothing was done. */
function perOperation(micros: number | null | undefined, { ok }: TimeTally): number | null {
  return micros === null || micros === undefined || ok === 0 ? null : micros / ok;
}

function distributions(window: WindowSummary["name"], { classes }: TimeTally): readonly Distribution[] {
  return OPERATION_CLASSES.flatMap((name) => {
    const buckets = classes.get(name)?.latency.sparse(DISTRIBUTION_PER_OCTAVE) ?? [];
    if (buckets.length === 0) return [];
    const edgesNs: number[] = [];
    const counts: number[] = [];
    for (const { lower, upper, count } of buckets) {
      const last = edgesNs.at(-1);
      if (last === undefined) edgesNs.push(lower);
      // An empty stretch between two buckets is one bucket that counts nothing.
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

/** From the first injection to the last heal; to `endNs` when one is not healed. */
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

/** The narrowest column that keeps a chart readable. */
function bucketFor(phases: readonly Span[]): number {
  const totalNs = lengthOf(phases);
  const fits = SERIES_BUCKETS_NS.find((bucketNs) => totalNs / bucketNs <= SERIES_COLUMNS_MAX);
  return fits ?? (SERIES_BUCKETS_NS.at(-1) as number);
}
