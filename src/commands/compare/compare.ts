/** `faultline compare`: its options, and the result that it publishes. */

import { join } from "node:path";
import type { Command } from "commander";
import { parseDurationMs } from "../../base/duration.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { readThresholds } from "../../harness/metrics/thresholds.ts";
import { decideOutcome, headlineOf, interruptEvidence } from "../../harness/model/outcome.ts";
import type { Phase, Plan } from "../../harness/model/plan.ts";
import { parseTarget, TARGET_FORMS, targetMistake } from "../../harness/plan/target.ts";
import { BUILT_IN } from "../../harness/registry.ts";
import { codeBlock } from "../../harness/report/markdown.ts";
import { loadPlanFile, readThresholdFile } from "../../harness/run/plan-file.ts";
import { calibrate } from "../../harness/series/compare/calibrate.ts";
import { COMPARISON_FILES, compare } from "../../harness/series/compare/compare.ts";
import { readLimits, withDefaultLimits } from "../../harness/series/compare/limits.ts";
import { comparedPhase, NO_COMPARED_PHASE, steadyPlan } from "../../harness/series/compare/load.ts";
import { markdownOfComparison } from "../../harness/series/compare/markdown.ts";
import type { AskedTarget, CompareOptions } from "../../harness/series/compare/options.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE } from "../../harness/series/compare/schedule.ts";
import { CommandError } from "../shared/exit.ts";
import { Interrupt } from "../shared/interrupt.ts";
import { addTo, drawSeed, labelOption, parseSeed, parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { commandText } from "../shared/program-text.ts";
import { Progress } from "../shared/progress.ts";
import { calibrationText, comparisonText } from "./text.ts";

interface Options extends OutputOptions {
  readonly plan: string;
  readonly safetyPlan: string;
  readonly duration?: string;
  readonly label?: string;
  readonly budget?: string;
  readonly calibrate?: true;
  readonly limit?: readonly string[];
  readonly thresholds?: string;
  readonly seed?: number;
  readonly out: string;
}

const DEFAULTS = { plan: "steady", safetyPlan: "promises", out: "reports" } as const;
const COMPARE_MS = 15 * 60_000;
/** 40 rounds of two pairs. */
const CALIBRATE_MS = 48 * 60_000;
const DURATION_MS = { min: 1000, max: 60_000 } as const;

/** `faultline compare A B`: whether B regressed against A, once both have passed a safety run. */
export function addCompare(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("compare"))
    .argument("[a]", `the baseline: ${TARGET_FORMS}`)
    .argument("[b]", "the build under test")
    .option("--plan <plan>", "whose load both are put under, without its faults", DEFAULTS.plan)
    .option(
      "--safety-plan <plan>",
      "the run with faults and checks that each build must pass first",
      DEFAULTS.safetyPlan,
    )
    .option("--duration <time>", "of the measured phase of each run: 20s by default; shorter is noisier", checkDuration)
    .option("--budget <time>", "how long it may take: 20 pairs in 15m, the default, 40 in 30m", checkBudget)
    .option("--limit <limit>", "how much worse B may be: 'put.steady.p99 +10%'; may be repeated", addTo)
    .option("--thresholds <file>", "thresholds for B's metrics")
    .addOption(labelOption())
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
    safety: (await loadPlanFile(options.safetyPlan, { target: { kind: "ts" }, seed })).plan,
  };
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: stopping`));
  const wanted: CompareOptions = {
    ...asked,
    plan,
    phase,
    label: options.label,
    durationMs: durationOf(options),
    budgetMs: budgetOf(options, COMPARE_MS),
    seed,
    reportsDir: options.out,
    command: commandText(["compare", a, b, ...argumentsOf(options), "--seed", String(seed)]),
    runCommand: (folder, target) => commandText(["run", folder, "--target", target]),
    registry: BUILT_IN,
    version: faultlineVersion(),
    environment: process.env,
    progress,
    interruption: interrupt,
  };
  try {
    const comparison = await compare(wanted);
    progress.end();
    const { run: name, outcome, headline, command } = comparison;
    const text = comparisonText(comparison, join(options.out, name, COMPARISON_FILES.page));
    const markdown = markdownOfComparison(comparison);
    return await publishResult({ name, outcome, headline, command, markdown, text, json: comparison }, options);
  } finally {
    progress.end();
    interrupt.close();
  }
}

/** `faultline compare --calibrate`. */
async function measureMachine(options: Options): Promise<number> {
  const seed = options.seed ?? drawSeed();
  const { plan, phase } = await comparedPlan(options, seed);
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: stopping`));
  try {
    const calibration = await calibrate({
      plan,
      registry: BUILT_IN,
      phase,
      seed,
      durationMs: durationOf(options),
      budgetMs: budgetOf(options, CALIBRATE_MS),
      reportsDir: options.out,
      environment: process.env,
      progress,
      interruption: interrupt,
    });
    progress.end();
    const [name, text] = ["calibration", calibrationText(calibration)];
    const summary = `Calibrated over ${calibration.rounds} rounds`;
    const evidence = { subject: name, kind: "pass", summary, durationMs: performance.now() } as const;
    const outcome = decideOutcome([name], [evidence, ...interruptEvidence(name, interrupt.by)]);
    const headline = headlineOf(outcome, summary);
    return await publishResult(
      { name, outcome, headline, markdown: codeBlock(text), text, json: calibration },
      options,
    );
  } finally {
    progress.end();
    interrupt.close();
  }
}

async function comparedPlan(options: Options, seed: number): Promise<{ readonly plan: Plan; readonly phase: Phase }> {
  const { plan } = await loadPlanFile(options.plan, { target: { kind: "ts" }, seed });
  const phase = comparedPhase(plan);
  if (phase !== null) return { plan, phase };
  throw new CommandError(`${options.plan}: ${NO_COMPARED_PHASE}`);
}

function budgetOf({ budget }: Options, otherwise: number): number {
  return budget === undefined ? otherwise : (parseDurationMs(budget) as number);
}

function durationOf({ duration }: Options): number | undefined {
  return duration === undefined ? undefined : (parseDurationMs(duration) as number);
}

/** The default limits, and the limits and thresholds of the command line. Throws `CommandError`. */
async function judgedBy(
  plan: Plan,
  phase: Phase,
  { limit: texts = [], thresholds: file }: Pick<Options, "limit" | "thresholds">,
): Promise<Pick<CompareOptions, "limits" | "thresholds">> {
  const compared = steadyPlan(plan, phase, 1, phase.durationMs);
  const { limits, mistakes } = readLimits(texts, plan, phase);
  if (mistakes.length > 0) throw new CommandError(mistakes.map(({ message }) => `--limit: ${message}`).join("\n"));
  const read = readThresholds({ ...compared, thresholds: file === undefined ? [] : await readThresholdFile(file) });
  if (read.errors.length > 0)
    throw new CommandError(read.errors.map(({ message }) => `${file}: ${message}`).join("\n"));
  return { limits: withDefaultLimits(phase, limits), thresholds: read.thresholds };
}

function askedTarget(text: string): AskedTarget {
  const target = parseTarget(text);
  if (target === null) throw new CommandError(`faultline compare: ${targetMistake(text)}`);
  if (target.kind === "endpoints")
    throw new CommandError("faultline compare: each run has a new cluster, so these endpoints cannot be compared");
  return { text, target };
}

function argumentsOf(options: Options): readonly string[] {
  const { plan, safetyPlan, duration, budget, limit = [], thresholds, label, out } = options;
  return [
    ...(plan === DEFAULTS.plan ? [] : ["--plan", plan]),
    ...(safetyPlan === DEFAULTS.safetyPlan ? [] : ["--safety-plan", safetyPlan]),
    ...(duration === undefined ? [] : ["--duration", duration]),
    ...(budget === undefined ? [] : ["--budget", budget]),
    ...limit.flatMap((text) => ["--limit", text]),
    ...(thresholds === undefined ? [] : ["--thresholds", thresholds]),
    ...(label === undefined ? [] : ["--label", label]),
    ...(out === DEFAULTS.out ? [] : ["--out", out]),
  ];
}

/** As it was written, for the command that repeats the comparison. */
function checkBudget(text: string): string {
  parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, BUDGET_RANGE);
  return text;
}

function checkDuration(text: string): string {
  parseTime(text, DURATION_MS.min, DURATION_MS.max, "the measured phase of a run lasts 1s to 1m");
  return text;
}
