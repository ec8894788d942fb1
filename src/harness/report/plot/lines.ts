/** Draws a line plot. */
import { partitionPoint } from "../../../base/partition-point.ts";
import { type Html, html } from "../document/html.ts";
import {
  box,
  extent,
  type Layer,
  overlaps,
  type Stop,
  type TooltipLine,
  verticalAxis,
  WIDTH,
  xOf,
  yOf,
} from "./layer.ts";
import type { IntervalSpan, LinePlot, PlotSeries, PointLink, Unit } from "./model.ts";
import { clamp, fittedScale, percent, positionOf, type Scale, valueText } from "./scale.ts";

const HEIGHT = 150;
/** In a line with more points, fractions of a pixel cannot be seen, and would take a fifth of its markup. */
const SMOOTH_POINTS_MAX = 300;

type Points = PlotSeries["points"];

/** The series that have a value to draw. */
export function drawnSeries(plot: LinePlot): readonly PlotSeries[] {
  return plot.series.filter(({ points }) => points.some(([, y]) => isDrawn(plot, y)));
}

function isDrawn({ log }: LinePlot, y: number | null): y is number {
  return y !== null && Number.isFinite(y) && (log !== true || y > 0);
}

export function lineLayer(plot: LinePlot, view: Scale, hidden: ReadonlySet<string>): Layer {
  const { height = HEIGHT, unit, ceiling = Infinity } = plot;
  const series = drawnSeries(plot)
    .filter(({ label }) => !hidden.has(label))
    .map((one) => ({ ...one, points: visible(one.points, view) }));
  const limits = (plot.limits ?? []).filter((limit) => overlaps(limit, view) && isDrawn(plot, limit.value));
  const values = series.flatMap(({ points }) => points.flatMap(([, y]) => (isDrawn(plot, y) ? [y] : [])));
  const scale = fittedScale(
    [...values.map((value) => Math.min(value, ceiling)), ...(plot.covers ?? []), ...limits.map(({ value }) => value)],
    plot.log === true,
    plot.tight,
  );
  const axis = verticalAxis(scale, unit, height);
  const paths = series.flatMap(({ points, colour, dashed, isReference }) => {
    const snap = (top: number): number => (points.length > SMOOTH_POINTS_MAX ? Math.round(top) : top);
    const places = points.map(([x, y]) =>
      isDrawn(plot, y) ? `${Math.round(WIDTH * positionOf(view, x))} ${snap(yOf(scale, height, y))}` : null,
    );
    const line = places.map((place, i) => (place === null ? "" : `${places[i - 1] ? " " : "M"}${place}`)).join("");
    // A point without a neighbour would otherwise be invisible.
    const dots = places.filter((place, i) => place !== null && (plot.dots || !(places[i - 1] || places[i + 1])));
    return [
      html`<path class="curve${dashed ? " dashed" : ""}" stroke="${colour}" d="${line}"/>`,
      ...(dots.length === 0 || isReference
        ? []
        : [html`<path class="dots" stroke="${colour}" d="M${dots.join("h0M")}h0"/>`]),
    ];
  });
  const { halos, intervals } = plot;
  const band = intervals === undefined || hidden.has(intervals.label) ? [] : bandOf(intervals, view, scale, height);
  const haloed = (halos === undefined || hidden.has(halos.label) ? [] : halos.points).filter(
    ([x]) => x >= view.from && x <= view.to,
  );
  const places = haloed.map(([x, y]) => `M${xOf(view, x)} ${yOf(scale, height, y)}h0`).join("");
  const behind = places === "" ? [] : [html`<path class="dots halos" stroke="${halos?.colour ?? ""}" d="${places}"/>`];
  const limitLabels = limits.map((limit) => {
    // A label may be longer than its line, and must then overflow towards the middle of the plot.
    const isEarly = positionOf(view, limit.to) < 0.5;
    return html`<span class="limit${isEarly ? " early" : ""}" style="${extent(view, limit)};top:${yOf(scale, height, limit.value)}px">${limit.label}</span>`;
  });
  const links = (plot.links ?? []).filter(
    ({ series: label, at: [x, y] }) => !hidden.has(label) && x >= view.from && x <= view.to && isDrawn(plot, y),
  );
  return {
    height,
    shapes: [...axis.shapes, ...band, ...behind, ...paths],
    labels: [
      ...axis.labels,
      ...links.map((link) => anchorOf(link, view, scale, height)),
      ...limitLabels,
      ...peakLabels(series, unit, view, scale),
    ],
    stops: () => stopsOf(plot, series, links, view),
  };
}

/** An arrow wherever a line leaves the plot at its top. Only the highest has its value, so that no texts overlap. */
function peakLabels(series: readonly PlotSeries[], unit: Unit, view: Scale, scale: Scale): readonly Html[] {
  const peaks = series.flatMap(({ points, colour }) =>
    points.flatMap(([x, y], i) => {
      if (y === null || !Number.isFinite(y) || y <= scale.to || x < view.from || x > view.to) return [];
      return y > (points[i - 1]?.[1] ?? 0) && y >= (points[i + 1]?.[1] ?? 0) ? [{ x, y, colour }] : [];
    }),
  );
  const [highest] = peaks.toSorted((a, b) => b.y - a.y);
  return peaks.map((peak) => {
    const position = positionOf(view, peak.x);
    const value = peak === highest ? html`<b>${valueText(unit, peak.y)}</b>` : null;
    return html`<span class="peak${position > 0.5 ? " late" : ""}" style="left:${percent(position)};color:${peak.colour}">▲${value}</span>`;
  });
}

/** The keyboard reaches a link through its stop, because a chart has too many for the Tab key. */
function anchorOf({ at: [x, y], href }: PointLink, view: Scale, scale: Scale, height: number): Html {
  return html`<a class="point" href="${href}" tabindex="-1" aria-label="report" style="left:${percent(positionOf(view, x))};top:${yOf(scale, height, y)}px"></a>`;
}

/** An unbounded interval reaches the plot's edge, as a wide one may, so it is paler. */
function bandOf(
  { spans, colour }: NonNullable<LinePlot["intervals"]>,
  view: Scale,
  scale: Scale,
  height: number,
): readonly Html[] {
  const yAt = (value: number): number => yOf(scale, height, clamp(value, scale.from, scale.to));
  const boxOf = (span: IntervalSpan): string => {
    const top = yAt(span.high ?? scale.to);
    return box(view, span, top, yAt(span.low ?? scale.from) - top);
  };
  const kindOf = ({ low, high }: IntervalSpan): string => (low === null || high === null ? "unbounded" : "interval");
  const inView = spans.filter((span) => overlaps(span, view));
  return [...Map.groupBy(inView, kindOf)].map(
    ([kind, same]) => html`<path class="${kind}" fill="${colour}" d="${same.map(boxOf).join("")}"/>`,
  );
}

function intervalAt({ intervals }: LinePlot, x: number): readonly TooltipLine[] {
  const span = intervals?.spans.find(({ from, to }) => from <= x && x <= to);
  return intervals === undefined || span === undefined ? [] : [{ text: intervals.label, value: span.text }];
}

/** The points in view and one more on each side, so that the line reaches the edges. */
function visible(points: Points, { from, to }: Scale): Points {
  const first = partitionPoint(points, ([x]) => x < from);
  return points.slice(Math.max(0, first - 1), partitionPoint(points, ([x]) => x <= to) + 1);
}

/** A stop at every point. Series need not share their x values, so each contributes its nearest point. */
function stopsOf(
  plot: LinePlot,
  series: readonly PlotSeries[],
  links: readonly PointLink[],
  view: Scale,
): readonly Stop[] {
  const xs = new Set(series.flatMap(({ points }) => points.flatMap(([x, y]) => (isDrawn(plot, y) ? [x] : []))));
  return [...xs]
    .filter((x) => x >= view.from && x <= view.to)
    .map((x) => ({
      from: x,
      to: x,
      href: links.find(({ at }) => at[0] === x)?.href,
      lines: [
        ...series.flatMap((key) => {
          const y = nearest(key.points, x, (plot.dots === true || key.isDot === true) && !key.isReference);
          return isDrawn(plot, y) ? [{ key, text: key.label, value: valueText(plot.unit, y) }] : [];
        }),
        ...intervalAt(plot, x),
      ],
    }));
}

function nearest(points: Points, x: number, isExact: boolean): number | null {
  const next = partitionPoint(points, ([at]) => at < x);
  const [before, after] = [points[next - 1], points[next]];
  if (after?.[0] === x) return after[1];
  if (isExact || before === undefined || after === undefined || before[1] === null || after[1] === null) return null;
  return x - before[0] <= after[0] - x ? before[1] : after[1];
}
