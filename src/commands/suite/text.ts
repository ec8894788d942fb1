/** Formats the result of `suite` and `merge` for the terminal, and for the JSON, JUnit and Markdown outputs. */
import { join } from "node:path";
import { SUITE_HISTORY_FILE } from "../../harness/history/suite-history.ts";
import { formatDuration } from "../../harness/model/format.ts";
import { type Evidence, evidenceOf } from "../../harness/model/outcome.ts";
import { DASHBOARD_FILE } from "../../harness/report/dashboard/write.ts";
import { hostNoiseText } from "../../harness/suite/host-probes.ts";
import type { DecidedSuiteRun } from "../../harness/suite/outcome.ts";
import { buildsText, markdownOfSuiteRun, metricRows } from "../../harness/suite/outputs.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import type { CommandResult } from "../shared/outputs.ts";
import { formatTable, paint } from "../shared/table.ts";

/** Builds the result that `suite` and `merge` publish. `reportsDir` is the directory that holds the suite history. */
export function suiteRunResult(suiteRun: DecidedSuiteRun, reportsDir: string): CommandResult {
  const { suite: name, outcome, headline } = suiteRun;
  return {
    name,
    outcome,
    headline,
    markdown: markdownOfSuiteRun(suiteRun),
    text: terminalText(suiteRun, reportsDir),
    json: suiteRun,
  };
}

function terminalText(suiteRun: DecidedSuiteRun, reportsDir: string): string {
  const { suite, outcome, headline, runs, tookMs } = suiteRun;
  const evidence = evidenceOf(outcome);
  const metrics = metricRows(runs);
  const [builds, noise] = [buildsText(suiteRun), hostNoiseText(suiteRun)];
  return [
    statusLine(outcome, `${suite}, ${formatDuration(tookMs * 1e6)}: ${headline}`),
    ...evidenceLines(evidence).flatMap((line, i) => [line, ...detailLines(evidence[i] as Evidence)]),
    ...(noise === "" ? [] : [`  ${paint("noisy host", "yellow")}: ${noise}`]),
    ...(metrics.length > 1 ? ["", formatTable(metrics), ""] : []),
    ...(builds === "" ? [] : [`builds     ${builds}`]),
    `runs       ${join(reportsDir, suiteRun.night)}`,
    `history    ${join(reportsDir, SUITE_HISTORY_FILE)}`,
    `dashboard  ${join(reportsDir, DASHBOARD_FILE)}`,
  ].join("\n");
}

function detailLines({ kind, details = [] }: Evidence): readonly string[] {
  return kind === "pass" || kind === "known" ? [] : details.map((detail) => `      ${detail}`);
}
