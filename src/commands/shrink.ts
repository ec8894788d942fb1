import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { RUN_FILES, readVerdict } from "../harness/history/run-files.ts";
import { EXIT } from "../harness/model/exit.ts";
import type { Plan } from "../harness/model/plan.ts";
import { checksByDefault } from "../harness/plan/checks.ts";
import { planText, validatePlan } from "../harness/plan/plan.ts";
import { parseTarget, TARGET_FORMS } from "../harness/plan/target.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { rateText, type ShrinkOptions, type Shrunk, shrinkPlan } from "../harness/series/shrink/shrink.ts";
import { checkOf, type Failure, failuresOf, isCrashFailure } from "../harness/series/trials/failure.ts";
import { CommandError } from "./shared/exit.ts";
import { Interrupt, stoppedBy } from "./shared/interrupt.ts";
import { checkLaunched, parseCount } from "./shared/option-values.ts";
import { print } from "./shared/print.ts";
import { Progress } from "./shared/progress.ts";
import { TrialRuns } from "./shared/trial-runs.ts";

interface ShrinkCommandOptions {
  readonly target?: string;
  readonly promise?: string;
  readonly runs: number;
  readonly out: string;
  readonly json?: true;
}

const RUNS_MAX = 10_000;
/** For a plan without a verdict: runs in which something has to break. */
const FIRST_RUNS = 20;

/** `faultline shrink <run>`: the smallest plan that still fails in the same way, on standard output. */
export function addShrink(program: Command, exit: (code: number) => void): void {
  program
    .command("shrink")
    .argument("<run>", "the folder of a run that broke a promise or crashed a member, or a plan that does")
    .option("--target <target>", `${TARGET_FORMS}: wins over the plan's`, checkLaunched)
    .option("--promise <name>", "which failure, where there are several: linearizable, watch (Ordered), crash")
    .option("--runs <n>", "at most so many runs", (text: string) => parseCount(text, RUNS_MAX, "runs"), 200)
    .option("--out <dir>", "where the folders of runs that fail go", "reports")
    .option("--json", "print the plan and its rates as JSON")
    .action(async (run: string, options: ShrinkCommandOptions) => exit(await shrink(run, options)));
}

async function shrink(run: string, options: ShrinkCommandOptions): Promise<number> {
  const target = options.target === undefined ? null : parseTarget(options.target);
  const { plan } = await loadPlanFile(run, { target, seed: null });
  if (plan.target.kind === "endpoints")
    throw new CommandError("shrink starts a new cluster for each run: name a --target that faultline can launch");
  if (options.promise !== undefined) checkWanted(options.promise);
  const known = existsSync(join(run, RUN_FILES.verdict)) ? failureOf(run, options.promise) : null;
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: this run is the last`));
  const runs = new TrialRuns({ reportsDir: options.out, progress, interrupt, firstSeed: plan.seed });
  try {
    const failure = known ?? (await firstFailure(plan, runs, interrupt, options.promise));
    if (interrupt.by !== null) return stoppedBy(interrupt.by);
    if (failure === null) throw new CommandError(`${run}: nothing failed in ${FIRST_RUNS} runs`, EXIT.inconclusive);
    progress.say(`looking for the smallest plan with this failure: ${failure}`);
    const stopped = (): boolean => interrupt.by !== null;
    const shrunk = await shrinkWith(runs, {
      plan,
      failure,
      runsMax: options.runs,
      stopped,
      say: (text) => progress.say(text),
    });
    progress.end();
    if (shrunk === null)
      throw new CommandError(`${run}: ${failure}: no fresh run of this plan failed so`, EXIT.inconclusive);
    const text = shrunkText(shrunk, failure);
    // Hours may have gone into it, and a terminal forgets.
    if (existsSync(join(run, RUN_FILES.plan))) writeFileSync(join(run, "shrunk.yaml"), text);
    await print(options.json ? JSON.stringify({ failure, ...shrunk, text }, null, 2) : text.trimEnd());
    return interrupt.by === null ? EXIT.pass : stoppedBy(interrupt.by);
  } finally {
    interrupt.close();
  }
}

/** Looks for the smallest plan by real runs. */
export function shrinkWith(
  runs: TrialRuns,
  options: Omit<ShrinkOptions, "run" | "isPlan" | "loads" | "checksOf">,
): Promise<Shrunk | null> {
  return shrinkPlan({
    ...options,
    run: (candidate) => runs.run(candidate),
    isPlan: (candidate) => validatePlan(candidate, BUILT_IN).length === 0,
    loads: BUILT_IN.workloads.map(({ name }) => name),
    checksOf: (candidate) => checksByDefault(candidate, BUILT_IN.checks),
  });
}

/** Of a run that has a verdict. Throws `CommandError` when it broke nothing, or not that. */
function failureOf(run: string, wanted: string | undefined): Failure {
  const failures = failuresOf(readVerdict(run));
  if (failures.length === 0)
    throw new CommandError(`${run} broke no promise, and no member crashed: there is nothing to shrink`);
  const found = failures.find((failure) => isWanted(failure, wanted));
  if (found === undefined) throw new CommandError(`${run} did not fail by "${wanted}", but by ${failures.join(", ")}`);
  return found;
}

/** `wanted`: its whole name, the check that found it, or the beginning of a crash signature. */
function isWanted(failure: Failure, wanted: string | undefined): boolean {
  if (wanted === undefined || wanted === failure || wanted === checkOf(failure)) return true;
  return isCrashFailure(failure) && failure.startsWith(wanted.replace(/(?:\.{3})?\)$/, ""));
}

/** Before twenty runs look for a word that was mistyped. */
function checkWanted(wanted: string): void {
  const names = BUILT_IN.checks.map(({ name }) => name);
  if (!names.includes(checkOf(wanted)) && !isCrashFailure(wanted))
    throw new CommandError(`--promise ${wanted}: it begins with crash or the name of a check: ${names.join(", ")}`);
}

/** What fails first in some runs of a plan, and is wanted; null: nothing did. */
export async function firstFailure(
  plan: Plan,
  runs: TrialRuns,
  interrupt: Interrupt,
  wanted?: string,
): Promise<Failure | null> {
  for (let made = 0; made < FIRST_RUNS && interrupt.by === null; made++) {
    const { broken } = await runs.run(plan);
    const failure = broken.find((each) => isWanted(each, wanted));
    if (failure !== undefined) return failure;
  }
  return null;
}

/** A plan file whose first lines say what is known of it. */
export function shrunkText({ plan, runs, before, after, without, stoppedBy }: Shrunk, failure: Failure): string {
  const lines = [
    isCrashFailure(failure) ? `A member ends by itself: ${failure}.` : `Breaks a promise: ${failure}.`,
    after === null
      ? // It was ended before that had been counted to its end.
        `As it was: ${before.runs === 0 ? "how often it fails is not known yet" : rateText(before)}.`
      : `This plan ${rateText(after)}; as it was: ${rateText(before)}.`,
    ...without.map(({ fault, rate }) => `Without ${fault}: ${rateText(rate)}.`),
    ...(stoppedBy === null ? [] : [`Perhaps it can be smaller: ${stoppedBy}.`]),
    `Found with ${runs} runs.`,
  ];
  return planText(plan, BUILT_IN, { comment: lines.join("\n"), seeded: false });
}
