/** Shrinks a plan on real clusters: picks the failure to preserve, runs the search, and writes the smaller plan. */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES } from "../../history/run-files.ts";
import type { Plan } from "../../model/plan.ts";
import { defaultChecks } from "../../plan/checks.ts";
import { PlanError } from "../../plan/error.ts";
import { parsePlan, planText, validatePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { type Failure, failureName } from "../trials/failure.ts";
import { recordedFailures, type TrialRunner } from "../trials/runner.ts";
import { rateText, type ShrinkOptions, type ShrunkPlan, shrinkPlan } from "./shrink.ts";

/** The name of the smaller plan in the folder of the original run. */
export const SHRUNK_FILE = "shrunk.yaml";

/** A plan without a recorded verdict must fail within this many runs. */
const FIRST_RUNS = 20;

export interface ShrinkRequest {
  /** The run folder or plan file that `plan` was loaded from. */
  readonly source: string;
  readonly plan: Plan;
  /** Selects which of several failures to preserve; see `isWanted`. Default: the first one. */
  readonly wanted: string | undefined;
  readonly runsMax: number;
}

/** What `shrink --json` prints. `text` is the smaller plan as YAML. */
type ShrinkResult = ShrunkPlan & { readonly failure: string; readonly text: string };

/**
 * Returns null if it is interrupted before the search begins. Rejects with `RunError` if the plan does not fail in the
 * wanted way.
 */
export async function shrinkRun(request: ShrinkRequest, trials: TrialRunner): Promise<ShrinkResult | null> {
  const { source, plan, wanted, runsMax } = request;
  const { series, options } = trials;
  if (wanted !== undefined) validateWanted(wanted, options.registry);
  const failure = recordedFailure(source, wanted) ?? (await firstFailure(plan, trials, wanted));
  if (series.isInterrupted) return null;
  if (failure === null) throw new RunError(`${source}: nothing failed in ${FIRST_RUNS} runs`, "inconclusive");
  const name = failureName(failure);
  series.context.progress.log(`looking for the smallest plan with this failure: ${name}`);
  const shrunk = await shrinkWith(trials, { plan, failure, runsMax });
  if (shrunk === null)
    throw new RunError(`${source}: ${name}: not reproduced by any new run of this plan`, "inconclusive");
  const text = shrunkText(shrunk, failure, options.registry);
  // The search may have taken hours, so its result should outlive the terminal.
  if (existsSync(join(source, RUN_FILES.plan))) writeFileSync(join(source, SHRUNK_FILE), text);
  return { failure: name, ...shrunk, text };
}

/** Runs `shrinkPlan` on real clusters. By default only an interrupt stops it early. */
export function shrinkWith(
  trials: TrialRunner,
  options: Pick<ShrinkOptions, "plan" | "failure" | "runsMax"> & Partial<Pick<ShrinkOptions, "run" | "stopped">>,
): Promise<ShrunkPlan | null> {
  const { series } = trials;
  const { registry } = trials.options;
  return shrinkPlan({
    run: (candidate) => trials.run(candidate),
    stopped: () => series.isInterrupted,
    log: (text) => series.context.progress.log(text),
    isValid: (candidate) => isValid(candidate, registry),
    workloads: registry.workloads.map(({ name }) => name),
    checksOf: (candidate) => defaultChecks(candidate, registry),
    ...options,
  });
}

function isValid(plan: Plan, registry: Registry): boolean {
  if (validatePlan(plan, registry).length > 0) return false;
  if (plan.plugins === undefined) return true;
  // The search knows the limits of built-in settings only. Parsing applies those in a plugin's schema.
  try {
    parsePlan(planText(plan, registry), plan.name, () => plan.seed, registry);
    return true;
  } catch (error) {
    if (error instanceof PlanError) return false;
    throw error;
  }
}

/** Runs the plan until it fails in the wanted way. Returns null if it does not within `FIRST_RUNS` runs. */
export async function firstFailure(plan: Plan, trials: TrialRunner, wanted?: string): Promise<Failure | null> {
  for (const _ of trials.series.steps(FIRST_RUNS)) {
    const { failures } = await trials.run(plan);
    const failure = failures.find((each) => isWanted(each, wanted));
    if (failure !== undefined) return failure;
  }
  return null;
}

/**
 * The failure to preserve, from the verdict in `source`; null if there is no verdict. Throws `RunError` if the verdict
 * lacks the wanted failure.
 */
function recordedFailure(source: string, wanted: string | undefined): Failure | null {
  const failures = recordedFailures(source);
  if (failures === null) return null;
  if (failures.length === 0)
    throw new RunError(`${source} has no consistency violation and no crash: there is nothing to shrink`, "usage");
  const found = failures.find((failure) => isWanted(failure, wanted));
  if (found !== undefined) return found;
  throw new RunError(`${source} has no failure "${wanted}"; it has ${failures.map(failureName).join(", ")}`, "usage");
}

/**
 * Whether `wanted` names the failure: by its full name, by the check that found it, or by a prefix of a crash
 * signature.
 */
function isWanted(failure: Failure, wanted: string | undefined): boolean {
  if (wanted === undefined || wanted === failureName(failure)) return true;
  if (failure.kind === "violation") return wanted === failure.check;
  return failureName(failure).startsWith(wanted.replace(/(?:\.{3})?\)$/, ""));
}

/** Rejects a misspelt name at once, instead of after twenty runs that cannot match it. */
function validateWanted(wanted: string, { checks }: Registry): void {
  const names = checks.map(({ name }) => name);
  if (![...names, "crash"].includes(wanted.split(" ")[0] as string))
    throw new RunError(`--check ${wanted}: expected crash or one of the checks ${names.join(", ")}`, "usage");
}

/** The shrunk plan as YAML, with its failure rates in a leading comment. */
export function shrunkText(shrunk: ShrunkPlan, failure: Failure, registry: Registry): string {
  const { plan, runs, before, after, without, stoppedBy } = shrunk;
  const lines = [
    `${failure.kind === "crash" ? "A member crashes" : "Consistency violation"}: ${failureName(failure)}.`,
    after === null
      ? // The search stopped before the result's failure rate was measured.
        `Original plan: ${before.runs === 0 ? "failure rate not measured yet" : rateText(before)}.`
      : `This plan ${rateText(after)}; the original ${rateText(before)}.`,
    ...without.map(({ fault, rate }) => `Without ${fault}: ${rateText(rate)}.`),
    ...(stoppedBy === null ? [] : [`It may not be minimal: ${stoppedBy}.`]),
    `Found with ${runs} runs.`,
  ];
  return planText(plan, registry, { comment: lines.join("\n"), seeded: false });
}
