/** Turns a run's tallies into its `Samples`: a summary for each interval, window and phase, and for the whole run. */
import { assert } from "../../base/assert.ts";
import { groupBy } from "../../base/group-by.ts";
import type { RunEvent } from "../model/events.ts";
import { STANDARD_PERCENTILES } from "../model/metric.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type {
  CapacitySummary,
  Distribution,
  IntervalSummary,
  NamedIntervalSummary,
  Outage,
  Overview,
  Samples,
  WindowSummary,
} from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import { comparisonsOf } from "./comparisons.ts";
import { type CpuReading, cpuIn, memoryIn } from "./cpu.ts";
import { degradationNsOf } from "./degradation.ts";
import { countElections, type Elections, electionsOf } from "./elections.ts";
import { growthOf } from "./growth.ts";
import { isIndicativeOnly, withIndicative } from "./indicative.ts";
import { conditionOf, type Interval, isWithin, lengthOf, type Span, type TimedPhase } from "./intervals.ts";
import type { Acknowledgements } from "./outages.ts";
import { summaryOf } from "./percentiles.ts";
import { Periods } from "./periods.ts";
import type { Place } from "./places.ts";
import type { RunTallies } from "./run-tallies.ts";
import { largest, serverUsageIn } from "./server.ts";
import { SpanSet } from "./span-set.ts";
import type { PeriodTally } from "./tally.ts";
import { WarmUp } from "./warm-up.ts";

const DISTRIBUTION_PER_OCTAVE = 8;

/** The facts about a run that neither its plan nor its history contains. */
export interface RunFacts
  extends Pick<Samples, "run" | "command" | "startedAt" | "durationNs" | "environment" | "unsent"> {
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly cpu: readonly CpuReading[];
  /** Without it, there is no warm CPU and no store size. */
  readonly server?: ServerSamples;
  /** Whether a fault explains an election at this time. Without it, there is no `electionsWithoutFault`. */
  readonly isDisrupted?: (atNs: number) => boolean;
}

/** Leaves the tallies unchanged. */
export function summarizeRun(tallies: RunTallies, facts: RunFacts): Samples {
  const samples = new Summarizer(tallies, facts).samples();
  if (tallies.account === undefined) return samples;
  const recoveryNs = tallies.recovery.durationNs;
  const degradationNs = degradationNsOf(facts.events);
  return {
    ...samples,
    account: tallies.account,
    ...(recoveryNs === null ? {} : { recoveryNs }),
    ...(degradationNs === null ? {} : { degradationNs }),
  };
}

class Summarizer {
  readonly #tallies: RunTallies;
  readonly #facts: RunFacts;
  readonly #periods: Periods;
  readonly #acknowledged: Acknowledgements;
  readonly #percentiles: readonly number[];
  readonly #elections: readonly Elections[] | null;
  readonly #server: ServerSamples;
  readonly #warmUp: WarmUp;

  constructor(tallies: RunTallies, facts: RunFacts) {
    const { phases, percentiles = [] } = tallies.settings;
    const { events, durationNs, server = { members: [] } } = facts;
    this.#tallies = tallies;
    this.#facts = facts;
    this.#periods = new Periods(phases, events, durationNs);
    this.#acknowledged = tallies.total.acknowledged;
    this.#percentiles = [...new Set([...STANDARD_PERCENTILES, ...percentiles])].sort((a, b) => a - b);
    this.#elections = electionsOf(events, this.#periods.timed);
    this.#server = server;
    this.#warmUp = new WarmUp(server, events, tallies.successes);
  }

  samples(): Samples {
    const { run, command, startedAt, durationNs, environment, unsent, isDisrupted } = this.#facts;
    const { intervals, measured, charted, closed, loaded } = this.#periods;
    const { settings, places, series } = this.#tallies;
    const timeline = this.#tallies.timeline.summary(measured);
    const growth = growthOf(measured, this.#server, timeline);
    const windows = this.#periods.windows.map((window) => ({
      ...window,
      tally: this.#sum(({ phase, startNs }) => phase.loop.kind === "open" && isWithin(startNs, window)),
    }));
    const startLag = summaryOf(this.#sum(() => true).startLags);
    const overview = charted.length === 0 ? {} : { overview: this.#overview() };
    const comparisons = comparisonsOf(settings.phases, (phase) => this.#ratesOf(phase));
    return {
      run,
      command,
      startedAt,
      durationNs,
      environment,
      stretches: this.#summaries(),
      total: this.#summarize(intervals, [...places.values()]),
      ...overview,
      timeline,
      ...(growth.length === 0 ? {} : { growth }),
      capacity: phasesIn(closed).map((phase) => this.#capacity(phase)),
      ...(comparisons.length === 0 ? {} : { comparisons }),
      windows: windows.map(({ tally, ...window }) => ({
        ...window,
        classes: tally.summaries(() => new SpanSet(loaded).sharedNs(window), STANDARD_PERCENTILES),
        watchDelivery: summaryOf(tally.deliveries),
      })),
      ...series.summary(charted),
      distributions: windows.flatMap(({ name, tally }) => distributions(name, tally)),
      outage: this.#outage(),
      startLag,
      indicativeOnly: isIndicativeOnly({ startLag, ...overview }),
      unsent,
      ...(this.#elections &&
        isDisrupted && { electionsWithoutFault: countElections(this.#elections, (atNs) => !isDisrupted(atNs)) }),
    };
  }

  #sum(isChosen: (interval: Interval) => boolean): PeriodTally {
    return this.#tallies.total.sum(this.#periods.intervals.filter(isChosen));
  }

  /** One summary per interval name, in order of first occurrence. */
  #summaries(): readonly NamedIntervalSummary[] {
    return [...groupBy(this.#periods.intervals, ({ name }) => name)].map(([name, spans]) => {
      const [{ phase, faults, startNs }] = spans as [Interval];
      return {
        name,
        phase: phase.name,
        loop: phase.loop.kind,
        faults,
        startNs,
        ...this.#summarize(spans, [...this.#tallies.places.values()]),
      };
    });
  }

  #overview(): Overview {
    const loop = this.#periods.open.length > 0 ? "open" : "closed";
    const intervals = this.#periods.intervals.filter(({ phase }) => phase.loop.kind === loop);
    const outageIn = (spans: readonly Span[]): Outage | null =>
      this.#acknowledged.outage("writes", spans, this.#periods.loaded);
    const conditions = intervals.map((interval) => conditionOf(interval, this.#facts.events));
    const byCondition = (conditions.some((name) => name !== "healthy") ? [...new Set(conditions)] : []).map((name) => {
      return [name, this.#summarize(intervals.filter((_, i) => conditions[i] === name))] as const;
    });
    return {
      loop,
      ...(byCondition.length === 0 ? {} : { conditions: Object.fromEntries(byCondition) }),
      phases: phasesIn(this.#periods.charted).map(({ name }) => name),
      ...this.#summarize(intervals),
      writeOutage: outageIn(this.#periods.open),
      faultOutages: [...new Set(intervals.flatMap(({ faults }) => faults))].flatMap((fault) => {
        const outage = outageIn(intervals.filter(({ faults }) => faults.includes(fault)));
        return outage === null ? [] : [{ fault, ...outage }];
      }),
    };
  }

  #summarize(spans: readonly Interval[], places: readonly Place[] = []): IntervalSummary {
    const percentiles = this.#percentiles;
    const durationNs = lengthOf(spans);
    const tally = this.#tallies.total.sum(spans);
    const byPlace = places
      .flatMap((place) => place.summary(spans, this.#periods, percentiles) ?? [])
      .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
    const cpu = cpuIn(spans, this.#facts.cpu);
    const dbBytes = largest(serverUsageIn(this.#server, spans).map(({ peakDbBytes }) => peakDbBytes ?? undefined));
    const memory = memoryIn(spans, this.#facts.cpu);
    const open = spans.filter(({ phase }) => phase.loop.kind === "open");
    const outage = this.#acknowledged.outage("requests", open, this.#periods.loaded);
    const own = new Set(spans);
    const isOwn = (atNs: number): boolean => own.has(this.#periods.intervals[this.#periods.latestAt(atNs)] as Interval);
    const summary = {
      durationNs,
      ...tally.summariesIn(spans, percentiles),
      ...(byPlace.length === 0 ? {} : { places: byPlace }),
      watchDelivery: summaryOf(tally.deliveries, percentiles),
      watchLag: summaryOf(tally.lags, percentiles),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
      outagesNs: this.#acknowledged.outagesIn(open, this.#periods.loaded),
      ...(outage === null ? {} : { outageNs: outage.endNs - outage.startNs }),
      ...this.#warmUp.summary(spans),
      ...(tally.reads.count === 0 ? {} : { reads: tally.reads }),
      ...(dbBytes === undefined ? {} : { dbBytes }),
      ...(memory === null ? {} : { memory }),
      ...(this.#elections && { elections: countElections(this.#elections, isOwn) }),
    };
    return withIndicative(summary, summaryOf(tally.startLags, percentiles));
  }

  /** Successful requests per nanosecond in each of the phase's intervals. */
  #ratesOf(phase: Phase): readonly number[] {
    return this.#periods.intervals.flatMap((interval) =>
      interval.phase === phase ? this.#tallies.total.sum([interval]).requests.completed / lengthOf([interval]) : [],
    );
  }

  #capacity(phase: Phase): CapacitySummary {
    const spans = this.#periods.closed.filter((timed) => timed.phase === phase);
    assert(phase.loop.kind === "closed", "capacity is measured in a closed loop");
    const tally = this.#sum((interval) => interval.phase === phase);
    const cpu = cpuIn(spans, this.#facts.cpu);
    return {
      phase: phase.name,
      concurrency: phase.loop.concurrency,
      classes: tally.summaries(() => lengthOf(spans), STANDARD_PERCENTILES),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
    };
  }

  /** The longest gap between acknowledged writes that overlaps or follows the faults. */
  #outage(): Outage | null {
    const endNs = this.#periods.open.at(-1)?.endNs;
    if (this.#periods.fault === null || endNs === undefined) return null;
    return this.#acknowledged.outage("writes", [{ startNs: this.#periods.fault.startNs, endNs }], this.#periods.loaded);
  }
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
