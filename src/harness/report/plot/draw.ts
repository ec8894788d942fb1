/** Draws a plot of any kind with its axis, bands and marks. It runs both when a report is written and in the page. */
import { type Html, html } from "../document/html.ts";
import { annotations } from "./annotations.ts";
import { barLayer, drawnBars } from "./bars.ts";
import { drawnShades, heatLayer } from "./heat.ts";
import { drawnSpans, laneLayer } from "./lanes.ts";
import { type Layer, WIDTH } from "./layer.ts";
import { drawnSeries, lineLayer } from "./lines.ts";
import type { Axis, LegendKey, Plot, Range } from "./model.ts";
import {
  DAY_MS,
  longTimeTicks,
  percent,
  positionOf,
  type Scale,
  ticksOf,
  tickText,
  type View,
  wallClockText,
  wallClockTicks,
} from "./scale.ts";

const DAY_NS = DAY_MS * 1e6;
const MINUTE_NS = 60e9;
/** The ticks of a shorter range of dates have seconds. */
const MINUTES_MIN = 3;
const TICKS_MAX = 10;
/** From this many days on, ticks are dates only: a narrow plot hides every other tick, which could be all the dates. */
const DATED_DAYS_MIN = 2;
/** Fewer, because ticks at 1, 2 and 5 are not evenly spaced. */
const LOG_TICKS_MAX = 5;
/** Fewer, because a time of day is longer. */
const WALL_CLOCK_TICKS_MAX = 7;

/** The colours that a plot draws, for its legend. A plot without any is empty. */
export function keysOf(plot: Plot): readonly LegendKey[] {
  switch (plot.kind) {
    case "lines":
      return [
        ...drawnSeries(plot),
        ...(plot.intervals === undefined ? [] : [plot.intervals]),
        ...(plot.halos?.points.length ? [plot.halos] : []),
      ];
    case "bars":
      return drawnBars(plot);
    case "heat":
      return drawnShades(plot);
    case "lanes":
      return drawnSpans(plot);
  }
}

/** The plot's content within `view`, without the keys whose labels are `hidden`. */
export function layerOf(plot: Plot, view: View, hidden: ReadonlySet<string> = new Set()): Layer {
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
export function drawPlot(plot: Plot, axis: Axis, view: View, hidden?: ReadonlySet<string>): Html {
  const { height, shapes, labels } = layerOf(plot, view, hidden);
  const ticks = ticksIn(axis, view).map(
    ([value, text]) => html`<span style="left:${percent(positionOf(view, value))}">${text}</span>`,
  );
  const { above, behind } = annotations(axis, view, plot.kind === "lanes" && plot.explainsAxis === true);
  return html`${above}<div class="area" style="height:${height}px">${behind}
<svg viewBox="0 0 ${WIDTH} ${height}" preserveAspectRatio="none" aria-hidden="true">${shapes}</svg>
${labels}</div><div class="x">${ticks}</div>${axis.title === undefined ? null : html`<div class="x-title">${axis.title}</div>`}`;
}

function ticksIn({ unit, epochMs }: Axis, view: View): readonly (readonly [value: number, text: string])[] {
  if (unit === "date") {
    const days = ticksOf(view, TICKS_MAX).filter(Number.isInteger);
    if (view.to - view.from >= DATED_DAYS_MIN) return days.map((day) => [day, tickText(unit, day)]);
    // Round fractions of a day are not round times of day.
    const range = { from: view.from * DAY_NS, to: view.to * DAY_NS };
    const minutes = (range.to - range.from) / MINUTE_NS;
    if (minutes < MINUTES_MIN)
      return wallClockTicks(range, 0, MINUTES_MIN + 1).map((ns) => [
        ns / DAY_NS,
        wallClockText(0, ns).replace(".000", ""),
      ]);
    // Ticks that are under a minute apart would repeat their labels.
    const ticks = wallClockTicks(range, 0, Math.min(TICKS_MAX, Math.floor(minutes)));
    return ticks.map((ns) => [ns / DAY_NS, tickText(unit, ns / DAY_NS)]);
  }
  if (view.isWallClock !== true || epochMs === undefined) {
    const long = unit === "time" ? longTimeTicks(view, TICKS_MAX) : null;
    return long ?? ticksOf(view, view.log ? LOG_TICKS_MAX : TICKS_MAX).map((value) => [value, tickText(unit, value)]);
  }
  const ticks = wallClockTicks(view, epochMs, WALL_CLOCK_TICKS_MAX);
  return ticks.map((ns) => [ns, wallClockText(epochMs, ns).replace(".000", "")]);
}
