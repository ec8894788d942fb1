/** Draws labelled bars in lanes. */
import { type Html, html } from "../document/html.ts";
import { box, extent, type Layer, overlaps, WIDTH, xOf } from "./layer.ts";
import type { LanePlot, LegendKey, PlotSpan } from "./model.ts";
import { clamp, percent, positionOf, type Scale } from "./scale.ts";

/** The heights in pixels of a line and of its bars. */
const THICK = { line: 19, bar: 16 };
const THIN = { line: 5, bar: 3 };
/** Overlapping spans are stacked. A higher stack than this is drawn thin and without labels. */
const THICK_LINES_MAX = 3;
/** Spans that find no room in this many lines are drawn over the last one. */
const LINES_MAX = 11;
const LANE_PADDING = 3;
/** A bar narrower than this share of the plot has no room for a label. */
const LABELLED_MIN = 0.03;

/** The keys that have a bar. */
export function drawnSpans({ keys, lanes }: LanePlot): readonly LegendKey[] {
  const used = new Set(lanes.flatMap(({ rows }) => rows.flat().map(({ key }) => key)));
  return keys.filter((_, i) => used.has(i));
}

interface Bar {
  readonly span: PlotSpan;
  readonly lane: string;
  readonly top: number;
  readonly height: number;
}

export function laneLayer({ keys, lanes }: LanePlot, view: Scale, hidden: ReadonlySet<string>): Layer {
  const labels: Html[] = [];
  const bars: Bar[] = [];
  let [height, borders] = [0, ""];
  for (const { label, rows } of lanes) {
    borders += `M0 ${height}H${WIDTH}`;
    height += LANE_PADDING;
    const start = height;
    labels.push(html`<span class="y" style="top:${start + THICK.line / 2}px" title="${label}">${label}</span>`);
    for (const row of rows) {
      const lines = stacked(row.filter((span) => overlaps(span, view) && !hidden.has(keys[span.key]?.label ?? "")));
      const size = lines.length > THICK_LINES_MAX ? THIN : THICK;
      for (const spans of lines) {
        const top = height + (size.line - size.bar) / 2;
        for (const span of spans) bars.push({ span, lane: label, top, height: size.bar });
        labels.push(...spans.flatMap((span) => labelsOf(span, size === THICK, keys, view, top)));
        height += size.line;
      }
    }
    height = Math.max(height, start + THICK.line) + LANE_PADDING;
  }
  const paths = keys.flatMap(({ colour, dashed }, i) => {
    const own = bars.filter(({ span }) => span.key === i);
    const boxes = new Set(own.map((bar) => box(view, bar.span, bar.top, bar.height)));
    const data = [...boxes].join("");
    return data === "" ? [] : [html`<path class="spans${dashed ? " dashed" : ""}" color="${colour}" d="${data}"/>`];
  });
  return {
    height,
    shapes: [html`<path class="ruling" d="${borders}"/>`, ...paths],
    labels,
    stops: () =>
      bars.map(({ span: { from, to, key, label, detail }, top, height, lane }) => ({
        from,
        to,
        y: top + height / 2,
        lines: [
          { key: keys[key] as LegendKey, text: `${lane}: ${label}` },
          ...(detail === undefined ? [] : [{ text: detail }]),
        ],
      })),
  };
}

/** Puts each span in the first line that has room for it. */
function stacked(spans: readonly PlotSpan[]): readonly (readonly PlotSpan[])[] {
  const lines: PlotSpan[][] = [];
  for (const span of spans) {
    const line = lines.find((each) => (each.at(-1) as PlotSpan).to <= span.from) ?? lines[LINES_MAX - 1];
    if (line === undefined) lines.push([span]);
    else line.push(span);
  }
  return lines;
}

/** A span's label if its bar has room for it, and its badge. */
function labelsOf(
  span: PlotSpan,
  isThick: boolean,
  keys: readonly LegendKey[],
  view: Scale,
  top: number,
): readonly Html[] {
  const labels: Html[] = [];
  if (isThick && xOf(view, span.to) - xOf(view, span.from) >= LABELLED_MIN * WIDTH) {
    const kind = span.badge === undefined ? "span" : "span badged";
    labels.push(html`<span class="${kind}" style="${extent(view, span)};top:${top}px">${span.label}</span>`);
  }
  if (span.badge !== undefined) {
    const place = `left:${percent(clamp(positionOf(view, span.from)))};top:${top}px`;
    labels.push(html`<b class="number" style="${place};background:${keys[span.key]?.colour ?? ""}">${span.badge}</b>`);
  }
  return labels;
}
