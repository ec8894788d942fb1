import { CHARTS_HINT, chartFigure, chartScripts } from "../chart-figures.ts";
import { wholePage } from "../document.ts";
import { type Html, html } from "../html.ts";
import type { RenderedChart } from "../render.ts";
import type { PageScripts } from "../scripts.ts";
import { indicativeBadge, statusBadge } from "../sections.ts";
import { figuresTable } from "./metrics.ts";
import type { Pair, PairedRun } from "./runs.ts";
import { PAIR_STYLE } from "./style.ts";
import { checksTable, environmentTable, machineOf, thresholdsTable } from "./tables.ts";

/** Two runs side by side as one file that needs no network. */
export function pairPage(pair: Pair, charts: readonly RenderedChart[], scripts: PageScripts): string {
  const [a, b] = pair;
  const body = html`<header>
<h1>Two runs side by side</h1>
<div class="runs">${pair.map(runCard)}</div>
${differences(pair).map((text) => html`<p class="warning">${text}</p>`)}
</header>
<main>
${thresholdsTable(pair)}
<h2 id="figures">Figures</h2>
${figuresTable(pair)}
<h2 id="charts">Over time</h2>
${charts.length === 0 ? html`<p>Neither run has a measured phase at a fixed rate.</p>` : CHARTS_HINT}
<div class="pair">${charts.map(chartFigure)}</div>
<h2 id="checks">Checks</h2>
${checksTable(pair)}
<h2 id="environment">Versions, machine and commands</h2>
${environmentTable(pair)}
</main>
${chartScripts(charts, scripts)}`;
  const title = `${a.samples.run} and ${b.samples.run}`;
  return wholePage({ title, policy: scripts.policy, style: PAIR_STYLE, body });
}

function runCard({ letter, verdict, samples }: PairedRun): Html {
  return html`<article class="run-${letter.toLowerCase()}"><h2>${letter}: ${samples.environment.target}</h2>
<p>${statusBadge(verdict.outcome.status)} ${indicativeBadge(samples)}${verdict.headline}</p><p class="soft">${samples.run}</p></article>
`;
}

/** Why figures may differ that has nothing to do with the stores, a sentence each. */
function differences([a, b]: Pair): readonly string[] {
  const asked = (plan: PairedRun["plan"], name: string): string => JSON.stringify(plan[name] ?? null);
  const parts = [...new Set([...Object.keys(a.plan), ...Object.keys(b.plan)])].filter(
    (name) => !NOT_ASKED.has(name) && asked(a.plan, name) !== asked(b.plan, name),
  );
  return [
    ...(machineOf(a) === machineOf(b)
      ? []
      : ["The runs were made on different machines: their figures cannot be compared."]),
    ...(parts.length === 0 ? [] : [`The plans differ in: ${parts.join(", ")}.`]),
  ];
}

/** Of a plan: what figures do not follow from, and what is compared. */
const NOT_ASKED: ReadonlySet<string> = new Set([
  "name",
  "description",
  "target",
  "seed",
  "checks",
  "thresholds",
  "logLevel",
]);
