import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../history/suite-history.ts";
import { standardName } from "../../model/metric.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { indexPage } from "./page.ts";

export const INDEX_FILE = "index.html";
/** More than two years of nightly runs; what is older stays in the history. */
const NIGHTS_MAX = 800;

/** Writes index.html beside the history of nights, from that history alone, and returns its path. Throws the system's errors. */
export function writeIndex(reportsDir: string): string {
  const history = readSuiteHistory(reportsDir);
  const nights = history.suiteRuns.slice(-NIGHTS_MAX).map(withStandardNames);
  const reports = nights.flatMap(({ runs }) => runs.flatMap(({ report }) => (report === null ? [] : [report])));
  const links = new Set(reports.filter((report) => existsSync(join(reportsDir, report))));
  const missing = [
    ...(history.unreadableLines.length === 0
      ? []
      : [
          `Lines of ${SUITE_HISTORY_FILE} that are no night, or of a newer faultline: ${history.unreadableLines.join(", ")}.`,
        ]),
    ...(history.suiteRuns.length === nights.length
      ? []
      : [`${history.suiteRuns.length - nights.length} older nights stand in ${SUITE_HISTORY_FILE} only.`]),
  ];
  const path = join(reportsDir, INDEX_FILE);
  writeFileSync(path, indexPage({ folder: reportsDir, nights, missing }, links));
  return path;
}

/** The history has each metric as its suite spelt it, so one that was renamed from an alias would get two charts. */
function withStandardNames(night: SuiteRun): SuiteRun {
  const runs = night.runs.map((run) => {
    const figures = run.figures.map((figure) => ({ ...figure, name: standardName(figure.name) }));
    return { ...run, figures: [...new Map(figures.map((figure) => [figure.name, figure])).values()] };
  });
  return { ...night, runs };
}
