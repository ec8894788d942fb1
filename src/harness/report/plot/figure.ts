/** Embeds plots in a page as static HTML, with the data from which the page's script redraws them. */
import { type Html, html } from "../document/html.ts";
import { drawPlot, keysOf, viewOf } from "./draw.ts";
import type { Axis, LegendKey, Plot, PlotData } from "./model.ts";
import { rangeText, widthOf } from "./scale.ts";
import { packed } from "./script.ts";

/** How much narrower a compact plot is. Until the script has measured it, its labels are arranged for that width. */
const COMPACT_RATIO = 3.5;

interface GroupOptions {
  /** Places the plots side by side if there is room, and omits the zoom buttons. */
  readonly compact?: boolean;
}

/**
 * The plots over one axis, under buttons that zoom it. Empty plots are left out, and the result is null if all are. The
 * page must come from `reportPage`, which adds the style and the script.
 */
export function plotGroup(axis: Axis, plots: readonly Plot[], { compact = false }: GroupOptions = {}): Html | null {
  const data: PlotData = { axis: sorted(axis), plots: plots.filter((plot) => keysOf(plot).length > 0) };
  if (data.plots.length === 0 || !(axis.to > axis.from)) return null;
  return html`<div class="plots${compact ? " compact" : ""}" data-plots="${packed(data)}">
${compact ? null : zoomBar(axis)}${data.plots.map((plot) => figure(plot, data.axis, compact))}</div>`;
}

function sorted(axis: Axis): Axis {
  const { bands = [], marks = [] } = axis;
  return { ...axis, bands: bands.toSorted((a, b) => a.from - b.from), marks: marks.toSorted((a, b) => a.at - b.at) };
}

function zoomBar(axis: Axis): Html {
  const button = (action: string, text: string, name: string): Html =>
    html`<button type="button" data-action="${action}" aria-label="${name}" title="${name}">${text}</button>`;
  return html`<div class="zoom">${[
    button("in", "+", "Zoom in"),
    button("out", "−", "Zoom out"),
    button("left", "←", "Pan left"),
    button("right", "→", "Pan right"),
    button("reset", "Reset", "Reset the zoom"),
    ...(axis.epochMs === undefined ? [] : [button("clock", "UTC", "Show wall-clock time, as in the logs")]),
  ]}<output>${rangeText(axis.unit, viewOf(axis))}</output><span>Drag to zoom. Keys: + − ← → 0</span></div>
`;
}

function swatchOf(key: LegendKey, plot: Plot): "halo" | "interval" | "dot" | "dashed" | null {
  if (plot.kind === "lines" && key === plot.halos) return "halo";
  if (plot.kind === "lines" && key === plot.intervals) return "interval";
  if (key.isDot) return "dot";
  return key.dashed ? "dashed" : null;
}

function figure(plot: Plot, axis: Axis, isCompact: boolean): Html {
  const scale = viewOf(axis);
  const view = isCompact ? { ...scale, measure: (text: string) => COMPACT_RATIO * widthOf(scale, text) } : scale;
  const keys = keysOf(plot).map((key) => {
    const kind = swatchOf(key, plot);
    return html`<li><span><i${kind === null ? null : html` class="${kind}"`} style="color:${key.colour}"></i>${key.label}</span></li>`;
  });
  return html`<figure class="plot of-${plot.kind}" id="${plot.id}"><figcaption><h3>${plot.title}</h3>${plot.caption === undefined ? null : html` ${plot.caption}`}</figcaption>
<ul class="keys">${keys}</ul>
<div class="canvas" role="group" aria-label="${plot.title}">${drawPlot(plot.kind === "lines" ? { ...plot, links: [] } : plot, axis, view)}</div></figure>
`;
}
