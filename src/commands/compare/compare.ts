/** `faultline compare`: its options, and the result that it publishes. */

import { join } from "node:path";
import type { Command } from "commander";
import { parseDurationMs } from "../../base/duration.ts";
import { TARGET_FORMS } from "../../harness/cluster/targets/catalogue.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { decideOutcome, headlineOf, interruptEvidence } from "../../harness/model/outcome.ts";
import { readLaunchedTarget } from "../../harness/plan/target.ts";
import type { Registry } from "../../harness/registry.ts";
import { codeBlock } from "../../harness/report/markdown.ts";
import { calibrate } from "../../harness/series/compare/calibrate.ts";
import { COMPARISON_FILES, compare } from "../../harness/series/compare/compare.ts";
import { markdownOfComparison } from "../../harness/series/compare/markdown.ts";
import type { AskedTarget } from "../../harness/series/compare/options.ts";
import { loadComparedPlan, prepareComparison } from "../../harness/series/compare/prepare.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE } from "../../harness/series/compare/schedule.ts";
import { CommandError } from "../shared/exit.ts";
import { addTo, drawSeed, labelOption, parseSeed, parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { commandText } from "../shared/program-text.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { calibrationText, comparisonText } from "./text.ts";

interface Options extends OutputOptions, PluginOptions {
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

const DEFAULTS = { plan: "steady", safetyPlan: "safety", out: "reports" } as const;
const COMPARE_MS = 15 * 60_000;
/** 40 rounds of two pairs. */
const CALIBRATE_MS = 48 * 60_000;
const DURATION_MS = { min: 1000, max: 60_000 } as const;

/** `faultline compare A B`: whether B regressed against A, once both have passed a safety run. */
export function addCompare(program: Command, exit: (code: number) => void): void {
  addPluginOptions(addOutputOptions(program.command("compare")))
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
  const registry = await registryOf(options);
  const request = {
    a: askedTarget(a, registry),
    b: askedTarget(b, registry),
    ...(await prepareComparison(options, { seed, registry, trust: options.trust })),
    label: options.label,
    durationMs: durationOf(options),
    budgetMs: budgetOf(options, COMPARE_MS),
    seed,
    reportsDir: options.out,
    command: commandText(["compare", a, b, ...argumentsOf(options), "--seed", String(seed)]),
    runCommand: (folder: string, target: string) =>
      commandText(["run", folder, "--target", target, ...pluginArguments(options)]),
    version: faultlineVersion(),
  };
  return await withSeriesContext("stopping", async (context) => {
    const comparison = await compare({ ...request, ...context });
    context.progress.end();
    const { run: name, outcome, headline, command } = comparison;
    const text = comparisonText(comparison, join(options.out, name, COMPARISON_FILES.page));
    const markdown = markdownOfComparison(comparison);
    return await publishResult({ name, outcome, headline, command, markdown, text, json: comparison }, options);
  });
}

/** `faultline compare --calibrate`. */
async function measureMachine(options: Options): Promise<number> {
  const seed = options.seed ?? drawSeed();
  const compared = await loadComparedPlan(options.plan, {
    seed,
    registry: await registryOf(options),
    trust: options.trust,
  });
  return await withSeriesContext("stopping", async (context) => {
    const calibration = await calibrate({
      ...compared,
      ...context,
      seed,
      durationMs: durationOf(options),
      budgetMs: budgetOf(options, CALIBRATE_MS),
      reportsDir: options.out,
    });
    context.progress.end();
    const [name, text] = ["calibration", calibrationText(calibration)];
    const summary = `Calibrated over ${calibration.rounds} rounds`;
    const evidence = { subject: name, kind: "pass", summary, durationMs: performance.now() } as const;
    const outcome = decideOutcome([name], [evidence, ...interruptEvidence(name, context.interruption.by)]);
    const headline = headlineOf(outcome, summary);
    return await publishResult(
      { name, outcome, headline, markdown: codeBlock(text), text, json: calibration },
      options,
    );
  });
}

function budgetOf({ budget }: Options, otherwise: number): number {
  return budget === undefined ? otherwise : (parseDurationMs(budget) as number);
}

function durationOf({ duration }: Options): number | undefined {
  return duration === undefined ? undefined : (parseDurationMs(duration) as number);
}

function askedTarget(text: string, { targets }: Registry): AskedTarget {
  return { text, target: readLaunchedTarget(text, targets, "faultline compare") };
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
    ...pluginArguments(options),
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
