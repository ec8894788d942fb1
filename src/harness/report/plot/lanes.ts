/** Draws labelled bars in lanes. */
import { type Html, html } from "../document/html.ts";
import { box, extent, type Layer, overlaps, WIDTH, xOf } from "./layer.ts";
import type { Lane, LanePlot, LegendKey, PlotSpan } from "./model.ts";
import { packRows, placeLabel } from "./rows.ts";
import { clamp, percent, positionOf, type View, widthOf } from "./scale.ts";

/** The heights in pixels of a line and of its bars. */
const THICK = { line: 19, bar: 16 };
const THIN = { line: 5, bar: 3 };
/** Overlapping spans are stacked. A higher stack than this is drawn thin and without labels. */
const THICK_LINES_MAX = 3;
/** Spans that find no room in this many lines are drawn over the last one. */
const LINES_MAX = 11;
const LANE_PADDING = 3;
/** A bar narrower than this share of the plot has no room even for a clipped label. */
const CLIPPED_MIN = 0.03;
/** If labels that overflow their bars would need more lines than this, they stay within the bars. */
const OVERFLOWING_LINES_MAX = 6;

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

export function laneLayer({ keys, lanes }: LanePlot, view: View, hidden: ReadonlySet<string>): Layer {
  const labels: Html[] = [];
  const bars: Bar[] = [];
  let [height, borders] = [0, ""];
  for (const lane of lanes) {
    const { label, rows } = lane;
    borders += `M0 ${height}H${WIDTH}`;
    height += LANE_PADDING;
    const start = height;
    labels.push(html`<span class="y" style="top:${start + THICK.line / 2}px" title="${label}">${label}</span>`);
    for (const row of rows) {
      const shown = row.filter((span) => overlaps(span, view) && !hidden.has(keys[span.key]?.label ?? ""));
      const { lines, overflows } = stacked(shown, lane, view);
      const size = lines.length > THICK_LINES_MAX && !overflows ? THIN : THICK;
      for (const spans of lines) {
        const top = height + (size.line - size.bar) / 2;
        for (const span of spans) {
          bars.push({ span, lane: label, top, height: size.bar });
          if (overflows)
            labels.push(
              html`<span class="span" style="${placeLabel(span, view).style};top:${top}px">${span.label}</span>`,
            );
          else if (size === THICK) labels.push(...innerLabel(span, lane, view, top));
          labels.push(...badgeOf(span, keys, view, top));
        }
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

/** The lines of one row. `overflows` says that they leave room for every label, however short its bar. */
function stacked(
  spans: readonly PlotSpan[],
  { longLabels }: Lane,
  view: View,
): { readonly lines: readonly (readonly PlotSpan[])[]; readonly overflows: boolean } {
  if (longLabels === "overflow") {
    const placed = spans.map((span) => placeLabel(span, view));
    const { rows, rest } = packRows(placed, OVERFLOWING_LINES_MAX);
    if (rest.length === 0) return { lines: rows.map((row) => row.map(({ item }) => item)), overflows: true };
  }
  const { rows, rest } = packRows(spans, LINES_MAX);
  return { lines: rows.map((row, i) => (i === LINES_MAX - 1 ? [...row, ...rest] : row)), overflows: false };
}

/** The label within a span's bar; none if the bar has no room for it. */
function innerLabel(span: PlotSpan, { longLabels }: Lane, view: View, top: number): readonly Html[] {
  const needed = longLabels === "clip" ? CLIPPED_MIN : widthOf(view, span.label);
  if (xOf(view, span.to) - xOf(view, span.from) < needed * WIDTH) return [];
  const kind = span.badge === undefined ? "span" : "span badged";
  return [html`<span class="${kind}" style="${extent(view, span)};top:${top}px">${span.label}</span>`];
}

function badgeOf({ badge, from, key }: PlotSpan, keys: readonly LegendKey[], view: View, top: number): readonly Html[] {
  const style = `left:${percent(clamp(positionOf(view, from)))};top:${top}px;background:${keys[key]?.colour ?? ""}`;
  return badge === undefined ? [] : [html`<b class="number" style="${style}">${badge}</b>`];
}
