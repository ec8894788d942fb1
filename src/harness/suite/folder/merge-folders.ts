/** The file side of `faultline merge`: reads the shards' folders, copies their reports, and updates the history. */

import { copyFileSync, mkdirSync, realpathSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { BY_NAME, type Invocation } from "../../invocation.ts";
import { EXIT } from "../../model/exit.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { pagesOf } from "../../report/dashboard/back-links.ts";
import { exitCodeOfError, RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { filesIn, findConfined, removeConfined, requireConfined } from "../../stored/confined-path.ts";
import { refuseForeignFiles } from "../../stored/reports-folder.ts";
import { readSuiteHistory, type SuiteHistoryReader, skippedLinesText } from "../../stored/suite-history.ts";
import type { Attempt } from "../attempt.ts";
import { commonFields, mergeShards } from "../result/merge.ts";
import { omissionEvidence } from "../result/omissions.ts";
import { type DecidedSuiteRun, storageEvidence } from "../result/outcome.ts";
import { addAttempt, createJournal, readJournals, releaseOwnership } from "./journal.ts";
import { MERGED } from "./journal-format.ts";
import { pruneSuiteRuns } from "./retention.ts";
import { storeSuiteRun } from "./store.ts";
import { withRestatedCommands } from "./stored-commands.ts";

/**
 * Merges the last suite run in each of `folders` into a new folder in `out`, and stores it there as `suite` would.
 * Throws `RunError`, before anything is written, if the folders are not distinct runs of the same suite. A result
 * that cannot be stored does not pass, and keeps the shards' failures.
 */
export function mergeFolders(
  folders: readonly string[],
  out: string,
  maxAgeMs: number,
  readHistory: SuiteHistoryReader,
  log: (text: string) => void = () => undefined,
  invocation: Invocation = BY_NAME,
): DecidedSuiteRun {
  const found = folders.map((folder) => ({ folder, last: withRestatedCommands(lastSuiteRun(folder), invocation) }));
  const [first] = found as [(typeof found)[number]];
  const realPaths = found.map(({ folder }) => realpathSync(folder));
  for (const [i, { folder, last }] of found.entries()) {
    if (realPaths.indexOf(realPaths[i] as string) < i) throw new RunError(`${folder} is listed twice`, "usage");
    if (last.suite !== first.last.suite || last.faultlineVersion !== first.last.faultlineVersion)
      throw new RunError(`${folder} has ${nameOf(last)}, but ${first.folder} has ${nameOf(first.last)}`, "usage");
  }
  checkReportsDir(out);
  refuseForeignFiles(out);
  const history = readHistory(out);
  const context = { now: new Date(), maxAgeMs, history: history.suiteRuns };
  const omissions = omissionEvidence(history, first.last.gate);
  const shards = found.map(({ folder, last }) => ({
    folder,
    suiteRun: last,
    unfinished: unfinishedAfter(last, folder),
  }));
  const reports = { reportsDir: out, readHistory, log };
  try {
    const common = commonFields(shards.map(({ suiteRun }) => suiteRun));
    const name = copyShards(shards, out, common.startedAt);
    // As in a suite, the limits apply before the result is made, so that it links only to reports that remain.
    pruneSuiteRuns({ suite: first.last.suite, night: name, ...common }, reports);
    const copied = shards.map((shard, i) => {
      // Only the copy must exist: if `out` is the shard's folder, the limits may have deleted the original.
      const moved = (report: string): string | null => {
        const copy = join(name, machineFolder(i), relative(shard.suiteRun.night, report));
        return isOwnReport(shard, report) && findConfined(out, copy, "file") !== null ? copy : null;
      };
      return { ...shard, suiteRun: withReports(shard.suiteRun, moved) };
    });
    const merged = mergeShards(copied, { ...context, name }, omissions);
    storeSuiteRun(merged, reports);
    return merged;
  } catch (error) {
    if (exitCodeOfError(error) !== EXIT.environment) throw error;
    const unstored = mergeShards(shards, { ...context, name: first.last.night }, [
      ...omissions,
      storageEvidence(error as Error),
    ]);
    return { ...unstored, runs: unstored.runs.map((run) => ({ ...run, report: null })) };
  }
}

/**
 * The name of a later suite run in `folder` that was killed or interrupted, or null. Such a run is not in the history,
 * whose last line is then an older result.
 */
function unfinishedAfter({ suite, startedAt }: SuiteRun, folder: string): string | null {
  return readJournals(folder, suite).find(({ header }) => header.startedAt > startedAt)?.name ?? null;
}

function lastSuiteRun(folder: string): SuiteRun {
  const { suiteRuns, unreadableLines, ignoredLines = 0 } = readSuiteHistory(folder);
  // An earlier result must not stand in for a last line that is damaged.
  if ((unreadableLines.at(-1) ?? -1) >= ignoredLines + suiteRuns.length + unreadableLines.length)
    throw new RunError(`${folder}: its last suite run cannot be read. ${skippedLinesText(unreadableLines)}`, "usage");
  const last = suiteRuns.at(-1);
  if (last === undefined)
    throw new RunError(`${folder}: contains no finished suite run; expected the --out directory of a shard`, "usage");
  if (last.only !== undefined)
    throw new RunError(`${folder}: its last suite run is partial (--only), so it cannot be merged`, "usage");
  return last;
}

function nameOf({ suite, faultlineVersion }: SuiteRun): string {
  return `a run of the suite ${suite} by faultline ${faultlineVersion}`;
}

interface Shard {
  readonly folder: string;
  readonly suiteRun: SuiteRun;
}

function machineFolder(index: number): string {
  return `machine-${index + 1}`;
}

/**
 * Copies the shards' runs into a new folder of `out`, and returns its name. The journal comes first, so that the next
 * merge recognizes the folder if this one is killed. After an error, the folder is gone.
 */
function copyShards(shards: readonly Shard[], out: string, startedAt: string): string {
  const { suite, seed = 0, faultlineVersion, machine } = (shards[0] as Shard).suiteRun;
  const { probes: _, ...host } = machine;
  const name = makeRunFolder(out, suite, new Date(startedAt));
  const folder = requireConfined(out, name);
  try {
    createJournal(folder, { format: 1, suite, seed, startedAt, asks: MERGED, faultlineVersion, machine: host });
    try {
      for (const [i, shard] of shards.entries())
        for (const attempt of copyShard(shard, folder, machineFolder(i))) addAttempt(folder, attempt);
    } finally {
      releaseOwnership(folder);
    }
  } catch (error) {
    removeConfined(folder);
    throw error;
  }
  return name;
}

/** Copies the regular files of the runs that a shard's result links to. Returns those runs, with their new folders. */
function copyShard(shard: Shard, merged: string, into: string): readonly Attempt[] {
  const { folder, suiteRun } = shard;
  const root = join(folder, suiteRun.night);
  const reports = suiteRun.runs
    .flatMap((run) => [run, ...(run.superseded ?? []), ...(run.previous?.runs ?? [])])
    .flatMap(({ report }) => (report !== null && isOwnReport(shard, report) ? report : []))
    .filter((report) => findConfined(folder, report, "file") !== null);
  const files = new Set(reports.flatMap((report) => filesIn(requireConfined(folder, dirname(report)))));
  const { attempts = [] } = readJournals(folder, suiteRun.suite).find(({ name }) => name === suiteRun.night) ?? {};
  const byFolder = new Map(attempts.map((attempt) => [attempt.folder, attempt]));
  const runOf = (file: string): Attempt | undefined => byFolder.get(relative(root, file).split("/")[0] as string);
  const linked = new Set(reports.map((report) => runOf(join(folder, report))));
  // The page of a hunt or a comparison links to those of runs beside its folder, which the journal does not list.
  const pages = pagesOf(folder, suiteRun).filter((page) => runOf(page) === undefined || linked.has(runOf(page)));
  for (const file of files.union(new Set(pages))) {
    const copy = requireConfined(merged, join(into, relative(root, file)));
    mkdirSync(dirname(copy), { recursive: true });
    copyFileSync(file, copy);
  }
  return attempts.flatMap((one) =>
    one.folder !== null && linked.has(one) ? { ...one, folder: join(into, one.folder) } : [],
  );
}

function isOwnReport({ suiteRun }: Shard, report: string): boolean {
  return report.startsWith(`${suiteRun.night}/`);
}

/** Replaces the path of each report. */
function withReports(suiteRun: SuiteRun, replace: (report: string) => string | null): SuiteRun {
  const replaced = <Run extends Pick<SuiteEntry, "report">>(run: Run): Run => ({
    ...run,
    report: run.report === null ? null : replace(run.report),
  });
  const runs = suiteRun.runs.map((run) => ({
    ...replaced(run),
    ...(run.superseded && { superseded: run.superseded.map(replaced) }),
    ...(run.previous && { previous: { ...run.previous, runs: run.previous.runs.map(replaced) } }),
  }));
  return { ...suiteRun, runs };
}
