import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { stringify } from "yaml";
import { Prng } from "../base/prng.ts";
import { shellWord } from "../base/shell-word.ts";
import type { DiskTrouble } from "../harness/cluster/disks.ts";
import { whyNoTrouble } from "../harness/cluster/process-disks.ts";
import { findProgram } from "../harness/cluster/programs.ts";
import { EXIT } from "../harness/model/exit.ts";
import type { LaunchedTarget } from "../harness/model/plan.ts";
import { parsePlan } from "../harness/plan/plan.ts";
import { parseTarget, TARGET_FORMS } from "../harness/plan/target.ts";
import { type Avoided, drawPlan } from "../harness/series/hunt/draw.ts";
import { type Catch, type Hunted, hunt, type Kind } from "../harness/series/hunt/hunt.ts";
import type { Shrunk } from "../harness/series/shrink/shrink.ts";
import { type Failure, isCrashFailure, TOO_QUIET } from "../harness/series/trials/failure.ts";
import { Interrupt, stoppedBy } from "./interrupt.ts";
import { checkLaunched, drawSeed, parseCount, parseSeed, parseTime } from "./option-values.ts";
import { PLAN_KINDS } from "./plan-file.ts";
import { print } from "./print.ts";
import { Progress } from "./progress.ts";
import { shrinkWith, shrunkText } from "./shrink.ts";
import { TrialRuns } from "./trial-runs.ts";

interface HuntCommandOptions {
  readonly target: string;
  readonly budget: number;
  readonly plans?: number;
  readonly seed?: number;
  readonly out: string;
  readonly json?: true;
}

/** And its number. */
const PLAN_NAME = "drawn-";
const BUDGET_MIN_MS = 10_000;
const BUDGET_MAX_MS = 7 * 24 * 3_600_000;
const PLANS_MAX = 1_000_000;
const SHRINK_RUNS_MAX = 200;

/** `faultline hunt`: drawn plans, until something breaks or the time is over. */
export function addHunt(program: Command, exit: (code: number) => void): void {
  program
    .command("hunt")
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
    await print(options.json ? JSON.stringify({ seed, ...hunted }, null, 2) : huntText(hunted, options.target, seed));
    if (hunted.kinds.some(({ first }) => first.broken.some((failure) => !isCrashFailure(failure)))) return EXIT.safety;
    if (interrupt.by !== null) return stoppedBy(interrupt.by);
    if (hunted.kinds.some(({ failure }) => failure !== TOO_QUIET)) return EXIT.gate;
    return hunted.kinds.length + hunted.idle.length > 0 || hunted.passed === 0 ? EXIT.inconclusive : EXIT.pass;
  } finally {
    interrupt.close();
  }
}

/** The bugs that the target is known to have, and that would be found all the time. */
async function avoidedOn(target: LaunchedTarget, progress: Progress, { signal }: Interrupt): Promise<Avoided> {
  const program = await findProgram(target, { environment: process.env, say: (text) => progress.say(text), signal });
  const builds = {
    ...{ own: program, others: new Map() },
    whyNoTrouble: (trouble: DiskTrouble) => whyNoTrouble(program, trouble),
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
  return runs.run({ ...parsePlan(text, name, () => number, PLAN_KINDS), target });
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

function huntText({ plans, passed, kinds, idle }: Hunted, target: string, seed: number): string {
  const end = `${plans} plans on ${target} from seed ${seed}, ${passed} of them passed: ${kinds.length === 0 ? "nothing found" : `${kinds.length} kind${kinds.length === 1 ? "" : "s"} of failure`}`;
  const idleLines = idle.map((check) => `${check} had nothing to judge in most of its runs`);
  return [...kinds.flatMap((kind) => kindLines(kind, target)), ...idleLines, end].join("\n");
}

function kindLines({ failure, count, first: { plan, folder }, shrunk }: Kind, target: string): readonly string[] {
  const number = plan.name.slice(PLAN_NAME.length);
  return [
    `${failure}: ${count} time${count === 1 ? "" : "s"}`,
    `  again    faultline hunt --target ${shellWord(target)} --seed ${number} --plans 1`,
    ...(folder === "" ? [] : [`  first    ${folder}`]),
    ...(shrunk === null ? [] : [`  smaller  ${join(folder, "shrunk.yaml")}`]),
  ];
}

function parseBudget(text: string): number {
  return parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, "a hunt takes 10s to 168h");
}
