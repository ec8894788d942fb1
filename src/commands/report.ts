/**
 * `faultline report [folder] [run]`: generates HTML from stored files: a run's report, a comparison of two runs, or the
 * index of a reports folder with its suites' trend dashboard.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { refuseReadOnly } from "../harness/run/folder.ts";
import { requireConfined } from "../harness/stored/confined-path.ts";
import { DASHBOARD_FILE, refuseForeignFiles } from "../harness/stored/reports-folder.ts";
import { RUN_FILES } from "../harness/stored/run-files.ts";
import { SUITE_HISTORY_FILE } from "../harness/stored/suite-history.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { FINISHED_RUN, latestRun } from "./shared/latest-run.ts";
import { OPEN } from "./shared/open-page.ts";
import { argument, toggle } from "./shared/option.ts";
import { thisInvocation } from "./shared/this-invocation.ts";

export const REPORT: Command = defineCommand({
  name: "report",
  options: {
    folder: argument(
      "[folder]",
      "a run folder, or a folder of many runs for which to write an index (default: the latest run in reports/)",
    ),
    second: argument("[run]", "a second run folder, to compare the two runs side by side"),
    csv: toggle("instead of an HTML report, write the run's metrics and time series into its folder as CSV"),
    open: OPEN,
  },
  async run({ folder = latestRun(FINISHED_RUN), second, csv, open }) {
    if (csv) {
      if (open) throw new CommandError("--open cannot be used with --csv, which writes no page");
      if (second !== undefined) throw new CommandError("--csv takes one run");
      await requireFinishedRun(folder);
      refuseReadOnly(folder, "the CSV files belong in it");
      const { writeCsv } = await import("../harness/report/csv.ts");
      return { text: writeCsv(folder).join("\n") };
    }
    const stored = open && second === undefined ? await storedPage(folder) : null;
    const page = stored ?? (await writePage(folder, second));
    return { text: page, opens: page };
  },
});

/** The page of a result that is not a run, such as a comparison. Only its own command can write it. */
async function storedPage(folder: string): Promise<string | null> {
  const has = (name: string): boolean => existsSync(join(folder, name));
  if (!has(RUN_FILES.report) || has(RUN_FILES.plan) || (await isReportsFolder(folder))) return null;
  return requireConfined(folder, RUN_FILES.report);
}

/** Resolves with the path of the page. */
async function writePage(folder: string, second: string | undefined): Promise<string> {
  if (second === undefined && (await isReportsFolder(folder))) {
    const { writeDashboard } = await import("../harness/report/dashboard/write.ts");
    const { restatingReader } = await import("../harness/suite/folder/stored-commands.ts");
    refuseForeignFiles(folder, [DASHBOARD_FILE]);
    refuseReadOnly(folder, "the index belongs in it");
    return writeDashboard(folder, restatingReader(thisInvocation()));
  }
  for (const run of [folder, ...(second === undefined ? [] : [second])]) await requireFinishedRun(run);
  refuseReadOnly(second ?? folder, "the report belongs in it");
  if (second === undefined) {
    const { writeRunReport } = await import("../harness/run/report.ts");
    const { relinkPage } = await import("../harness/report/dashboard/back-links.ts");
    const page = await writeRunReport(folder, thisInvocation());
    relinkPage(page);
    return page;
  }
  const { writePair } = await import("../harness/report/pair/write.ts");
  return writePair(folder, second);
}

/** Whether the folder holds suite runs, runs or hunts. */
async function isReportsFolder(folder: string): Promise<boolean> {
  // A run folder can have a file named like the suite history: its own history, decompressed.
  if (existsSync(join(folder, RUN_FILES.plan))) return false;
  if (existsSync(join(folder, SUITE_HISTORY_FILE))) return true;
  const { findOtherRuns } = await import("../harness/report/dashboard/other-runs.ts");
  const { runs, hunts } = findOtherRuns(folder, new Set());
  return runs.length + hunts.length > 0;
}

async function requireFinishedRun(folder: string): Promise<void> {
  const { concludeIfKilled } = await import("../harness/run/layouts.ts");
  await concludeIfKilled(folder);
  for (const name of [RUN_FILES.plan, RUN_FILES.events, RUN_FILES.samples, RUN_FILES.verdict])
    if (!existsSync(join(folder, name)))
      throw new CommandError(`${join(folder, name)} is missing: expected the folder of a finished run`);
}
