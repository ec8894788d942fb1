/** Latency distribution charts (complementary CDFs). */
import type { TopLevelSpec } from "vega-lite";
import { type Chart, HOVER_TARGETS, ZOOM } from "./chart-parts.ts";

interface DistributionChart extends Pick<Chart, "id" | "title"> {
  readonly width: number;
  readonly height: number;
  /** Points from `slowerThan`, each with the field that identifies its line. */
  readonly values: readonly object[];
  /** A fixed latency axis in milliseconds, so that adjacent charts are comparable. */
  readonly domain?: readonly number[];
  readonly colour: object;
  /** The tooltip field that names a line. */
  readonly seriesTooltip: object;
}

/** Plots, for each latency, the fraction of operations that were slower. */
export function distributionChart({ id, title, ...options }: DistributionChart): Chart {
  const { width, height, values, domain, colour: color, seriesTooltip } = options;
  const spec = {
    width,
    height,
    data: { values },
    encoding: {
      x: {
        field: "ms",
        type: "quantitative",
        title: "latency (ms)",
        scale: { type: "log", ...(domain === undefined ? {} : { domain }), nice: false },
        axis: { format: "~g", tickCount: 6 },
      },
      y: {
        field: "share",
        type: "quantitative",
        title: "requests slower than this",
        scale: { type: "log", domain: [0.0001, 1] },
        axis: { format: "~%", values: [0.0001, 0.001, 0.01, 0.1, 0.5, 1] },
      },
      color,
      tooltip: [
        seriesTooltip,
        { field: "ms", title: "slower than (ms)", format: ",.3g" },
        { field: "share", title: "requests", format: ".3%" },
      ],
    },
    layer: [
      { params: ZOOM, mark: { type: "line", interpolate: "step-after", strokeWidth: 1.6, clip: true } },
      { mark: HOVER_TARGETS },
    ],
  };
  const caption = "Percentage of requests slower than each latency. A line crosses 1 % at its p99.";
  return { id, title, caption, spec: spec as unknown as TopLevelSpec };
}
