/** The chart of the read-modes report, as a Vega-Lite specification. */
import type { TopLevelSpec } from "vega-lite";
import type { Chart } from "../../report/document/chart.ts";
import type { ModeMetrics } from "./metrics.ts";
import { READ_MODES } from "./options.ts";
import { readTargetText } from "./table.ts";

const PANEL_WIDTH = 132;
const PANEL_HEIGHT = 110;

interface Measure {
  readonly title: string;
  readonly metricOf: (metrics: ModeMetrics) => number | null;
  /** The axis scale. A log scale is for metrics in which the two read modes can differ a hundredfold. */
  readonly scale: "linear" | "log";
}

const MEASURES: readonly Measure[] = [
  { title: "max reads/s", metricOf: ({ mostPerSecond }) => mostPerSecond, scale: "linear" },
  { title: "p50 (ms)", metricOf: ({ p50Ns }) => inMs(p50Ns), scale: "log" },
  { title: "CPU per read (µs)", metricOf: ({ cpuMicros }) => cpuMicros, scale: "log" },
  {
    title: "max staleness (ms)",
    metricOf: ({ mode, staleNs }) => (mode === "linearizable" ? 0 : inMs(staleNs)),
    scale: "linear",
  },
];

/**
 * Charts the metrics without a partition: a row for each metric, and a column for each cluster size and read target.
 */
export function chartOf(metrics: readonly ModeMetrics[]): Chart {
  const healthy = metrics.filter(({ cut }) => !cut);
  const columns = [...new Set(healthy.map(columnOf))];
  const targets = [...new Set(healthy.map(({ target }) => target))];
  const rows = MEASURES.map(({ title, metricOf, scale }, i) => {
    const values = healthy.flatMap((one) => {
      const value = metricOf(one);
      if (value === null) return [];
      return [{ where: columnOf(one), delay: one.delayMs, mode: one.mode, store: one.target, value }];
    });
    const header = i === 0 ? { title: null, labelColor: "currentColor" } : { title: null, labels: false };
    return {
      data: { values },
      facet: { column: { field: "where", type: "nominal", sort: columns, header } },
      spec: {
        width: PANEL_WIDTH,
        height: PANEL_HEIGHT,
        mark: { type: "line", point: { size: 36 }, strokeWidth: 1.6 },
        encoding: {
          x: {
            field: "delay",
            type: "ordinal",
            title: i === MEASURES.length - 1 ? "delay (ms)" : null,
            axis: { labelAngle: 0 },
          },
          y: {
            field: "value",
            type: "quantitative",
            title,
            scale: { type: scale },
            axis: { tickCount: 3, format: ",.3~r" },
          },
          color: {
            field: "mode",
            type: "nominal",
            scale: { domain: READ_MODES, range: READ_MODES.map((mode) => `var(--get-${mode})`) },
            legend: { title: null, orient: "top", symbolType: "stroke" },
          },
          strokeDash: {
            field: "store",
            type: "nominal",
            scale: { domain: targets },
            legend: { title: null, orient: "top", symbolType: "stroke", symbolStrokeColor: "currentColor" },
          },
          tooltip: [
            { field: "store" },
            { field: "mode" },
            { field: "delay", title: "delay (ms)" },
            { field: "value", title, format: ",.3~r" },
          ],
        },
      },
    };
  });
  return {
    title: "What each read mode costs",
    caption: "Without a partition, by the one-way delay between members. Colours are read modes, dashes are targets.",
    // The cast is needed because Vega-Lite's types cannot follow a specification that is assembled from parts.
    spec: { vconcat: rows, spacing: 8 } as unknown as TopLevelSpec,
  };
}

function columnOf(metrics: ModeMetrics): string {
  return metrics.members === 1 ? "1 member" : `${metrics.members} members, ${readTargetText(metrics)}`;
}

function inMs(ns: number | null): number | null {
  return ns === null ? null : ns / 1e6;
}
