import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { stringify } from "yaml";
import { Prng } from "../base/prng.ts";
import { shellWord } from "../base/shell-word.ts";
import type { DiskFaultType } from "../harness/cluster/disk-faults.ts";
import { whyNoTrouble } from "../harness/cluster/disks/process-disks.ts";
import { findProgram } from "../harness/cluster/targets/resolve.ts";
import { headlineOf, type Outcome } from "../harness/model/outcome.ts";
import type { LaunchedTarget } from "../harness/model/plan.ts";
import { parsePlan } from "../harness/plan/plan.ts";
import { parseTarget, TARGET_FORMS } from "../harness/plan/target.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { RunError } from "../harness/run/error.ts";
import { isEnvironmental } from "../harness/run/runtime.ts";
import { type Catch, hunt, type Kind } from "../harness/series/hunt/hunt.ts";
import { outcomeOfHunt } from "../harness/series/hunt/outcome.ts";
import { type Avoided, drawPlan } from "../harness/series/hunt/random-plan.ts";
import type { Shrunk } from "../harness/series/shrink/shrink.ts";
import type { Failure } from "../harness/series/trials/failure.ts";
import { Interrupt } from "./shared/interrupt.ts";
import { checkLaunched, drawSeed, parseCount, parseSeed, parseTime } from "./shared/option-values.ts";
import { evidenceLines, statusLine } from "./shared/outcome-text.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "./shared/outputs.ts";
import { Progress } from "./shared/progress.ts";
import { TrialRuns } from "./shared/trial-runs.ts";
import { shrinkWith, shrunkText } from "./shrink.ts";

interface HuntCommandOptions extends OutputOptions {
  readonly target: string;
  readonly budget: number;
  readonly plans?: number;
  readonly seed?: number;
  readonly out: string;
}

/** And its number. */
const PLAN_NAME = "drawn-";
const BUDGET_MIN_MS = 10_000;
const BUDGET_MAX_MS = 7 * 24 * 3_600_000;
const PLANS_MAX = 1_000_000;
const SHRINK_RUNS_MAX = 200;

/** `faultline hunt`: drawn plans, until something breaks or the time is over. */
export function addHunt(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("hunt"))
    .option("--target <target>", TARGET_FORMS, checkLaunched, "ts")
    .option("--budget <time>", "how long, shrinking included: 30m, 3h", parseBudget, 3_600_000)
    .option("--plans <n>", "at most so many plans", (text: string) => parseCount(text, PLANS_MAX, "plans"))
    .option("--seed <n>", "the first plan's; each next one has one more", parseSeed)
    .option("--out <dir>", "where the folders of runs that fail go", "reports")
    .option("--json", "print what was found as JSON")
    .action(async (options: HuntCommandOptions) => exit(await huntFor(options)));
}

async function huntFor(options: HuntCommandOptions): Promise<number> {
  const target = parseTarget(options.target) as LaunchedTarget;
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: this run is the last`));
  const seed = options.seed ?? drawSeed();
  const endMs = performance.now() + options.budget;
  let plans = 0;
  const howFar = (): string =>
    `plan ${plans}, ${Math.max(0, Math.ceil((endMs - performance.now()) / 60_000))} min left`;
  const runs = new TrialRuns({ reportsDir: options.out, progress, interrupt, firstSeed: seed, howFar });
  try {
    const avoided = await avoidedOn(target, progress, interrupt);
    progress.say(`drawn plans on ${options.target}, from seed ${seed}`);
    const hunted = await hunt({
      budgetMs: options.budget,
      plansMax: options.plans ?? Number.POSITIVE_INFINITY,
      nowMs: () => performance.now(),
      stopped: () => interrupt.by !== null,
      run: (number) => {
        plans = number + 1;
        return runDrawn(seed + number, target, avoided, runs);
      },
      shrink: (found, failure, stopped) => shrinkFound(found, failure, stopped, runs, progress),
      discard: ({ folder }) => {
        if (folder !== "") rmSync(folder, { recursive: true, force: true });
      },
      say: (text) => progress.say(text),
    });
    progress.end();
    const detailsOf = (kind: Kind): readonly string[] => reproductionLines(kind, options.target);
    const outcome = outcomeOfHunt(hunted, { interruptedBy: interrupt.by, durationMs: performance.now(), detailsOf });
    const tally = `${hunted.plans} plans on ${options.target} from seed ${seed}, ${hunted.passed} of them passed`;
    const headline = headlineOf(outcome, `Nothing found: ${tally}`);
    const text = huntText(outcome, headline, tally);
    return await publishResult({ name: "hunt", outcome, headline, text, json: { seed, ...hunted } }, options);
  } finally {
    interrupt.close();
  }
}

/** The bugs that the target is known to have, and that would be found all the time. */
async function avoidedOn(target: LaunchedTarget, progress: Progress, interrupt: Interrupt): Promise<Avoided> {
  const options = { environment: process.env, say: (text: string) => progress.say(text), signal: interrupt.signal };
  const program = await findProgram(target, options).catch((error: unknown) => {
    if (interrupt.by !== null) throw new RunError("interrupted before the first run", interrupt.by);
    throw isEnvironmental(error) ? new RunError(error.message, "environment") : error;
  });
  const builds = {
    ...{ initial: program, others: new Map() },
    whyNoDiskFault: (trouble: DiskFaultType) => whyNoTrouble(program, trouble),
  };
  if (program.kind !== "etcd") return { progress: false, starts: false, locks: false, operations: [], builds };
  const [, minor = 0, patch = 0] = program.version.split(".").map(Number);
  /** `fixedIn`: the patch release of each minor one that needed it; before the first of them nothing was fixed. */
  const has = (fixedIn: Readonly<Record<number, number>>): boolean => minor < 4 || patch < (fixedIn[minor] ?? 0);
  return {
    progress: has({ 4: 31, 5: 13 }),
    starts: has({ 4: 38, 5: 22, 6: 2 }),
    locks: minor < 5,
    // Only the look back is fixed, in 3.7.0.
    operations: minor < 7 ? ["look-back", "rewrite"] : ["rewrite"],
    faults: ["grow", "corrupt"],
    builds,
  };
}

function runDrawn(number: number, target: LaunchedTarget, avoided: Avoided, runs: TrialRuns): Promise<Catch> {
  const name = `${PLAN_NAME}${number}`;
  const text = stringify(drawPlan(new Prng(number), name, avoided));
  return runs.run({ ...parsePlan(text, name, () => number, BUILT_IN), target });
}

async function shrinkFound(
  { plan, folder }: Catch,
  failure: Failure,
  stopped: () => boolean,
  runs: TrialRuns,
  progress: Progress,
): Promise<Shrunk | null> {
  progress.say(`making ${plan.name} smaller: ${failure}`);
  const say = (text: string): void => progress.say(text);
  const shrunk = await shrinkWith(runs, { plan, failure, runsMax: SHRINK_RUNS_MAX, stopped, say });
  // The time was over before it was known how often it fails: that is no smaller plan.
  if (shrunk === null || shrunk.before.runs === 0) return null;
  writeFileSync(join(folder, "shrunk.yaml"), shrunkText(shrunk, failure));
  return shrunk;
}

function huntText(outcome: Outcome, headline: string, tally: string): string {
  const reasons = outcome.reasons.flatMap((reason) => [
    ...evidenceLines([reason]),
    ...(reason.details ?? []).map((line) => `    ${line}`),
  ]);
  return [statusLine(outcome, headline), ...reasons, ...(reasons.length > 0 ? [tally] : [])].join("\n");
}

function reproductionLines({ first: { plan, folder }, shrunk }: Kind, target: string): readonly string[] {
  const number = plan.name.slice(PLAN_NAME.length);
  return [
    `again    faultline hunt --target ${shellWord(target)} --seed ${number} --plans 1`,
    ...(folder === "" ? [] : [`first    ${folder}`]),
    ...(shrunk === null ? [] : [`smaller  ${join(folder, "shrunk.yaml")}`]),
  ];
}

function parseBudget(text: string): number {
  return parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, "a hunt takes 10s to 168h");
}
