/** `faultline compare`: its options, and the result that it publishes. */

import { join } from "node:path";
import type { Command } from "commander";
import { parseDurationMs } from "../../base/duration.ts";
import { calibrate } from "../../harness/bench/compare/calibrate.ts";
import { COMPARISON_FILES, compare } from "../../harness/bench/compare/compare.ts";
import type { Comparison } from "../../harness/bench/compare/comparison.ts";
import { markdownOfComparison } from "../../harness/bench/compare/markdown.ts";
import type { NamedTarget } from "../../harness/bench/compare/options.ts";
import { loadComparedPlan, prepareComparison } from "../../harness/bench/compare/prepare.ts";
import { BUDGET_MAX_MS, BUDGET_MIN_MS, BUDGET_RANGE } from "../../harness/bench/compare/schedule.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { decideOutcome, headlineOf, interruptEvidence } from "../../harness/model/outcome.ts";
import { withTarget } from "../../harness/plan/overrides.ts";
import { whyNotOnRoles } from "../../harness/plan/roles.ts";
import { readLaunchedTarget } from "../../harness/plan/target.ts";
import type { Registry } from "../../harness/registry.ts";
import { codeBlock } from "../../harness/report/ci/markdown.ts";
import { randomSeed } from "../../harness/run/plan-file.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { CommandError } from "../shared/exit.ts";
import { addTo, labelOption, parseSeed, parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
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
/** The default budget of `--calibrate`: enough for 40 rounds of two pairs. */
const CALIBRATE_MS = 48 * 60_000;
const DURATION_MS = { min: 1000, max: 60_000 } as const;

/** `faultline compare A B`: tests whether B regressed against A, after both have passed a safety run. */
export function addCompare(program: Command, exit: (code: number) => void): void {
  addPluginOptions(addOutputOptions(program.command("compare")))
    .argument("[a]", `the baseline: ${TARGET_FORMS}`)
    .argument("[b]", "the build under test")
    .option("--plan <plan>", "the plan that supplies the load; its faults are ignored", DEFAULTS.plan)
    .option(
      "--safety-plan <plan>",
      "the plan with faults and checks that each build must pass first",
      DEFAULTS.safetyPlan,
    )
    .option(
      "--duration <time>",
      "length of each run's measured phase; shorter is noisier (default: 20s)",
      checkDuration,
    )
    .option(
      "--budget <time>",
      "total time limit: 15m allows 20 pairs of runs, 30m allows 40 (default: 15m)",
      checkBudget,
    )
    .option("--limit <limit>", "how much worse B may be: 'put.steady.p99 +10%'; repeatable", addTo)
    .option("--thresholds <file>", "a file of thresholds for B's metrics")
    .addOption(labelOption())
    .option("--calibrate", "instead of comparing, measure how small a regression this host can detect")
    .option("--seed <n>", "seeds the launch order, keys and arrival times (default: random)", parseSeed)
    .option("--out <dir>", "directory for the results", DEFAULTS.out)
    .option("--json", "print the comparison as JSON instead of the table")
    .action(async (a: string | undefined, b: string | undefined, options: Options) => {
      if (options.calibrate === true) exit(await runCalibration(options));
      else if (a === undefined || b === undefined)
        throw new CommandError("faultline compare: expected two builds, such as ts=LAST ts, or --calibrate");
      else exit(await run(a, b, options));
    });
}

async function run(a: string, b: string, options: Options): Promise<number> {
  const seed = options.seed ?? randomSeed();
  const registry = await registryOf(options);
  const request = {
    a: namedTarget(a, registry),
    b: namedTarget(b, registry),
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
  // A safety plan that a target file rules out would otherwise be refused only after the capacity run.
  for (const { target } of [request.a, request.b]) {
    const reason = whyNotOnRoles(withTarget(request.safety, target, request.registry));
    if (reason !== null)
      throw new CommandError(`safety plan ${request.safety.name}: ${reason}; choose another with --safety-plan`);
  }
  return await withSeriesContext("stopping", async (context) => {
    const comparison = await compare({ ...request, ...context });
    context.progress.end();
    return await publishResult(comparisonResult(comparison, options.out), options);
  });
}

/** `faultline compare --calibrate`: measures how small a regression this host can detect. */
async function runCalibration(options: Options): Promise<number> {
  const seed = options.seed ?? randomSeed();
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

function budgetOf({ budget }: Options, defaultMs: number): number {
  return budget === undefined ? defaultMs : (parseDurationMs(budget) as number);
}

function durationOf({ duration }: Options): number | undefined {
  return duration === undefined ? undefined : (parseDurationMs(duration) as number);
}

function namedTarget(text: string, { targets }: Registry): NamedTarget {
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

/** Validates the budget but keeps it as written, for the command that repeats the comparison. */
function checkBudget(text: string): string {
  parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, BUDGET_RANGE);
  return text;
}

function checkDuration(text: string): string {
  parseTime(text, DURATION_MS.min, DURATION_MS.max, "must be between 1s and 1m");
  return text;
}

export function comparisonResult(comparison: Comparison, reportsDir: string): CommandResult {
  const { run: name, outcome, headline, command } = comparison;
  const text = comparisonText(comparison, join(reportsDir, name, COMPARISON_FILES.page));
  const markdown = markdownOfComparison(comparison);
  return { name, outcome, headline, command, markdown, text, json: comparison };
}
