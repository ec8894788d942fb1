/** `faultline hunt`: its options and its output. */

import { join } from "node:path";
import type { Command } from "commander";
import { shellWord } from "../base/shell-word.ts";
import { headlineOf, type Outcome } from "../harness/model/outcome.ts";
import { readLaunchedTarget } from "../harness/plan/target.ts";
import { huntInPods } from "../harness/reproduce/hunt/fan-out.ts";
import type { FailureGroup } from "../harness/reproduce/hunt/hunt.ts";
import { huntTarget, savedPlanFile, type TargetHuntResult } from "../harness/reproduce/hunt/hunt-target.ts";
import { outcomeOfHunt } from "../harness/reproduce/hunt/outcome.ts";
import { PLAN_NAME_PREFIX } from "../harness/reproduce/hunt/plan-source.ts";
import { SHRUNK_FILE } from "../harness/reproduce/shrink/shrink-run.ts";
import { randomSeed } from "../harness/run/plan-file.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { withShards } from "../harness/worker/fan-out.ts";
import { parseCount, parseSeed, parseTime } from "./shared/option-values.ts";
import { evidenceLines, statusLine } from "./shared/outcome-text.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "./shared/outputs.ts";
import { addParallelOptions, fanOutRuntime, fansOut, type ParallelOptions } from "./shared/parallel-options.ts";
import { addPluginOption, type PluginOptions, pluginArguments, registryOf } from "./shared/plugin-options.ts";
import { withSeriesContext } from "./shared/series-context.ts";

interface HuntCommandOptions extends OutputOptions, PluginOptions, ParallelOptions {
  readonly target: string;
  readonly budget?: number;
  readonly plans?: number;
  readonly seed?: number;
  readonly upgradeTo?: string;
  readonly includeKnownBugs?: true;
  readonly out: string;
}

const BUDGET_DEFAULT_MS = 3_600_000;
const BUDGET_MIN_MS = 10_000;
const BUDGET_MAX_MS = 7 * 24 * 3_600_000;
const PLANS_MAX = 1_000_000;

/** `faultline hunt`: runs random plans until the budget is spent, and shrinks those that fail. */
export function addHunt(program: Command, exit: (code: number) => void): void {
  addParallelOptions(addPluginOption(addOutputOptions(program.command("hunt"))))
    .option("--target <target>", TARGET_FORMS, "ts")
    .option("--budget <time>", "total time limit including shrinking, such as 30m or 3h (default: 1h)", parseBudget)
    .option("--plans <n>", "maximum number of plans", (text: string) => parseCount(text, PLANS_MAX, "plans"))
    .option("--seed <n>", "seed of the first plan; each further plan uses the next one (default: random)", parseSeed)
    .option("--upgrade-to <target>", "a second build, to which some plans upgrade, so that they run mixed versions")
    .option("--include-known-bugs", "also use the features that trigger the target's known bugs")
    .option("--out <dir>", "directory for the folders of failed runs", "reports")
    .option("--json", "print the findings as JSON")
    .action(async (options: HuntCommandOptions) => exit(await huntFor(options)));
}

async function huntFor(options: HuntCommandOptions): Promise<number> {
  const isInPods = fansOut(options);
  const registry = await registryOf(options);
  const target = readLaunchedTarget(options.target, registry.targets, "faultline: --target");
  const seed = options.seed ?? randomSeed();
  const { upgradeTo } = options;
  const request = {
    target,
    targetText: options.target,
    seed,
    budgetMs: options.budget ?? BUDGET_DEFAULT_MS,
    plansMax: options.plans,
    upgrade:
      upgradeTo === undefined
        ? undefined
        : { text: upgradeTo, target: readLaunchedTarget(upgradeTo, registry.targets, "faultline: --upgrade-to") },
    includeKnownBugs: options.includeKnownBugs,
  };
  const trials = { registry, reportsDir: options.out, pluginArguments: pluginArguments(options) };
  return await withSeriesContext("stopping", async (context) => {
    const { result, shards } = isInPods
      ? await huntInPods(request, trials, await fanOutRuntime("hunt", options, context), context)
      : { result: await huntTarget(request, trials, context), shards: null };
    context.progress.end();
    const interruptedBy = context.interruption.by;
    const detailsOf = (kind: FailureGroup): readonly string[] => reproductionLines(kind, options, isInPods);
    const ofRuns = outcomeOfHunt(result, { interruptedBy, durationMs: performance.now(), detailsOf });
    const outcome = shards === null ? ofRuns : withShards(ofRuns, shards);
    return await publishResult(huntResult(result, outcome, options.target, seed), options);
  });
}

export function huntResult(result: TargetHuntResult, outcome: Outcome, target: string, seed: number): CommandResult {
  const tally = `${result.plans} plans on ${target} from seed ${seed}, ${result.passed} of them passed, ${result.states.length} states reached`;
  const headline = headlineOf(outcome, `Nothing found: ${tally}`);
  return { name: "hunt", outcome, headline, text: huntText(outcome, headline, tally), json: { seed, ...result } };
}

function huntText(outcome: Outcome, headline: string, tally: string): string {
  const warnings = outcome.notes.filter(({ kind }) => kind === "warning");
  const reasons = [...outcome.reasons, ...warnings].flatMap((reason) => [
    ...evidenceLines([reason]),
    ...(reason.details ?? []).map((line) => `    ${line}`),
  ]);
  return [statusLine(outcome, headline), ...reasons, ...(reasons.length > 0 ? [tally] : [])].join("\n");
}

function reproductionLines(
  { first: { plan, folder }, shrunk }: FailureGroup,
  options: HuntCommandOptions,
  isInPods: boolean,
): readonly string[] {
  const { target, upgradeTo, includeKnownBugs, out } = options;
  const choices = [
    ...(upgradeTo === undefined ? [] : ["--upgrade-to", upgradeTo]),
    ...(includeKnownBugs ? ["--include-known-bugs"] : []),
  ];
  // A variant depends on the runs before it, so only its saved plan repeats it. And a seed can give
  // another plan here than in a pod, which may lack the privileges for disk faults.
  const args =
    !isInPods && plan.name.startsWith(PLAN_NAME_PREFIX)
      ? ["hunt", "--target", target, ...choices, "--seed", plan.name.slice(PLAN_NAME_PREFIX.length), "--plans", "1"]
      : ["run", folder === "" ? savedPlanFile(out, plan) : folder];
  return [
    `repeat   faultline ${[...args, ...pluginArguments(options)].map(shellWord).join(" ")}`,
    ...(folder === "" ? [] : [`first    ${folder}`]),
    ...(shrunk === null ? [] : [`shrunk   ${join(folder, SHRUNK_FILE)}`]),
  ];
}

function parseBudget(text: string): number {
  return parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, "must be between 10s and 168h");
}
