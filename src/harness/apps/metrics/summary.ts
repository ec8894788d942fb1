/** Summarizes what was measured of one application for samples.json. */
import { sum } from "../../../base/sum.ts";
import { lengthOf, type Span } from "../../metrics/intervals.ts";
import { percentilesOf } from "../../metrics/percentiles.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { AppSummary, CallLatencies, InstanceSummary, LongestWait } from "../../model/app-samples.ts";
import type { RunEvent } from "../../model/events.ts";
import { longestFailoverNs } from "../../model/failover.ts";
import type { App } from "../model/app.ts";
import type { Wait } from "../model/calls.ts";
import type { AppRecord } from "../model/checks.ts";
import type { CallMeter } from "./call-meter.ts";
import { type CallTallies, type Failures, type IntervalTally, longer } from "./call-tallies.ts";
import { faultEffects } from "./holds.ts";
import { unexplainedSilences } from "./idle.ts";
import { AppIntervals, type RunSoFar } from "./intervals.ts";
import { lateViewOf } from "./late-views.ts";
import { lostLeasesNs, showsLeases } from "./leases.ts";
import { lostHoldsOf } from "./locks.ts";
import type { Silence } from "./silences.ts";
import { type Circumstances, disabledTimes, type InstanceHistory, symptomsOf } from "./symptoms.ts";
import { onlyDelayed, type UnseenCause } from "./unseen.ts";
import { agesIn, longest, NOTABLE_WAIT_NS } from "./waits.ts";
import type { PossibleWait } from "./worst-case.ts";

/** The periods of each kind that are stored for an instance's lane. */
const PERIODS_SHOWN_MAX = 100;
/** Failures that are closer together are shown as one period. */
const FAILURES_GAP_NS = 1e9;
const SILENT = "completed fewer calls while a connection was refused or hung";
const REASONS: Readonly<Record<UnseenCause, string>> = {
  unconnected: "had no connection",
  dialing: "waited for a member to accept a connection",
  held: "held them back while its probes found no leader",
};

export interface MeasuredViews {
  /** The times in which keys under the prefix changed. */
  readonly changes: readonly Span[];
  readonly instances: ReadonlyMap<string, { readonly lags: readonly Wait[]; readonly isComplete: boolean }>;
}

/** What a run has measured of one application, once the meters have finished. */
export interface MeasuredApp {
  readonly app: App;
  readonly tallies: CallTallies;
  readonly meters: readonly CallMeter[];
  readonly views: MeasuredViews | undefined;
}

interface Unseen extends PossibleWait {
  /** A predicate of the instance. */
  readonly reason: string;
}

interface Instance extends InstanceHistory {
  readonly unseen: readonly Unseen[];
  readonly silences: readonly Silence[];
  readonly hidesCalls: boolean;
}

/** `records` are the application's own. */
export function summarizeApp(
  { app, tallies, meters, views }: MeasuredApp,
  records: readonly AppRecord[],
  run: RunSoFar,
  circumstances: Circumstances,
): AppSummary {
  const intervals = new AppIntervals(run);
  tallies.count(intervals);
  const lostHolds = app.leads === undefined ? null : lostHoldsOf(records, run.events);
  // Without `leads`, what an instance holds is each lease that it keeps alive.
  const holdsLeases = app.leads === undefined && showsLeases(records);
  const instances = meters.map((meter): Instance => {
    const own = records.filter((record) => !("instance" in record) || record.instance === meter.instance);
    const onlyWatches = !meter.hasCalled && own.some(({ kind }) => kind === "watch-opened");
    const unseen = unseenPeriods(meter, run, circumstances, onlyWatches);
    const timesOf = (cause: UnseenCause): readonly Span[] => unseen.filter(({ reason }) => reason === REASONS[cause]);
    const silences = unexplainedSilences(meter.silences, own, circumstances.stalls, unseen);
    return {
      instance: meter.instance,
      failures: tallies.failuresOf(meter.instance, "began"),
      outages: outermost(tallies.outagesOf(meter.instance)),
      slowCalls: tallies.slowCallsOf(meter.instance),
      unconnected: timesOf("unconnected"),
      held: timesOf("held"),
      unseen,
      silences,
      hidesCalls: meter.whyHidden !== null,
      lags: views?.instances.get(meter.instance)?.lags ?? [],
      lostHoldsNs: (lostHolds ?? []).flatMap(({ instance, atNs }) => (instance === meter.instance ? atNs : [])),
      lostLeasesNs: holdsLeases ? lostLeasesNs(meter.instance, records, [...unseen, ...silences]) : [],
    };
  });
  const countsLosses = lostHolds !== null || holdsLeases;
  const summarizers = instances.map(({ instance, unseen, ...history }, i) => {
    const lossesNs = [...history.lostHoldsNs, ...history.lostLeasesNs];
    const symptoms = symptomsOf(instances[i] as Instance, intervals, circumstances);
    const disabled = disabledTimes(instance, circumstances);
    const lags = longestByInterval(instances[i]?.lags ?? [], intervals);
    const isComplete = views?.instances.get(instance)?.isComplete ?? false;
    const atWorst = worstCases(meters[i] as CallMeter, instances[i] as Instance, intervals);
    return (name: string, time: SpanSet): InstanceSummary => ({
      instance,
      ...tallies.in(name).of(instance),
      ...(disabled.some((span) => time.overlaps(span)) && { isDisabled: true }),
      ...unseenIn(unseen, time),
      ...silenceIn(history.silences, time),
      ...atWorst(name),
      ...(history.hidesCalls && { hidesCalls: true }),
      ...(views && { lag: { ...(lags.get(name) ?? { ns: 0 }), isComplete } }),
      ...(countsLosses && { lostHolds: lossesNs.filter((atNs) => time.touches(atNs, atNs)).length }),
      ...(symptoms.has(name) && { symptoms: [...(symptoms.get(name) ?? [])] }),
    });
  });
  const [first, last] = [intervals.named[0], intervals.named.at(-1)];
  const buckets = first && last ? tallies.bucketsIn({ startNs: first.startNs, endNs: last.endNs }) : [];
  const lateView = lateViewOf(instances, intervals, circumstances);
  return {
    app: app.name,
    unserved: tallies.unserved,
    ...(lateView && { lateView }),
    intervals: [...intervals.byName].map(([name, time]) => ({
      name,
      perSecond: (tallies.in(name).completed * 1e9) / lengthOf(time.spans),
      latency: latenciesOf(tallies.in(name)),
      ...(views && { hasChanges: views.changes.some((span) => time.overlaps(span)) }),
      instances: summarizers.map((summarize) => summarize(name, time)),
    })),
    buckets,
    periods: instances.map(({ instance, outages, unseen, silences, lags }) => ({
      instance,
      failures: longest(joined(tallies.failuresOf(instance, "ended")), PERIODS_SHOWN_MAX),
      outages: longest(outages, PERIODS_SHOWN_MAX).map(({ startNs, endNs }) => ({ startNs, endNs })),
      unseen: longest(
        [
          ...unseen.map(({ startNs, endNs, reason }) => ({ startNs, endNs, reason })),
          ...silences.map(({ startNs, endNs }) => ({ startNs, endNs, reason: SILENT })),
        ],
        PERIODS_SHOWN_MAX,
      ),
      lags: longest(new SpanSet(lags.filter((lag) => lengthOf([lag]) >= NOTABLE_WAIT_NS)).spans, PERIODS_SHOWN_MAX),
      ...(views && { lagsNs: agesIn(buckets, lags) }),
    })),
  };
}

function whyNeverSeen({ whyHidden, hasConnected }: CallMeter): string | null {
  return whyHidden ?? (hasConnected ? null : "never connected");
}

/** The times in which the instance may have made calls that the gateway did not see. */
function unseenPeriods(
  meter: CallMeter,
  { plan, events, durationNs }: RunSoFar,
  { electionNs }: Circumstances,
  onlyWatches: boolean,
): readonly Unseen[] {
  const whyNever = whyNeverSeen(meter);
  if (whyNever !== null) return [{ startNs: 0, endNs: durationNs, reason: whyNever, mayHaveFailed: true }];
  // Such a client dials for its watches. An application's instance may be a standby, which can call at any time.
  if (onlyWatches && plan.isOfTest) return [];
  const blackholes = blackholesOf(meter.instance, events).map(({ startNs, endNs }) => ({
    startNs,
    endNs: Math.min(endNs, durationNs),
    reason: "had its packets dropped or not yet retransmitted",
    mayHaveFailed: true,
  }));
  const outside = new SpanSet(blackholes);
  const inClient = meter.unseen.flatMap((time) => {
    const mayHaveFailed = !onlyDelayed(time, longestFailoverNs(electionNs));
    return outside.gapsIn(time).map((part) => ({ ...part, reason: REASONS[time.cause], mayHaveFailed }));
  });
  return [...blackholes, ...inClient];
}

/** By interval. There is no worst case without unseen time, or if that time or its outage has no known end. */
function worstCases(
  meter: CallMeter,
  { unseen, silences }: Instance,
  intervals: AppIntervals,
): (interval: string) => Pick<InstanceSummary, "atWorst"> {
  if (whyNeverSeen(meter) !== null) return () => ({});
  const outages = longestByInterval(meter.gaps.possibleOutages(unseen, silences), intervals);
  const delays = longestByInterval(new SpanSet([...unseen, ...silences]).spans, intervals);
  return (name) => {
    const [outage, delay] = [outages.get(name), delays.get(name)];
    if (delay === undefined || outage?.isUnended) return {};
    const outageNs = outage === undefined ? meter.gaps.omittedNs : Math.max(outage.ns, meter.gaps.omittedNs);
    return { atWorst: { outageNs, delayNs: delay.ns } };
  };
}

/** An outage of the calls that need a leader contains the outages of all calls that serializable reads have ended. */
function outermost(outages: readonly Span[]): readonly Span[] {
  const kept: Span[] = [];
  for (const outage of outages.toSorted((a, b) => a.startNs - b.startNs || b.endNs - a.endNs))
    if (outage.endNs > (kept.at(-1)?.endNs ?? Number.NEGATIVE_INFINITY)) kept.push(outage);
  return kept;
}

/** A blackhole on an instance drops its packets before the gateway. Only such a fault records a silence of TCP. */
function blackholesOf(instance: string, events: readonly RunEvent[]): readonly Span[] {
  const dropping = new Set(
    events.flatMap((event) => (event.kind === "fault-healed" && event.silenceNs !== undefined ? event.fault : [])),
  );
  return new SpanSet(
    faultEffects(events).filter(({ name, members }) => dropping.has(name) && members.includes(instance)),
  ).spans;
}

function unseenIn(periods: Instance["unseen"], time: SpanSet): Pick<InstanceSummary, "unseen"> {
  const inside = periods.filter((period) => time.overlaps(period));
  const failing = inside.find(({ mayHaveFailed }) => mayHaveFailed);
  const first = failing ?? inside[0];
  if (first === undefined) return {};
  const ns = sum(new SpanSet(inside).spans.map((span) => time.sharedNs(span)));
  return { unseen: { ns, reason: first.reason, ...(failing === undefined && { onlyDelayed: true }) } };
}

function silenceIn(silences: readonly Silence[], time: SpanSet): Pick<InstanceSummary, "silence"> {
  const ns = sum(silences.map((one) => time.sharedNs(one)));
  const calls = sum(silences.map((one) => (one.missingCalls * time.sharedNs(one)) / lengthOf([one])));
  return ns === 0 ? {} : { silence: { ns, missingCalls: Math.ceil(calls) } };
}

function longestByInterval(waits: readonly Wait[], intervals: AppIntervals): ReadonlyMap<string, LongestWait> {
  const byName = new Map<string, LongestWait>();
  for (const wait of waits)
    for (const { name, ...counted } of intervals.ofWait(wait))
      byName.set(name, longer(byName.get(name) ?? { ns: 0 }, counted));
  return byName;
}

function latenciesOf({ latencies, unanswered }: IntervalTally): CallLatencies {
  const { count, max } = latencies;
  return { count, unanswered, latenciesNs: { ...percentilesOf(latencies, [50, 99]), ...(count > 0 && { max }) } };
}

function joined(failures: readonly Failures[]): readonly Failures[] {
  const periods: Failures[] = [];
  for (const next of failures) {
    const last = periods.at(-1);
    if (last === undefined || next.startNs - last.endNs > FAILURES_GAP_NS) periods.push(next);
    else periods[periods.length - 1] = { startNs: last.startNs, endNs: next.endNs, count: last.count + next.count };
  }
  return periods;
}
