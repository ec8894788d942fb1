/** The file side of `faultline merge`: reads the shards' folders, copies their reports, and updates the history. */

import { copyFileSync, mkdirSync, realpathSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { EXIT } from "../../model/exit.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { pagesOf } from "../../report/dashboard/back-links.ts";
import { writeDashboard } from "../../report/dashboard/write.ts";
import { exitCodeOfError, RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { filesIn, findConfined, requireConfined } from "../../stored/confined-path.ts";
import { refuseForeignFiles } from "../../stored/reports-folder.ts";
import {
  appendSuiteRun,
  readSuiteHistory,
  type SuiteHistoryReader,
  skippedLinesText,
} from "../../stored/suite-history.ts";
import { mergeShards } from "../result/merge.ts";
import { omissionEvidence } from "../result/omissions.ts";
import { type DecidedSuiteRun, storageEvidence } from "../result/outcome.ts";
import { writeCarryOver } from "./carry-over.ts";
import { readJournals } from "./journal.ts";

/**
 * Merges the last suite run in each of `folders` into a new folder in `out`, and appends it to the history there.
 * Throws `RunError`, before anything is written, if the folders are not distinct runs of the same suite. A result
 * that cannot be stored does not pass, and keeps the shards' failures.
 */
export function mergeFolders(
  folders: readonly string[],
  out: string,
  maxAgeMs: number,
  readHistory: SuiteHistoryReader,
): DecidedSuiteRun {
  const found = folders.map((folder) => ({ folder, last: lastSuiteRun(folder) }));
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
  try {
    const name = makeRunFolder(out, first.last.suite, new Date(first.last.startedAt));
    const copied = shards.map((shard, i) => {
      const { folder, suiteRun } = shard;
      const into = join(name, `machine-${i + 1}`);
      const copy = <Run extends HasReport>(run: Run): Run => withReport(run, folder, suiteRun, out, into);
      const runs = suiteRun.runs.map((run) => ({
        ...copy(run),
        ...(run.superseded && { superseded: run.superseded.map(copy) }),
        ...(run.previous && { previous: { ...run.previous, runs: run.previous.runs.map(copy) } }),
      }));
      // The page of a hunt or a comparison links to those of runs beside its folder.
      for (const page of pagesOf(folder, suiteRun))
        copyInto(out, join(into, relative(join(folder, suiteRun.night), page)), page);
      return { ...shard, suiteRun: { ...suiteRun, runs } };
    });
    const merged = mergeShards(copied, { ...context, name }, omissions);
    appendSuiteRun(out, merged);
    writeDashboard(out, readHistory);
    writeCarryOver(out, readHistory);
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

function copyInto(out: string, inner: string, file: string): void {
  const copy = requireConfined(out, inner);
  mkdirSync(dirname(copy), { recursive: true });
  copyFileSync(file, copy);
}

type HasReport = Pick<SuiteEntry, "report">;

/** Copies a run's regular files from a shard into the merged folder, and returns the entry with the new path. */
function withReport<Run extends HasReport>(
  run: Run,
  from: string,
  { night }: SuiteRun,
  out: string,
  into: string,
): Run {
  const { report } = run;
  if (report === null || !report.startsWith(`${night}/`) || findConfined(from, report, "file") === null)
    return { ...run, report: null };
  const destinationOf = (file: string): string => join(into, relative(join(from, night), file));
  for (const file of filesIn(requireConfined(from, dirname(report)))) copyInto(out, destinationOf(file), file);
  return { ...run, report: destinationOf(join(from, report)) };
}
