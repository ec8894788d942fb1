/** Latency distribution charts (complementary CDFs). */
import type { TopLevelSpec } from "vega-lite";
import type { Samples, WindowSummary } from "../model/samples.ts";
import { type Chart, colour, HOVER_TARGETS, labelsOf, slowerThan, ZOOM } from "./chart-parts.ts";

const WINDOW_TITLES: Readonly<Record<WindowSummary["name"], string>> = {
  before: "before the fault",
  during: "during the fault",
  after: "after the fault",
};

/** One chart each for before, during and after the faults. */
export function distributions(samples: Samples): readonly Chart[] {
  const edges = samples.distributions.flatMap((one) => one.edgesNs.filter((_, i) => (one.counts[i] ?? 0) > 0));
  if (edges.length === 0) return [];
  const domain = [edges.reduce((a, b) => Math.min(a, b)) / 1e6, (edges.reduce((a, b) => Math.max(a, b)) * 1.1) / 1e6];
  return samples.windows.flatMap((window) => {
    const values = samples.distributions.filter((one) => one.window === window.name).flatMap(slowerThan);
    if (values.length === 0) return [];
    return [
      distributionChart({
        id: `distribution-${window.name}`,
        title: `Latency distribution, ${samples.windows.length === 1 ? "whole phase" : WINDOW_TITLES[window.name]}`,
        width: 330,
        height: 230,
        values,
        domain,
        colour: colour("stroke", labelsOf(samples), 2),
        seriesTooltip: { field: "class", title: "request" },
      }),
    ];
  });
}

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
