/** `faultline merge`: reads the shards' folders, copies their reports, and publishes the merged suite run. */
import { cpSync, existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { appendSuiteRun, readSuiteHistory } from "../../harness/history/suite-history.ts";
import type { SuiteEntry, SuiteRun } from "../../harness/model/suite-run.ts";
import { writeIndex } from "../../harness/report/dashboard/write.ts";
import { checkReportsDir, makeRunFolder } from "../../harness/run/folder.ts";
import { readJournals } from "../../harness/series/suite/journal.ts";
import { mergeShards } from "../../harness/series/suite/merge.ts";
import { CommandError } from "../shared/exit.ts";
import { parseTime } from "../shared/option-values.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { suiteRunResult } from "./text.ts";

interface MergeOptions extends OutputOptions {
  readonly out: string;
  /** The maximum age of a shard's result, in milliseconds. */
  readonly maxAge?: number;
}

const HOUR_MS = 3_600_000;
/** Well under a day, so that yesterday's result cannot stand in for a shard that failed to report. */
const MAX_AGE_DEFAULT_MS = 12 * HOUR_MS;
const MAX_AGE_MAX_MS = 8760 * HOUR_MS;

/**
 * `faultline merge <folders>`: combines the last suite run of each shard's folder, and adds the result to the history.
 */
export function addMerge(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("merge"))
    .argument("<reports...>", "folders that `faultline suite --shard i/n` wrote, one for each shard")
    .option("--out <dir>", "directory for the merged folder and the history", "reports")
    .option("--max-age <time>", "treat shards that ended longer ago as stale (default: 12h)", (text) =>
      parseTime(text, 1000, MAX_AGE_MAX_MS, "must be between 1s and 8760h"),
    )
    .option("--json", "print the merged suite run as JSON instead of the table")
    .action(async (folders: readonly string[], options: MergeOptions) => exit(await run(folders, options)));
}

async function run(folders: readonly string[], options: MergeOptions): Promise<number> {
  const { out, maxAge: maxAgeMs = MAX_AGE_DEFAULT_MS } = options;
  const found = folders.map((folder) => ({ folder, last: lastSuiteRun(folder) }));
  const [first] = found as [(typeof found)[number]];
  const realPaths = found.map(({ folder }) => realpathSync(folder));
  for (const [i, { folder, last }] of found.entries()) {
    if (realPaths.indexOf(realPaths[i] as string) < i) throw new CommandError(`${folder} is listed twice`);
    if (last.suite !== first.last.suite || last.faultlineVersion !== first.last.faultlineVersion)
      throw new CommandError(`${folder} has ${nameOf(last)}, but ${first.folder} has ${nameOf(first.last)}`);
  }
  checkReportsDir(out);
  const name = makeRunFolder(out, first.last.suite, new Date(first.last.startedAt));
  const shards = found.map(({ folder, last }, i) => {
    const runs = last.runs.map((one) => withReport(one, folder, last, out, join(name, `machine-${i + 1}`)));
    return { folder, suiteRun: { ...last, runs }, unfinished: unfinishedAfter(last, folder) };
  });
  const merged = mergeShards(shards, { name, now: new Date(), maxAgeMs, history: readSuiteHistory(out).suiteRuns });
  appendSuiteRun(out, merged);
  writeIndex(out);
  return await publishResult(suiteRunResult(merged, out), options);
}

/** A suite run that was killed or interrupted is not in the history, whose last line is then an older result. */
function unfinishedAfter({ suite, startedAt }: SuiteRun, folder: string): string | null {
  return readJournals(folder, suite).find(({ header }) => header.startedAt > startedAt)?.name ?? null;
}

function lastSuiteRun(folder: string): SuiteRun {
  const last = readSuiteHistory(folder).suiteRuns.at(-1);
  if (last === undefined)
    throw new CommandError(`${folder}: contains no finished suite run; expected the --out directory of a shard`);
  return last;
}

function nameOf({ suite, faultlineVersion }: SuiteRun): string {
  return `a run of the suite ${suite} by faultline ${faultlineVersion}`;
}

/** Copies a run's folder from a shard into the merged folder, and returns the entry with the new report path. */
function withReport(run: SuiteEntry, from: string, { night }: SuiteRun, out: string, into: string): SuiteEntry {
  const { report } = run;
  const folder = report === null ? null : report.split("/").slice(0, -1).join("/");
  if (report === null || folder === null || !existsSync(join(from, report))) return { ...run, report: null };
  const destination = join(into, folder.slice(night.length + 1));
  cpSync(join(from, folder), join(out, destination), { recursive: true });
  return { ...run, report: join(destination, report.slice(folder.length + 1)) };
}
