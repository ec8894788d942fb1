/** Draws a plot of any kind with its axis, bands and marks. It runs both when a report is written and in the page. */
import { type Html, html } from "../html.ts";
import { barLayer, drawnBars } from "./bars.ts";
import { drawnShades, heatLayer } from "./heat.ts";
import { drawnSpans, laneLayer } from "./lanes.ts";
import { extent, type Layer, overlaps, WIDTH } from "./layer.ts";
import { drawnSeries, lineLayer } from "./lines.ts";
import type { Axis, Key, Mark, Plot, Range } from "./model.ts";
import { clamp, percent, positionOf, type Scale, ticksOf, tickText } from "./scale.ts";

const TICKS_MAX = 10;
const BAND_ROWS_MAX = 3;
/** The share of a plot's width that one character of a label takes on a desktop screen. */
const CHARACTER = 0.007;
/** Of several marks within this share of the width, only the first is labelled. */
const MARK_SPACING = 0.02;

/** The colours that a plot draws, for its legend. A plot without any is empty. */
export function keysOf(plot: Plot): readonly Key[] {
  switch (plot.kind) {
    case "lines":
      return drawnSeries(plot);
    case "bars":
      return drawnBars(plot);
    case "heat":
      return drawnShades(plot);
    case "lanes":
      return drawnSpans(plot);
  }
}

/** The plot's content within `view`, without the keys whose labels are `hidden`. */
export function layerOf(plot: Plot, view: Scale, hidden: ReadonlySet<string> = new Set()): Layer {
  switch (plot.kind) {
    case "lines":
      return lineLayer(plot, view, hidden);
    case "bars":
      return barLayer(plot, view, hidden);
    case "heat":
      return heatLayer(plot, view);
    case "lanes":
      return laneLayer(plot, view, hidden);
  }
}

/** The scale that shows `range` of the axis; by default the range that is shown first. */
export function viewOf(axis: Axis, range: Range = axis.initial ?? axis): Scale {
  return { from: range.from, to: range.to, log: axis.log === true };
}

/** The labels above the plot, its area, and the ticks under it. */
export function drawPlot({ height, shapes, labels }: Layer, axis: Axis, view: Scale): Html {
  const ticks = ticksOf(view, TICKS_MAX).map(
    (value) => html`<span style="left:${percent(positionOf(view, value))}">${tickText(axis.unit, value)}</span>`,
  );
  return html`${annotations(axis, view)}<div class="area" style="height:${height}px">${backdrop(axis, view)}
<svg viewBox="0 0 ${WIDTH} ${height}" preserveAspectRatio="none" aria-hidden="true">${shapes}</svg>
${labels}</div><div class="x">${ticks}</div>${axis.title === undefined ? null : html`<div class="x-title">${axis.title}</div>`}`;
}

/** The axis's bands and marks, which fill the height of their parent element. */
export function backdrop({ bands = [], marks = [] }: Pick<Axis, "bands" | "marks">, view: Scale): readonly Html[] {
  const lines = marks
    .filter((mark) => isIn(mark, view))
    .map(({ kind, at }) => html`<i class="${kind}" style="left:${percent(positionOf(view, at))}"></i>`);
  return [
    ...bands
      .filter((band) => overlaps(band, view))
      .map((band) => html`<i class="band" style="${extent(view, band)}"></i>`),
    ...lines,
  ];
}

function isIn({ at }: Mark, { from, to }: Range): boolean {
  return at >= from && at <= to;
}

interface Label {
  readonly position: number;
  readonly label: string;
  readonly target?: string | undefined;
}

/** The labels of the axis's alerts, notes and bands, in rows so that they do not cover each other or the data. */
export function annotations({ bands = [], marks = [] }: Pick<Axis, "bands" | "marks">, view: Scale): readonly Html[] {
  const rows: Label[][] = [];
  for (const { from, label } of bands.filter((band) => overlaps(band, view))) {
    const position = clamp(positionOf(view, from));
    const free = (row: readonly Label[]): number => endOf(row.at(-1) as Label);
    let row = rows.find((each) => free(each) <= position);
    if (row === undefined && rows.length >= BAND_ROWS_MAX) row = rows.reduce((a, b) => (free(a) <= free(b) ? a : b));
    if (row === undefined) rows.push([{ position, label }]);
    else row.push({ position, label });
  }
  const ofKind = (kind: Mark["kind"]): Label[] => {
    const kept: Label[] = [];
    for (const { at, label, target } of marks.filter((mark) => mark.kind === kind && isIn(mark, view))) {
      const position = positionOf(view, at);
      if (position - (kept.at(-1)?.position ?? -1) >= MARK_SPACING) kept.push({ position, label, target });
    }
    return kept;
  };
  return [
    ...labelRow("of-alerts", ofKind("alert")),
    ...labelRow("of-notes", ofKind("note")),
    ...rows.reverse().flatMap((row) => labelRow("of-bands", row)),
  ];
}

function endOf({ position, label }: Label): number {
  return position + (label.length + 2) * CHARACTER;
}

/** Each label reaches up to the next one, where CSS truncates it. The last one moves left if it would not fit. */
function labelRow(kind: string, labels: readonly Label[]): readonly Html[] {
  if (labels.length === 0) return [];
  const lefts = labels.map(({ position, label }, i) => {
    if (i < labels.length - 1) return percent(position);
    const earliest = i === 0 ? 0 : ((labels[i - 1] as Label).position + position) / 2;
    return `clamp(${percent(earliest)},100% - ${label.length + 1}ch,${percent(position)})`;
  });
  const cells = labels.map(({ label, target }, i) => {
    const style = `left:${lefts[i]};right:calc(100% - ${lefts[i + 1] ?? "100%"})`;
    return html`<span style="${style}">${target === undefined ? label : html`<a href="#${target}">${label}</a>`}</span>`;
  });
  return [html`<div class="labels ${kind}">${cells}</div>`];
}
