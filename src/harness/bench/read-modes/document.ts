/** The HTML report of the read-modes benchmark. */

import { formatDuration } from "../../model/format.ts";
import { statusOf } from "../../model/outcome.ts";
import { htmlDocument } from "../../report/document/document.ts";
import { type Html, html } from "../../report/document/html.ts";
import { STYLE } from "../../report/document/style.ts";
import { chartFigure, chartScripts } from "../../report/run/chart-figures.ts";
import { renderChart } from "../../report/document/chart.ts";
import { pageScripts } from "../../report/run/scripts.ts";
import { statusBadge } from "../../report/run/sections.ts";
import { chartOf } from "./chart.ts";
import { conclusionsOf } from "./conclusions.ts";
import type { ReadModesResult, RunOutcome } from "./series.ts";
import { PAIR_LEGEND, type TablePart, tableOf } from "./table.ts";

/**
 * Renders the summary, table, chart and runs as one self-contained file. `linkTo` makes the path of a run's report
 * relative to this report.
 */
export async function readModesReport(
  { outcome, figures, runs, machine, indicativeOnly }: ReadModesResult,
  command: string,
  linkTo: (report: string) => string,
): Promise<string> {
  const scripts = pageScripts();
  const charts = figures.length === 0 ? [] : [await renderChart(chartOf(figures))];
  const body = html`<h1>Serializable versus linearizable reads</h1>
<main>
${outcome.reasons.map(({ kind, summary }) => html`<p>${statusBadge(statusOf(kind))} ${summary}</p>`)}
${conclusionsOf(figures).map((text) => html`<p>${text}</p>`)}
${indicativeOnly === null ? null : html`<p class="warning">Indicative only: ${indicativeOnly}.</p>`}
<p class="soft">A serializable read is served by the member that receives it. A linearizable read first waits for a quorum to confirm the leader.</p>
${tableOf(figures).map(part)}
<p class="soft">Each pair is ${PAIR_LEGEND}. Max reads/s: with 60 concurrent readers, in alternating slices. Latency: from a read's scheduled start, at 450 reads of each mode and 100 puts per second.
CPU: summed over all members. Staleness: how long a newer revision had been acknowledged when the read started. ≥: limited by the load generator.</p>
${charts.map(chartFigure)}
<h2>Runs</h2>
<div class="scroll"><table><thead><tr><th>target</th><th>members</th><th class="text">verdict</th></tr></thead><tbody>
${runs.map((run) => runRow(run, linkTo))}</tbody></table></div>
${
  machine === null
    ? null
    : html`<p class="soft">${machine.cpu}, ${machine.cores} cores, ${machine.filesystem}, fsync p99 ${formatDuration(machine.fsyncP99Ns)}, Node ${machine.node}, faultline ${machine.faultlineVersion}</p>`
}
<p>To repeat this benchmark:</p><pre>${command}</pre>
</main>
${chartScripts(charts, scripts)}`;
  return htmlDocument({ title: "Read modes", policy: scripts.policy, style: STYLE, body });
}

function part({ title, columns, rows }: TablePart): Html {
  return html`<h2>${title}</h2>
<div class="scroll"><table><thead><tr>${columns.map((column) => html`<th>${column}</th>`)}</tr></thead><tbody>
${rows.map(
  (row) => html`<tr>${row.map((cell) => html`<td>${cell}</td>`)}</tr>
`,
)}</tbody></table></div>`;
}

function runRow({ target, members, said, report }: RunOutcome, linkTo: (report: string) => string): Html {
  const text = report === null ? html`${said}` : html`<a href="${linkTo(report)}">${said}</a>`;
  return html`<tr><td>${target}</td><td>${members}</td><td class="text">${text}</td></tr>
`;
}
