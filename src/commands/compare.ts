import { join } from "node:path";
import type { Command } from "commander";
import { parseDurationMs } from "../base/duration.ts";
import { knownFigures } from "../harness/figures/known.ts";
import { readThresholds } from "../harness/figures/thresholds.ts";
import { EXIT } from "../harness/model/exit.ts";
import type { Phase, Plan } from "../harness/model/plan.ts";
import { planText } from "../harness/plan/plan.ts";
import { parseTarget, TARGET_FORMS, targetMistake } from "../harness/plan/target.ts";
import { calibrate } from "../harness/series/compare/calibrate.ts";
import { COMPARISON_FILES, compare } from "../harness/series/compare/compare.ts";
import type { Limit } from "../harness/series/compare/comparison.ts";
import { cpuLimit, parseLimit } from "../harness/series/compare/limits.ts";
import { comparedPhase, steadyPlan } from "../harness/series/compare/load.ts";
import type { AskedTarget, CompareOptions } from "../harness/series/compare/options.ts";
import { annotationsOfComparison, junitOfComparison, markdownOfComparison } from "../harness/series/compare/outputs.ts";
import { BUDGET_MIN_MS } from "../harness/series/compare/schedule.ts";
import { calibrationText, comparisonText } from "./compare-text.ts";
import { CommandError } from "./exit.ts";
import { Interrupt, stoppedBy } from "./interrupt.ts";
import { addTo, drawSeed, parseSeed, parseTime } from "./option-values.ts";
import { addOutputOptions, checkOutputs, type OutputOptions, writeTexts } from "./outputs.ts";
import { faultlineVersion } from "./package.ts";
import { loadPlan, PLAN_KINDS, readThresholdFile } from "./plan-file.ts";
import { print } from "./print.ts";
import { commandText } from "./program-text.ts";
import { Progress } from "./progress.ts";

interface Options extends OutputOptions {
  readonly plan: string;
  readonly budget?: string;
  readonly calibrate?: true;
  readonly limit?: readonly string[];
  readonly thresholds?: string;
  readonly seed?: number;
  readonly out: string;
  readonly json?: true;
}

const DEFAULTS = { plan: "steady", out: "reports" } as const;
const COMPARE_MS = 15 * 60_000;
/** 40 rounds of two pairs. */
const CALIBRATE_MS = 48 * 60_000;
const BUDGET_MAX_MS = 24 * 3_600_000;

/** `faultline compare A B`: whether B is slower than A, once both have kept their promises. */
export function addCompare(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("compare"))
    .argument("[a]", `the build that is known: ${TARGET_FORMS}`)
    .argument("[b]", "the build that is asked about")
    .option("--plan <plan>", "whose load both are put under, without its faults", DEFAULTS.plan)
    .option("--budget <time>", "how long it may take: 20 pairs in 15m, the default, 40 in 30m", checkBudget)
    .option("--limit <limit>", "how much worse B may be: 'put.steady.p99 +10%'; may be repeated", addTo)
    .option("--thresholds <file>", "a list of what B's figures must reach")
    .option("--calibrate", "measure this machine instead: how small a difference a comparison can see here")
    .option("--seed <n>", "the order of the runs, their keys and arrivals", parseSeed)
    .option("--out <dir>", "where the folder goes", DEFAULTS.out)
    .option("--json", "print the comparison as JSON instead of the table")
    .action(async (a: string | undefined, b: string | undefined, options: Options) => {
      if (options.calibrate === true) exit(await measureMachine(options));
      else if (a === undefined || b === undefined)
        throw new CommandError("faultline compare: name two builds, such as ts=LAST ts, or add --calibrate");
      else exit(await run(a, b, options));
    });
}

async function run(a: string, b: string, options: Options): Promise<number> {
  const seed = options.seed ?? drawSeed();
  const { plan, phase } = await comparedPlan(options, seed);
  const asked = {
    a: askedTarget(a),
    b: askedTarget(b),
    ...(await judgedBy(plan, phase, options)),
    promises: await loadPlan("promises", { target: { kind: "ts" }, seed }),
  };
  checkOutputs(options);
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: stopping`));
  const wanted: CompareOptions = {
    ...asked,
    plan,
    phase,
    budgetMs: budgetOf(options, COMPARE_MS),
    seed,
    reportsDir: options.out,
    command: commandText(["compare", a, b, ...argumentsOf(options), "--seed", String(seed)]),
    runCommand: (one, target) => commandText(["run", one.name, "--target", target, "--seed", String(one.seed)]),
    planText: (one) => planText(one, PLAN_KINDS),
    version: faultlineVersion(),
    environment: process.env,
    progress,
    interruption: interrupt,
  };
  try {
    const comparison = await compare(wanted);
    progress.end();
    writeTexts(
      {
        junit: junitOfComparison(comparison),
        markdown: markdownOfComparison(comparison),
        annotations: annotationsOfComparison(comparison),
      },
      options,
      process.env,
    );
    const page = join(options.out, comparison.run, COMPARISON_FILES.page);
    await print(options.json ? JSON.stringify(comparison, null, 2) : comparisonText(comparison, page));
    return interrupt.by === null || comparison.exitCode === EXIT.safety ? comparison.exitCode : stoppedBy(interrupt.by);
  } finally {
    progress.end();
    interrupt.close();
  }
}

/** `faultline compare --calibrate`. */
async function measureMachine(options: Options): Promise<number> {
  const seed = options.seed ?? drawSeed();
  const { plan, phase } = await comparedPlan(options, seed);
  const { limits } = await judgedBy(plan, phase, {});
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: stopping`));
  try {
    const calibration = await calibrate({
      plan,
      phase,
      seed,
      figure: (limits[0] as Limit).figure,
      budgetMs: budgetOf(options, CALIBRATE_MS),
      reportsDir: options.out,
      environment: process.env,
      progress,
      interruption: interrupt,
    });
    progress.end();
    await print(options.json ? JSON.stringify(calibration, null, 2) : calibrationText(calibration));
    return interrupt.by === null ? EXIT.pass : stoppedBy(interrupt.by);
  } finally {
    progress.end();
    interrupt.close();
  }
}

async function comparedPlan(options: Options, seed: number): Promise<{ readonly plan: Plan; readonly phase: Phase }> {
  const plan = await loadPlan(options.plan, { target: { kind: "ts" }, seed });
  const phase = comparedPhase(plan);
  if (phase !== null) return { plan, phase };
  throw new CommandError(`${options.plan}: builds are compared at a fixed rate, and no phase has one`);
}

function budgetOf({ budget }: Options, otherwise: number): number {
  return budget === undefined ? otherwise : (parseDurationMs(budget) as number);
}

/** What is judged: CPU a request unless its limit is set to another value, and what the command line names. Throws `CommandError`. */
async function judgedBy(
  plan: Plan,
  phase: Phase,
  { limit: texts = [], thresholds: file }: Pick<Options, "limit" | "thresholds">,
): Promise<Pick<CompareOptions, "limits" | "thresholds">> {
  const compared = steadyPlan(plan, phase, 1, phase.durationMs);
  const known = knownFigures(compared);
  const cpu = [...known.keys()].find((name) => name.startsWith("request.") && name.endsWith(".cpu")) as string;
  const asked = texts.map((text) => parseLimit(text, known));
  const mistakes = asked.filter((one) => typeof one === "string");
  if (mistakes.length > 0) throw new CommandError(mistakes.map((text) => `--limit: ${text}`).join("\n"));
  const limits = asked.filter((one) => typeof one !== "string");
  const twice = limits.find(({ figure }, i) => limits.findIndex((other) => other.figure === figure) < i);
  if (twice !== undefined) throw new CommandError(`--limit: ${twice.figure} has two limits`);
  const all: readonly Limit[] = limits.some(({ figure }) => figure === cpu) ? limits : [cpuLimit(cpu), ...limits];
  const read = readThresholds({ ...compared, thresholds: file === undefined ? [] : await readThresholdFile(file) });
  if (read.mistakes.length > 0)
    throw new CommandError(read.mistakes.map(({ message }) => `${file}: ${message}`).join("\n"));
  return { limits: all, thresholds: read.thresholds };
}

function askedTarget(text: string): AskedTarget {
  const target = parseTarget(text);
  if (target === null) throw new CommandError(`faultline compare: ${targetMistake(text)}`);
  if (target.kind === "endpoints")
    throw new CommandError("faultline compare: each run has a new cluster, so these endpoints cannot be compared");
  return { text, target };
}

function argumentsOf({ plan, budget, limit = [], thresholds, out }: Options): readonly string[] {
  return [
    ...(plan === DEFAULTS.plan ? [] : ["--plan", plan]),
    ...(budget === undefined ? [] : ["--budget", budget]),
    ...limit.flatMap((text) => ["--limit", text]),
    ...(thresholds === undefined ? [] : ["--thresholds", thresholds]),
    ...(out === DEFAULTS.out ? [] : ["--out", out]),
  ];
}

/** As it was written, for the command that repeats the comparison. */
function checkBudget(text: string): string {
  const limits = "ten pairs of runs are the least that can say anything: a comparison takes 8m to 24h";
  parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, limits);
  return text;
}
