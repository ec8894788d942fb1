/** Gives each target of an entry the plan that was fitted to it, with the thresholds and metrics that remain. */

import { knownMetrics } from "../../metrics/known.ts";
import type { PlanChange } from "../../model/fit.ts";
import { isDecidable, isMeasurable } from "../../run/fit/fit.ts";
import { limitErrors } from "../file/limits.ts";
import { baselineThresholds } from "../file/thresholds.ts";
import { isChanged, SELF_CHECKS, type Suite, type SuitePlan, type TargetFit } from "../suite.ts";

/**
 * Splits an entry that differs between its targets into one for each. The suite must have been validated with the plans
 * as they were written, so that only what a target lacks is left out here, and never a typo.
 */
export function withFittedEntries(suite: Suite): Suite {
  const fits = suite.entries.flatMap((entry) => Object.entries(entry.fits ?? {}));
  const fittedTargets = new Set(fits.filter(([, fit]) => isChanged(fit)).map(([target]) => target));
  const entries = suite.entries.flatMap(({ fits: own, ...entry }) => {
    if (own === undefined || SELF_CHECKS.includes(entry.part)) return [entry];
    if (!entry.targets.some((target) => fittedTargets.has(target))) return [withFailoverDemands(entry, own)];
    return entry.targets.map((target) =>
      fittedEntry(withFailoverDemands({ ...entry, targets: [target] }, own), own[target] as TargetFit),
    );
  });
  return { ...suite, entries: entries.map((entry) => withOwnChanges(entry, entries)) };
}

function withFailoverDemands(entry: SuitePlan, fits: Readonly<Record<string, TargetFit>>): SuitePlan {
  const demands = entry.targets.flatMap((target) => {
    const demand = fits[target]?.failoverDemand;
    return demand === undefined ? [] : [[target, demand] as const];
  });
  return demands.length === 0 ? entry : { ...entry, failoverDemands: Object.fromEntries(demands) };
}

/** A skipped entry need not report a threshold or a metric that it shares with one that runs on the same target. */
function withOwnChanges(entry: SuitePlan, all: readonly SuitePlan[]): SuitePlan {
  const { changes = [], ...rest } = entry;
  if (entry.whyUnfit === undefined) return entry;
  const shared = all
    .filter((other) => other.whyUnfit === undefined && other.targets[0] === entry.targets[0])
    .flatMap((other) => [...other.thresholds, ...other.metrics, ...(other.changes ?? []).map(({ name }) => name)]);
  const own = changes.filter(({ name }) => !shared.includes(name));
  return own.length === 0 ? rest : { ...rest, changes: own };
}

function fittedEntry(entry: SuitePlan, { plan, dropped = [], settings, changes, whyUnfit }: TargetFit): SuitePlan {
  const isRun = whyUnfit === null;
  const hasMetric = (name: string): boolean => isRun && knownMetrics(plan).has(name) && isMeasurable(name, plan);
  const onBaseline = new Map(baselineThresholds(entry).map(({ text, metric }) => [text, metric]));
  const thresholds = entry.thresholds.filter((text) => {
    const metric = onBaseline.get(text.trim());
    return metric === undefined ? isRun && isDecidable(text, plan) : hasMetric(metric);
  });
  const limits = entry.limits.filter((text) => isRun && limitErrors([text], plan)?.length === 0);
  const metrics = entry.metrics.filter(hasMetric);
  const all = [
    ...(isRun ? changes : []),
    ...leftOut("threshold", entry.thresholds, thresholds),
    ...leftOut("limit", entry.limits, limits),
    ...leftOut("metric", entry.metrics, metrics),
  ];
  return {
    ...entry,
    plan,
    set: isRun ? [...entry.set.filter((text) => !dropped.includes(text)), ...settings] : entry.set,
    thresholds,
    limits,
    metrics,
    ...(all.length === 0 ? {} : { changes: all }),
    ...(isRun ? {} : { whyUnfit }),
  };
}

function leftOut(kind: PlanChange["kind"], before: readonly string[], kept: readonly string[]): readonly PlanChange[] {
  return before.filter((name) => !kept.includes(name)).map((name) => ({ kind, name }));
}
