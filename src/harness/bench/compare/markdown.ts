/** The Markdown tables that follow a comparison's outcome in its summary. */
import { plain, table } from "../../report/document/markdown.ts";
import type { Change, Comparison } from "./comparison.ts";
import { buildTexts, changeCells, mainOthers, namesOf } from "./text.ts";

/** Lists the builds and the metrics with a limit, then the other metrics in a collapsed section. */
export function markdownOfComparison(comparison: Comparison): string {
  const [names, builds, others] = [namesOf(comparison), buildTexts(comparison), mainOthers(comparison)];
  const tableOf = (changes: readonly Change[]): string =>
    table(["metric", ...names, "change", "interval"], changes.map(changeCells));
  return [
    names.map((name, i) => `- ${plain(`${name}: ${builds[i]}`)}`).join("\n"),
    ...(comparison.judged.length === 0 ? [] : [tableOf(comparison.judged)]),
    ...(others.length === 0
      ? []
      : [`<details><summary>Metrics without a limit</summary>\n\n${tableOf(others)}\n\n</details>`]),
  ].join("\n\n");
}
