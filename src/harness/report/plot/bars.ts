/** Draws a plot of stacked bars. */
import { html } from "../document/html.ts";
import { box, type Layer, overlaps, verticalAxis, yOf } from "./layer.ts";
import type { BarPlot, LegendKey } from "./model.ts";
import { fittedScale, type Scale, valueText } from "./scale.ts";

const HEIGHT = 110;

/** The keys that have a bar. */
export function drawnBars({ keys, columns }: BarPlot): readonly LegendKey[] {
  return keys.filter((_, i) => columns.some(({ values }) => (values[i] ?? 0) > 0));
}

export function barLayer({ keys, columns, unit }: BarPlot, view: Scale, hidden: ReadonlySet<string>): Layer {
  const stacks = columns
    .filter((column) => overlaps(column, view))
    .map(({ from, to, values }) => {
      let total = 0;
      const parts = keys.flatMap((key, i) => {
        const value = hidden.has(key.label) ? 0 : (values[i] ?? 0);
        total += value;
        return value > 0 ? [{ key, value, top: total }] : [];
      });
      return { from, to, parts, total };
    })
    .filter(({ total }) => total > 0);
  const scale = fittedScale(
    stacks.map(({ total }) => total),
    false,
  );
  const axis = verticalAxis(scale, unit, HEIGHT);
  const paths = keys.flatMap((key) => {
    const boxes = stacks.flatMap((stack) =>
      stack.parts
        .filter((part) => part.key === key)
        .map(({ value, top }) => {
          // A single error among thousands must stay visible.
          const height = Math.max(1.5, (HEIGHT * value) / scale.to);
          return box(view, stack, yOf(scale, HEIGHT, top - value) - height, height);
        }),
    );
    return boxes.length === 0 ? [] : [html`<path fill="${key.colour}" d="${boxes.join("")}"/>`];
  });
  return {
    height: HEIGHT,
    shapes: [...axis.shapes, ...paths],
    labels: axis.labels,
    stops: () =>
      stacks.map(({ from, to, parts }) => ({
        from,
        to,
        lines: parts.map(({ key, value }) => ({ key, text: key.label, value: valueText(unit, value) })),
      })),
  };
}
