/** Tells which missed thresholds follow from requests that the store had to refuse, because they exceed its limits. */
import { sum } from "../../../base/sum.ts";
import { measureOf } from "../../metrics/measures.ts";
import { meetsThreshold } from "../../metrics/thresholds.ts";
import { isRefusalUnder } from "../../model/etcd-errors.ts";
import { splitMetricName } from "../../model/metric.ts";
import type { ExceededLimit } from "../../model/request-limits.ts";
import type { Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";

/** The limit that explains the miss, if any does. `checked` is the verdict of the checks and of liveness. */
export function limitBehindMiss(
  result: ThresholdResult,
  limits: readonly ExceededLimit[],
  { timeline }: Pick<Samples, "timeline">,
  checked: Pick<Verdict, "outcome">,
): ExceededLimit | undefined {
  const { figure, verdict, comparison, value, samples } = result;
  const { countsRefusals, better, isErrorRate } = measureOf(figure) ?? {};
  const what = splitMetricName(figure)?.what;
  const isWorsened = countsRefusals && better === (comparison.startsWith("<") ? "lower" : "higher");
  if (verdict !== "missed" || !isWorsened || what === undefined) return undefined;
  const areRefusalsFrequent = checked.outcome.reasons.some(({ waived }) => waived?.by === "oversized-requests");
  const counted = limits
    .filter(({ sources }) => sources.some((source) => what === "request" || source === what))
    .map((limit) => ({ limit, refusals: refusalsIn(timeline, limit) }))
    .filter(({ refusals }) => refusals > 0);
  if (areRefusalsFrequent) return counted[0]?.limit;
  if (!isErrorRate || value === null || !samples) return undefined;
  // The timeline does not count each error by class, so all refusals are taken to be among this threshold's requests.
  const otherErrors = Math.round(value * samples) - sum(counted.map(({ refusals }) => refusals));
  return meetsThreshold(result, Math.max(0, otherErrors) / samples) ? counted[0]?.limit : undefined;
}

function refusalsIn(timeline: Samples["timeline"], limit: ExceededLimit): number {
  const { reasons = [], buckets = [] } = timeline ?? {};
  const isRefusal = reasons.map((reason) => isRefusalUnder(limit.flag, reason));
  return sum(buckets.map(({ errors }) => sum(errors.filter((_, i) => isRefusal[i]))));
}
