/** `faultline bench disk DIR`: its options and its output. */

import { benchmarkDisk, type DiskResult } from "../../harness/bench/disk/benchmark.ts";
import { samplesNeeded } from "../../harness/metrics/percentiles.ts";
import { formatBytes, formatCount, formatDuration } from "../../harness/model/format.ts";
import { headlineOf } from "../../harness/model/outcome.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { argument, option, type Values } from "../shared/option.ts";
import { timeBetween } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { withSeriesContext } from "../shared/series-context.ts";

const COLUMNS = ["test", "operations", "p50", "p90", "p99", "max", "p99 limit"];

const OPTIONS = {
  directory: argument(
    "<dir>",
    "a directory on the disk to test. faultline writes at most 102 MB of temporary files there",
  ),
  budget: option("<time>", "stop after this time", timeBetween(1000, 3_600_000, "expected 1s to 1h")).default("1m"),
  ...outputOptions("print the measurements as JSON instead of the table"),
};
type Options = Values<typeof OPTIONS>;

export const DISK: Command = defineCommand({
  name: "disk",
  description:
    "check whether a disk is fast enough for etcd, by measuring the p99 latency of WAL syncs and backend commits",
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
  const rows = tests.map(({ name, latency: { count, p50Ns, p99Ns, maxNs, percentilesNs }, limitNs }) => [
    name,
    formatCount(count),
    ...[p50Ns, percentilesNs?.["p90"] ?? null, p99Ns, maxNs, limitNs].map(formatDuration),
  ]);
  const proof = [{ columns: COLUMNS, rows }, `Wrote ${formatBytes(writtenBytes)} to ${directory} (${filesystem}).`];
  const json = { command, ...result };
  return {
    name: "bench disk",
    outcome,
    ...answerOf(result),
    proof,
    command,
    json,
    sections: [],
  };
}

function answerOf({ outcome, directory }: DiskResult): Pick<ResultDocument, "headline" | "next"> {
  const [reason] = outcome.reasons;
  const disk = `disk of "${directory}"`;
  if (reason?.kind === "threshold")
    return {
      headline: `The ${disk} is too slow for etcd: ${reason.summary}`,
      next: [{ text: "Put etcd's data on a faster disk, or on one that no other program writes to." }],
    };
  if (reason?.cause === "too-few-samples")
    return {
      headline: `Cannot tell whether the ${disk} is fast enough for etcd: too few samples for a p99`,
      next: [{ text: `Raise \`--budget\` until each test has ${formatCount(samplesNeeded("p99"))} operations.` }],
    };
  return { headline: headlineOf(outcome, `The ${disk} is fast enough for etcd`) };
}
