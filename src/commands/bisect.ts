/** `faultline bisect`: its options, and the question that they ask. */

import { assert } from "../base/assert.ts";
import { readLimits } from "../harness/bench/compare/limits.ts";
import { comparedPhase, MEASURED_MAX_MS, NO_COMPARED_PHASE } from "../harness/bench/compare/load.ts";
import { readCostLimits } from "../harness/bench/costs/limits.ts";
import { revisionOfCase, splitCostMetric } from "../harness/model/costs.ts";
import type { Plan } from "../harness/model/plan.ts";
import { DURATION_MAX_MS } from "../harness/plan/duration.ts";
import { readLaunchedTarget } from "../harness/plan/target.ts";
import type { ResultDocument } from "../harness/report/document/result.ts";
import { bisect } from "../harness/reproduce/bisect/bisect.ts";
import type { CostQuestion } from "../harness/reproduce/bisect/cost.ts";
import { saveBisection } from "../harness/reproduce/bisect/document.ts";
import { type FailureQuestion, failureInRun } from "../harness/reproduce/bisect/failure.ts";
import type { RegressionQuestion } from "../harness/reproduce/bisect/regression.ts";
import { chooseFollowed } from "../harness/reproduce/trials/followed.ts";
import { recordedTrial } from "../harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { addSecretsOfRun } from "../harness/stored/quoted-secrets.ts";
import { announce } from "./shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { OPEN } from "./shared/open-page.ts";
import { argument, option, toggle, type Values } from "./shared/option.ts";
import { checkOption, longBudgetOption, outOption, RUNTIME, SET, seedOption, timeBetween } from "./shared/options.ts";
import { outputOptions } from "./shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "./shared/plugin-options.ts";
import { enterPrivateNetwork } from "./shared/private-network.ts";
import { RATE } from "./shared/scale-options.ts";
import { withSeriesContext } from "./shared/series-context.ts";

const OPTIONS = {
  plan: argument(
    "<plan>",
    "the folder of a failed run, or a plan that fails. With --limit, the plan that supplies the load",
  ),
  good: option(
    "<target>",
    "a release or commit without the problem: etcd@VERSION, etcd@git:DIR#REVISION or ts@git:DIR#REVISION",
  ).required(),
  bad: option(
    "<target>",
    "a release or commit with the problem. If it is older than --good, bisect searches for the fix",
  ).required(),
  check: checkOption("the failure to search for"),
  limit: option(
    "<limit>",
    "search for a regression instead of a failure. Name the metric and a limit by which --bad is worse than --good, such as 'request.steady.cpu +5%'",
  ),
  upgradeFrom: option(
    "<target>",
    "for a plan with an upgrade: the build on which each run starts, before it is upgraded to the build under test",
  ),
  rate: RATE,
  duration: option(
    "<time>",
    "total duration of the open-loop (fixed-rate) phases, as for `run`. With --limit: the length of each run's measured phase (default: 20s)",
    timeBetween(1000, DURATION_MAX_MS, "expected 1s to 168h"),
  ),
  keepFaults: toggle(
    "with --limit: keep the plan's latency and packet-loss faults that last for the whole measured phase",
  ),
  runtime: RUNTIME,
  set: SET,
  budget: longBudgetOption("time limit. If the time runs out, bisect prints the range of builds that remains").default(
    "2h",
  ),
  resume: option("<dir>", "continue the bisection that is saved in this folder, with a new time budget"),
  seed: seedOption("random seed of the first run (default: the plan's seed)"),
  out: outOption("directory in which to create the bisection's folder"),
  ...outputOptions("print the result as JSON"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

/** `faultline bisect <plan> --good A --bad B`: finds the release or commit between them that made the difference. */
export const BISECT: Command = defineCommand({ name: "bisect", options: OPTIONS, run });

async function run(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { runtime, set, seed, limit, resume } = options;
  addSecretsOfRun(options.plan);
  const plugins = await pluginsOf(options);
  const good = readLaunchedTarget(options.good, plugins.registry.targets, "faultline: --good");
  const bad = readLaunchedTarget(options.bad, plugins.registry.targets, "faultline: --bad");
  const { rate: ratePerSecond, upgradeFrom } = options;
  if (upgradeFrom !== undefined && limit !== undefined)
    throw new CommandError("faultline: --upgrade-from does not apply to --limit, which measures without faults");
  const durationMs = limit === undefined ? options.duration : undefined;
  const scale = (ratePerSecond ?? durationMs) === undefined ? undefined : { ratePerSecond, durationMs };
  // Each run replaces the target of the upgrade, so that the plan does not depend on how `--bad` is written.
  const builds =
    upgradeFrom === undefined
      ? { target: bad }
      : {
          target: readLaunchedTarget(upgradeFrom, plugins.registry.targets, "faultline: --upgrade-from"),
          upgradeTo: upgradeFrom,
        };
  const loaded = await loadPlanFile(options.plan, {
    ...plugins,
    runtime,
    set,
    seed,
    scale,
    ...builds,
    acceptsCosts: true,
  });
  const request = {
    ...loaded,
    good,
    bad,
    question: questionOf(loaded.plan, options),
    budgetMs: options.budget,
    reportsDir: options.out,
    resume,
  };
  const whyNot = "in which bisect cannot fetch its builds: compare two of them with `faultline fixed`";
  await enterPrivateNetwork([loaded], { reportsDir: options.out, whyNot });
  return await withSeriesContext("stopping", async (context) => {
    // A regression is measured with a load that is derived from the plan.
    announce(context, limit === undefined ? [loaded] : []);
    return await saveBisection(await bisect({ ...request, ...context }), line.repeat);
  });
}

function questionOf(plan: Plan, options: Options): FailureQuestion | RegressionQuestion | CostQuestion {
  const { limit, check } = options;
  if (limit !== undefined && check !== undefined)
    throw new CommandError("faultline: follow either --check or --limit, not both");
  if (plan.costs !== undefined) return costQuestion(options);
  return limit === undefined ? failureQuestion(plan, options) : regressionQuestion(limit, plan, options);
}

function failureQuestion(plan: Plan, { plan: source, check, keepFaults, upgradeFrom }: Options): FailureQuestion {
  if (keepFaults) throw new CommandError("faultline: --keep-faults needs --limit; a failure keeps all of its faults");
  const isRun = recordedTrial(source) !== null;
  const failure = isRun ? failureInRun(source, plan, check) : chooseFollowed(source, null, plan, check);
  return { failure, check, ...(upgradeFrom !== undefined && { isUpgrade: true }) };
}

function regressionQuestion(text: string, plan: Plan, options: Options): RegressionQuestion {
  if ((options.duration ?? 0) > MEASURED_MAX_MS)
    throw new CommandError("faultline: with --limit, --duration must be between 1s and 1m");
  const phase = comparedPhase(plan);
  if (phase === null) throw new CommandError(`${options.plan}: ${NO_COMPARED_PHASE}`);
  const { limits, errors } = readLimits([text], plan, phase);
  const [limit] = limits;
  if (limit === undefined) throw new CommandError(`faultline: --limit: ${errors[0]?.message}`);
  return { limit, phase, durationMs: options.duration, keepFaults: options.keepFaults };
}

function costQuestion({ limit: text, duration, keepFaults }: Options): CostQuestion {
  if (text === undefined)
    throw new CommandError(
      "faultline: a plan with `costs` needs the --limit that failed in `compare`, such as 'cost.keepalive.cpu 1.7x'",
    );
  if (duration !== undefined || keepFaults)
    throw new CommandError(
      `faultline: ${keepFaults ? "--keep-faults" : "--duration"} does not apply to a plan with \`costs\``,
    );
  const { limits, errors } = readCostLimits([text]);
  const [limit] = limits;
  if (limit === undefined) throw new CommandError(`faultline: --limit: ${errors[0]?.message}`);
  const { costCase } = splitCostMetric(limit.figure) ?? {};
  assert(costCase !== undefined, "the limit is on a cost");
  return { limit, costCase, revision: revisionOfCase(costCase) };
}
