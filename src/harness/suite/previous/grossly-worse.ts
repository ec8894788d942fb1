/**
 * Decides which metrics of a run are grossly worse than those of the previous build's run of the same plan and seed.
 * A limit is a multiple of the previous build's value, plus a margin for what differs between runs of one build.
 */

import { assert } from "../../../base/assert.ts";
import { measureOf } from "../../metrics/measures.ts";
import { percentileOf, splitMetricName } from "../../model/metric.ts";
import type { PairedMetric } from "../../model/suite-run.ts";
import type { ServiceLevel } from "./service-levels.ts";

/** The plan's settings that decide what an unlucky election costs. */
export interface Timing {
  readonly electionTimeoutNs: number;
  readonly deadlineNs: number;
}

/** A follower campaigns after one to two election timeouts, and a split vote takes as long again. */
const LUCK_ELECTION_TIMEOUTS = 2;
/** Few requests leave gaps between successes without any outage. This many average gaps are not counted as one. */
const ARRIVAL_GAPS = 5;
const AVAILABILITY_FACTOR = 1.5;
const ERRORS_MARGIN = 0.05;
const ELECTIONS_FACTOR = 2;
const ELECTIONS_MARGIN = 3;
const LATENCY_FACTOR = 3;
const LATENCY_MARGIN_NS = 100e6;

/** Whether any run of the previous build could make this run grossly worse. If not, it need not run. */
export function mayBeWorse(levels: readonly ServiceLevel[], timing: Timing): boolean {
  return levels.some((level) => level.value > ruleOf(level, timing).margin);
}

/**
 * Whether stalls of the host have raised a latency beyond its margin, so that a much slower build would meet the limit.
 * Only healthy time shows that, because a fault raises latencies too.
 */
export function isInflatedByStalls(levels: readonly ServiceLevel[] = []): boolean {
  return levels.some(({ isStalled, isFaulted, value }) => isStalled && !isFaulted && value > LATENCY_MARGIN_NS);
}

/** The metrics that both runs have, each with its limit, starting with the one that uses most of it. */
export function pairMetrics(
  levels: readonly ServiceLevel[],
  previousLevels: readonly ServiceLevel[],
  timing: Timing,
): readonly PairedMetric[] {
  const byName = new Map(previousLevels.map((level) => [level.name, level]));
  const paired = levels.flatMap((level) => {
    const { name, value } = level;
    const previous = byName.get(name);
    if (previous === undefined) return [];
    const { factor, margin } = ruleOf(level, timing);
    // A percentile jumps a thousandfold if an election delays a few more requests, so a higher one sets the limit.
    const limit = factor * Math.max(previous.value, previous.higherNs ?? 0) + margin;
    assert(Number.isFinite(value) && Number.isFinite(limit), "compared values are finite", { name, value, limit });
    assert(limit > previous.value, "a run is never grossly worse than itself", { name, limit });
    assert(limit >= margin, "no limit is below the margin, on which mayBeWorse relies", { name, limit, margin });
    return [{ name, value, previous: previous.value, limit }];
  });
  return paired.sort((a, b) => b.value / b.limit - a.value / a.limit);
}

export function isWorse({ value, limit }: PairedMetric): boolean {
  return value > limit;
}

/** The names of the metrics that are grossly worse in every one of the pairs, in the order of the first. */
export function worseInAll(pairs: readonly (readonly PairedMetric[])[]): readonly string[] {
  const [first = [], ...later] = pairs.map((pair) => new Set(pair.filter(isWorse).map(({ name }) => name)));
  return [...first].filter((name) => later.every((names) => names.has(name)));
}

/**
 * The names of the metrics that are grossly worse in the first pair, and that no later pair clears. A pair that lacks
 * the metric clears it only if it compares the same requests by other measures.
 */
export function notCleared(pairs: readonly (readonly PairedMetric[])[]): readonly string[] {
  const clears = (pair: readonly PairedMetric[], name: string): boolean => {
    const metric = pair.find((one) => one.name === name);
    return metric === undefined ? pair.some((one) => requestsOf(one.name) === requestsOf(name)) : !isWorse(metric);
  };
  return worseInAll(pairs.slice(0, 1)).filter((name) => !pairs.some((pair) => clears(pair, name)));
}

/** A metric's name without its measure. */
function requestsOf(name: string): string {
  return name.slice(0, name.length - (splitMetricName(name)?.measure.length ?? 0));
}

/** The margin depends only on the new build's run. */
function ruleOf(level: ServiceLevel, timing: Timing): { readonly factor: number; readonly margin: number } {
  const { name, samples, durationNs, isFaulted } = level;
  const { subjects, isOutage, isErrorRate } = measureOf(name) ?? {};
  if (subjects?.includes("cluster")) return { factor: ELECTIONS_FACTOR, margin: ELECTIONS_MARGIN };
  assert(samples > 0 && durationNs > 0, "a compared interval has requests", { name, samples, durationNs });
  const luckNs = LUCK_ELECTION_TIMEOUTS * timing.electionTimeoutNs;
  if (isOutage) return { factor: AVAILABILITY_FACTOR, margin: luckNs + (ARRIVAL_GAPS * durationNs) / samples };
  const unluckyShare = isFaulted ? Math.min(1, luckNs / durationNs) : 0;
  if (isErrorRate) return { factor: AVAILABILITY_FACTOR, margin: ERRORS_MARGIN + unluckyShare };
  // The requests during an extra election may all time out. That raises the mean in proportion to their share, and a
  // percentile only if their share reaches its tail.
  const percentile = percentileOf(splitMetricName(name)?.measure ?? "");
  const weight = percentile === null ? unluckyShare : Number(unluckyShare >= (100 - percentile) / 100);
  return { factor: LATENCY_FACTOR, margin: LATENCY_MARGIN_NS + weight * timing.deadlineNs };
}
