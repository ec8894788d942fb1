/** Draws a heat map. */

import { formatCount } from "../../model/format.ts";
import { html } from "../document/html.ts";
import { type Layer, overlaps, type Stop, verticalAxis, xOf, yOf } from "./layer.ts";
import type { HeatPlot, LegendKey } from "./model.ts";
import { fittedScale, rangeText, type Scale } from "./scale.ts";

const HEIGHT = 180;
const ERRORS_HEIGHT = 10;
const ERRORS_GAP = 8;

/** A cell gets the last shade whose share it reaches. The steps are wide, so that the tail shows beside the mode. */
const SHADES = [
  { share: 0, opacity: 0.16, label: "under 1 %" },
  { share: 0.01, opacity: 0.34, label: "from 1 %" },
  { share: 0.05, opacity: 0.55, label: "from 5 %" },
  { share: 0.15, opacity: 0.78, label: "from 15 %" },
  { share: 0.3, opacity: 1, label: "from 30 %" },
] as const;

type Column = HeatPlot["columns"][number];

function totalOf({ counts, errors }: Column): number {
  return counts.reduce((sum, count) => sum + count, errors);
}

/** The index of a count's shade; -1 for an empty cell. */
function shadeOf(count: number, total: number): number {
  return count === 0 ? -1 : SHADES.findLastIndex(({ share }) => count >= share * total);
}

/** The shades that occur, and the colour of errors if there are any. */
export function drawnShades({ columns }: HeatPlot): readonly LegendKey[] {
  const used = new Set(columns.flatMap((column) => column.counts.map((count) => shadeOf(count, totalOf(column)))));
  const shades = SHADES.filter((_, i) => used.has(i)).map(({ label, opacity }) => ({
    label,
    colour: `color-mix(in srgb, var(--heat) ${Math.round(100 * opacity)}%, transparent)`,
  }));
  return columns.some(({ errors }) => errors > 0) ? [...shades, { label: "errors", colour: "var(--invalid)" }] : shades;
}

export function heatLayer(plot: HeatPlot, view: Scale): Layer {
  const columns = plot.columns.filter((column) => overlaps(column, view));
  const top = plot.columns.some(({ errors }) => errors > 0) ? ERRORS_HEIGHT + ERRORS_GAP : 0;
  const scale = fittedScale(plot.edges, true);
  const ys = plot.edges.map((edge) => top + Math.round(yOf(scale, HEIGHT, edge)));
  const rows = ys.slice(1).map((y, i) => ({ y, height: (ys[i] as number) - y }));
  const totals = columns.map(totalOf);
  const cells = SHADES.map(() => ({ heat: "", invalid: "" }));
  // Adjacent cells of one shade become one rectangle, which makes the SVG several times smaller.
  const addRow = (y: number, height: number, colour: "heat" | "invalid", countOf: (column: Column) => number): void => {
    const shades = columns.map((column, i) => shadeOf(countOf(column), totals[i] as number));
    let first = 0;
    columns.forEach((column, i) => {
      if (shades[i + 1] === shades[i] && columns[i + 1]?.from === column.to) return;
      const [cell, left] = [cells[shades[i] as number], xOf(view, (columns[first] as Column).from)];
      const width = xOf(view, column.to) - left;
      if (cell !== undefined) cell[colour] += `M${left} ${y}h${width}v${height}h-${width}z`;
      first = i + 1;
    });
  };
  for (const [i, { y, height }] of rows.entries()) addRow(y, height, "heat", ({ counts }) => counts[i] ?? 0);
  addRow(0, ERRORS_HEIGHT, "invalid", ({ errors }) => errors);
  const paths = cells.flatMap((cell, i) =>
    Object.entries(cell)
      .filter(([, data]) => data !== "")
      .map(([colour, data]) => html`<path fill="var(--${colour})" opacity="${SHADES[i]?.opacity ?? 1}" d="${data}"/>`),
  );
  const axis = verticalAxis(scale, plot.unit, HEIGHT, top);
  const errorsLabel = html`<span class="y" style="top:${ERRORS_HEIGHT / 2 - 1}px">errors</span>`;
  return {
    height: top + HEIGHT,
    shapes: [...axis.shapes, ...paths],
    labels: top === 0 ? axis.labels : [errorsLabel, ...axis.labels],
    stops: () => columns.flatMap((column) => stopsOf(plot, column, rows)),
  };
}

function stopsOf(
  { edges, unit }: HeatPlot,
  column: Column,
  rows: readonly { readonly y: number; readonly height: number }[],
): readonly Stop[] {
  const { from, to, counts, errors } = column;
  const stop = (y: number, text: string, count: number): Stop[] =>
    count === 0
      ? []
      : [{ from, to, y, lines: [{ text, value: `${formatCount(count)} of ${formatCount(totalOf(column))}` }] }];
  return [
    ...rows.flatMap(({ y, height }, i) =>
      stop(y + height / 2, rangeText(unit, { from: edges[i] as number, to: edges[i + 1] as number }), counts[i] ?? 0),
    ),
    ...stop(ERRORS_HEIGHT / 2, "errors", errors),
  ];
}
