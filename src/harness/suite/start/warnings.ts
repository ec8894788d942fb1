/** What is known to keep a suite from passing before its first run. */

import { sum } from "../../../base/sum.ts";
import { refersToBaseline } from "../../metrics/thresholds.ts";
import { changesText, unfitText } from "../../model/fit.ts";
import { plural } from "../../model/format.ts";
import { OFFICIAL_SUFFIX, type Plan } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { readTarget } from "../../plan/target.ts";
import { whyImpossible } from "../../run/launch/possible.ts";
import { planWarnings } from "../../run/plan-warnings.ts";
import { baselineWarnings, trackedMetricWarnings } from "../../run/threshold-warnings.ts";
import { whyTargetMissing } from "../../targets/missing.ts";
import { comparesPrevious, type Entry, isBugPlan, isRequired } from "../entry.ts";
import { knownWarnings } from "../file/known-errors.ts";
import { failoverWarnings } from "../fit/failover.ts";
import { leftOutBugEvidence, leftOutBugPlans } from "../kinds/bug-plans.ts";
import { entryKind, isSelfCheck, needsPrevious } from "../kinds/catalogue.ts";
import { environmentFor, forbidsDownload, isReference } from "../reference.ts";
import { mostlySkipped } from "../result/outcome.ts";
import { expectedResults, lossText } from "../result/requests.ts";
import { baselineThresholds, trackedMetrics } from "../result/tracked.ts";
import { chargedMs, type Job, jobsOf, plannedMs } from "../schedule.ts";
import type { Suite } from "../suite.ts";

interface MissingTarget {
  /** Names the target, the reason and the remedy. */
  readonly text: string;
  /** False for a reference build, without which the suite can still pass. */
  readonly isRequired: boolean;
}

/** The targets that this machine lacks, each once. By default, no image is pulled to find out. */
export async function missingTargets(
  suite: Suite,
  environment: NodeJS.ProcessEnv,
  whyMissing: typeof whyTargetMissing = whyTargetMissing,
): Promise<readonly MissingTarget[]> {
  const missing = new Map<string, MissingTarget>();
  for (const entry of suite.entries) {
    const { part, plan, registry } = entry;
    const previous = suite.against !== null && needsPrevious(entry) ? [suite.against] : [];
    for (const name of [entry.target, ...previous]) {
      if (missing.get(name)?.isRequired) continue;
      const target = readTarget(name, registry.targets, "suite");
      const reason = await whyMissing(
        { ...plan, target },
        registry.targets,
        environmentFor({ part, target: name }, environment),
      );
      if (reason === null) continue;
      const role = name === entry.target ? "target" : "previous build";
      const isPlainRelease = forbidsDownload({ part, target: name }) && /^etcd@[^:+]+$/.test(name);
      const remedy = isPlainRelease ? `; to have it downloaded, write ${name}${OFFICIAL_SUFFIX}` : "";
      const text = `the ${isReference(part) ? "reference build" : role} ${name} is missing: ${reason}${remedy}`;
      missing.set(name, { text, isRequired: !isReference(part) });
    }
  }
  return [...missing.values()];
}

/** The warnings of the whole suite, and those of each entry under its name. */
export function suiteWarnings(suite: Suite): readonly string[] {
  const ofEntries = suite.entries
    .filter((entry) => !isSelfCheck(entry))
    .flatMap((entry) => entryWarnings(entry, suite).map((warning) => `${entry.name}: ${warning}`));
  const ofBugPlans = leftOutBugEvidence(leftOutBugPlans(suite)).map(({ summary }) => summary);
  return [
    ...budgetWarnings(suite),
    ...(suite.concessions ?? []),
    ...new Set(ofEntries),
    ...ofBugPlans,
    ...coverageWarnings(suite),
  ];
}

/** Warns of what the user asked for and no run can decide, and of each target for which most entries are skipped. */
export function coverageWarnings(suite: Suite): readonly string[] {
  if (suite.only !== undefined) return [];
  const entries = suite.entries.filter((entry) => !isSelfCheck(entry) && !isBugPlan(entry));
  const listed = entries.map(({ name, target, whyUnfit }) => ({
    plan: name,
    target,
    ...(whyUnfit !== undefined && { isUnfit: true as const }),
  }));
  const ofEntries = entries.flatMap((entry) => {
    const loss = entry.isLost ? "it is skipped" : lossText(entry);
    return loss === null ? [] : `${entry.name} cannot pass on ${entry.target}, because ${loss}`;
  });
  const undecidable = expectedResults(suite)
    .filter((one) => one.entries.length === 0)
    .map(({ subject }) => `no plan has the ${subject} once it is fitted to the target`);
  return [
    ...ofEntries,
    ...[...undecidable, ...mostlySkipped(listed).map(({ text }) => text)].map(
      (text) => `the suite cannot pass, because ${text}`,
    ),
  ];
}

/** The warnings of an entry on its target. */
export function entryWarnings(entry: Entry, { known, against }: Suite): readonly string[] {
  const { name, target, changes, whyUnfit } = entry;
  if (whyUnfit !== undefined) return [`skipped on ${target}: ${unfitText(whyUnfit, changes)}`];
  const kind = entryKind(entry);
  return [
    ...(changes === undefined ? [] : [`fitted to ${target}: ${changesText(changes)}`]),
    ...(kind.takesThresholds ? gatedPlanWarnings(entry, against) : []),
    ...failoverWarnings(entry),
    ...borrowedPlanWarnings(entry),
    ...(kind.warnings?.(entry) ?? []),
    ...knownWarnings(known, name),
  ];
}

/** A comparison or a hunt runs only a part of its plan, for which the plan's thresholds were not chosen. */
function borrowedPlanWarnings(entry: Entry): readonly string[] {
  const { thresholds = [] } = entry.plan;
  if ((entry.kind !== "compare" && entry.kind !== "hunts") || thresholds.length === 0) return [];
  const what = `a ${entryKind(entry).label} runs only a part of its plan`;
  return [
    `${what}, and leaves out the thresholds ${thresholds.join(", ")}; to check them, also list the plan under \`plans\``,
  ];
}

/** The warnings of the entry's plan on each build that runs it, with the thresholds that the suite adds. */
function gatedPlanWarnings(entry: Entry, against: string | null): readonly string[] {
  const { target, registry } = entry;
  const added = entry.thresholds.filter((text) => !refersToBaseline(text));
  const gated = { ...entry.plan, thresholds: [...(entry.plan.thresholds ?? []), ...added] };
  const warningsOf = (plan: Plan): readonly string[] => [
    ...planWarnings(plan, registry),
    ...baselineWarnings(baselineThresholds(entry), plan),
    ...trackedMetricWarnings(trackedMetrics(entry), plan, registry),
  ];
  if (entryKind(entry).startsOnPrevious) return [...new Set(warningsOf(gated))];
  const builds = comparesPrevious(entry) && against !== null ? [target, against] : [target];
  const all = builds.flatMap((text) => {
    const plan = withTarget(gated, readTarget(text, registry.targets, "suite"), registry);
    const refusal = whyImpossible({ plan, registry });
    return refusal === null ? warningsOf(plan) : [`it cannot run on ${text}: ${refusal}`];
  });
  return [...new Set(all)];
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

function jobsWithoutTime(jobs: readonly Job[], budgetMs: number, tookMs: (entry: Entry) => number): readonly Job[] {
  const skipped: Job[] = [];
  let leftMs = budgetMs;
  for (const job of jobs.filter(({ part }) => !isReference(part))) {
    // An entry's targets share its run on the previous build.
    const isFirst = jobs.find(({ part, entry }) => part === job.part && entry.name === job.entry.name) === job;
    const runs = comparesPrevious(job.entry) && isFirst ? 2 : 1;
    // An exact fit is not enough, because the host probes use some of the budget before the first run.
    if (chargedMs(job.entry, []) >= leftMs) skipped.push(job);
    else leftMs -= runs * tookMs(job.entry);
  }
  return skipped;
}

/** A run's typical duration: halfway between the shortest possible and the schedule's generous estimate. */
function usualMs(entry: Entry): number {
  return (shortestMs(entry) + chargedMs(entry, [])) / 2;
}

function shortestMs(entry: Entry): number {
  return entryKind(entry).shortestMs(entry) - (entry.stretchMs ?? 0);
}
