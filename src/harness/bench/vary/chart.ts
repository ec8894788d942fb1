/** The chart of one metric of `run --vary`, as a Vega-Lite specification. */

import type { TopLevelSpec } from "vega-lite";
import { clip, formatMetric } from "../../model/format.ts";
import { isSlopeUnit, type MetricUnit, SLOPE_UNITS } from "../../model/metric.ts";
import type { Chart } from "../../report/document/chart.ts";
import type { MetricSummary } from "./metrics.ts";

/** Not a variable of the page, because the chart is also saved alone. It suits light and dark backgrounds. */
const COLOUR = "#3987e5";
/** With each label above its row, the chart fits a phone. */
const [WIDTH, ROW_HEIGHT, LABEL_MAX] = [330, 40, 36];
/** The interval of a few runs can be many times wider than their range, so the axis ends this far beyond the values. */
const HEADROOM = 1.3;

export interface MetricChart extends Chart {
  readonly spec: Extract<TopLevelSpec, { readonly layer: unknown }>;
}

/** A row for each combination: its runs as dots, their mean as a tick, its interval as a bar. Limits are dashed. */
export function metricSpec(
  { unit, estimates }: MetricSummary,
  names: readonly string[],
  limits: readonly number[],
): MetricChart["spec"] {
  const shown = [0, ...estimates.flatMap(({ values }) => values), ...limits];
  const start = HEADROOM * Math.min(...shown);
  const end = HEADROOM * Math.max(...shown);
  const [size, title] = axisUnit(unit, Math.max(-start, end));
  const format = (value: number): string => formatMetric({ value, unit });
  const labels = names.map((name) => clip(name, LABEL_MAX));
  const point = (row: number, value: number, text: string) => ({ y: labels[row], x: value / size, text });
  const runs = estimates.flatMap(({ values }, i) => values.map((value) => point(i, value, format(value))));
  const means = estimates.flatMap(({ mean }, i) => (mean === null ? [] : point(i, mean, `mean ${format(mean)}`)));
  const intervals = estimates.flatMap(({ interval }, i) => {
    if (interval === null) return [];
    return {
      ...point(i, Math.max(start, interval[0]), interval.map(format).join(" to ")),
      x2: Math.min(end, interval[1]) / size,
    };
  });
  const lines = limits.map((limit) => ({ x: limit / size, text: `limit ${format(limit)}` }));
  const y = {
    field: "y",
    type: "nominal",
    title: null,
    scale: { domain: labels },
    axis: { labelLimit: 0, ticks: false, labelAlign: "left", labelPadding: -4, labelOffset: -14, maxExtent: 0 },
  } as const;
  return {
    width: WIDTH,
    height: ROW_HEIGHT * names.length,
    encoding: {
      x: {
        field: "x",
        type: "quantitative",
        title,
        scale: { domain: [start / size, start === end ? 1 : end / size], nice: false },
        axis: { tickCount: 5, ...(unit === "count" && { tickMinStep: 1 }) },
      },
      description: { field: "text" },
    },
    layer: [
      { data: { values: lines }, mark: { type: "rule", color: "currentColor", opacity: 0.6, strokeDash: [3, 3] } },
      {
        data: { values: lines },
        mark: { type: "text", y: "height", dx: 3, dy: -6, align: "left" },
        encoding: { text: { field: "text" } },
      },
      {
        data: { values: intervals },
        mark: { type: "rule", color: COLOUR, opacity: 0.3, strokeWidth: 12 },
        encoding: { y, x2: { field: "x2" } },
      },
      { data: { values: runs }, mark: { type: "circle", color: COLOUR, size: 45 }, encoding: { y } },
      {
        data: { values: means },
        mark: { type: "tick", color: "currentColor", opacity: 1, thickness: 2, size: 16 },
        encoding: { y },
      },
    ],
  };
}

/** The size and the name of the unit for an axis that ends at `end`. */
function axisUnit(unit: MetricUnit, end: number): readonly [number, string] {
  if (unit === "ns") return end >= 2e9 ? [1e9, "s"] : end >= 2e6 ? [1e6, "ms"] : [1e3, "µs"];
  if (isSlopeUnit(unit)) {
    const [size, name] = unit === "count-per-hour" ? [1, "change"] : axisUnit(SLOPE_UNITS[unit], end);
    return [size, `${name} per hour`];
  }
  if (unit === "share") return [0.01, "%"];
  if (unit === "bytes") return [1e6, "MB"];
  return [1, unit === "per-second" ? "per second" : "per run"];
}
