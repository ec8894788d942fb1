/** Draws labelled bars in lanes. */
import { type Html, html } from "../html.ts";
import { box, extent, type Layer, overlaps, WIDTH, xOf } from "./layer.ts";
import type { Key, LanePlot, Span } from "./model.ts";
import { clamp, percent, positionOf, type Scale } from "./scale.ts";

const ROW = 19;
const BAR = 16;
const LANE_PADDING = 3;
/** A bar narrower than this share of the plot has no room for a label. */
const LABELLED_MIN = 0.03;

/** The keys that have a bar. */
export function drawnSpans({ keys, lanes }: LanePlot): readonly Key[] {
  const used = new Set(lanes.flatMap(({ rows }) => rows.flat().map(({ key }) => key)));
  return keys.filter((_, i) => used.has(i));
}

export function laneLayer({ keys, lanes }: LanePlot, view: Scale, hidden: ReadonlySet<string>): Layer {
  const labels: Html[] = [];
  const placed: { readonly span: Span; readonly top: number; readonly lane: string }[] = [];
  let [height, borders] = [0, ""];
  for (const { label, rows } of lanes) {
    borders += `M0 ${height}H${WIDTH}`;
    height += LANE_PADDING;
    labels.push(html`<span class="y" style="top:${height + ROW / 2}px" title="${label}">${label}</span>`);
    for (const row of rows) {
      const spans = row.filter((span) => overlaps(span, view) && !hidden.has(keys[span.key]?.label ?? ""));
      const top = height + (ROW - BAR) / 2;
      for (const span of spans) placed.push({ span, top, lane: label });
      labels.push(...labelsOf(spans, keys, view, top));
      height += ROW;
    }
    height += LANE_PADDING + (rows.length === 0 ? ROW : 0);
  }
  const paths = keys.flatMap(({ colour, dashed }, i) => {
    const boxes = new Set(
      placed.filter(({ span }) => span.key === i).map(({ span, top }) => box(view, span, top, BAR)),
    );
    const data = [...boxes].join("");
    return data === "" ? [] : [html`<path class="spans${dashed ? " dashed" : ""}" color="${colour}" d="${data}"/>`];
  });
  return {
    height,
    shapes: [html`<path class="ruling" d="${borders}"/>`, ...paths],
    labels,
    stops: () =>
      placed.map(({ span: { from, to, key, label, detail }, top, lane }) => ({
        from,
        to,
        y: top + BAR / 2,
        lines: [
          { key: keys[key] as Key, text: `${lane}: ${label}` },
          ...(detail === undefined ? [] : [{ text: detail }]),
        ],
      })),
  };
}

/** The badges of a row, and the labels of its bars that are wide enough and not under the previous label. */
function labelsOf(spans: readonly Span[], keys: readonly Key[], view: Scale, top: number): readonly Html[] {
  let free = 0;
  return spans.flatMap((span) => {
    const [left, right] = [xOf(view, span.from), xOf(view, span.to)];
    const labels: Html[] = [];
    if (left >= free && right - left >= LABELLED_MIN * WIDTH) {
      const kind = span.badge === undefined ? "span" : "span badged";
      labels.push(html`<span class="${kind}" style="${extent(view, span)};top:${top}px">${span.label}</span>`);
      free = right;
    }
    if (span.badge !== undefined) {
      const place = `left:${percent(clamp(positionOf(view, span.from)))};top:${top}px`;
      labels.push(
        html`<b class="number" style="${place};background:${keys[span.key]?.colour ?? ""}">${span.badge}</b>`,
      );
    }
    return labels;
  });
}
