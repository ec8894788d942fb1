import type { TopLevelSpec } from "vega-lite";
import type { Chart } from "../../report/chart-parts.ts";
import type { ModeFigures } from "./metrics.ts";
import { READ_MODES } from "./options.ts";
import { askedText } from "./table.ts";

const PANEL_WIDTH = 132;
const PANEL_HEIGHT = 110;

interface Measure {
  readonly title: string;
  readonly figureOf: (figures: ModeFigures) => number | null;
  /** Where one mode takes a hundred times as long as the other. */
  readonly scale: "linear" | "log";
}

const MEASURES: readonly Measure[] = [
  { title: "reads/s at most", figureOf: ({ mostPerSecond }) => mostPerSecond, scale: "linear" },
  { title: "p50 (ms)", figureOf: ({ p50Ns }) => inMs(p50Ns), scale: "log" },
  { title: "CPU a read (µs)", figureOf: ({ cpuMicros }) => cpuMicros, scale: "log" },
  {
    title: "stale by up to (ms)",
    figureOf: ({ mode, staleNs }) => (mode === "linearizable" ? 0 : inMs(staleNs)),
    scale: "linear",
  },
];

/** Every figure of the healthy clusters in one picture: a row for each measure, a column for each cluster and who is asked. */
export function chartOf(figures: readonly ModeFigures[]): Chart {
  const healthy = figures.filter(({ cut }) => !cut);
  const columns = [...new Set(healthy.map(columnOf))];
  const targets = [...new Set(healthy.map(({ target }) => target))];
  const rows = MEASURES.map(({ title, figureOf, scale }, i) => {
    const values = healthy.flatMap((one) => {
      const value = figureOf(one);
      if (value === null) return [];
      return [{ where: columnOf(one), apart: one.delayMs, mode: one.mode, store: one.target, value }];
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
            field: "apart",
            type: "ordinal",
            title: i === MEASURES.length - 1 ? "ms apart" : null,
            axis: { labelAngle: 0 },
          },
          y: {
            field: "value",
            type: "quantitative",
            title,
            scale: { type: scale },
            axis: { tickCount: 3, format: "~s" },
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
            { field: "apart", title: "ms apart" },
            { field: "value", title, format: ",.3~r" },
          ],
        },
      },
    };
  });
  return {
    id: "read-modes",
    title: "What each read mode costs",
    caption:
      "While all members are in contact, by the delay between them, each way. Colours are read modes, dashes are stores.",
    // Built from plain objects: Vega-Lite's own types do not follow a spec that is put together in parts.
    spec: { vconcat: rows, spacing: 8 } as unknown as TopLevelSpec,
  };
}

function columnOf(figures: ModeFigures): string {
  return figures.members === 1 ? "1 member" : `${figures.members} members, ${askedText(figures)}`;
}

function inMs(ns: number | null): number | null {
  return ns === null ? null : ns / 1e6;
}
