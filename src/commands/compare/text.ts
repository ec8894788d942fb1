/** What `faultline compare` prints. */

import type { Calibration } from "../../harness/bench/compare/calibration.ts";
import type { Comparison } from "../../harness/bench/compare/comparison.ts";
import { buildTexts, changeCells, mainOthers, namesOf, signed, syncText } from "../../harness/bench/compare/text.ts";
import { formatDuration, formatRate } from "../../harness/model/format.ts";
import { evidenceOf } from "../../harness/model/outcome.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { formatTable } from "../shared/table.ts";

/**
 * Formats a comparison for the terminal: its outcome and cause first, then the evidence, the builds and the metrics.
 */
export function comparisonText(comparison: Comparison, reportPath: string): string {
  const { a, b, judged, pairs, headline, outcome, command, tookMs } = comparison;
  const [names, builds] = [namesOf(comparison), buildTexts(comparison)];
  const rows = [...judged.filter((one) => one.pairs > 0), ...mainOthers(comparison)].map(changeCells);
  // Omit the subject of each piece of evidence, because its summary already names it.
  const evidence = evidenceOf(outcome).map((one) => ({ subject: "", kind: one.kind, summary: one.summary }));
  return [
    statusLine(outcome, headline),
    ...evidenceLines(evidence),
    ...(outcome.reasons[0]?.details ?? []).map((line) => `    ${line}`),
    "",
    ...[a, b].flatMap((build, i) => [`${names[i]}: ${builds[i]}`, `  syncs    ${syncText(build)}`]),
    ...(rows.length === 0 ? [] : ["", formatTable([["", ...names, "change", "interval"], ...rows])]),
    "",
    ...(pairs.length === 0
      ? []
      : [`${pairs.length} pairs at ${formatRate(comparison.ratePerSecond)} in ${formatDuration(tookMs * 1e6)}`]),
    `report   ${reportPath}`,
    `repeat   ${command}`,
  ].join("\n");
}

/** What `--calibrate` prints. */
export function calibrationText({ rounds, spread, planted, smallestLimit, found }: Calibration): string {
  const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
  return [
    `spread            ${percent(spread)}: standard deviation of CPU per request between two runs of one build (${rounds} rounds)`,
    `smallest limit    ${percent(smallestLimit)}: an unchanged build passes this limit in 9 of 10 comparisons of 15 minutes`,
    `10 % more CPU     measured as ${signed(planted)}; ${found.toFixed(0)} of 100 such comparisons detect it at a limit of 5 %`,
  ].join("\n");
}
