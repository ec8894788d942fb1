/** The result of `suite` and `merge`, for the terminal and every other output. */
import { join } from "node:path";
import { SUITE_HISTORY_FILE } from "../../harness/history/suite-history.ts";
import { type Evidence, evidenceOf } from "../../harness/model/outcome.ts";
import { INDEX_FILE } from "../../harness/report/dashboard/write.ts";
import { formatDuration } from "../../harness/report/format.ts";
import { machineText } from "../../harness/series/suite/host-probes.ts";
import type { DecidedNight } from "../../harness/series/suite/outcome.ts";
import { buildsText, figureRows, markdownOfNight } from "../../harness/series/suite/outputs.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import type { CommandResult } from "../shared/outputs.ts";
import { formatTable, paint } from "../shared/table.ts";

/** `reportsDir`: where the history is. */
export function nightResult(night: DecidedNight, reportsDir: string): CommandResult {
  const { suite: name, outcome, headline } = night;
  return { name, outcome, headline, markdown: markdownOfNight(night), text: nightText(night, reportsDir), json: night };
}

function nightText(night: DecidedNight, reportsDir: string): string {
  const { suite, outcome, headline, runs, tookMs } = night;
  const evidence = evidenceOf(outcome);
  const figures = figureRows(runs);
  const [builds, machine] = [buildsText(night), machineText(night)];
  return [
    statusLine(outcome, `${suite}, ${formatDuration(tookMs * 1e6)}: ${headline}`),
    ...evidenceLines(evidence).flatMap((line, i) => [line, ...detailLines(evidence[i] as Evidence)]),
    ...(machine === "" ? [] : [`  ${paint("noisy host", "yellow")}: ${machine}`]),
    ...(figures.length > 1 ? ["", formatTable(figures), ""] : []),
    ...(builds === "" ? [] : [`builds     ${builds}`]),
    `runs       ${join(reportsDir, night.night)}`,
    `history    ${join(reportsDir, SUITE_HISTORY_FILE)}`,
    `dashboard  ${join(reportsDir, INDEX_FILE)}`,
  ].join("\n");
}

function detailLines({ kind, details = [] }: Evidence): readonly string[] {
  return kind === "pass" || kind === "known" ? [] : details.map((detail) => `      ${detail}`);
}
