/** The headline that a comparison, its suite and the dashboard share: what is known about the main change. */

import { measureOf } from "../../metrics/measures.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { capitalize, formatPercent, percentDigits, plural, significant } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { limitSubject, type PairedChange } from "../../model/suite-run.ts";
import { studentPValue } from "../../stats/student-t.ts";
import { costSentence } from "./cost.ts";
import { metricWords } from "./metric-change.ts";
import { changeText, endsOf, limitText } from "./paired-change.ts";

/** The display names of the baseline and of the build under test. */
export type Names = readonly [string, string];

/** Two-sided, so equal builds look worse in one of the seven default metrics in under 2 % of comparisons. */
const NOISE_P_VALUE = 0.005;
const ALSO_WORSE_MAX = 3;

const RESOURCE_WORDS = { verb: "uses", infinitive: "use", up: "more", down: "less" } as const;
const LEVEL_WORDS = { verb: "has", infinitive: "have", up: "higher", down: "lower" } as const;

/** The builds' targets as written, prefixed with A and B if those are equal. */
export function buildNames(a: string, b: string): Names {
  return a === b ? [`A (${a})`, `B (${b})`] : [a, b];
}

/** Whether the limit has failed, or is undecided although the whole confidence interval is worse than no change. */
export function isSurelyWorse(change: PairedChange): boolean {
  const { metric, status, limit } = change;
  if (status !== "INCONCLUSIVE") return status === "FAIL";
  // The intervals of costs are not corrected for their number, which is about a thousand.
  if (splitCostMetric(metric) !== null) return false;
  const { best } = endsOf(change);
  return best !== null && best * limit.share > 0;
}

/**
 * The change that the headline is about, given the `reasons` of the comparison's outcome. Undefined if the first reason
 * is not a limit, and for a pass in which no undecided metric looks worse.
 */
export function leadingChange(
  changes: readonly PairedChange[],
  reasons: readonly Evidence[],
): PairedChange | undefined {
  const size = ({ change, limit }: PairedChange): number => Math.sign(limit.share) * Math.log1p(change);
  const worstFirst = changes.toSorted(
    (a, b) => Number(isSurelyWorse(b)) - Number(isSurelyWorse(a)) || size(b) - size(a),
  );
  const subjects = reasons.map(({ subject }) => subject);
  if (subjects.length === 0) return worstFirst.find(deservesHeadline);
  const first = changes.find(({ limit }) => limitSubject(limit) === subjects[0]);
  // A comparison of costs has already sorted its reasons by importance.
  if (first === undefined || splitCostMetric(first.metric) !== null) return first;
  const blocking = worstFirst.filter(
    ({ status, limit }) => status === first.status && subjects.includes(limitSubject(limit)),
  );
  return blocking.find(isSurelyWorse) ?? worstFirst.find(deservesHeadline) ?? blocking[0];
}

/** Whether "no regression" or "may be no worse" would hide this change. */
function deservesHeadline(result: PairedChange): boolean {
  const { status, change, limit } = result;
  return status === "INCONCLUSIVE" && (isSurelyWorse(result) || (looksWorse(result) && change / limit.share > 1));
}

/** Like `isSurelyWorse`, but where too few pairs leave the interval open, a change well beyond their noise counts. */
function looksWorse(result: PairedChange): boolean {
  const { metric, status } = result;
  if (status !== "INCONCLUSIVE" || splitCostMetric(metric) !== null) return isSurelyWorse(result);
  return isWorseBeyondNoise(result);
}

/** Whether the whole interval is worse than no change. A t-test decides if the interval's better end is open. */
export function isWorseBeyondNoise(result: PairedChange): boolean {
  const { change, limit, spread, pairs } = result;
  const { best } = endsOf(result);
  if (best !== null) return best * limit.share > 0;
  if (spread === undefined || pairs < 2 || change * limit.share <= 0) return false;
  const t = (Math.log1p(change) * Math.sqrt(pairs)) / spread;
  return studentPValue(t, pairs - 1) < NOISE_P_VALUE;
}

/** A sentence on the metrics that look worse besides that of `lead`. Empty if there are none. */
export function alsoWorseText(lead: PairedChange, changes: readonly PairedChange[]): string {
  const others = changes.filter((one) => one.metric !== lead.metric && looksWorse(one));
  const texts = [...new Set(others.map((one) => `${metricWords(one.metric)} (${changeText(one)})`))];
  if (texts.length === 0) return "";
  const more = texts.length > ALSO_WORSE_MAX ? `, and ${texts.length - ALSO_WORSE_MAX} more` : "";
  return `What also looks worse: ${texts.slice(0, ALSO_WORSE_MAX).join(", ")}${more}.`;
}

/** For example "new uses 1.8 to 7.0 % more CPU per request than old; the limit is 5 %". */
export function pairedHeadline(lead: PairedChange, changes: readonly PairedChange[], names: Names): string {
  const { metric, status, limit, pairs } = lead;
  if (pairs === 0)
    return `Too few samples to compare the ${metricWords(metric)} of ${names[1]} with that of ${names[0]}`;
  const isCost = splitCostMetric(metric) !== null;
  const finding = isCost ? costFinding(lead, names) : metricFinding(lead, names);
  const sentence = `${finding}; the limit is ${isCost ? limitText(limit) : limitInUnitOf(lead)}`;
  if (status !== "FAIL" && !limit.required && !isCost) return `No limit failed, but ${sentence}`;
  // A metric can have both a percentage and a factor.
  const others = new Set(changes.filter((one) => one.metric !== metric && isSurelyWorse(one)).map((one) => one.metric));
  if (others.size === 0) return sentence;
  const noun = isCost ? "cost" : "metric";
  return `${sentence} (${plural(others.size, `other ${noun} is`, `other ${noun}s are`)} also affected)`;
}

function costFinding({ metric, change, bound, status, pairs }: PairedChange, [a, b]: Names): string {
  const finding = `${capitalize(costSentence(metric, 1 + change, bound))} in ${b}, compared with ${a}`;
  return status === "FAIL" ? finding : `${finding}, but ${plural(pairs, "pair")} of runs cannot confirm that`;
}

/** What the headline quotes: an interval that is surely worse, the worse end of one that is not, or the estimate. */
function quotedShares(lead: PairedChange): readonly number[] {
  const { best, worst } = endsOf(lead);
  if (best !== null && worst !== null && best * lead.limit.share > 0) return [best, worst];
  return [worst !== null && mayBeNoWorse(lead) ? worst : lead.change];
}

/** Whether the interval reaches from no change to a worse end. */
function mayBeNoWorse(lead: PairedChange): boolean {
  const { worst } = endsOf(lead);
  return worst !== null && worst * lead.limit.share > 0 && !looksWorse(lead);
}

/** The limit as a factor or a percentage, whichever the headline uses for the change. */
function limitInUnitOf(lead: PairedChange): string {
  const { share } = lead.limit;
  if (isFactor(quotedShares(lead))) return `${Number((1 + share).toFixed(3))} times`;
  return formatPercent(Math.abs(share));
}

function metricFinding(lead: PairedChange, [a, b]: Names): string {
  const { metric, change, pairs } = lead;
  const { verb, infinitive } = wordsFor(metric);
  const shares = quotedShares(lead);
  const difference = `${differenceText(metric, shares)} ${a}`;
  // Alone, a range that contains the limit would read as undecided.
  if (lead.status === "FAIL" && shares.length > 1 && shares.some((share) => share / lead.limit.share <= 1))
    return `${b} ${verb} ${differenceText(metric, [change], isFactor(shares))} ${a} (${amountText(shares)})`;
  if (isSurelyWorse(lead)) return `${b} ${verb} ${shares.length === 1 ? "about " : ""}${difference}`;
  if (mayBeNoWorse(lead)) return `${b} may ${infinitive} up to ${difference}, or may be no worse`;
  const estimate = Math.round(1000 * change) === 0 ? `the same ${metricWords(metric)} as ${a}` : difference;
  return `${b} seems to ${infinitive} ${estimate}, which ${plural(pairs, "pair")} of runs cannot confirm`;
}

/** "1.8 to 7.0 % more memory than" or "130 times the median latency of". The `shares` have the same sign. */
function differenceText(metric: string, shares: readonly number[], asFactor = isFactor(shares)): string {
  const name = metricWords(metric);
  const amount = amountText(shares, asFactor);
  if (asFactor) return `${amount} the ${name} of`;
  const { up, down } = wordsFor(metric);
  return `${amount} ${shares.some((share) => share < 0) ? down : up} ${name} than`;
}

/** "1.8 to 7.0 %" or "130 times". */
function amountText(shares: readonly number[], asFactor = isFactor(shares)): string {
  const digits = (percent: number): string => percentDigits(percent, percent.toFixed(1));
  const numbers = shares.map((share) => (asFactor ? significant(1 + share) : digits(Math.abs(100 * share))));
  return `${[...new Set(numbers)].join(" to ")} ${asFactor ? "times" : "%"}`;
}

/** A doubling or more is written as a factor. */
function isFactor(shares: readonly number[]): boolean {
  return shares.some((share) => share >= 1);
}

function wordsFor(metric: string): typeof RESOURCE_WORDS | typeof LEVEL_WORDS {
  return measureOf(metric)?.isResource ? RESOURCE_WORDS : LEVEL_WORDS;
}
