/** `faultline shrink`: its options and its output. */

import { type Command, Option } from "commander";
import { EXIT } from "../harness/model/exit.ts";
import { isExternal } from "../harness/model/plan.ts";
import { shrinkRun } from "../harness/reproduce/shrink/shrink-run.ts";
import { TrialRunner } from "../harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { Series } from "../harness/run/series.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { CommandError } from "./shared/exit.ts";
import { stoppedBy } from "./shared/interrupt.ts";
import { parseCount } from "./shared/option-values.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";
import { withSeriesContext } from "./shared/series-context.ts";

interface ShrinkCommandOptions extends PluginOptions {
  readonly target?: string;
  readonly check?: string;
  /** The older spelling of `check`. */
  readonly promise?: string;
  readonly runs: number;
  readonly out: string;
  readonly json?: true;
}

const RUNS_MAX = 10_000;

/** `faultline shrink <run>`: prints the smallest plan that still fails in the same way. */
export function addShrink(program: Command, exit: (code: number) => void): void {
  addPluginOptions(program.command("shrink"))
    .argument("<run>", "the folder of a run with a consistency violation or a crash, or a plan that causes one")
    .option("--target <target>", `${TARGET_FORMS}: overrides the plan's target`)
    .option("--check <name>", "the failure to preserve, if there are several: linearizable, 'watch (Ordered)', crash")
    .addOption(new Option("--promise <name>").conflicts("check").hideHelp())
    .option("--runs <n>", "maximum number of runs", (text: string) => parseCount(text, RUNS_MAX, "runs"), 200)
    .option("--out <dir>", "directory for the folders of failed runs", "reports")
    .option("--json", "print the plan and its failure rates as JSON")
    .action(async (run: string, options: ShrinkCommandOptions) => exit(await shrink(run, options)));
}

async function shrink(run: string, options: ShrinkCommandOptions): Promise<number> {
  const plugins = { registry: await registryOf(options), trust: options.trust };
  const { plan, registry } = await loadPlanFile(run, { ...plugins, target: options.target, seed: null });
  if (isExternal(plan.target))
    throw new CommandError("shrink starts a new cluster for each run: pass a --target that faultline can launch");
  return await withSeriesContext("stopping", async (context) => {
    const { progress, interruption } = context;
    const trials = new TrialRunner(new Series(context, { firstSeed: plan.seed }), {
      registry,
      reportsDir: options.out,
      pluginArguments: pluginArguments(options),
    });
    const shrunk = await shrinkRun(
      { source: run, plan, wanted: options.check ?? options.promise, runsMax: options.runs },
      trials,
    );
    progress.end();
    if (shrunk !== null) await print(options.json ? JSON.stringify(shrunk, null, 2) : shrunk.text.trimEnd());
    return interruption.by === null ? EXIT.pass : stoppedBy(interruption.by);
  });
}
