/** `faultline shrink`: its options and its output. */

import { join } from "node:path";
import { commandText } from "../harness/invocation.ts";
import { EXIT } from "../harness/model/exit.ts";
import { isExternal } from "../harness/model/plan.ts";
import { sharedPlan } from "../harness/plan/secrets.ts";
import { shrinkDocument } from "../harness/reproduce/shrink/document.ts";
import { shrinkRun } from "../harness/reproduce/shrink/shrink-run.ts";
import { thresholdsNamed } from "../harness/reproduce/trials/followed.ts";
import { recordedTrial, TrialRunner } from "../harness/reproduce/trials/runner.ts";
import { selectFailure } from "../harness/reproduce/trials/selection.ts";
import { type Failed, missedIn, onlyMissedIn } from "../harness/reproduce/trials/thresholds.ts";
import { afterRunning } from "../harness/run/consent.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { Series } from "../harness/run/series/series.ts";
import { redact } from "../harness/secrets/known.ts";
import { RUN_FILES } from "../harness/stored/run-files.ts";
import { TARGET_FORMS } from "../harness/targets/catalogue.ts";
import { announce } from "./shared/announce.ts";
import { type Command, type CommandLine, defineCommand, type Printout } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { stoppedBy } from "./shared/interrupt.ts";
import { latestRun, type WantedRun } from "./shared/latest-run.ts";
import { terminalWidth } from "./shared/layout.ts";
import { OPEN, openPage } from "./shared/open-page.ts";
import { argument, option, toggle, type Values } from "./shared/option.ts";
import {
  checkOption,
  countUpTo,
  JOBS,
  jsonOption,
  longBudgetOption,
  RUNTIME,
  SET,
  UPGRADE_TO,
} from "./shared/options.ts";
import { terminalText } from "./shared/outcome-text.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";
import { printable } from "./shared/printable.ts";
import { enterPrivateNetwork } from "./shared/private-network.ts";
import { withSeriesContext } from "./shared/series-context.ts";

const RUNS_DEFAULT = 200;
const RUNS_MAX = 10_000;

const OPTIONS = {
  run: argument(
    "[run]",
    "the folder of a failed run, or a plan that fails (default: the latest run in reports/ with a violation, a crash or a liveness failure)",
  ),
  target: option("<target>", `the store to test (overrides the plan): ${TARGET_FORMS}`),
  upgradeTo: UPGRADE_TO,
  runtime: RUNTIME,
  set: SET,
  check: checkOption("the failure that the smaller plan must still cause"),
  budget: longBudgetOption(
    "time limit, such as 10m. If the time runs out, shrink prints the smallest failing plan so far (default: none)",
  ),
  runs: option(
    "<n>",
    `maximum number of runs (default: ${RUNS_DEFAULT}, unless --budget is given)`,
    countUpTo(RUNS_MAX, "runs"),
  ),
  jobs: JOBS,
  out: option(
    "<dir>",
    "directory in which to create the folder for the trial runs (default: beside the original run, or reports)",
  ),
  json: jsonOption("print the plan and its failure rates as JSON"),
  quiet: toggle("print no progress"),
  open: OPEN,
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

/** `faultline shrink [run]`: prints the smallest plan that still fails in the same way. */
export const SHRINK: Command = defineCommand({ name: "shrink", options: OPTIONS, run: shrink });

async function shrink(options: Options, line: CommandLine<typeof OPTIONS>): Promise<Printout | number> {
  const source =
    options.run ??
    latestRun(
      shrinkableRun(options.check, (run) => line.repeat({ run })),
      options.trust,
    );
  const plugins = await pluginsOf(options);
  const { plan, registry } = await loadPlanFile(source, {
    ...plugins,
    runtime: options.runtime,
    set: options.set,
    target: options.target,
    upgradeTo: options.upgradeTo,
    seed: null,
  });
  if (isExternal(plan.target))
    throw new CommandError("shrink starts a new cluster for each run: pass a --target that faultline can launch");
  await enterPrivateNetwork([{ plan, registry }], { reportsDir: options.out ?? "reports", derivesPlans: true });
  return await withSeriesContext("stopping", async (context) => {
    announce(context, [], options.budget);
    const { interruption } = context;
    const { check: wanted, budget: budgetMs = Infinity, out } = options;
    const trials = new TrialRunner(new Series(context, { firstSeed: plan.seed, budgetMs, lanesMax: options.jobs }), {
      registry,
      reportsDir: out ?? "reports",
    });
    const runsMax = options.runs ?? (options.budget === undefined ? RUNS_DEFAULT : RUNS_MAX);
    let report: string | undefined;
    const onKept = (folder: string, hasFailure: boolean): void => {
      if (hasFailure) report = join(folder, RUN_FILES.report);
    };
    const commandWith = (check: string): string => line.repeat({ check });
    const shrunk = await shrinkRun({ source, plan, wanted, runsMax, out, onKept, commandWith }, trials);
    const { fullDisk } = trials.series;
    if (fullDisk !== null) context.progress.log(`the disk is full: ${fullDisk}`);
    const ownCode = fullDisk === null && shrunk?.file !== null ? EXIT.pass : EXIT.environment;
    const exitCode = interruption.by === null ? ownCode : stoppedBy(interruption.by);
    if (shrunk === null) return exitCode;
    const { text, supply } = sharedPlan(shrunk.text);
    for (const needed of supply) context.progress.log(`the printed plan needs ${needed}`);
    if (options.json) return { text, json: { ...redact(shrunk), text }, opens: report, exitCode };
    context.progress.end();
    await print(text.trimEnd());
    const runCommand = commandText(afterRunning(shrunk.plan, context.invocation), ["run", shrunk.file ?? "-"]);
    const document = redact(shrinkDocument(plan, shrunk, runCommand, interruption.by));
    // Standard output holds only the plan, so that it can be redirected into a file.
    console.error(`\n${printable(terminalText(document, { width: terminalWidth() }))}`);
    if (options.open) await openPage(report);
    return exitCode;
  });
}

/** A run with a failure that can be shrunk. `check` is the value of `--check`, and `commandFor` shrinks a given run. */
export function shrinkableRun(check: string | undefined, commandFor = (folder: string): string => folder): WantedRun {
  const runIn = (folder: string): Failed => recordedTrial(folder) ?? { failures: [] };
  return {
    noun:
      check === undefined ? "run with a violation, a crash or a liveness failure" : `run with the failure "${check}"`,
    fits(folder) {
      const run = runIn(folder);
      return selectFailure(run.failures, check) !== null || thresholdsNamed(check ?? "", missedIn(run)).length > 0;
    },
    adviceFor(folder) {
      const missed = check === undefined ? onlyMissedIn(runIn(folder)) : null;
      return missed && `a run has only missed the threshold ${missed.text}: to follow it, run ${commandFor(folder)}`;
    },
  };
}
