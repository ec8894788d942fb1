/** Embeds rendered charts in a report: their `<figure>` elements and the scripts that make them interactive. */
import { embeddedJson, type Html, html, raw } from "../document/html.ts";
import type { RenderedChart } from "../document/chart.ts";
import type { PageScripts } from "./scripts.ts";

export function chartFigure({ chart, svg }: RenderedChart): Html {
  return html`<figure id="${chart.id}"><h3>${chart.title}</h3><figcaption>${chart.caption}</figcaption>
<div class="chart" data-chart="${chart.id}">${raw(svg)}</div></figure>
`;
}

/** The chart specifications and the loader script, for the end of the page's body. */
export function chartScripts(charts: readonly RenderedChart[], scripts: PageScripts): Html {
  return html`${charts.map(
    ({ chart, spec }) => html`<script type="application/json" id="spec-${chart.id}">${embeddedJson(spec)}</script>
`,
  )}<script type="application/json" id="packed-scripts">${embeddedJson(scripts.packed)}</script>
<script>${raw(scripts.loader)}</script>`;
}
