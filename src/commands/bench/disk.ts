/** `faultline bench disk DIR`: its options and its output. */
import type { Command } from "commander";
import { benchmarkDisk, type DiskResult } from "../../harness/bench/disk/benchmark.ts";
import { formatBytes, formatCount, formatDuration } from "../../harness/model/format.ts";
import { evidenceOf, headlineOf } from "../../harness/model/outcome.ts";
import { table } from "../../harness/report/ci/markdown.ts";
import { parseTime } from "../shared/option-values.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { commandText } from "../shared/program-text.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { formatTable } from "../shared/table.ts";
import { timeArgument } from "./options.ts";

interface DiskOptions extends OutputOptions {
  readonly budget?: number;
}

const DEFAULT_BUDGET_MS = 60_000;
const COLUMNS = ["test", "operations", "p50", "p90", "p99", "max", "p99 limit"];

export function addDisk(bench: Command, exit: (code: number) => void): void {
  addOutputOptions(bench.command("disk"))
    .description("check whether a disk is fast enough for etcd: the p99 of WAL syncs and backend commits")
    .argument("<dir>", "a directory on the disk; at most 102 MB are written to temporary files in it")
    .option("--budget <time>", "stop after this time (default: 1m)", (text) =>
      parseTime(text, 1000, 3_600_000, "expected 1s to 1h"),
    )
    .option("--json", "print the measurements as JSON instead of the table")
    .action(async (directory: string, options: DiskOptions) => exit(await disk(directory, options)));
}

function disk(directory: string, options: DiskOptions): Promise<number> {
  const command = commandText(["bench", "disk", directory, ...timeArgument("--budget", options.budget)]);
  return withSeriesContext("stopping, and removing the test files", async (context) => {
    const result = await benchmarkDisk(directory, options.budget ?? DEFAULT_BUDGET_MS, context);
    context.progress.end();
    return await publishResult(diskResult(result, command), options);
  });
}

export function diskResult(result: DiskResult, command: string): CommandResult {
  const { outcome, directory, tests, filesystem, writtenBytes } = result;
  const warning = outcome.notes.find(({ kind }) => kind === "warning");
  const headline = headlineOf(
    outcome,
    warning === undefined ? `${directory} is fast enough for etcd` : `Fast enough for etcd, but ${warning.summary}`,
  );
  const rows = tests.map(({ name, latency: { count, p50Ns, p99Ns, maxNs, percentilesNs }, limitNs }) => [
    name,
    formatCount(count),
    ...[p50Ns, percentilesNs?.["p90"] ?? null, p99Ns, maxNs, limitNs].map(formatDuration),
  ]);
  const text = [
    statusLine(outcome, headline),
    ...evidenceLines(evidenceOf(outcome)),
    "",
    formatTable([COLUMNS, ...rows]),
    "",
    `wrote ${formatBytes(writtenBytes)} to ${directory} (${filesystem})`,
  ].join("\n");
  const [markdown, json] = [table(COLUMNS, rows), { command, ...result }];
  return { name: "bench disk", outcome, headline, command, markdown, text, json };
}
