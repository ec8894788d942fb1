/**
 * Distributes a suite's thresholds to its plans. Baseline thresholds are evaluated by the suite, which has the history.
 */
import { nearest } from "../../../base/nearest.ts";
import { knownMetrics, scheduledMetrics } from "../../metrics/known.ts";
import { namesOwnOpenLoop } from "../../metrics/open-loop.ts";
import { parseThreshold, refersToBaseline } from "../../metrics/thresholds.ts";
import type { BaselineThreshold } from "../../model/suite-run.ts";
import { type Part, type PlanSettings, plansOf, type Suite, type SuitePlan } from "../suite.ts";

/** A threshold that does not parse, or whose metric no plan has, with its index in the list. */
interface ThresholdError {
  readonly index: number;
  readonly message: string;
}

/** The parts that thresholds apply to. A comparison has its own limits, and the self-checks are not benchmarks. */
const PARTS_WITH_THRESHOLDS: readonly Part[] = ["upgrades", "plans", "search"];

const ON_BASELINE = /^\s*([^\s<>]+)\s*(<=|>=|<|>)\s*baseline\s*(?:([+-])\s*(\d+(?:\.\d+)?)\s*%\s*)?$/i;

/** Adds thresholds to a suite. Each one applies to every plan that has its metric. */
export function withThresholds(
  suite: Suite,
  texts: readonly string[],
): { readonly suite: Suite; readonly errors: readonly ThresholdError[] } {
  // Bug plans have extreme settings, such as an election timeout of 100 ms.
  const eligible = suite.entries.filter(({ part, isBugPlan }) => PARTS_WITH_THRESHOLDS.includes(part) && !isBugPlan);
  const errors = texts.flatMap((text, index) => {
    const message = thresholdError(text, eligible);
    return message === null ? [] : [{ index, message }];
  });
  const recipients = texts.map((text) =>
    recipientsAmong(eligible, text, (entry, listMetrics) => thresholdError(text, [entry], listMetrics) === null),
  );
  const entries = suite.entries.map((entry) => {
    if (!eligible.includes(entry)) return entry;
    const own = texts.filter((_, index) => recipients[index]?.includes(entry));
    return { ...entry, thresholds: [...entry.thresholds, ...own] };
  });
  return { suite: { ...suite, entries }, errors };
}

/**
 * The plans that get a threshold or a metric of the whole suite. A run without the metric is inconclusive, so a plan
 * that has it only with some timings of its triggers gets it only if no plan has it on schedule.
 */
export function recipientsAmong(
  entries: readonly SuitePlan[],
  text: string,
  hasMetric: (entry: SuitePlan, listMetrics: typeof knownMetrics) => boolean,
): readonly SuitePlan[] {
  const onSchedule = entries.filter((entry) => hasMetric(entry, scheduledMetrics));
  const all = onSchedule.length > 0 ? onSchedule : entries.filter((entry) => hasMetric(entry, knownMetrics));
  // A phase or a fault named `open-loop` overrides that interval in the whole suite.
  const overriding = all.filter(({ plan }) => namesOwnOpenLoop(text, plan));
  return overriding.length > 0 ? overriding : all;
}

/** Why this threshold applies to none of `entries`. Returns null if it applies to at least one. */
export function thresholdError(
  text: string,
  entries: readonly SuitePlan[],
  listMetrics: typeof knownMetrics = knownMetrics,
): string | null {
  const metricsOf = (some: readonly SuitePlan[]) =>
    new Map(some.flatMap(plansOf).flatMap((plan) => [...listMetrics(plan)]));
  const read = parseThreshold(text, metricsOf(entries));
  if (typeof read !== "string") return null;
  if (!refersToBaseline(text)) return read;
  const metric = parseOnBaseline(text)?.metric;
  if (metric === undefined)
    return `"${text}" is not a threshold; expected, for example, put.steady.p99 < baseline + 10% or put.steady.throughput > baseline - 10%`;
  if (metricsOf(entries.filter(({ part }) => part !== "search")).has(metric)) return null;
  if (metricsOf(entries).has(metric))
    return `${metric}: a search has no baseline, because each of its runs has a different seed`;
  const close = nearest(metric, [...metricsOf(entries).keys()]);
  return `unknown metric "${metric}", or one that the history cannot track${close === null ? "" : `; did you mean ${close}?`}`;
}

/** The thresholds of one plan that refer to the baseline. */
export function baselineThresholds({ name, thresholds }: PlanSettings): readonly BaselineThreshold[] {
  return [...new Set(thresholds)].flatMap((text) => {
    const read = parseOnBaseline(text);
    return read === null ? [] : [{ plan: name, ...read }];
  });
}

/** The metrics of one plan that the history tracks: those that the suite lists, and those of baseline thresholds. */
export function trackedMetrics(entry: PlanSettings): readonly string[] {
  return [...new Set([...entry.metrics, ...baselineThresholds(entry).map(({ metric }) => metric)])];
}

function parseOnBaseline(text: string): Omit<BaselineThreshold, "plan"> | null {
  const [, metric, comparison, sign, percent = "0"] = ON_BASELINE.exec(text) ?? [];
  const factor = 1 + (sign === "-" ? -Number(percent) : Number(percent)) / 100;
  if (metric === undefined || factor <= 0) return null;
  return { text: text.trim(), metric, comparison: comparison as BaselineThreshold["comparison"], factor };
}
