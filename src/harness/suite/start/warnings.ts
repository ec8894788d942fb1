/** What is known to keep a suite from passing before its first run. */

import { sum } from "../../../base/sum.ts";
import { comparedPlan } from "../../bench/compare/compared-plan.ts";
import { limitWarnings } from "../../bench/compare/limit-warnings.ts";
import { readLimits, withDefaultLimits } from "../../bench/compare/limits.ts";
import { comparedPhase } from "../../bench/compare/load.ts";
import { withRaisedLoad } from "../../bench/compare/raised-load.ts";
import { refersToBaseline } from "../../metrics/thresholds.ts";
import { changesText, unfitText } from "../../model/fit.ts";
import { plural } from "../../model/format.ts";
import { loadDurationMs, type Plan } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { readTarget } from "../../plan/target.ts";
import { whyImpossible } from "../../run/launch/possible.ts";
import { planWarnings } from "../../run/plan-warnings.ts";
import { baselineWarnings, trackedMetricWarnings } from "../../run/threshold-warnings.ts";
import { whyTargetMissing } from "../../targets/missing.ts";
import { baselineThresholds, trackedMetrics } from "../file/thresholds.ts";
import { unknownClassWarnings } from "../file/validate.ts";
import { failoverWarnings } from "../fit/failover.ts";
import { mostlySkipped } from "../result/outcome.ts";
import { expectedMs, type Job, jobsOf, plannedMs } from "../schedule.ts";
import { isRequired, type Part, SELF_CHECKS, type Suite, type SuitePlan, usesPrevious } from "../suite.ts";

/** The parts that run their plans as written. A hunt and a comparison derive their own. */
const AS_WRITTEN: readonly Part[] = ["upgrades", "plans", "search"];

interface MissingTarget {
  /** Names the target, the reason and the remedy. */
  readonly text: string;
  /** False for a reference build, without which the suite can still pass. */
  readonly isRequired: boolean;
}

/** The targets that this machine lacks, each once. */
export async function missingTargets(suite: Suite, environment: NodeJS.ProcessEnv): Promise<readonly MissingTarget[]> {
  const missing = new Map<string, MissingTarget>();
  for (const entry of suite.entries) {
    const { part, targets, plan, registry } = entry;
    for (const name of suite.against !== null && usesPrevious(entry) ? [...targets, suite.against] : targets) {
      if (missing.get(name)?.isRequired) continue;
      const target = readTarget(name, registry.targets, "suite");
      const reason = await whyTargetMissing({ ...plan, target }, registry.targets, environment);
      if (reason === null) continue;
      const text = `the ${isReference(part) ? "reference build" : "target"} ${name} is missing: ${reason}`;
      missing.set(name, { text, isRequired: !isReference(part) });
    }
  }
  return [...missing.values()];
}

/** The warnings of the whole suite, and those of each entry under its name. */
export function suiteWarnings(suite: Suite): readonly string[] {
  const ofEntries = suite.entries
    .filter(({ part }) => !SELF_CHECKS.includes(part))
    .flatMap((entry) => entryWarnings(entry, suite).map((warning) => `${entry.name}: ${warning}`));
  return [...budgetWarnings(suite), ...(suite.concessions ?? []), ...ofEntries, ...coverageWarnings(suite)];
}

/** Warns of each target for which most entries are skipped. */
export function coverageWarnings({ entries, only }: Suite): readonly string[] {
  const listed = entries
    .filter(({ part, isBugPlan }) => !SELF_CHECKS.includes(part) && !isBugPlan && only === undefined)
    .flatMap(({ name, targets, whyUnfit }) =>
      targets.map((target) => ({ plan: name, target, ...(whyUnfit !== undefined && { isUnfit: true as const }) })),
    );
  return mostlySkipped(listed).map(({ text }) => `the suite cannot pass, because ${text}`);
}

/** The warnings of an entry's plan on any of its targets, with the thresholds that the suite adds. */
export function entryWarnings(entry: SuitePlan, { known, against }: Suite): readonly string[] {
  const { part, name, registry, changes, whyUnfit } = entry;
  if (whyUnfit !== undefined) return [`skipped on ${entry.targets.join(", ")}: ${unfitText(whyUnfit, changes)}`];
  if (entry.isBugPlan) return unknownClassWarnings(known, name);
  const fitted = changes === undefined ? [] : [`fitted to ${entry.targets.join(", ")}: ${changesText(changes)}`];
  const targets = entry.comparesPrevious && against !== null ? [...entry.targets, against] : entry.targets;
  const added = entry.thresholds.filter((text) => !refersToBaseline(text));
  const gated = { ...entry.plan, thresholds: [...(entry.plan.thresholds ?? []), ...added] };
  const warningsOf = (plan: Plan): readonly string[] => [
    ...planWarnings(plan, registry),
    ...baselineWarnings(baselineThresholds(entry), plan),
    ...trackedMetricWarnings(trackedMetrics(entry), plan, registry),
  ];
  const ofTargets = (AS_WRITTEN.includes(part) ? targets : []).flatMap((text) => {
    // An upgrade starts on the previous build.
    if (part === "upgrades") return warningsOf(gated);
    const plan = withTarget(gated, readTarget(text, registry.targets, "suite"), registry);
    const refusal = whyImpossible({ plan, registry });
    return refusal === null ? warningsOf(plan) : [`it cannot run on ${text}: ${refusal}`];
  });
  return [
    ...fitted,
    ...new Set(ofTargets),
    ...failoverWarnings(entry),
    ...comparisonWarnings(entry),
    ...unknownClassWarnings(known, name),
  ];
}

function comparisonWarnings(entry: SuitePlan): readonly string[] {
  const chosen = entry.part === "compare" ? comparedPhase(entry.plan) : null;
  if (chosen === null) return [];
  const written = comparedPlan(entry.plan, chosen, entry.registry, entry.keepFaults);
  const explicit = readLimits(entry.limits, written.plan, written.phase).limits;
  const { plan, phase } = withRaisedLoad(written, explicit);
  const limits = withDefaultLimits(plan, phase, explicit);
  return limitWarnings({ plan, phase, limits, budgetMs: expectedMs(entry, []) });
}

/** Warns of the entries for which the budget has no time. */
export function budgetWarnings(suite: Suite): readonly string[] {
  const beyond = new Set(suite.entries.filter(({ isBeyondBudget }) => isBeyondBudget).map(({ name }) => name));
  const leftOut = `with this budget, these entries are left out unless time remains: ${[...beyond].join(", ")}`;
  return [...requiredRunWarnings(suite), ...(beyond.size === 0 ? [] : [leftOut])];
}

/** Warns if required runs cannot start even if launching and checking take no time, or are unlikely to. */
function requiredRunWarnings(suite: Suite): readonly string[] {
  const jobs = jobsOf(suite, []).filter(({ entry }) => isRequired(entry));
  const hopeless = jobsWithoutTime(jobs, suite.budgetMs, shortestMs);
  const [first, ...rest] = hopeless.length > 0 ? hopeless : jobsWithoutTime(jobs, suite.budgetMs, usualMs);
  if (first === undefined) return [];
  const others = rest.length === 0 ? "" : ` and ${plural(rest.length, "other run")}`;
  const minutes = 1 + Math.floor(sum(jobs.map(({ entry }) => plannedMs(entry, []))) / 60_000);
  return [
    `the suite ${hopeless.length > 0 ? "cannot" : "is unlikely to"} pass, because its budget has no time for ${first.entry.name} on ${first.target}${others}: allow at least --budget ${minutes}m`,
  ];
}

function jobsWithoutTime(jobs: readonly Job[], budgetMs: number, tookMs: (entry: SuitePlan) => number): readonly Job[] {
  const skipped: Job[] = [];
  let leftMs = budgetMs;
  for (const job of jobs.filter(({ part }) => !isReference(part))) {
    // An entry's targets share its run on the previous build.
    const runs = job.entry.comparesPrevious && job.target === job.entry.targets[0] ? 2 : 1;
    // The host is timed before the first run, so even that never has the whole budget.
    if (expectedMs(job.entry, []) >= leftMs) skipped.push(job);
    else leftMs -= runs * tookMs(job.entry);
  }
  return skipped;
}

/** The schedule's estimates are generous, so a run usually ends halfway between its load's end and them. */
function usualMs(entry: SuitePlan): number {
  return (shortestMs(entry) + expectedMs(entry, [])) / 2;
}

/** A comparison ends as soon as it is decided, and a hunt uses its whole budget. */
function shortestMs(entry: SuitePlan): number {
  if (entry.part === "compare") return 0;
  return entry.part === "hunts" ? expectedMs(entry, []) : loadDurationMs(entry.plan);
}

function isReference(part: Part): boolean {
  return part === "before" || part === "after";
}
