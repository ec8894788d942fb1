/** The entries that run `faultline compare`: the performance of each target beside that of the previous build. */
import { join } from "node:path";
import { comparedPlan } from "../../bench/compare/compared-plan.ts";
import type { Comparison, Limit } from "../../bench/compare/comparison.ts";
import { limitWarnings } from "../../bench/compare/limit-warnings.ts";
import { readLimits, withDefaultLimits } from "../../bench/compare/limits.ts";
import { comparedPhase, fixedRate, MEASURED_MAX_MS, measuredMs, NO_COMPARED_PHASE } from "../../bench/compare/load.ts";
import { withRaisedLoad } from "../../bench/compare/raised-load.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE, COST_BUDGET_MIN_MS } from "../../bench/compare/schedule.ts";
import { failuresIn } from "../../model/outcome.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { withProxies } from "../../model/proxies.ts";
import type { ValidationError } from "../../plan/text.ts";
import { isSurelyWorse } from "../../report/text/paired-headline.ts";
import { kindOf } from "../../run/launch/extra-targets.ts";
import { type BisectEnds, bisectEndsOf } from "../../targets/bisect-ends.ts";
import type { Attempt } from "../attempt.ts";
import {
  type ComparisonSpec,
  type Entry,
  type ListedEntry,
  ownBudgetMs,
  type PortableEntry,
  plansOf,
} from "../entry.ts";
import { limitErrors } from "../file/limits.ts";
import { knownCostEvidence } from "../result/known-costs.ts";
import { bisectOptions, labelArguments, planArguments } from "./arguments.ts";
import { comparisonRecord } from "./comparison-record.ts";
import { briefCostAttempt } from "./cost-attempt.ts";
import type { EndedRun, EntryKind, Path, RunOptions } from "./kind.ts";
import { PLAN_RUN } from "./plans.ts";

/** The time of the first pair of a comparison of costs, on two slow cores. Its repeats take more of its budget. */
const COSTS_MS = 4 * 60_000;

export const COMPARISONS: EntryKind<ComparisonSpec> = {
  part: "compare",
  label: "comparison",
  isSelfCheck: false,
  takesThresholds: false,
  isRetried: true,
  launchesAs: "a comparison",
  specOf: (common, { name, plan, limits = [], keepFaults }) => ({
    ...common,
    kind: "compare",
    name: name ?? `compare ${plan}`,
    limits,
    ...(keepFaults === true && { keepFaults }),
  }),
  previousUse: () => "always",
  purpose: ({ keepFaults }) => (keepFaults ? "delayed-comparison" : "comparison"),
  injectedFaults: ({ keepFaults }, { plan, registry }) =>
    keepFaults ? plan.faults.filter(({ fault }) => kindOf(fault.kind, registry)?.onlyDelays === true) : [],
  // The comparison's safety run injects a fault of its own, which needs proxies.
  launchedPlan: ({ plan }) => withProxies({ ...plan, faults: [] }),
  errors: settingErrors,
  knownErrors: PLAN_RUN.knownErrors,
  warnings,
  expectedMs,
  // A comparison ends as soon as it is decided.
  shortestMs: () => 0,
  isTimed: () => true,
  arguments: (spec, run) => [
    ...["compare", run.against ?? "", run.target, "--plan", spec.argument],
    ...planArguments(spec, run, [
      ...(spec.keepFaults ? ["--keep-faults"] : []),
      ...spec.limits.flatMap((text) => ["--limit", text]),
      ...labelArguments(run),
    ]),
  ],
  read: (report, attempt, run) => ("pairs" in report ? readComparison(report, attempt, run) : attempt),
  withKnown: (attempt, known, registry) => [
    ...PLAN_RUN.withKnown(attempt, known, registry),
    ...knownCostEvidence(attempt, known),
  ],
  keepsFolder: () => true,
};

/** The arguments that bisect a comparison's builds under the same load, except for `--limit`. */
export function bisectArguments(spec: ComparisonSpec, { good, bad }: BisectEnds, suite: RunOptions): readonly string[] {
  return [
    ...["bisect", spec.argument, "--good", good, "--bad", bad],
    ...bisectOptions(spec, suite),
    ...(spec.keepFaults ? ["--keep-faults"] : []),
  ];
}

/** A steady comparison may use its whole budget. */
function expectedMs(entry: PortableEntry<ComparisonSpec>): number {
  const budgetMs = ownBudgetMs(entry) ?? 0;
  return entry.plan.costs === undefined ? budgetMs : Math.min(budgetMs, COSTS_MS);
}

async function readComparison(report: Comparison, base: Attempt, run: EndedRun<ComparisonSpec>): Promise<Attempt> {
  const { costs } = run.entry.plan;
  const comparison = comparisonRecord(report, costs);
  const bisectEnds = comparison.changes.some(isSurelyWorse)
    ? await bisectEndsOf(report.a, report.b, run.context)
    : null;
  const attempt: Attempt = {
    ...base,
    comparison,
    ...(bisectEnds !== null && { bisectEnds }),
    ...safetyFindings(report, base, run.folder),
    headline: report.headline,

    version: report.b.label,
    build: report.b.build,
    bothBuilds: [report.a.build, report.b.build],
    folder: report.run,
  };
  return costs === undefined ? attempt : briefCostAttempt(attempt, report);
}

/** A failed safety run ends the comparison, so the failures of the target are those of that run. */
function safetyFindings(
  { b: { promises } }: Comparison,
  { evidence }: Attempt,
  folder: string,
): Pick<Attempt, "findings"> {
  const { verdict, run } = promises;
  if (verdict !== "broken" || run === null) return {};
  const failures = failuresIn(evidence.filter(({ isOfPreviousBuild }) => !isOfPreviousBuild));
  return { findings: failures.map((failure) => ({ failure, folder: join(folder, run) })) };
}

function settingErrors(entry: ListedEntry<ComparisonSpec>, path: Path): readonly ValidationError[] {
  const plans = plansOf(entry);
  const plan = plans[0] as Plan;
  const errors = limitErrors(entry.limits, plan);
  if (errors === null) return [{ path, message: NO_COMPARED_PHASE }];
  const isInvalidOn = (one: Plan, index: number): boolean =>
    (limitErrors(entry.limits, one) ?? errors).some((error) => error.index === index);
  const ofLimits = errors
    .filter(({ index }) => plans.every((one) => isInvalidOn(one, index)))
    .map(({ index, message }) => ({ path: [...path, "limits", index], message }));
  const range = budgetError(ownBudgetMs(entry) ?? 0, plan);
  return [
    ...(range === null ? [] : [{ path: [...path, "budget"], message: range }]),
    ...(entry.keepFaults && plan.costs !== undefined
      ? [{ path: [...path, "keepFaults"], message: "does not apply to a plan with `costs`" }]
      : []),
    ...ofLimits,
  ];
}

/** Why `faultline compare` would reject the budget, or null if it is valid. */
function budgetError(budgetMs: number, { costs }: Plan): string | null {
  const isFrom = (minMs: number): boolean => budgetMs >= minMs && budgetMs <= BUDGET_MAX_MS;
  if (costs === undefined) return isFrom(BUDGET_MIN_MS) ? null : BUDGET_RANGE;
  return isFrom(COST_BUDGET_MIN_MS) ? null : "must be between 1m and 24h";
}

function warnings(entry: Entry<ComparisonSpec>): readonly string[] {
  const chosen = comparedPhase(entry.plan);
  if (chosen === null) return [];
  const written = comparedPlan(entry.plan, chosen, entry.registry, entry.keepFaults);
  const explicit = readLimits(entry.limits, written.plan, written.phase).limits;
  const { plan, phase } = withRaisedLoad(written, explicit);
  const limits = withDefaultLimits(plan, phase, explicit);
  return [
    ...durationWarning(plan, phase, limits),
    ...limitWarnings({ plan, phase, limits, budgetMs: expectedMs(entry) }),
  ];
}

/** A comparison measures many short runs, so it sets their duration by the samples that its limits need. */
function durationWarning(plan: Plan, phase: Phase, limits: readonly Limit[]): readonly string[] {
  const required = limits.filter((limit) => limit.required).map(({ figure }) => figure);
  const usedMs = measuredMs(plan, phase, fixedRate(phase, []), required);
  if (usedMs === phase.durationMs) return [];
  const seconds = (ms: number): string => `${Math.round(ms / 100) / 10} s`;
  const mayGrow = seconds(measuredMs(plan, phase, 1, required)) !== seconds(usedMs);
  const longest = mayGrow ? ` (up to ${seconds(MEASURED_MAX_MS)} if the builds cannot serve its rate)` : "";
  return [
    `each run measures the phase "${phase.name}" for ${seconds(usedMs)}${longest}, and not for the plan's ${seconds(phase.durationMs)}`,
  ];
}
