/** `faultline bench disk DIR`: its options and its output. */

import { benchmarkDisk, type DiskResult } from "../../harness/bench/disk/benchmark.ts";
import { formatBytes, formatCount, formatDuration } from "../../harness/model/format.ts";
import { evidenceOf, headlineOf } from "../../harness/model/outcome.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { argument, option, type Values } from "../shared/option.ts";
import { timeBetween } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { withSeriesContext } from "../shared/series-context.ts";

const COLUMNS = ["test", "operations", "p50", "p90", "p99", "max", "p99 limit"];

const OPTIONS = {
  directory: argument("<dir>", "a directory on the disk; at most 102 MB are written to temporary files in it"),
  budget: option("<time>", "stop after this time", timeBetween(1000, 3_600_000, "expected 1s to 1h")).default("1m"),
  ...outputOptions("print the measurements as JSON instead of the table"),
};
type Options = Values<typeof OPTIONS>;

export const DISK: Command = defineCommand({
  name: "disk",
  description: "check whether a disk is fast enough for etcd: the p99 of WAL syncs and backend commits",
  options: OPTIONS,
  run: disk,
});

function disk({ directory, budget }: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const command = line.repeat();
  return withSeriesContext("stopping, and removing the test files", async (context) => {
    const result = await benchmarkDisk(directory, budget, context);
    return diskResult(result, command);
  });
}

export function diskResult(result: DiskResult, command: string): ResultDocument {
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
  const blocks = [{ columns: COLUMNS, rows }, `wrote ${formatBytes(writtenBytes)} to ${directory} (${filesystem})`];
  const json = { command, ...result };
  return {
    name: "bench disk",
    outcome,
    headline,
    command,
    json,
    evidence: evidenceOf(outcome),
    sections: [{ blocks }],
  };
}
