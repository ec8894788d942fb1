/**
 * Distributes a suite's thresholds to its plans. Baseline thresholds are evaluated by the suite, which has the history.
 */

import { assert } from "../../../base/assert.ts";
import { nearest } from "../../../base/nearest.ts";
import { knownMetrics, scheduledMetrics } from "../../metrics/known.ts";
import { namesOwnOpenLoop } from "../../metrics/open-loop.ts";
import { isThreshold, parseThreshold, refersToBaseline } from "../../metrics/thresholds.ts";
import { type ListedEntry, plansOf } from "../entry.ts";
import { entryKind } from "../kinds/catalogue.ts";
import { parseOnBaseline } from "../result/tracked.ts";
import type { ListedSuite } from "../suite.ts";

/** A threshold that does not parse, or whose metric no plan has, with its index in the list. */
interface ThresholdError {
  readonly index: number;
  readonly message: string;
}

/** Adds thresholds to a suite. Each one applies to every plan that has its metric. */
export function withThresholds(
  suite: ListedSuite,
  texts: readonly string[],
): { readonly suite: ListedSuite; readonly errors: readonly ThresholdError[] } {
  const eligible = suite.entries.filter((entry) => entryKind(entry).takesThresholds);
  const errors = texts.flatMap((text, index) => {
    const message = thresholdError(text, eligible);
    return message === null ? [] : [{ index, message }];
  });
  const recipients = texts.map((text) =>
    recipientsAmong(eligible, text, (entry, listMetrics) => appliesTo(entry, text, listMetrics)),
  );
  const entries = suite.entries.map((entry) => {
    if (!eligible.includes(entry)) return entry;
    const added = texts.filter((_, index) => recipients[index]?.includes(entry));
    return { ...entry, thresholds: [...entry.thresholds, ...added], ...inheriting(entry, entry.thresholds, added) };
  });
  return { suite: { ...suite, entries }, errors };
}

/** The field `inherited` of an entry that has `own` thresholds or metrics, and gets `added` from the suite. */
export function inheriting(
  { inherited = [] }: ListedEntry,
  own: readonly string[],
  added: readonly string[],
): Pick<ListedEntry, "inherited"> {
  const all = [...inherited, ...added.filter((text) => !own.includes(text))];
  return all.length === 0 ? {} : { inherited: all };
}

/**
 * The plans to which a suite-wide threshold or metric applies. A run without the metric is inconclusive, so plans that
 * have it only if their triggers fire at certain times are chosen only if no plan has it on schedule.
 */
export function recipientsAmong(
  entries: readonly ListedEntry[],
  text: string,
  hasMetric: (entry: ListedEntry, listMetrics: typeof knownMetrics) => boolean,
): readonly ListedEntry[] {
  const onSchedule = entries.filter((entry) => hasMetric(entry, scheduledMetrics));
  const all = onSchedule.length > 0 ? onSchedule : entries.filter((entry) => hasMetric(entry, knownMetrics));
  // If some plans name a phase or a fault `open-loop`, that takes precedence over the built-in interval.
  const overriding = all.filter(({ fits }) => fits.some(({ written }) => namesOwnOpenLoop(text, written)));
  return overriding.length > 0 ? overriding : all;
}

function appliesTo(entry: ListedEntry, text: string, listMetrics: typeof knownMetrics): boolean {
  const metrics = plansOf(entry).map(listMetrics);
  if (!refersToBaseline(text)) return metrics.some((known) => isThreshold(text, known));
  const metric = parseOnBaseline(text)?.metric;
  return metric !== undefined && entry.part !== "search" && metrics.some((known) => known.has(metric));
}

/** Why this threshold applies to none of `entries`. Returns null if it applies to at least one. */
export function thresholdError(text: string, entries: readonly ListedEntry[]): string | null {
  if (entries.some((entry) => appliesTo(entry, text, knownMetrics))) return null;
  const known = new Map(entries.flatMap(plansOf).flatMap((plan) => [...knownMetrics(plan)]));
  const read = parseThreshold(text, known);
  assert(typeof read === "string", "a threshold that no plan accepts is invalid for all of them together");
  if (!refersToBaseline(text)) return read;
  const metric = parseOnBaseline(text)?.metric;
  if (metric === undefined)
    return `"${text}" is not a threshold; expected, for example, put.steady.p99 < baseline + 10% or put.steady.throughput > baseline - 10%`;
  if (known.has(metric)) return `${metric}: a search has no baseline, because each of its runs has a different seed`;
  const close = nearest(metric, [...known.keys()]);
  return `unknown metric "${metric}", or one that the history cannot track${close === null ? "" : `; did you mean ${close}?`}`;
}
