/** `faultline bench read-modes`: its options and its output. */

import { InvalidArgumentError } from "commander";
import { benchmarkReadModes, readModePlans } from "../../harness/bench/read-modes/benchmark.ts";
import { planUseOf } from "../../harness/bench/read-modes/differences.ts";
import type { BenchmarkConfig } from "../../harness/bench/read-modes/options.ts";
import { differenceTexts, planLoadText } from "../../harness/bench/read-modes/plan-use.ts";
import { atRate, overrunWarning, withinBudget } from "../../harness/bench/read-modes/time.ts";
import { DEFAULT_WORKLOAD, defaultWorkloadIn, workloadOf } from "../../harness/bench/read-modes/workload.ts";
import { MEMBERS_MAX } from "../../harness/model/plan.ts";
import { PlanError } from "../../harness/plan/error.ts";
import { formatTarget, readLaunchedTarget } from "../../harness/plan/target.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { loadPlanFile } from "../../harness/run/plan-file.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, repeatable, type Values } from "../shared/option.ts";
import { outOption, PROXY, RUNTIME, SET } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "../shared/plugin-options.ts";
import { enterPrivateNetwork } from "../shared/private-network.ts";
import { readRate } from "../shared/scale-options.ts";
import { downloadReleases, namingTargets, withSeriesContext } from "../shared/series-context.ts";
import { budgetOption, targetsOption } from "./options.ts";

/** The largest delay that may be injected between members: well below the election timeout of one second. */
const DELAY_MAX_MS = 100;
/** Each delay adds a run for every target and cluster size. */
const DELAYS_MAX = 6;
/** Scripts select results by target, size and delay, so a change of their defaults needs an upgrade step. */
const DEFAULT_TARGETS = ["ts", "etcd@3.7.5"];
const DEFAULT_MEMBERS = [1, 3, 5];
const DEFAULT_DELAYS_MS = [0, 5];
const INTEGER = /^\d+$/;
/** Delays are exact to a microsecond. */
const DECIMAL = /^\d+(\.\d{1,3})?$/;

const OPTIONS = {
  planArgument: argument(
    "[plan]",
    "a plan from which to take the cluster, the sites, the keys, the load and the watchers",
  ),
  plan: repeatable("<plan>", "another way to pass the plan argument"),
  targets: targetsOption(`the plan's target, or ${DEFAULT_TARGETS.join(",")}`, "any target except an external cluster"),
  members: option(
    "<list>",
    `the cluster sizes to test, comma-separated (default: the plan's size, or ${DEFAULT_MEMBERS.join(",")})`,
    readSizes,
  ),
  delays: option(
    "<list>",
    `the one-way network delays between members to test, in milliseconds, such as 0,0.6,5,20. They are tested in addition to a plan's topology (default: only the plan's topology, or ${DEFAULT_DELAYS_MS.join(",")})`,
    readDelays,
  ),
  rate: option(
    "<n>",
    `requests per second. This option skips the probe (default: the plan's rate; otherwise a short probe finds a rate that this host can sustain, up to ${DEFAULT_WORKLOAD.ratePerSecond})`,
    readRate,
  ),
  runtime: RUNTIME,
  proxy: PROXY,
  set: SET,
  budget: budgetOption(
    "total time, such as 20m. faultline fits the rate probe and the measurements into this time. With the default options, the benchmark takes 10m to 13m",
  ),
  out: outOption("directory for the report, the JSON result and the runs' folders"),
  ...outputOptions("print the metrics as JSON instead of the table"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

/** `faultline bench read-modes`: measures what each read mode costs, and shows it on one page. */
export const READ_MODES: Command = defineCommand({
  name: "read-modes",
  description: "compare linearizable reads, serializable reads and watches under latency and partitions",
  options: OPTIONS,
  run: readModes,
});

async function readModes(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { rate, runtime, proxy, set, budget, out } = options;
  const [planFile, ...morePlans] = [options.planArgument ?? [], options.plan ?? []].flat();
  if (morePlans.length > 0) throw new PlanError("faultline: give one plan, either as the argument or with --plan");
  if (set !== undefined && planFile === undefined) throw new PlanError("faultline: --set needs a plan to change");
  const plugins = await pluginsOf(options);
  const loaded =
    planFile === undefined
      ? null
      : await loadPlanFile(planFile, { ...plugins, runtime, proxy, set, target: options.targets?.[0] ?? null });
  const { plan, registry } = loaded ?? { plan: null, registry: plugins.registry };
  const targets = options.targets ?? (plan === null ? DEFAULT_TARGETS : [formatTarget(plan.target, registry.targets)]);
  const launched = targets.map((target) => readLaunchedTarget(target, registry.targets, "faultline: --target"));
  const members = options.members ?? (plan === null ? DEFAULT_MEMBERS : [plan.members]);
  const delaysMs = options.delays ?? (plan?.topology === undefined ? DEFAULT_DELAYS_MS : []);
  const workload = plan === null ? defaultWorkloadIn(runtime, proxy) : workloadOf(plan, registry, launched);
  const planned = withinBudget({ targets, members, delaysMs, workload }, budget);
  const config: BenchmarkConfig =
    rate === undefined ? { ...planned, probe: workload.isPlanRate ? "warn" : "lower" } : atRate(planned, rate, 0);
  const command = (chosenRate: number | undefined): string =>
    line.repeat({
      targets: targets.join(","),
      members: members.join(","),
      ...(delaysMs.length > 0 && { delays: delaysMs.join(",") }),
      ...(chosenRate !== undefined && { rate: chosenRate }),
    });
  // This also reports settings that do not fit one of the clusters, before the first run.
  const plans = readModePlans(config, registry);
  await enterPrivateNetwork(plans, { reportsDir: out });
  return await withSeriesContext("stopping, and writing the results so far", async (context) => {
    announce(context, [], budget);
    const use = loaded === null ? undefined : planUseOf(loaded, config, plans);
    if (use !== undefined) {
      context.progress.log(planLoadText(use, workload));
      for (const text of differenceTexts(use)) context.progress.log(`warning: ${text}`);
    }
    const overrun = overrunWarning(config);
    if (overrun !== null) context.progress.log(`warning: ${overrun}`);
    await downloadReleases(plans, context);
    const benchmark = { config: { ...config, plan: use }, registry, reportsDir: out, command };
    return await benchmarkReadModes(benchmark, namingTargets(context, targets));
  });
}

function readSizes(text: string): readonly number[] {
  return readNumbers(text, INTEGER, 1, MEMBERS_MAX, "members");
}

function readDelays(text: string): readonly number[] {
  const delays = readNumbers(text, DECIMAL, 0, DELAY_MAX_MS, "milliseconds");
  if (delays.length > DELAYS_MAX) throw new InvalidArgumentError(`at most ${DELAYS_MAX} delays.`);
  return delays;
}

/** Parses a comma-separated list of numbers. Returns them sorted and without duplicates. */
function readNumbers(text: string, syntax: RegExp, min: number, max: number, what: string): readonly number[] {
  const numbers = text.split(",").map((word) => (syntax.test(word.trim()) ? Number(word) : Number.NaN));
  if (!numbers.every((number) => number >= min && number <= max))
    throw new InvalidArgumentError(`expected a comma-separated list of ${what}, each from ${min} to ${max}.`);
  return [...new Set(numbers)].sort((a, b) => a - b);
}
