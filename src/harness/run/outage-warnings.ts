/** Finds the limits on an outage that a plan's faults are too short for, or its requests too sparse. */

import { sum } from "../../base/sum.ts";
import { samplesPerRequest } from "../metrics/expected-samples.ts";
import { type Interval, lengthOf } from "../metrics/intervals.ts";
import { intervalsByName } from "../metrics/known.ts";
import { measureOf } from "../metrics/measures.ts";
import { CAMPAIGN_ELECTIONS } from "../model/failover.ts";
import { formatRoughDuration } from "../model/format.ts";
import { HEALTHY, type MetricName, splitMetricName } from "../model/metric.ts";
import { SERIALIZABLE_CLASSES } from "../model/operations.ts";
import type { Plan, PlannedFault } from "../model/plan.ts";
import type { Threshold } from "../model/threshold.ts";
import type { Registry } from "../registry.ts";
import { kindOf, launchedSettings } from "./launch/extra-targets.ts";

/** A limit draws a warning if an idle gap exceeds it in more than this share of the runs. */
const IDLE_CHANCE_MAX = 0.05;
/** The choices of members that spare the leader, or leave no majority to elect another. */
const WITHOUT_FAILOVER: readonly unknown[] = ["follower", "all", "majority"];

/** One line for each problem of such a threshold, with a remedy. */
export function outageWarnings(thresholds: readonly Threshold[], plan: Plan, registry: Registry): readonly string[] {
  return thresholds.flatMap((threshold) => {
    const metric = splitMetricName(threshold.figure);
    if (metric === null || !measureOf(threshold.figure)?.isOutage || threshold.comparison.startsWith(">")) return [];
    const intervals = (intervalsByName(plan, true).get(metric.where) ?? []).filter(
      ({ phase }) => phase.loop.kind === "open" && samplesPerRequest(metric, phase, plan) > 0,
    );
    return [
      shortFaultWarning(threshold, metric, intervals, plan, registry) ?? [],
      sparseWarning(threshold, metric, intervals, plan) ?? [],
    ].flat();
  });
}

/** The heal of a fault ends its outage, whether or not the store could fail over. */
function shortFaultWarning(
  { text, limit }: Threshold,
  { what, place, where }: MetricName,
  intervals: readonly Interval[],
  plan: Plan,
  registry: Registry,
): string | null {
  // The outage of a single member or of the hit side is meant to last as long as the fault.
  if (where === HEALTHY || (place !== undefined && place !== "others")) return null;
  // Serializable reads succeed without a leader.
  const needLeader = intervals.filter(
    ({ phase }) => !SERIALIZABLE_CLASSES.some((name) => what === name || (what === "request" && phase.mix[name])),
  );
  const failovers = plan.faults.filter(
    (planned) => needLeader.some(({ faults }) => faults.includes(planned.name)) && mayFailOver(planned, plan, registry),
  );
  const campaignNs = CAMPAIGN_ELECTIONS * launchedSettings(plan, registry).electionTimeoutMs * 1e6;
  const short = failovers.filter(({ durationMs }) => durationMs * 1e6 <= limit);
  const undecided = short.find(({ durationMs }) => durationMs * 1e6 > campaignNs);
  const fault = undecided ?? (short.length === failovers.length ? short[0] : undefined);
  if (fault === undefined) return null;
  const result = undecided === undefined ? "can pass without a failover" : "is INCONCLUSIVE if the failover is slow";
  return `${text} ${result}, because the heal of ${fault.name} ends the outage after ${formatRoughDuration(fault.durationMs * 1e6)}: make that fault last longer than the limit, or lower the limit`;
}

/** Whether the fault may take the leader away, and leave a majority. With `until`, only the run knows its length. */
function mayFailOver({ fault, until }: PlannedFault, plan: Plan, registry: Registry): boolean {
  if (until !== undefined || fault["app"] !== undefined || plan.members < 3) return false;
  const choice = fault["member"] ?? fault["isolate"];
  if (Array.isArray(choice) && choice.length >= plan.members / 2 && fault["isolate"] === undefined) return false;
  return kindOf(fault.kind, registry)?.losesMembers === true && !WITHOUT_FAILOVER.includes(choice);
}

/** A gap without requests is no outage, but may hide one. */
function sparseWarning(
  { text, limit }: Threshold,
  metric: MetricName,
  intervals: readonly Interval[],
  plan: Plan,
): string | null {
  // Each side gets the share of at least one member.
  const sideShare = metric.place === "hit" ? 1 / plan.members : metric.place === "others" ? 1 - 1 / plan.members : 1;
  const loads = intervals.flatMap((interval) => {
    const { loop } = interval.phase;
    if (loop.kind !== "open") return [];
    const share = samplesPerRequest(metric, interval.phase, plan) * sideShare;
    const rate = (loop.ratePerSecond + (loop.to ?? loop.ratePerSecond)) / 2;
    const arrivals = (rate * limit) / 1e9;
    // The chance that none of the requests which arrive within the limit is one of the subject.
    const longShare = loop.arrivals === "even" ? (1 - share) ** Math.floor(arrivals) : Math.exp(-share * arrivals);
    const perSecond = rate * share;
    return rate === 0 ? [] : { perSecond, longGaps: (perSecond * lengthOf([interval]) * longShare) / 1e9 };
  });
  const chance = 1 - Math.exp(-sum(loads.map(({ longGaps }) => longGaps)));
  if (chance <= IDLE_CHANCE_MAX) return null;
  const apartNs = 1e9 / Math.min(...loads.map(({ perSecond }) => perSecond));
  return `${text} ${chance > 0.5 ? "is likely to" : "may"} be INCONCLUSIVE, because such requests come only every ${formatRoughDuration(apartNs)} on average, and a gap between them can exceed the limit: send more of them, or raise the limit`;
}
