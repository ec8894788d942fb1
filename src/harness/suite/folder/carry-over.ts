/**
 * Lists what a CI job must take from one suite run to the next, so that no workflow has to know the names: the suite's
 * state, and the pages that the dashboard links to. The list may be published, so it leaves out the raw files of runs.
 */

import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { pagesOf } from "../../report/dashboard/back-links.ts";
import { findOtherRuns } from "../../report/dashboard/other-runs.ts";
import { holdsFindings } from "../../reproduce/hunt/feedback/findings.ts";
import { findConfined } from "../../stored/confined-path.ts";
import { HUNT_FILES } from "../../stored/hunt-files.ts";
import { CARRY_OVER_FILE, DASHBOARD_FILE } from "../../stored/reports-folder.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { SUITE_HISTORY_FILE, type SuiteHistoryReader } from "../../stored/suite-history.ts";
import { JOURNAL_FILE } from "./journal.ts";

/**
 * Writes the list, with one path per line. It names itself, so that a job whose suite does not start still saves what
 * it restored. Throws system errors.
 */
export function writeCarryOver(reportsDir: string, readHistory: SuiteHistoryReader): void {
  const isFile = (path: string): boolean => findConfined(reportsDir, path, "file") !== null;
  const names = readdirSync(reportsDir);
  const journals = names.map((name) => join(name, JOURNAL_FILE));
  const findings = names.filter(
    (name) => name.endsWith(".json") && isFile(name) && holdsFindings(join(reportsDir, name)),
  );
  const pages = pagesIn(reportsDir, new Set(readHistory(reportsDir).suiteRuns.map(({ night }) => night)));
  const paths = [SUITE_HISTORY_FILE, ...journals, ...findings, ...pages].filter(isFile);
  // The names may come from a restored folder. None may become two lines, or start like an option of tar.
  const lines = [CARRY_OVER_FILE, ...paths.sort()]
    .filter((path) => !/[\p{Cc}\\]/u.test(path))
    .map((path) => `./${path}\n`);
  replaceFile(join(reportsDir, CARRY_OVER_FILE), lines.join(""));
}

function pagesIn(reportsDir: string, suiteRuns: ReadonlySet<string>): readonly string[] {
  const ofSuites = [...suiteRuns]
    .flatMap((night) => pagesOf(reportsDir, { night }))
    .map((file) => relative(reportsDir, file));
  const { runs, hunts, pages } = findOtherRuns(reportsDir, suiteRuns);
  const ofHunts = hunts.flatMap((hunt) => Object.values(HUNT_FILES).map((file) => join(hunt, file)));
  return [DASHBOARD_FILE, ...ofSuites, ...ofHunts, ...pages, ...runs.map((run) => join(run, RUN_FILES.report))];
}
