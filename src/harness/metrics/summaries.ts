/** Turns a run's tallies into its `Samples`: a summary for each interval, window and phase, and for the whole run. */
import { assert } from "../../base/assert.ts";
import { sum } from "../../base/sum.ts";
import type { Episodes } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { longestFailoverNs } from "../model/failover.ts";
import { STANDARD_PERCENTILES } from "../model/metric.ts";
import { OPERATION_CLASSES } from "../model/operations.ts";
import type { Phase } from "../model/plan.ts";
import type { OutageSubject } from "../model/request-outages.ts";
import type {
  CapacitySummary,
  Distribution,
  IntervalSummary,
  NamedIntervalSummary,
  Outage,
  Overview,
  Samples,
  Timeline,
  WindowSummary,
} from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import { comparisonsOf } from "./comparisons.ts";
import { type CpuReading, cpuIn, type MemoryReading, memberPeaksIn, memoryIn, sidePeakIn } from "./cpu.ts";
import { degradationNsOf } from "./degradation.ts";
import { DisabledMembers } from "./disabled.ts";
import type { DivisionTallies } from "./division-tallies.ts";
import { countElections, countWithoutFault, type Elections, electionsOf } from "./elections.ts";
import { episodesOf } from "./episodes.ts";
import { growthOf } from "./growth.ts";
import { isIndicativeOnly, withIndicative } from "./indicative.ts";
import { conditionOf, type Interval, isWithin, lengthOf, type Span, type TimedPhase } from "./intervals.ts";
import { wasSaturated } from "./limits.ts";
import { memberChangesOf } from "./member-changes.ts";
import { type Acknowledgements, requestOutagesOf } from "./outages.ts";
import { summaryOf } from "./percentiles.ts";
import { type Division, Periods } from "./periods.ts";
import type { Disturbances, RunTallies } from "./run-tallies.ts";
import { largest, serverUsageIn } from "./server.ts";
import { slowMemberOf } from "./slow-member.ts";
import { SpanSet } from "./span-set.ts";
import { stallsOf, whileAbleIn } from "./stalls.ts";
import type { PeriodTally } from "./tally.ts";
import { type ThrottledRun, Throttling } from "./throttling.ts";
import { WarmUp } from "./warm-up.ts";
import { watcherLagsOf } from "./watcher-lags.ts";

const DISTRIBUTION_PER_OCTAVE = 8;

/** The facts about a run that neither its plan nor its history contains. */
export interface RunFacts
  extends Disturbances,
    Pick<Samples, "run" | "command" | "startedAt" | "durationNs" | "environment" | "unsent" | "electionTimeoutNs"> {
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly cpu: readonly CpuReading[];
  /** Without it, there is no warm CPU and no store size. */
  readonly server?: ServerSamples;
  /** When the run itself used up the usable cores. Default: never. */
  readonly cpuSaturation?: readonly Span[];
}

/** Leaves the tallies unchanged. */
export function summarizeRun(tallies: RunTallies, facts: RunFacts): Samples {
  const samples = { ...new Summarizer(tallies, facts).samples(), ...membersWithoutMetrics(facts) };
  if (tallies.account === undefined) return samples;
  const degradationNs = degradationNsOf(facts.events);
  return {
    ...samples,
    account: tallies.account,
    ...tallies.recovery.summary,
    ...(degradationNs === null ? {} : { degradationNs }),
  };
}

function membersWithoutMetrics({ cpu, server }: RunFacts): Pick<Samples, "withoutMetrics"> {
  const silent = (server?.members ?? []).filter(({ metrics }) => metrics.length === 0);
  // Without any CPU reading, the run ended before its first phase, and /metrics may never have been requested.
  return silent.length === 0 || cpu.length === 0 ? {} : { withoutMetrics: silent.map(({ member }) => member) };
}

interface SummaryOptions {
  /** Of the members' memory. Default: those of `RunFacts.cpu`. */
  readonly readings?: readonly MemoryReading[];
  readonly byPlace?: true;
  /** Set if the spans are all intervals of this name, and have faults. */
  readonly name?: string;
  /** Where the intervals were counted. Default: among the named ones. */
  readonly tallies?: DivisionTallies;
  readonly division?: Division;
}

class Summarizer {
  readonly #tallies: RunTallies;
  readonly #facts: RunFacts;
  readonly #periods: Periods;
  readonly #acknowledged: Acknowledgements;
  /** By fault, the subjects whose outage only its heal ended. */
  readonly #untilHeal: ReadonlyMap<string, readonly OutageSubject[]>;
  readonly #percentiles: readonly number[];
  readonly #elections: readonly Elections[] | null;
  readonly #server: ServerSamples;
  readonly #disabled: DisabledMembers;
  readonly #warmUp: WarmUp;
  readonly #stalled: SpanSet;
  readonly #cpuSaturated: SpanSet;
  readonly #throttledRun: ThrottledRun;

  constructor(tallies: RunTallies, facts: RunFacts) {
    const { phases, members, percentiles = [] } = tallies.settings;
    const { events, durationNs, server = { members: [] } } = facts;
    this.#tallies = tallies;
    this.#facts = facts;
    this.#periods = new Periods(phases, events, durationNs, members);
    this.#acknowledged = tallies.named.total.acknowledged;
    this.#untilHeal = tallies.failedFailovers.subjectsByFault(facts.electionTimeoutNs ?? Infinity);
    this.#percentiles = [...new Set([...STANDARD_PERCENTILES, ...percentiles])].sort((a, b) => a - b);
    this.#elections = electionsOf(events, this.#periods.timed);
    this.#server = server;
    this.#disabled = new DisabledMembers(members ?? [], events, facts.electionTimeoutNs);
    this.#warmUp = new WarmUp(server, events, tallies.successes);
    this.#stalled = new SpanSet(facts.stalled ?? []);
    this.#cpuSaturated = new SpanSet(facts.cpuSaturation ?? []);
    this.#throttledRun = { throttled: new SpanSet(facts.throttled ?? []), phases: this.#periods.timed };
  }

  samples(): Samples {
    const { run, command, startedAt, durationNs, environment, unsent } = this.#facts;
    const { intervals, measured, charted, closed, loaded } = this.#periods;
    const { settings, series } = this.#tallies;
    const disrupted = this.#facts.disrupted && new SpanSet(this.#facts.disrupted);
    const timeline = this.#tallies.timeline.summary(measured);
    const growth = growthOf(measured, this.#server, timeline);
    const windows = this.#periods.windows.map((window) => ({
      ...window,
      tally: this.#sum(({ phase, startNs }) => phase.loop.kind === "open" && isWithin(startNs, window)),
    }));
    const startLag = summaryOf(this.#sum(() => true).startLags);
    const overview = charted.length === 0 ? {} : { overview: this.#overview() };
    const comparisons = comparisonsOf(settings.phases, (phase) => this.#ratesOf(phase));
    const stretches = this.#summaries(timeline);
    return {
      run,
      command,
      startedAt,
      durationNs,
      environment,
      ...this.#cluster(),
      ...this.#service(stretches, timeline),
      stretches,
      total: this.#summarize(intervals, { byPlace: true }),
      ...this.#healthy(),
      ...this.#openLoop(),
      ...overview,
      timeline,
      ...(growth.length === 0 ? {} : { growth }),
      capacity: phasesIn(closed).map((phase) => this.#capacity(phase)),
      ...(comparisons.length === 0 ? {} : { comparisons }),
      windows: windows.map(({ tally, ...window }) => ({
        ...window,
        classes: tally.summaries(() => new SpanSet(loaded).sharedNs(window), STANDARD_PERCENTILES),
        watchDelivery: summaryOf(tally.deliveries.histogram),
      })),
      ...series.summary(charted),
      distributions: windows.flatMap(({ name, tally }) => distributions(name, tally)),
      outage: this.#outage(),
      startLag,
      indicativeOnly: isIndicativeOnly({ startLag, ...overview }),
      unsent,
      ...relistsOf(this.#facts.events),
      ...this.#tallies.quorumlessReads.summary(),
      ...(this.#elections &&
        disrupted && {
          electionsWithoutFault: countWithoutFault(this.#elections, this.#facts.events, disrupted),
        }),
    };
  }

  /** Empty unless the members are known. */
  #cluster(): Partial<Samples> {
    const { settings, leases } = this.#tallies;
    const { members } = settings;
    const { events, electionTimeoutNs } = this.#facts;
    if (members === undefined) return {};
    return {
      initialMembers: members,
      ...(electionTimeoutNs !== undefined && { electionTimeoutNs }),
      ...episodesOf({
        members,
        events,
        leases,
        periods: this.#periods,
        server: this.#server,
        disabled: this.#disabled,
        electionTimeoutNs: electionTimeoutNs ?? 0,
        hasAbandonedTtl: settings.hasAbandonedTtl === true,
      }),
    };
  }

  /** The members that served worse than their peers. Empty unless the members and their timing are known. */
  #service(summaries: readonly NamedIntervalSummary[], timeline: Timeline): Episodes {
    const { settings, named, watcherWaits: waits } = this.#tallies;
    const { members } = settings;
    const { events, electionTimeoutNs, environment } = this.#facts;
    if (members === undefined || electionTimeoutNs === undefined) return {};
    const periods = this.#periods;
    const { intervals, loaded } = periods;
    const run = {
      members,
      events,
      intervals,
      disabled: this.#disabled,
      failoverNs: longestFailoverNs(electionTimeoutNs),
    };
    const rttsMs = (environment.roundTrips ?? []).map(({ measuredMs }) => measuredMs ?? 0);
    const slowMember = slowMemberOf({
      ...run,
      summaries,
      siteRttNs: Math.max(settings.siteRttMs ?? 0, ...rttsMs) * 1e6,
    });
    const writeOutageIn = (span: Span): Span | null => this.#acknowledged.outage("writes", [span], loaded);
    return {
      stalls: stallsOf({ ...run, places: named.places, periods, timeline }),
      watcherLags: watcherLagsOf({ ...run, waits, writeOutageIn }),
      ...(slowMember && { slowMember }),
    };
  }

  #sum(isChosen: (interval: Interval) => boolean): PeriodTally {
    return this.#tallies.named.total.sum(this.#periods.intervals.filter(isChosen));
  }

  /** One summary per interval name, in order of first occurrence. */
  #summaries(timeline: Timeline): readonly NamedIntervalSummary[] {
    const failoverNs = longestFailoverNs(this.#facts.electionTimeoutNs ?? 0);
    const changesIn = memberChangesOf(
      this.#tallies.settings.members ?? [],
      this.#facts.events,
      this.#periods,
      this.#tallies.named.places,
    );
    return [...Map.groupBy(this.#periods.intervals, ({ name }) => name)].map(([name, spans]) => {
      const [{ phase, faults, isRelist, startNs }] = spans as [Interval];
      const disabled = this.#disabled.in(spans);
      return {
        name,
        phase: phase.name,
        loop: phase.loop.kind,
        faults,
        ...(isRelist && { isRelist }),
        startNs,
        ...(spans.length > 1 && { occurrences: spans.length }),
        ...(this.#tallies.settings.plannedIntervals?.includes(name) === false && { isUnplanned: true }),
        ...(disabled.length > 0 && { disabled }),
        ...whileAbleIn(spans, { timeline, disabled: this.#disabled, failoverNs }),
        ...(faults.length > 0 && changesIn(spans)),
        ...this.#summarize(spans, { byPlace: true, ...(faults.length > 0 && { name }) }),
      };
    });
  }

  /** What the places of the intervals of one name do not tell about their members. */
  #ofMembers(name: string, spans: readonly Interval[]): Pick<IntervalSummary, "memberSides" | "memberWatches"> {
    const { named, memberWatches: watches } = this.#tallies;
    const memberSides = [...named.places.values()].flatMap((place) =>
      place.summariesBySide(spans, this.#periods, this.#percentiles),
    );
    return {
      ...(memberSides.length > 0 && { memberSides }),
      memberWatches: watches.summaries(name, this.#percentiles),
    };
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
        const own = intervals.filter(({ faults }) => faults.includes(fault));
        const outage = outageIn(own);
        if (outage === null) return [];
        const { startNs } = own.find(({ endNs }) => endNs > outage.startNs) ?? outage;
        const wasUnderWay = this.#acknowledged.isOutageUnderWay("writes", startNs, this.#periods.loaded);
        return [{ fault, ...outage, metNs: wasUnderWay ? Math.max(outage.startNs, startNs) : outage.startNs }];
      }),
    };
  }

  #openLoop(): Pick<Samples, "openLoop"> {
    const intervals = this.#periods.intervals.filter(({ phase }) => phase.loop.kind === "open");
    if (this.#tallies.settings.hasOpenLoopInterval !== true || intervals.length === 0) return {};
    return { openLoop: this.#summarize(intervals, { byPlace: true }) };
  }

  /** No reading is taken when a recovery ends, so the members' CPU and memory come from their periodic samples too. */
  #healthy(): Pick<Samples, "healthy"> {
    const division = this.#tallies.healthyTimeIn(this.#periods, this.#facts);
    const { intervals } = division;
    if (intervals.length === 0) return {};
    const time = new SpanSet(intervals);
    const sampled = this.#server.members.flatMap(({ member, process }) =>
      process
        .filter(({ startNs, endNs }) => time.freeNs({ startNs, endNs }) === 0)
        .map(({ endNs, residentBytes }) => ({
          atNs: endNs,
          residentBytes: [residentBytes],
          residentOf: { [member]: residentBytes },
        })),
    );
    const readings = [...this.#facts.cpu, ...sampled];
    const summary = this.#summarize(intervals, { byPlace: true, tallies: this.#tallies.healthy, division, readings });
    const cpuMicros = summary.serverCpuMicrosPerOperation ?? this.#warmUp.costIn(intervals)?.microsPerRequest;
    return {
      healthy: {
        ...summary,
        serverCpuMicrosPerOperation: cpuMicros ?? null,
        ...(this.#elections && { elections: countElections(this.#elections, (atNs) => time.touches(atNs, atNs)) }),
      },
    };
  }

  #summarize(spans: readonly Interval[], options: SummaryOptions = {}): IntervalSummary {
    const { tallies = this.#tallies.named, division = this.#periods, readings = this.#facts.cpu } = options;
    const { acknowledged } = tallies.total;
    const places = options.byPlace ? [...tallies.places.values()] : [];
    const stalledNs = sum(spans.map((span) => this.#stalled.sharedNs(span)));
    const percentiles = this.#percentiles;
    const durationNs = lengthOf(spans);
    const tally = tallies.total.sum(spans);
    const open = spans.filter(({ phase }) => phase.loop.kind === "open");
    const throttling = spans.some((span) => this.#throttledRun.throttled.overlaps(span))
      ? new Throttling(this.#throttledRun, spans, sentIn(tallies.total.sum(open)))
      : undefined;
    const faults = new Set(open.flatMap((span) => span.faults));
    const untilHeal = [...faults].flatMap((fault) => this.#untilHeal.get(fault) ?? []);
    const byPlace = places
      .flatMap((place) => place.summary(spans, division, percentiles, throttling, untilHeal) ?? [])
      .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
    const sides = Object.values(tallies.sides)
      .flatMap((side) => side.summary(spans, division, percentiles, throttling) ?? [])
      .map((side) => ({ ...side, ...sidePeakIn(side.name, spans, readings) }));
    const cpu = cpuIn(spans, this.#facts.cpu);
    const usage = serverUsageIn(this.#server, spans);
    const dbBytes = largest(usage.map(({ peakDbBytes }) => peakDbBytes ?? undefined));
    const memberPeaks = memberPeaksIn(spans, readings);
    const memory = memoryIn(spans, readings);
    const cpuSaturatedNs = sum(open.map((span) => this.#cpuSaturated.sharedNs(span)));
    const own = new Set(spans);
    const isOwn = (atNs: number): boolean => own.has(this.#periods.intervals[this.#periods.latestAt(atNs)] as Interval);
    const summary = {
      durationNs,
      ...tally.summariesIn(spans, percentiles, throttling),
      ...(byPlace.length === 0 ? {} : { places: byPlace }),
      ...(sides.length === 0 ? {} : { sides }),
      ...(options.name !== undefined && this.#ofMembers(options.name, spans)),
      ...tally.watchSummaryIn(spans, percentiles),
      serverCpuMicrosPerOperation: perOperation(cpu?.serverMicros, tally),
      clientCpuMicrosPerOperation: perOperation(cpu?.clientMicros, tally),
      ...requestOutagesOf(acknowledged.gapsIn(open, division, division.loaded, untilHeal)),
      ...this.#warmUp.summary(spans),
      ...(tally.reads.count === 0 ? {} : { reads: tally.reads }),
      ...(dbBytes === undefined ? {} : { dbBytes }),
      ...(memory === null ? {} : { memory }),
      ...(options.byPlace && memberPeaks.length > 0 && { memberPeaks }),
      ...(this.#elections && { elections: countElections(this.#elections, isOwn) }),
      ...(stalledNs === 0 ? {} : { stalledNs }),
      ...(cpuSaturatedNs === 0 ? {} : { cpuSaturatedNs }),
    };
    const phases = phasesIn(open).map(({ name }) => name);
    const startLag = summaryOf(tally.startLags, percentiles);
    return withIndicative(summary, startLag, wasSaturated(phases, this.#facts.environment));
  }

  /** Successful requests per nanosecond in each of the phase's intervals. */
  #ratesOf(phase: Phase): readonly number[] {
    return this.#periods.intervals.flatMap((interval) =>
      interval.phase === phase
        ? this.#tallies.named.total.sum([interval]).requests.completed / lengthOf([interval])
        : [],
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

  /** The longest outage of all writes that overlaps or follows the faults. */
  #outage(): Outage | null {
    const endNs = this.#periods.open.at(-1)?.endNs;
    if (this.#periods.fault === null || endNs === undefined) return null;
    return this.#acknowledged.outage("writes", [{ startNs: this.#periods.fault.startNs, endNs }], this.#periods.loaded);
  }
}

function relistsOf(events: readonly RunEvent[]): Pick<Samples, "relists"> {
  const first = sum(events.map((event) => (event.kind === "relist-started" ? event.apiServers : 0)));
  const started = first + sum(events.map((event) => (event.kind === "relist-ended" ? (event.laterLists ?? 0) : 0)));
  const completed = sum(events.map((event) => (event.kind === "relist-ended" ? event.completed : 0)));
  return started === 0 ? {} : { relists: { started, completed } };
}

function sentIn({ requests: { ok, failed, unknown } }: PeriodTally): number {
  return ok + failed + unknown;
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
