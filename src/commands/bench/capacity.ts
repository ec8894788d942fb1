/** `faultline bench capacity`: its options and its output. */

import { displayName } from "../../env/node/text-files.ts";
import { benchmarkCapacity } from "../../harness/bench/capacity/benchmark.ts";
import { addParameter, PARAMETER_NAMES, variedPaths } from "../../harness/bench/capacity/parameters.ts";
import { prepareCapacity } from "../../harness/bench/capacity/prepare.ts";
import type { BenchTarget } from "../../harness/bench/target.ts";
import { RATE_MAX } from "../../harness/model/plan.ts";
import { loadGrid } from "../../harness/plan/grid.ts";
import { withThresholds } from "../../harness/plan/overrides.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { loadPlanFile, readPlanOnce, readThresholdFile } from "../../harness/run/plan-file.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, repeatable, type Values } from "../shared/option.ts";
import {
  ACCESS_OPTIONS,
  countUpTo,
  membersOption,
  outOption,
  PROXY,
  RUNTIME,
  SET,
  seedOption,
  timeBetween,
  varyOption,
  WORKERS,
} from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS } from "../shared/plugin-options.ts";
import { enterPrivateNetwork } from "../shared/private-network.ts";
import { downloadReleases, namingTargets, withSeriesContext } from "../shared/series-context.ts";
import { budgetOption, targetsOf, targetsOption } from "./options.ts";

const OPTIONS = {
  plan: argument("[plan]", "a plan file, a run folder, the name of a built-in plan, or - for standard input").default(
    "steady",
  ),
  targets: targetsOption("the plan's target"),
  threshold: repeatable(
    "<text>",
    "a threshold that the store must meet at each rate (default: 'request.run.p99 < 50ms'); repeatable",
  ),
  thresholds: option("<file>", "add the thresholds listed in a YAML file"),
  set: SET,
  vary: varyOption(
    `find the capacity for each value of a setting, such as value-bytes=64,1024. The setting is a path as for --set, or one of ${PARAMETER_NAMES.join(", ")}`,
    addParameter,
  ),
  phase: option(
    "<name>",
    "the open-loop phase of the plan whose operation mix is sent (default: the phase that the thresholds name)",
  ),
  budget: budgetOption("total time for all searches (default: 5m, or more if --vary has many combinations)"),
  step: option(
    "<time>",
    "how long to measure at each rate (default: chosen to fit the budget)",
    timeBetween(1000, 600_000, "expected 1s to 10m"),
  ),
  maxRate: option(
    "<n>",
    "the highest rate to test, in requests per second. It also limits the warm-up and the preload",
    countUpTo(RATE_MAX, "requests per second"),
  ),
  members: membersOption("cluster size (overrides the plan)"),
  workers: WORKERS,
  runtime: RUNTIME,
  proxy: PROXY,
  seed: seedOption("random seed for the first rate that is tested (overrides the plan)"),
  out: outOption("directory for the report, the JSON result and the runs' folders"),
  ...outputOptions("print the result as JSON instead of the table"),
  open: OPEN,
  ...ACCESS_OPTIONS,
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

export const CAPACITY: Command = defineCommand({
  name: "capacity",
  description: "find the highest request rate at which a store meets the thresholds, and the likely bottleneck",
  options: OPTIONS,
  run: capacity,
});

async function capacity(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { vary = {}, set = [], phase, budget: budgetMs, step: stepMs, maxRate, out: reportsDir } = options;
  const text = await readPlanOnce(options.plan);
  const targets = await loadGrid(variedPaths(vary), (own) =>
    targetsOf({ ...options, set: [...set, ...own] }, (overrides) => loadPlanFile(options.plan, { ...overrides, text })),
  );
  // The result has an axis of its own for targets.
  const { target: _, ...varied } = vary;
  const thresholds = await givenThresholds(targets[0] as BenchTarget, options);
  const prepared = prepareCapacity({ targets, varied, thresholds, phase, budgetMs, stepMs, maxRate });
  const command = line.repeat();
  const accessArguments = line.words(ACCESS_OPTIONS);
  await enterPrivateNetwork(targets, { reportsDir });
  return await withSeriesContext("stopping, and writing the results so far", async (context) => {
    announce(context, [], budgetMs);
    await downloadReleases(targets, context);
    const names = targets.map(({ name }) => name);
    return await benchmarkCapacity(prepared, { reportsDir, command, accessArguments }, namingTargets(context, names));
  });
}

/** The thresholds of `--threshold` and `--thresholds`. Rejects with `PlanError` if the plan has no such metric. */
async function givenThresholds({ plan }: BenchTarget, options: Options): Promise<readonly string[]> {
  const { threshold: texts = [], thresholds: file } = options;
  withThresholds(plan, texts, "--threshold");
  if (file === undefined) return texts;
  const listed = await readThresholdFile(file);
  withThresholds(plan, listed, displayName(file));
  return [...texts, ...listed];
}
