/** Writes the trend dashboard of a reports folder. */

import { dirname, join } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { isSystemError } from "../../model/exit.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { redact } from "../../secrets/known.ts";
import { findConfined } from "../../stored/confined-path.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { DASHBOARD_FILE } from "../../stored/reports-folder.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { omissionTexts, SUITE_HISTORY_FILE, type SuiteHistoryReader, WHOLE_MAX } from "../../stored/suite-history.ts";
import { linkPages } from "./back-links.ts";
import { findOtherRuns, newestProvenance, otherRunsList } from "./other-runs.ts";
import { dashboardPage } from "./page.ts";

/**
 * Writes index.html from the suite history and the runs in `reportsDir`, and links the suite runs' pages to it. Returns
 * its path. `running` is the folder of a suite run that is not in the history yet. Throws system errors.
 */
export function writeDashboard(reportsDir: string, readHistory: SuiteHistoryReader, running?: string): string {
  const stored = readHistory(reportsDir);
  const { abridgedRuns = 0 } = stored;
  for (const suiteRun of stored.suiteRuns.slice(abridgedRuns)) addSecretsOfFailures(reportsDir, suiteRun);
  const history = redact(stored);
  const suiteRuns = history.suiteRuns.slice(abridgedRuns);
  const attempts = suiteRuns.flatMap(({ runs }) =>
    runs.flatMap((run) => [run, ...(run.superseded ?? []), ...(run.previous?.runs ?? [])]),
  );
  const reports = attempts.flatMap(({ report }) => report ?? []);
  const links = new Set(reports.filter((report) => findConfined(reportsDir, report, "file") !== null));
  const bySize =
    suiteRuns.length < WHOLE_MAX.runs ? `, because the page has room for only the last ${suiteRuns.length}` : "";
  const missing = [
    ...omissionTexts(history),
    ...(abridgedRuns === 0
      ? []
      : [`${abridgedRuns} older suite runs are not shown${bySize}; they remain in ${SUITE_HISTORY_FILE}.`]),
  ];
  const found = findOtherRuns(
    reportsDir,
    new Set([...history.suiteRuns.map(({ night }) => night), ...(running ? [running] : [])]),
  );
  const others = otherRunsList(reportsDir, found);
  const newest = suiteRuns.length === 0 ? newestProvenance(reportsDir, found) : null;
  const path = join(reportsDir, DASHBOARD_FILE);
  replaceFile(
    path,
    dashboardPage({ folder: reportsDir, suiteRuns, history: history.suiteRuns, missing, others, newest }, links),
  );
  for (const suiteRun of new Map(suiteRuns.map((one) => [one.night, one])).values()) linkPages(reportsDir, suiteRun);
  return path;
}

/** The release that wrote a history may have withheld less of what a failure quotes than this one does. */
function addSecretsOfFailures(reportsDir: string, { runs }: SuiteRun): void {
  for (const { outcome, report } of runs) {
    const folder = outcome === "passed" || report === null ? null : findConfined(reportsDir, dirname(report), "folder");
    try {
      if (folder !== null) addSecretsOfRun(folder);
    } catch (error) {
      // The history is meant for sharing as it is, so a damaged run folder must not cost the dashboard.
      if (!(error instanceof RunFileError) && !isSystemError(error)) throw error;
    }
  }
}
