/** `faultline bench read-modes`: its options and its output. */

import { InvalidArgumentError } from "commander";
import { benchmarkReadModes } from "../../harness/bench/read-modes/benchmark.ts";
import { withinBudget } from "../../harness/bench/read-modes/time.ts";
import { NEWEST_ETCD } from "../../harness/model/newest-etcd.ts";
import { MEMBERS_MAX } from "../../harness/model/plan.ts";
import { readLaunchedTarget } from "../../harness/plan/target.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { type Option, option, type Values } from "../shared/option.ts";
import { outOption } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { registryOf } from "../shared/plugin-options.ts";
import { commandText } from "../shared/program-text.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { budgetOption } from "./options.ts";

/** The largest delay that may be injected between members: well below the election timeout of one second. */
const DELAY_MAX_MS = 100;
/** Each delay adds eight phases, and a plan can have at most 50. */
const DELAYS_MAX = 6;

const OPTIONS = {
  targets: list("targets to compare", readTargets, `ts,etcd@${NEWEST_ETCD}`),
  members: list("cluster sizes", readSizes, "1,3,5"),
  delays: list("one-way delays between members in milliseconds, such as 0,1,5,20", readDelays, "0,5"),
  budget: budgetOption("lengthen the measurements to fill this time, such as 20m (default: the minimum)"),
  out: outOption("directory for the report, the JSON result and the runs' folders"),
  ...outputOptions("print the metrics as JSON instead of the table"),
};
type Options = Values<typeof OPTIONS>;

/** `faultline bench read-modes`: measures what each read mode costs, and shows it in one table and one chart. */
export const READ_MODES: Command = defineCommand({
  name: "read-modes",
  description: "compare serializable and linearizable reads: throughput, latency, CPU and staleness",
  options: OPTIONS,
  run: readModes,
});

async function readModes(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { targets, members, delays: delaysMs, budget, out } = options;
  const registry = await registryOf({});
  for (const target of targets) readLaunchedTarget(target, registry.targets, "faultline: --targets");
  const config = withinBudget({ targets, members, delaysMs }, budget);
  const command = line.repeat();
  const runCommand = (folder: string): string => commandText(["run", folder]);
  return await withSeriesContext("stopping, and writing the results so far", async (context) => {
    const benchmark = { config, registry, reportsDir: out, command, runCommand };
    return await benchmarkReadModes(benchmark, context);
  });
}

function list<Item>(
  help: string,
  read: (text: string) => readonly Item[],
  defaultText: string,
): Option<readonly Item[]> {
  return option("<list>", help, read).default(defaultText).with({ isPinned: true });
}

function readTargets(text: string): readonly string[] {
  return [...new Set(text.split(","))];
}

function readSizes(text: string): readonly number[] {
  return readNumbers(text, 1, MEMBERS_MAX, "members");
}

function readDelays(text: string): readonly number[] {
  const delays = readNumbers(text, 0, DELAY_MAX_MS, "milliseconds");
  if (delays.length > DELAYS_MAX) throw new InvalidArgumentError(`at most ${DELAYS_MAX} delays.`);
  return delays;
}

/** Parses a comma-separated list of integers. Returns them sorted and without duplicates. */
function readNumbers(text: string, min: number, max: number, what: string): readonly number[] {
  const numbers = text.split(",").map((word) => (/^\s*\d+\s*$/.test(word) ? Number(word) : Number.NaN));
  if (!numbers.every((number) => number >= min && number <= max))
    throw new InvalidArgumentError(`expected a comma-separated list of ${what}, each from ${min} to ${max}.`);
  return [...new Set(numbers)].sort((a, b) => a - b);
}
