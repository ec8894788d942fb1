/** `faultline compare`: its options, and the result that it publishes. */

import { calibrate } from "../../harness/bench/compare/calibrate.ts";
import { compare } from "../../harness/bench/compare/compare.ts";
import type { Comparison } from "../../harness/bench/compare/comparison.ts";
import { calibrationDocument, comparisonDocument, saveComparison } from "../../harness/bench/compare/document.ts";
import type { CompareOptions, NamedTarget } from "../../harness/bench/compare/options.ts";
import { DEFAULT_SAFETY_PLAN, loadComparedPlan, prepareComparison } from "../../harness/bench/compare/prepare.ts";
import { changeRecord } from "../../harness/bench/compare/record.ts";
import {
  BUDGET_MAX_MS,
  BUDGET_MIN_MS,
  BUDGET_RANGE,
  COST_BUDGET_MIN_MS,
} from "../../harness/bench/compare/schedule.ts";
import { type CostComparisonRequest, compareCosts } from "../../harness/bench/costs/compare.ts";
import { costDocument } from "../../harness/bench/costs/document.ts";
import { prepareCosts } from "../../harness/bench/costs/prepare.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { commandText } from "../../harness/invocation.ts";
import { typoWarnings } from "../../harness/metrics/threshold-typos.ts";
import { splitCostMetric } from "../../harness/model/costs.ts";
import type { Plan } from "../../harness/model/plan.ts";
import { withTarget } from "../../harness/plan/overrides.ts";
import { isSet } from "../../harness/plan/settings.ts";
import { readLaunchedTarget } from "../../harness/plan/target.ts";
import type { Registry } from "../../harness/registry.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { isSurelyWorse } from "../../harness/report/text/paired-headline.ts";
import { randomSeed } from "../../harness/run/plan-file.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { bisectEndsOf } from "../../harness/targets/bisect-ends.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, repeatable, toggle, type Values } from "../shared/option.ts";
import { LABEL, outOption, PROXY, RUNTIME, SET, seedOption, timeBetween } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf, registryOf } from "../shared/plugin-options.ts";
import { enterPrivateNetwork } from "../shared/private-network.ts";
import { namingTargets, withSeriesContext } from "../shared/series-context.ts";
import { thisInvocation } from "../shared/this-invocation.ts";

const COMPARE_MS = 15 * 60_000;
/** The default budget of `--calibrate`: enough for 40 rounds of two pairs. */
const CALIBRATE_MS = 48 * 60_000;

const OPTIONS = {
  a: argument("[a]", `the baseline, which the second build is compared with: ${TARGET_FORMS}`),
  b: argument("[b]", "the build under test, in the same form as the baseline"),
  plan: option(
    "<plan>",
    "the plan that supplies the load. The built-in plan `costs` measures each kind of request separately",
  ).default("steady"),
  runtime: RUNTIME,
  proxy: PROXY,
  set: SET,
  keepFaults: toggle(
    "keep the plan's latency and packet-loss faults that last for the whole measured phase (default: measure without faults)",
  ),
  safetyPlan: option("<plan>", "a plan with faults and checks that each build must pass before it is measured").default(
    DEFAULT_SAFETY_PLAN,
  ),
  duration: option(
    "<time>",
    "length of each run's measured phase. A shorter phase gives noisier results (default: 20s)",
    timeBetween(1000, 60_000, "must be between 1s and 1m"),
  ),
  budget: option(
    "<time>",
    "time limit for the comparison. 15m allows 20 pairs of runs (one run of each build), and 30m allows 40 pairs (default: 15m)",
    timeBetween(COST_BUDGET_MIN_MS, BUDGET_MAX_MS, "must be between 8m and 24h, or from 1m for costs"),
  ),
  limit: repeatable(
    "<limit>",
    "how much worse than the baseline a metric may be, such as 'put.steady.p99 +10%' or 'put.steady.p99 3x'; repeatable",
  ),
  thresholds: option("<file>", "a file of thresholds that the build under test must meet"),
  label: LABEL,
  calibrate: toggle("instead of comparing, measure how small a regression this host can detect"),
  out: outOption("directory for the results"),
  ...outputOptions("print the comparison as JSON instead of the table"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
  seed: seedOption("random seed for the order of the launches, the keys and the timing of requests (default: random)"),
};
type Options = Values<typeof OPTIONS>;
type Line = CommandLine<typeof OPTIONS>;

/** `faultline compare A B`: tests whether B regressed against A. */
export const COMPARE: Command = defineCommand({ name: "compare", options: OPTIONS, run });

async function run(options: Options, line: Line): Promise<ResultDocument> {
  if (options.calibrate) return await runCalibration(options);
  const { a, b } = options;
  if (a === undefined || b === undefined)
    throw new CommandError("faultline compare: expected two builds, such as ts=LAST ts, or --calibrate");
  const seed = options.seed ?? randomSeed();
  const registry = await registryOf(options);
  const builds = { a: namedTarget(a, registry), b: namedTarget(b, registry) };
  const targets = [builds.a.target, builds.b.target];
  const loading = { seed, registry, trust: options.trust };
  const common = {
    ...builds,
    label: options.label,
    budgetMs: options.budget ?? COMPARE_MS,
    seed,
    reportsDir: options.out,
    command: line.repeat({ seed }),
  };
  const costs = await prepareCosts(options, loading);
  if (costs !== null) return await runCosts({ ...common, ...costs }, options, line);
  requireTimeForPairs(options);
  const request = {
    ...common,
    ...(await prepareComparison(options, loading, targets)),
    durationMs: options.duration,
    version: faultlineVersion(),
  };
  await enterNetworkFor([request.plan, request.safety], request);
  return await withSeriesContext("stopping", async (context) => {
    announce(context, [{ plan: request.safety, registry: request.registry }], request.budgetMs);
    for (const warning of typoWarnings(request.thresholds, request.plan)) context.progress.log(`warning: ${warning}`);
    const comparison = await compare({ ...request, ...namingTargets(context, [a, b]) });
    const document = comparisonDocument(comparison, await bisectCommand(comparison, options, line, context));
    return await saveComparison(comparison, options.out, document);
  });
}

async function runCosts(request: CostComparisonRequest, options: Options, line: Line): Promise<ResultDocument> {
  const otherSettings = (options.set ?? []).filter((setting) => !isSet([setting], "costs.cases"));
  const limitsOf = (name: string): readonly string[] =>
    request.explicitLimits.flatMap(({ figure, text }) => (splitCostMetric(figure)?.costCase.name === name ? text : []));
  const repeat = (name: string): string =>
    line.repeat({ seed: request.seed, set: [...otherSettings, `costs.cases=[${name}]`], limit: limitsOf(name) });
  await enterNetworkFor([request.plan], request);
  return await withSeriesContext("stopping", async (context) => {
    const comparison = await compareCosts({ ...request, ...namingTargets(context, [request.a.text, request.b.text]) });
    const bisect = await bisectCommand(comparison, options, line, context);
    return await saveComparison(comparison, options.out, costDocument(comparison, { repeat, bisect }));
  });
}

/** The command without its `--limit`. Undefined unless B is surely worse, and commits or releases lead to it from A. */
async function bisectCommand(
  { a, b, judged }: Comparison,
  { plan, proxy }: Options,
  line: Line,
  { environment, progress, interruption }: SeriesContext,
): Promise<string | undefined> {
  if (!judged.map(changeRecord).some(isSurelyWorse)) return undefined;
  const ends = await bisectEndsOf(a, b, {
    environment,
    log: (text) => progress.log(text),
    signal: interruption.signal,
  });
  if (ends === null) return undefined;
  const { runtime, set, keepFaults, duration } = OPTIONS;
  const settings = line.words({ runtime, set, keepFaults, duration });
  const path = proxy === undefined ? [] : ["--set", `proxy=${proxy}`];
  return commandText(thisInvocation(), ["bisect", plan, "--good", ends.good, "--bad", ends.bad, ...settings, ...path]);
}

async function enterNetworkFor(
  plans: readonly Plan[],
  { a, b, registry, reportsDir }: Pick<CompareOptions, "a" | "b" | "registry" | "reportsDir">,
): Promise<void> {
  const loaded = [a, b].flatMap(({ target }) =>
    plans.map((plan) => ({ plan: withTarget(plan, target, registry), registry })),
  );
  await enterPrivateNetwork(loaded, { reportsDir });
}

/** Enforces the minimum budget for ten pairs of runs. It does not apply to a comparison of costs. */
function requireTimeForPairs({ budget = COMPARE_MS }: Options): void {
  if (budget < BUDGET_MIN_MS) throw new CommandError(`faultline: --budget ${BUDGET_RANGE}`);
}

/** `faultline compare --calibrate`: measures how small a regression this host can detect. */
async function runCalibration(options: Options): Promise<ResultDocument> {
  const ofComparison = {
    builds: options.a !== undefined,
    "--limit": options.limit !== undefined,
    "--thresholds": options.thresholds !== undefined,
    "--safety-plan": options.safetyPlan !== DEFAULT_SAFETY_PLAN,
  };
  for (const [name, isGiven] of Object.entries(ofComparison))
    if (isGiven) throw new CommandError(`faultline compare: --calibrate measures only this host, and takes no ${name}`);
  requireTimeForPairs(options);
  const seed = options.seed ?? randomSeed();
  const compared = await loadComparedPlan(options, { seed, ...(await pluginsOf(options)) });
  await enterPrivateNetwork([compared], { reportsDir: options.out });
  return await withSeriesContext("stopping", async (context) => {
    for (const { summary } of compared.dropped) context.progress.log(`warning: ${summary}`);
    const calibration = await calibrate({
      ...compared,
      ...context,
      seed,
      durationMs: options.duration,
      budgetMs: options.budget ?? CALIBRATE_MS,
      reportsDir: options.out,
    });
    return calibrationDocument(calibration, context.interruption.by);
  });
}

function namedTarget(text: string, { targets }: Registry): NamedTarget {
  return { text, target: readLaunchedTarget(text, targets, "faultline compare") };
}
