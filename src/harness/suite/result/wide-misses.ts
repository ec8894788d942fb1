/**
 * Finds the missed thresholds that no repeat can make up for. An outage, a recovery or a lag is one event, which a rare
 * race may cause in one run of three, and noise alone does not double it. Other measures are too noisy for this rule.
 */
import { Stalls } from "../../checks/liveness/stalls.ts";
import type { Span } from "../../metrics/intervals.ts";
import { measureOf } from "../../metrics/measures.ts";
import { meetsThreshold } from "../../metrics/thresholds.ts";
import { splitMetricName } from "../../model/metric.ts";
import { type Plan, RECOVERY_ELECTIONS } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";

/** The outages of two classes of request are the same event if their lengths differ by at most this share. */
const SAME_OUTAGE_SHARE = 0.2;

/** Whether `value` is an outage, a recovery or a lag that is too far over its upper limit to be measured again. */
export function isWideMiss({ figure, comparison, limit }: Omit<Threshold, "text">, value: number): boolean {
  const isEpisode = measureOf(figure)?.isEpisode === true;
  return isEpisode && comparison.startsWith("<") && value >= WAIVER_LIMITS.remeasuredFactor * limit;
}

/** The thresholds that a run has missed widely, unless a measured stall of the host explains that. */
export function wideMisses(results: readonly ThresholdResult[], samples: Samples, plan: Plan): readonly string[] {
  return results.flatMap((result) => {
    const { verdict, value, figure, text } = result;
    if (verdict !== "missed" || value === null || !isWideMiss(result, value)) return [];
    return meetsThreshold(result, value - stalledNsOf(figure, value, samples, plan)) ? [] : [text];
  });
}

/**
 * The most of an episode that stalls and their aftermath can have taken. A run records when its longest outages began.
 * Any other episode may have coincided with the worst stalls of its interval.
 */
function stalledNsOf(metric: string, lengthNs: number, samples: Samples, plan: Plan): number {
  const recoveryNs = RECOVERY_ELECTIONS * effectiveSettings(plan).electionTimeoutMs * 1e6;
  const stalls = new Stalls(samples.starvation ?? [], recoveryNs).all;
  const recorded = measureOf(metric)?.isOutage ? outagesOfLength(lengthNs, samples) : [];
  const possible = stalls.spans.map(({ startNs }) => ({ startNs, endNs: startNs + lengthNs }));
  const periods = recorded.length > 0 ? recorded : possible;
  const worstNs = periods.reduce((most, period) => Math.max(most, stalls.sharedNs(period)), 0);
  const { where } = splitMetricName(metric) ?? {};
  const interval = samples.stretches?.find(({ name }) => name === where);
  const isUnstalled = recorded.length === 0 && interval !== undefined && interval.stalledNs === undefined;
  return isUnstalled ? 0 : worstNs;
}

function outagesOfLength(lengthNs: number, { outage, overview }: Samples): readonly Span[] {
  return [outage ?? [], overview?.writeOutage ?? [], overview?.faultOutages ?? []]
    .flat()
    .filter(({ startNs, endNs }) => Math.abs(endNs - startNs - lengthNs) <= SAME_OUTAGE_SHARE * lengthNs);
}
