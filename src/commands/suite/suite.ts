/** `faultline suite`. */

import { type Command, InvalidArgumentError } from "commander";
import { TARGET_FORMS } from "../../harness/cluster/targets/catalogue.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import { timeMachine } from "../../harness/series/suite/host-probes.ts";
import { runOnce } from "../../harness/series/suite/run-once.ts";
import { shareOf, UNSHARDED } from "../../harness/series/suite/shard.ts";
import { runNight } from "../../harness/series/suite/suite-run.ts";
import { CommandError } from "../shared/exit.ts";
import { addTo, drawSeed, labelOption, parseSeed, parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOptions, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { programText } from "../shared/program-text.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { parseShard } from "../shared/shard.ts";
import { loadSuite } from "./file.ts";
import { nightResult } from "./text.ts";

interface SuiteOptions extends OutputOptions, PluginOptions {
  readonly target?: readonly string[];
  readonly budget?: number;
  readonly against?: string;
  readonly seed?: number;
  readonly shard?: Shard;
  readonly thresholds?: string;
  readonly out: string;
  readonly new?: true;
  readonly label?: string;
}

const SHARDS_MAX = 1000;
const BUDGET_MIN_MS = 10_000;
const BUDGET_MAX_MS = 7 * 24 * 3_600_000;

/** `faultline suite <file>`: runs plans on targets within a time budget, and compares them with the history. */
export function addSuite(program: Command, exit: (code: number) => void): void {
  addPluginOptions(addOutputOptions(program.command("suite")))
    .argument("[suite]", "a file, or the name of a suite that ships: nightly, release")
    .option("--target <target>", `${TARGET_FORMS}: instead of the suite's; may be repeated`, addTo)
    .option("--against <target>", "the build before, which members are upgraded from and speed is compared with")
    .option("--budget <time>", "how long all of it may take: 30m, 8h; wins over the suite's", (text) =>
      parseTime(text, BUDGET_MIN_MS, BUDGET_MAX_MS, "a night takes 10s to 168h"),
    )
    .option("--seed <n>", "repeat a night: the seeds of its runs are drawn from it", parseSeed)
    .option("--shard <i/n>", "search on n machines, this one is the i-th: the first also does what is timed", readShard)
    .option("--thresholds <file>", "a list of what figures must reach, beside the suite's own")
    .addOption(labelOption())
    .option("--out <dir>", "where the night's folder and the history go", "reports")
    .option("--new", "begin a new night although the last one was interrupted")
    .option("--json", "print the night as JSON instead of the table")
    .action(async (argument: string | undefined, options: SuiteOptions) => exit(await run(argument ?? "", options)));
}

async function run(argument: string, options: SuiteOptions): Promise<number> {
  const shard = options.shard ?? UNSHARDED;
  const plugins = { registry: await registryOf(options), pluginArguments: pluginArguments(options) };
  const suite = await loadSuite(argument, { ...options, ...plugins });
  if (shareOf(suite, shard).entries.every(({ part }) => part === "mustFail"))
    throw new CommandError(`${argument}: has no \`search\`, and only that is spread over machines`);
  return await withSeriesContext("the run that is under way is ended", async (context) => {
    const here = {
      program: [process.execPath, ...process.execArgv, process.argv[1] ?? ""],
      environment: process.env,
    } as const;
    const night = await runNight({
      suite,
      reportsDir: options.out,
      seed: options.seed ?? null,
      shard,
      drawSeed,
      now: () => new Date(),
      anew: options.new === true,
      version: faultlineVersion(),
      program: programText(),
      ...context,
      run: (wanted) => runOnce(wanted, here),
      probe: timeMachine,
    });
    const exitCode = await publishResult(nightResult(night, options.out), options);
    if (context.interruption.by !== null)
      context.progress.say("interrupted: the same command resumes from here, and --new starts over");
    return exitCode;
  });
}

function readShard(text: string): Shard {
  const shard = parseShard(text, SHARDS_MAX);
  if (shard === null) throw new InvalidArgumentError("write 2/3 for the second of three machines.");
  return shard;
}
