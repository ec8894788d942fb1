import { statusOf } from "../../model/outcome.ts";
import { chartFigure, chartScripts } from "../../report/chart-figures.ts";
import { wholePage } from "../../report/document.ts";
import { formatDuration } from "../../report/format.ts";
import { type Html, html } from "../../report/html.ts";
import { renderChart } from "../../report/render.ts";
import { pageScripts } from "../../report/scripts.ts";
import { statusBadge } from "../../report/sections.ts";
import { STYLE } from "../../report/style.ts";
import { chartOf } from "./chart.ts";
import { answers } from "./conclusions.ts";
import type { RunOutcome, SeriesResult } from "./series.ts";
import { PAIRS, type TablePart, tableOf } from "./table.ts";

/** One file that needs no network: the answer, the table, the chart and the runs behind them. `linkTo` makes a report's path one from the page. */
export async function pageOf(
  { outcome, figures, runs, machine, indicativeOnly }: SeriesResult,
  command: string,
  linkTo: (report: string) => string,
): Promise<string> {
  const scripts = pageScripts();
  const charts = figures.length === 0 ? [] : [await renderChart(chartOf(figures))];
  const body = html`<h1>Serializable against linearizable reads</h1>
<main>
${outcome.reasons.map(({ kind, summary }) => html`<p>${statusBadge(statusOf(kind))} ${summary}</p>`)}
${answers(figures).map((text) => html`<p>${text}</p>`)}
${indicativeOnly === null ? null : html`<p class="warning">Indicative only: ${indicativeOnly}.</p>`}
<p class="soft">A serializable read is answered by the member that is asked, a linearizable one after a quorum has confirmed who leads.</p>
${tableOf(figures).map(part)}
<p class="soft">Each pair is ${PAIRS}. The most: 60 readers at once. Latency: from when a read was due, at 450 reads a second of each mode beside 100 puts.
CPU is that of all members. Stale: how long a newer revision had been acknowledged when the read was called. ≥: the load driver had no time for more.</p>
${charts.map(chartFigure)}
<h2>Runs</h2>
<div class="scroll"><table><thead><tr><th>store</th><th>members</th><th class="text">verdict</th></tr></thead><tbody>
${runs.map((run) => runRow(run, linkTo))}</tbody></table></div>
${
  machine === null
    ? null
    : html`<p class="soft">${machine.cpu}, ${machine.cores} cores, ${machine.filesystem}, fsync p99 ${formatDuration(machine.fsyncP99Ns)}, Node ${machine.node}, faultline ${machine.faultlineVersion}</p>`
}
<p>To measure again:</p><pre>${command}</pre>
</main>
${chartScripts(charts, scripts)}`;
  return wholePage({ title: "Read modes", policy: scripts.policy, style: STYLE, body });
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
