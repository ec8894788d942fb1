/** The charts of the pair report, each with both runs on shared axes. */
import type { TopLevelSpec } from "vega-lite";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import type { SeriesPoint } from "../../model/samples.ts";
import {
  type Chart,
  completeBuckets,
  faultSpans,
  HOVER_TARGETS,
  latencyAxis,
  QUANTILE,
  slowerThan,
  ZOOM,
} from "../chart-parts.ts";
import { distributionChart } from "../distributions.ts";
import type { Pair, PairedRun } from "./runs.ts";

const WIDTH = 400;
const HEIGHT = 180;

/** For each operation class: latency and throughput over time, and the latency distribution. */
export function pairCharts(pair: Pair): readonly Chart[] {
  const runs = pair.filter(({ samples }) => samples.windows.length > 0).map(aligned);
  return OPERATION_CLASSES.filter((name) =>
    runs.some(({ points }) => points.some((point) => point.class === name)),
  ).flatMap((name) => [latency(name, runs), throughput(name, runs), ...distribution(name, runs)]);
}

/** A run with times relative to the start of its measured load, so that the phases of both runs line up. */
interface AlignedRun {
  readonly run: string;
  readonly points: readonly (SeriesPoint & { readonly at: number })[];
  readonly faults: readonly { readonly fault: string; readonly start: number; readonly end: number }[];
  readonly seconds: number;
  readonly perSecond: number;
  readonly samples: PairedRun["samples"];
}

function aligned({ letter, samples, events }: PairedRun): AlignedRun {
  const startNs = samples.windows[0]?.startNs ?? 0;
  const endNs = samples.windows.at(-1)?.endNs ?? 0;
  return {
    run: letter,
    points: completeBuckets(samples).map((point) => ({ ...point, at: (point.atNs - startNs) / 1e9 })),
    faults: faultSpans(events, endNs).map(({ fault, start, end }) => ({
      fault,
      start: start - startNs / 1e9,
      end: end - startNs / 1e9,
    })),
    seconds: (endNs - startNs) / 1e9,
    perSecond: 1e9 / samples.bucketNs,
    samples,
  };
}

const RUN = { field: "run", type: "nominal", scale: { domain: ["A", "B"], range: ["var(--run-a)", "var(--run-b)"] } };
const LEGEND = { title: null, orient: "top", symbolType: "stroke", symbolOpacity: 1 };
const TOOLTIP = [{ field: "run" }, { field: "at", title: "time (s)", format: ".2f" }];
const LINE = { type: "line", strokeWidth: 1.6, clip: true };

function overTime(
  runs: readonly AlignedRun[],
  y: object,
  values: readonly object[],
  encoding: object,
  tooltip: readonly object[],
): TopLevelSpec {
  const time = (field: string): object => ({
    field,
    type: "quantitative",
    title: "seconds of measured load",
    scale: { domain: [0, Math.max(...runs.map(({ seconds }) => seconds))], nice: false },
    axis: { tickCount: 6 },
  });
  const spec = {
    width: WIDTH,
    height: HEIGHT,
    layer: [
      {
        data: { values: runs.flatMap(({ run, faults }) => faults.map((fault) => ({ run, ...fault }))) },
        mark: { type: "rect", opacity: 0.1, clip: true },
        encoding: {
          x: time("start"),
          x2: { field: "end" },
          color: { ...RUN, legend: LEGEND },
          tooltip: [{ field: "run" }, { field: "fault" }],
        },
      },
      {
        data: { values },
        encoding: { x: time("at"), y, color: { ...RUN, legend: LEGEND } },
        layer: [
          { params: ZOOM, mark: LINE, encoding: { ...encoding, tooltip } },
          { mark: HOVER_TARGETS, encoding: { tooltip } },
        ],
      },
    ],
  };
  // Vega-Lite's types cannot check a specification that is assembled from parts.
  return spec as unknown as TopLevelSpec;
}

function pointsOf(name: OperationClass, { points }: AlignedRun): AlignedRun["points"] {
  return points.filter((point) => point.class === name);
}

function latency(name: OperationClass, runs: readonly AlignedRun[]): Chart {
  const values = runs.flatMap((run) =>
    pointsOf(name, run).flatMap(({ at, p50Ns, p99Ns }) =>
      Object.entries({ p50: p50Ns, p99: p99Ns }).flatMap(([quantile, ns]) =>
        ns === null ? [] : [{ run: run.run, at, quantile, ms: ns / 1e6 }],
      ),
    ),
  );
  return {
    id: `latency-${name}`,
    title: `${OPERATIONS[name].label}: latency`,
    caption: "Measured from each request's scheduled start. Shaded bands are faults.",
    spec: overTime(runs, latencyAxis(values), values, { strokeDash: { ...QUANTILE, legend: LEGEND } }, [
      ...TOOLTIP,
      { field: "quantile" },
      { field: "ms", title: "ms", format: ",.2f" },
    ]),
  };
}

function throughput(name: OperationClass, runs: readonly AlignedRun[]): Chart {
  const values = runs.flatMap((run) =>
    pointsOf(name, run).map(({ at, ok }) => ({ run: run.run, at, rate: ok * run.perSecond })),
  );
  // Vega draws no labels on an axis from 0 to 0.
  const scale = values.some(({ rate }) => rate > 0) ? {} : { scale: { domain: [0, 1] } };
  const y = {
    field: "rate",
    type: "quantitative",
    title: "successful requests/s",
    axis: { format: ",.0f", tickCount: 5 },
    ...scale,
  };
  return {
    id: `throughput-${name}`,
    title: `${OPERATIONS[name].label}: throughput`,
    caption: "Successful requests per second.",
    spec: overTime(runs, y, values, {}, [...TOOLTIP, { field: "rate", title: "ok/s", format: ",.0f" }]),
  };
}

/**
 * The latency distribution chart of one class. It covers only the time before the faults, since later latencies depend
 * on when the faults hit.
 */
function distribution(name: OperationClass, runs: readonly AlignedRun[]): readonly Chart[] {
  const values = runs.flatMap(({ run, samples }) =>
    samples.distributions
      .filter((one) => one.window === "before" && one.class === name)
      .flatMap((one) => slowerThan(one).map((point) => ({ run, ...point }))),
  );
  if (values.length === 0) return [];
  return [
    distributionChart({
      id: `distribution-${name}`,
      title: `${OPERATIONS[name].label}: latency distribution before the faults`,
      width: WIDTH,
      height: HEIGHT,
      values,
      colour: { ...RUN, legend: LEGEND },
      seriesTooltip: { field: "run" },
    }),
  ];
}
