/** The last step of both `suite` and `merge`: updates the reports folder with a finished suite run. */
import type { SuiteRun } from "../../model/suite-run.ts";
import { writeDashboard } from "../../report/dashboard/write.ts";
import { appendSuiteRun } from "../../stored/suite-history.ts";
import { writeCarryOver } from "./carry-over.ts";
import { pruneSuiteRuns, type ReportsFolder } from "./retention.ts";

/** Appends it to the history, applies its `keep`, and renews the dashboard and the carry-over. Throws system errors. */
export function storeSuiteRun(suiteRun: SuiteRun, folder: ReportsFolder): void {
  const { reportsDir, readHistory } = folder;
  appendSuiteRun(reportsDir, suiteRun);
  pruneSuiteRuns(suiteRun, folder);
  writeDashboard(reportsDir, readHistory);
  writeCarryOver(reportsDir, readHistory);
}
