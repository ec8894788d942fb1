/** The statistics of a comparison: how a metric changed over the pairs, and whether that exceeds its limit. */

import { assert } from "../../../base/assert.ts";
import { variance } from "../../../base/sum.ts";
import { isRobust } from "../../metrics/measures.ts";
import type { MetricUnit } from "../../model/metric.ts";
import { median } from "../../stats/median.ts";
import { hodgesLehmann } from "../../stats/signed-rank.ts";
import type { Change, Decision, Limit, LimitResult, Pair } from "./comparison.ts";

/**
 * The probability of a false alarm over all interim analyses and metrics together, and likewise that of a false pass.
 */
const ERROR_PROBABILITY = 0.01;
/**
 * The least share of it for each optional limit, of which there are at most six. Ten pairs that all agree have a
 * probability of 1 in 1,024, so with a smaller share the shortest comparison could not fail such a limit.
 */
const OPTIONAL_SHARE_MIN = 0.1;

/**
 * A rank test needs ten pairs, however large a regression is. So B also fails when it is `factor` times worse in every
 * one of at least `pairs` pairs. Only robust metrics count: one stalled fsync moves a tail latency that far.
 */
export const LARGE = { factor: 3, pairs: 3 } as const;

/** The pairs that a limit with a factor needs on a metric that is not robust, so that stalls cannot fail it. */
const CAUTIOUS_PAIRS = 5;

/**
 * A very noisy host exceeds 2x in the first three pairs of 0.06 % of comparisons. More such limits than this would take
 * the false alarms beyond `ERROR_PROBABILITY`, so a change below `LARGE.factor` then waits for `CAUTIOUS_PAIRS`.
 */
const SMALL_FACTORS_MAX = 4;

/** The error probability at each end of the interval of a metric that no statistical test decides. */
export const UNTESTED_TAILS = { low: 0.01, high: 0.01 } as const;

/** The error probability at each end of a confidence interval. */
interface Tails {
  readonly low: number;
  readonly high: number;
}

/** Evaluates each limit at one of `looks` planned interim analyses. Factors take none of the error probability. */
export function evaluateLimits(
  pairs: readonly Pair[],
  limits: readonly Limit[],
  units: ReadonlyMap<string, MetricUnit>,
  looks: number,
): readonly LimitResult[] {
  const tested = limits.filter(({ factor }) => factor === undefined);
  return limits.map((limit) => {
    const unit = units.get(limit.figure) ?? "ns";
    const result = tested.includes(limit)
      ? evaluateChange(changeOf(pairs, limit.figure, unit, tailsOf(limit, tested, looks)), limit)
      : evaluateFactor(pairs, limit, unit);
    return isLarge(pairs, limit) ? { ...result, decision: "fail", large: true, pairsNeeded: null } : result;
  });
}

/**
 * The error probabilities for one limit at one of `looks` interim analyses. Any metric can raise a false alarm, so the
 * metrics share that probability (Bonferroni), with up to half of it for the required limits. A pass needs every
 * limit to pass, so the probability of a false pass is split only over the analyses.
 */
export function tailsOf(limit: Limit, limits: readonly Limit[], looks: number): Tails {
  const optional = limits.filter(({ required }) => !required).length;
  const optionalShare = Math.max(0.5, optional * OPTIONAL_SHARE_MIN);
  const share = limit.required ? (1 - optionalShare) / (limits.length - optional) : optionalShare / optional;
  const passing = ERROR_PROBABILITY / looks;
  const failing = passing * share;
  return limit.share > 0 ? { low: failing, high: passing } : { low: passing, high: failing };
}

/** Whether B is so much worse in every pair that no rank test is needed: beyond the limit's factor, or `LARGE`. */
export function isLarge(pairs: readonly Pair[], limit: Limit): boolean {
  const { figure, share, factor } = limit;
  if (pairs.length < pairsToDecide(limit)) return false;
  if (factor !== undefined) return countBeyond(pairs, limit, Math.log(factor)) === pairs.length;
  const bound = Math.max(Math.log(LARGE.factor), Math.abs(Math.log1p(share)));
  return isRobust(figure) && countBeyond(pairs, limit, bound) === pairs.length;
}

/** Whether a large regression ends a comparison that has time for more pairs. */
export function failsEarly(pairs: readonly Pair[], limits: readonly Limit[]): boolean {
  const exceeded = limits.filter((limit) => isLarge(pairs, limit));
  const smallFactors = limits.filter(({ figure, factor = LARGE.factor }) => factor < LARGE.factor && isRobust(figure));
  if (smallFactors.length <= SMALL_FACTORS_MAX || pairs.length >= CAUTIOUS_PAIRS) return exceeded.length > 0;
  return exceeded.some((limit) => countBeyond(pairs, limit, Math.log(LARGE.factor)) === pairs.length);
}

/**
 * A limit with a factor passes if most pairs are within it. A pair that lacks the metric is not, so neither missing
 * samples nor a regression that one noisy pair hides from `isLarge` can pass. Such a regression fails once most pairs
 * and the whole interval are beyond the factor. Equal builds give that far more rarely than what `isLarge` accepts.
 */
function evaluateFactor(pairs: readonly Pair[], limit: Limit, unit: MetricUnit): LimitResult {
  assert(limit.factor !== undefined, "the limit has a factor");
  const change = changeOf(pairs, limit.figure, unit, UNTESTED_TAILS);
  const pairsBeyond = countBeyond(pairs, limit, Math.log(limit.factor));
  const isWithin = pairs.length >= pairsToDecide(limit) && change.pairs - pairsBeyond > pairs.length / 2;
  const mildest = limit.share > 0 ? change.low : change.high;
  const isIntervalBeyond = mildest !== null && Math.sign(limit.share) * (mildest - limit.share) > 0;
  const isBeyond = isIntervalBeyond && pairsBeyond > pairs.length / 2;
  assert(!(isWithin && isBeyond), "most pairs are on only one side of a factor");
  const decision = isBeyond ? "fail" : isWithin ? "pass" : "inconclusive";
  return { ...change, limit, decision, large: false, pairsBeyond, pairsNeeded: null };
}

/** The fewest pairs that can decide a limit without the rank test. */
function pairsToDecide({ figure }: Limit): number {
  return isRobust(figure) ? LARGE.pairs : CAUTIOUS_PAIRS;
}

/** The number of pairs that have the metric, and in which B is worse by a log ratio above `bound`. */
function countBeyond(pairs: readonly Pair[], { figure, share }: Limit, bound: number): number {
  return pairs.filter(({ a, b }) => {
    const [before, after] = [a[figure] ?? 0, b[figure] ?? 0];
    return before > 0 && after > 0 && Math.sign(share) * Math.log(after / before) > bound;
  }).length;
}

/** Estimates how a metric changed from A to B. The changes are ratios, so the statistics work on their logarithms. */
export function changeOf(pairs: readonly Pair[], figure: string, unit: MetricUnit, tails: Tails): Change {
  const both = pairs.flatMap(({ a, b }) => {
    const [before, after] = [a[figure] ?? 0, b[figure] ?? 0];
    return before > 0 && after > 0 ? [{ before, after, log: Math.log(after / before) }] : [];
  });
  if (both.length === 0) return { figure, unit, a: 0, b: 0, pairs: 0, median: 0, low: null, high: null, spread: 0 };
  const logs = both.map(({ log }) => log);
  const { median: center, low, high } = hodgesLehmann(logs, tails.low, tails.high);
  const finite = (log: number): number | null => (Number.isFinite(log) ? Math.expm1(log) : null);
  return {
    figure,
    unit,
    a: median(both.map(({ before }) => before)),
    b: median(both.map(({ after }) => after)),
    pairs: both.length,
    median: Math.expm1(center),
    low: finite(low),
    high: finite(high),
    spread: Math.sqrt(variance(logs)),
  };
}

/**
 * Decides one limit. It fails if B is significantly worse and the estimate exceeds the limit, and passes if the whole
 * confidence interval is within the limit. Anything else is inconclusive, however small the difference looks.
 */
export function evaluateChange(change: Change, limit: Limit): LimitResult {
  // Convert to logarithms, with the sign flipped for metrics where lower is worse.
  const worse = (share: number): number => Math.sign(limit.share) * Math.log1p(share);
  const [least, most] = limit.share > 0 ? [change.low, change.high] : [change.high, change.low];
  const [low, high] = [least === null ? -Infinity : worse(least), most === null ? Infinity : worse(most)];
  const [middle, bound] = [worse(change.median), worse(limit.share)];
  const decision: Decision = low > 0 && middle > bound ? "fail" : high < bound ? "pass" : "inconclusive";
  // The interval narrows with the square root of the number of pairs. Assume that its centre stays where it is.
  const [halfWidth, margin] = middle > bound ? [middle - low, middle] : [high - middle, bound - middle];
  const all = change.pairs * (halfWidth / margin) ** 2;
  const isOpen = decision === "inconclusive" && Number.isFinite(all);
  return {
    ...change,
    limit,
    decision,
    large: false,
    pairsNeeded: isOpen ? Math.max(1, Math.ceil(all) - change.pairs) : null,
  };
}
