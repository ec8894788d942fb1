/** Assembles the pair report, which compares two runs. */
import { CHARTS_HINT, chartFigure, chartScripts } from "../chart-figures.ts";
import { htmlDocument } from "../document.ts";
import { type Html, html } from "../html.ts";
import type { RenderedChart } from "../render.ts";
import type { PageScripts } from "../scripts.ts";
import { indicativeBadge, statusBadge } from "../sections.ts";
import { metricsTable } from "./metrics.ts";
import type { Pair, PairedRun } from "./runs.ts";
import { PAIR_STYLE } from "./style.ts";
import { checksTable, environmentTable, hostOf, thresholdsTable } from "./tables.ts";

/** The pair report as one self-contained page. */
export function pairPage(pair: Pair, charts: readonly RenderedChart[], scripts: PageScripts): string {
  const [a, b] = pair;
  const body = html`<header>
<h1>Two runs side by side</h1>
<div class="runs">${pair.map(runCard)}</div>
${differences(pair).map((text) => html`<p class="warning">${text}</p>`)}
</header>
<main>
${thresholdsTable(pair)}
<h2 id="metrics">Metrics</h2>
${metricsTable(pair)}
<h2 id="charts">Over time</h2>
${charts.length === 0 ? html`<p>Neither run has a measured open-loop phase.</p>` : CHARTS_HINT}
<div class="pair">${charts.map(chartFigure)}</div>
<h2 id="checks">Checks</h2>
${checksTable(pair)}
<h2 id="environment">Environment</h2>
${environmentTable(pair)}
</main>
${chartScripts(charts, scripts)}`;
  const title = `${a.samples.run} and ${b.samples.run}`;
  return htmlDocument({ title, policy: scripts.policy, style: PAIR_STYLE, body });
}

function runCard({ letter, verdict, samples }: PairedRun): Html {
  return html`<article class="run-${letter.toLowerCase()}"><h2>${letter}: ${samples.environment.target}</h2>
<p>${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}${verdict.headline}</p><p class="soft">${samples.run}</p></article>
`;
}

/** Warnings about differences in host or plan, which can change the metrics regardless of the target. */
function differences([a, b]: Pair): readonly string[] {
  const setting = (plan: PairedRun["plan"], name: string): string => JSON.stringify(plan[name] ?? null);
  const parts = [...new Set([...Object.keys(a.plan), ...Object.keys(b.plan)])].filter(
    (name) => !IGNORED_KEYS.has(name) && setting(a.plan, name) !== setting(b.plan, name),
  );
  return [
    ...(hostOf(a) === hostOf(b) ? [] : ["The runs were made on different hosts, so their metrics are not comparable."]),
    ...(parts.length === 0 ? [] : [`The plans differ in: ${parts.join(", ")}.`]),
  ];
}

/** Plan keys that do not affect the metrics, and `target`, which is what is being compared. */
const IGNORED_KEYS: ReadonlySet<string> = new Set([
  "name",
  "description",
  "target",
  "seed",
  "checks",
  "thresholds",
  "logLevel",
]);
