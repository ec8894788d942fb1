/** `faultline fixed`: its options and its output. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { EXIT } from "../harness/model/exit.ts";
import { readLaunchedTarget } from "../harness/plan/target.ts";
import { type FixedResult, verifyFix } from "../harness/reproduce/trials/fixed.ts";
import { recordedFailures, TrialRunner } from "../harness/reproduce/trials/runner.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { Series } from "../harness/run/series.ts";
import type { Rate } from "../harness/stats/binomial.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";
import { withSeriesContext } from "./shared/series-context.ts";

interface FixedCommandOptions extends PluginOptions {
  readonly old: string;
  readonly new: string;
  readonly oldRate?: Rate;
  /** The older spelling of `oldRate`. */
  readonly was?: Rate;
  readonly out: string;
  readonly json?: true;
}

const EXITS: Readonly<Record<FixedResult["kind"], number>> = {
  fixed: EXIT.pass,
  broken: EXIT.safety,
  unknown: EXIT.inconclusive,
};

/** `faultline fixed <plan> --old A --new B`: tests whether B fixes a failure that A shows. */
export function addFixed(program: Command, exit: (code: number) => void): void {
  addPluginOptions(program.command("fixed"))
    .argument("<plan>", "a plan that fails on the old build, or the folder of such a run")
    .requiredOption("--old <target>", `the build that has the bug: ${TARGET_FORMS}`)
    .requiredOption("--new <target>", "the build that should fix it")
    .option("--old-rate <k/n>", "the old build failed in k of n earlier runs, so one failure here is enough", parseRate)
    .addOption(new Option("--was <k/n>").argParser(parseRate).conflicts("oldRate").hideHelp())
    .option("--out <dir>", "directory for the folders of failed runs", "reports")
    .option("--json", "print the result as JSON")
    .action(async (plan: string, options: FixedCommandOptions) => exit(await fixed(plan, options)));
}

async function fixed(argument: string, options: FixedCommandOptions): Promise<number> {
  const plugins = { registry: await registryOf(options), trust: options.trust };
  const read = (flag: "old" | "new") =>
    readLaunchedTarget(options[flag], plugins.registry.targets, `faultline: --${flag}`);
  const targets = { old: read("old"), new: read("new") };
  const { plan, registry } = await loadPlanFile(argument, { ...plugins, target: targets.old, seed: null });
  const trials = { registry, reportsDir: options.out, pluginArguments: pluginArguments(options) };
  const known = { failure: recordedFailures(argument)?.[0] ?? null, oldRate: options.oldRate ?? options.was ?? null };
  return await withSeriesContext("stopping", async (context) => {
    const series = new Series(context, { firstSeed: plan.seed });
    const result = await verifyFix(plan, targets, known, new TrialRunner(series, trials));
    context.progress.end();
    await print(options.json ? JSON.stringify(result, null, 2) : result.text);
    return EXITS[result.kind];
  });
}

function parseRate(text: string): Rate {
  const [, failed = 0, runs = 0] = (/^(\d{1,4})\/(\d{1,4})$/.exec(text) ?? []).map(Number);
  if (failed < 1 || failed > runs) throw new InvalidArgumentError("expected failed runs/all runs, such as 8/15.");
  return { failed, runs };
}
