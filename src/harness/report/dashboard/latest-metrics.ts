/** The dashboard's section with the metrics of each suite's latest run, beside their baselines. */

import { runSubject } from "../../model/suite-run.ts";
import { type Html, html } from "../document/html.ts";
import { blockHtml } from "../document/page.ts";
import { BRIEF_ROWS, baselineBlocks, baselineRows } from "../text/baselines.ts";
import { metricPhrase } from "../text/metric-change.ts";
import type { TargetNames } from "../text/target-names.ts";
import type { SuiteStanding } from "./regressions.ts";

/** A suite with more metrics shows only those that moved most: its page is large already. */
const LISTED_MAX = 100;

/** Null if no suite tracks a metric. */
export function latestMetrics(standings: readonly SuiteStanding[], names: TargetNames): Html | null {
  const tables = standings.flatMap(({ latest, all }) => {
    const rows = names.shorten(baselineRows(all, (series) => `${metricPhrase(series.metric)} (${runSubject(series)})`));
    if (rows.length === 0) return [];
    const table = (rowsMax: number): readonly Html[] => baselineBlocks(rows, rowsMax, true).map(blockHtml);
    const heading = standings.length === 1 ? null : html`<h3>${latest.suite}</h3>`;
    const hasList = rows.length > BRIEF_ROWS && rows.length <= LISTED_MAX;
    const list = hasList ? html`<details><summary>All metrics</summary>${table(LISTED_MAX)}</details>` : null;
    return html`${heading}${table(BRIEF_ROWS)}${list}`;
  });
  if (tables.length === 0) return null;
  return html`<h2>Latest metrics</h2>
<p class="hint">Each baseline comes from earlier suite runs, and not from the previous build.</p>
${tables}
`;
}
