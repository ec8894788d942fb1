/** Summarizes what was measured of one application for samples.json. */
import { sum } from "../../../base/sum.ts";
import { lengthOf, type Span } from "../../metrics/intervals.ts";
import { percentilesOf } from "../../metrics/percentiles.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { AppSummary, CallLatencies, InstanceSummary, LongestWait } from "../../model/app-samples.ts";
import type { RunEvent } from "../../model/events.ts";
import type { App } from "../model/app.ts";
import type { Wait } from "../model/calls.ts";
import type { AppRecord } from "../model/checks.ts";
import type { CallMeter } from "./call-meter.ts";
import { type CallTallies, type Failures, type IntervalTally, longer, longest } from "./call-tallies.ts";
import { faultEffects } from "./holds.ts";
import { unexplainedSilences } from "./idle.ts";
import { AppIntervals, type RunSoFar } from "./intervals.ts";
import { lateViewOf } from "./late-views.ts";
import { lostLeasesNs, showsLeases } from "./leases.ts";
import { lostHoldsOf } from "./locks.ts";
import type { Silence } from "./silences.ts";
import { type Circumstances, disabledTimes, type InstanceHistory, symptomsOf } from "./symptoms.ts";
import { agesIn, NOTABLE_WAIT_NS } from "./waits.ts";

/** The periods of each kind that are stored for an instance's lane. */
const PERIODS_SHOWN_MAX = 100;
/** Failures that are closer together are shown as one period. */
const FAILURES_GAP_NS = 1e9;
const SILENT = "completed fewer calls while a connection was refused or hung";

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

interface Instance extends InstanceHistory {
  readonly unseen: readonly (Span & { readonly reason: string })[];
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
    const unseen = unseenPeriods(meter, run);
    const own = records.filter((record) => !("instance" in record) || record.instance === meter.instance);
    const silences = unexplainedSilences(meter.silences, own, circumstances.stalls, unseen);
    return {
      instance: meter.instance,
      failures: tallies.failuresOf(meter.instance, "began"),
      outages: tallies.outagesOf(meter.instance),
      slowCalls: tallies.slowCallsOf(meter.instance),
      unconnected: meter.unconnected,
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
    return (name: string, time: SpanSet): InstanceSummary => ({
      instance,
      ...tallies.in(name).of(instance),
      ...(disabled.some((span) => time.overlaps(span)) && { isDisabled: true }),
      ...unseenIn(unseen, time),
      ...silenceIn(history.silences, time),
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
        [...unseen, ...silences.map(({ startNs, endNs }) => ({ startNs, endNs, reason: SILENT }))],
        PERIODS_SHOWN_MAX,
      ),
      lags: longest(new SpanSet(lags.filter((lag) => lengthOf([lag]) >= NOTABLE_WAIT_NS)).spans, PERIODS_SHOWN_MAX),
      ...(views && { lagsNs: agesIn(buckets, lags) }),
    })),
  };
}

/** The times in which the instance may have made calls that the gateway did not see. Each reason is a predicate. */
function unseenPeriods(meter: CallMeter, { events, durationNs }: RunSoFar): Instance["unseen"] {
  const whyNever = meter.whyHidden ?? (meter.hasConnected ? null : "never connected");
  if (whyNever !== null) return [{ startNs: 0, endNs: durationNs, reason: whyNever }];
  const blackholes = blackholesOf(meter.instance, events).map(({ startNs, endNs }) => ({
    startNs,
    endNs: Math.min(endNs, durationNs),
    reason: "had its packets dropped or not yet retransmitted",
  }));
  const outside = new SpanSet(blackholes);
  const unconnected = meter.unconnected.flatMap((span) => outside.gapsIn(span));
  return [...blackholes, ...unconnected.map((span) => ({ ...span, reason: "had no connection" }))];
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
  const [first] = inside;
  if (first === undefined) return {};
  return { unseen: { ns: sum(inside.map((period) => time.sharedNs(period))), reason: first.reason } };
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
