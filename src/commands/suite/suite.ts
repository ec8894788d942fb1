/** `faultline suite`: its options, and the result that it publishes. */

import { type Command, InvalidArgumentError } from "commander";
import { faultlineVersion } from "../../harness/host/package.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import { randomSeed } from "../../harness/run/plan-file.ts";
import { runSuiteInPods } from "../../harness/suite/fan-out.ts";
import { probeHost } from "../../harness/suite/host-probes.ts";
import { loadSuite } from "../../harness/suite/load.ts";
import { runOnce } from "../../harness/suite/run-once.ts";
import { shareOf, UNSHARDED } from "../../harness/suite/shard.ts";
import { runSuite } from "../../harness/suite/suite-run.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { CommandError } from "../shared/exit.ts";
import { addTo, labelOption, parseSeed, parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addParallelOptions, fanOutRuntime, fansOut, type ParallelOptions } from "../shared/parallel-options.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { programText } from "../shared/program-text.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { parseShard } from "../shared/shard.ts";
import { suiteRunResult } from "./text.ts";

interface SuiteOptions extends OutputOptions, PluginOptions, ParallelOptions {
  readonly target?: readonly string[];
  readonly budget?: number;
  readonly against?: string;
  readonly seed?: number;
  readonly shard?: Shard;
  readonly thresholds?: string;
  readonly out: string;
  readonly new?: true;
  readonly label?: string;
  readonly sharedNodes?: true;
}

const SHARDS_MAX = 1000;
const BUDGET_MIN_MS = 10_000;
const BUDGET_MAX_MS = 7 * 24 * 3_600_000;

/** `faultline suite <file>`: runs plans on targets within a time budget, and compares them with the history. */
export function addSuite(program: Command, exit: (code: number) => void): void {
  addParallelOptions(addPluginOptions(addOutputOptions(program.command("suite"))))
    .argument("[suite]", "a suite file, or the name of a shipped suite: nightly, release")
    .option("--target <target>", `${TARGET_FORMS}: overrides the suite's targets; repeatable`, addTo)
    .option("--against <target>", "the previous build, which upgrades start from and comparisons use as baseline")
    .option("--budget <time>", "total time limit, such as 30m or 8h; overrides the suite's budget", (text) =>
      parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, "must be between 10s and 168h"),
    )
    .option("--seed <n>", "the seed from which the seeds of all runs are derived (default: random)", parseSeed)
    .option("--shard <i/n>", "run as shard i of n: all shards run `search`, and shard 1 also runs the rest", readShard)
    .option("--shared-nodes", "with --runtime kubernetes: do not reserve nodes; timed runs are then marked as noisy")
    .option("--thresholds <file>", "a file of thresholds, in addition to the suite's")
    .addOption(labelOption())
    .option("--out <dir>", "directory for the suite run's folder and the history", "reports")
    .option("--new", "start over instead of resuming an interrupted suite run")
    .option("--json", "print the suite run as JSON instead of the table")
    .action(async (argument: string | undefined, options: SuiteOptions) => exit(await run(argument ?? "", options)));
}

async function run(argument: string, options: SuiteOptions): Promise<number> {
  const shard = options.shard ?? UNSHARDED;
  const [isInPods, sharesNodes] = [fansOut(options), options.sharedNodes === true];
  if (sharesNodes && !isInPods) throw new CommandError("--shared-nodes needs --runtime kubernetes");
  const plugins = { registry: await registryOf(options), pluginArguments: pluginArguments(options) };
  const suite = await loadSuite(argument, { ...options, ...plugins });
  if (shareOf(suite, shard).entries.every(({ part }) => part === "mustFail"))
    throw new CommandError(
      `${argument}: nothing to run on this shard: only \`search\` is sharded, and the suite has none`,
    );
  return await withSeriesContext("stopping the current run", async (context) => {
    const launcher = {
      program: [process.execPath, ...process.execArgv, process.argv[1] ?? ""],
      environment: process.env,
    } as const;
    const common = {
      suite,
      reportsDir: options.out,
      seed: options.seed ?? null,
      shard,
      randomSeed,
      now: () => new Date(),
      startOver: options.new === true,
      version: faultlineVersion(),
      program: programText(),
      ...context,
    };
    const suiteRun = isInPods
      ? await runSuiteInPods({ ...common, sharesNodes }, await fanOutRuntime(`suite ${suite.name}`, options, context))
      : await runSuite({ ...common, run: (request) => runOnce(request, launcher), probe: probeHost });
    const exitCode = await publishResult(suiteRunResult(suiteRun, options.out), options);
    if (context.interruption.by !== null)
      context.progress.log("interrupted: the same command resumes this suite run, and --new starts over");
    return exitCode;
  });
}

function readShard(text: string): Shard {
  const shard = parseShard(text, SHARDS_MAX);
  if (shard === null) throw new InvalidArgumentError("expected i/n, such as 2/3 for the second of three shards.");
  return shard;
}
