/** `faultline shrink`: its options and its output. */

import { EXIT } from "../harness/model/exit.ts";
import { isExternal } from "../harness/model/plan.ts";
import { sharedPlan } from "../harness/plan/secrets.ts";
import { shrinkRun } from "../harness/reproduce/shrink/shrink-run.ts";
import { TrialRunner } from "../harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { Series } from "../harness/run/series/series.ts";
import { redact } from "../harness/secrets/known.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { type Command, type CommandLine, defineCommand, type Printout } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { stoppedBy } from "./shared/interrupt.ts";
import { argument, option, type Values } from "./shared/option.ts";
import { countUpTo, JOBS, jsonOption, longBudgetOption, SET } from "./shared/options.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "./shared/plugin-options.ts";
import { withSeriesContext } from "./shared/series-context.ts";

const RUNS_DEFAULT = 200;
const RUNS_MAX = 10_000;

const OPTIONS = {
  run: argument("<run>", "the folder of a run with a consistency violation or a crash, or a plan that causes one"),
  target: option("<target>", `${TARGET_FORMS}: overrides the plan's target`),
  set: SET,
  check: option("<name>", "the failure to preserve, if there are several: linearizable, 'watch (Ordered)', crash").with(
    { formerly: "promise" },
  ),
  budget: longBudgetOption("time limit, such as 10m; the best plan so far is then printed (default: none)"),
  runs: option(
    "<n>",
    `maximum number of runs (default: ${RUNS_DEFAULT}, unless --budget is given)`,
    countUpTo(RUNS_MAX, "runs"),
  ),
  jobs: JOBS,
  out: option("<dir>", "directory for the folder of its runs (default: beside the run, or reports)"),
  json: jsonOption("print the plan and its failure rates as JSON"),
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

/** `faultline shrink <run>`: prints the smallest plan that still fails in the same way. */
export const SHRINK: Command = defineCommand({ name: "shrink", options: OPTIONS, run: shrink });

async function shrink(options: Options, line: CommandLine<typeof OPTIONS>): Promise<Printout | number> {
  const plugins = await pluginsOf(options);
  const { plan, registry } = await loadPlanFile(options.run, {
    ...plugins,
    set: options.set,
    target: options.target,
    seed: null,
  });
  if (isExternal(plan.target))
    throw new CommandError("shrink starts a new cluster for each run: pass a --target that faultline can launch");
  return await withSeriesContext("stopping", async (context) => {
    const { interruption } = context;
    const { run: source, check: wanted, budget: budgetMs = Infinity, out } = options;
    const trials = new TrialRunner(new Series(context, { firstSeed: plan.seed, budgetMs, lanesMax: options.jobs }), {
      registry,
      reportsDir: out ?? "reports",
      pluginArguments: line.words(PLUGIN_OPTIONS),
    });
    const runsMax = options.runs ?? (options.budget === undefined ? RUNS_DEFAULT : RUNS_MAX);
    const shrunk = await shrinkRun({ source, plan, wanted, runsMax, out }, trials);
    const exitCode = interruption.by === null ? EXIT.pass : stoppedBy(interruption.by);
    if (shrunk === null) return exitCode;
    const { text, supply } = sharedPlan(shrunk.text);
    for (const needed of supply) context.progress.log(`the printed plan needs ${needed}`);
    return { text: text.trimEnd(), json: { ...redact(shrunk), text }, exitCode };
  });
}
