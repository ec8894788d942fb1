/** The charts of the run report: throughput, latency and errors over time, with faults and leader changes. */
import type { TopLevelSpec } from "vega-lite";
import type { RunEvent } from "../model/events.ts";
import { OPERATIONS } from "../model/operations.ts";
import type { Samples } from "../model/samples.ts";
import {
  type Chart,
  colour,
  completeBuckets,
  type FaultSpan,
  faultSpans,
  HOVER_TARGETS,
  labelsOf,
  latencyAxis,
  QUANTILE,
  ZOOM,
} from "./chart-parts.ts";
import { distributions } from "./distributions.ts";

const TIME_WIDTH = 860;
const TIME_HEIGHT = 190;
/** Approximate width in pixels of one character of a leader's label. */
const LETTER_WIDTH = 6;

/** All charts of a run in display order; none if the run has no measured open-loop phase. */
export function charts(samples: Samples, events: readonly RunEvent[]): readonly Chart[] {
  const first = samples.windows[0];
  const last = samples.windows.at(-1);
  if (first === undefined || last === undefined) return [];
  const span: readonly [number, number] = [first.startNs / 1e9, last.endNs / 1e9];
  const overlay = {
    span,
    labels: labelsOf(samples),
    faults: faultSpans(events, last.endNs),
    leaders: leaderChanges(events, first.startNs, last.endNs),
  };
  return [
    throughput(samples, overlay),
    latency(samples, overlay),
    ...errors(samples, overlay),
    ...distributions(samples),
  ];
}

interface LeaderChange {
  /** The time of the leader change, in seconds since the start of the run. */
  readonly at: number;
  readonly label: string;
  /** As much of the label as fits before the next change: all of it, the member's name, or nothing. */
  readonly shown: string;
}

function leaderChanges(events: readonly RunEvent[], startNs: number, endNs: number): readonly LeaderChange[] {
  const changes = events
    .filter((event) => event.kind === "leader")
    .filter(({ atNs }) => atNs >= startNs && atNs <= endNs);
  return changes.map(({ atNs, member, term }, i) => {
    const label = `${member} leads term ${term}`;
    const space = (((changes[i + 1]?.atNs ?? Number.POSITIVE_INFINITY) - atNs) / (endNs - startNs)) * TIME_WIDTH;
    const shown = [label, member].find((text) => (text.length + 1) * LETTER_WIDTH <= space) ?? "";
    return { at: atNs / 1e9, label, shown };
  });
}

interface Overlay {
  readonly span: readonly [number, number];
  /** Labels of the operation classes in the run. */
  readonly labels: readonly string[];
  readonly faults: readonly FaultSpan[];
  readonly leaders: readonly LeaderChange[];
}

function timeChart(
  overlay: Overlay,
  y: object,
  layers: readonly object[],
  data: readonly object[],
  symbol: "stroke" | "square" = "stroke",
): TopLevelSpec {
  const time = (field: string): object => ({
    field,
    type: "quantitative",
    title: "time since start (s)",
    scale: { domain: overlay.span, nice: false, zero: false },
    axis: { tickCount: 12 },
  });
  const spec = {
    width: TIME_WIDTH,
    height: TIME_HEIGHT,
    layer: [
      {
        data: { values: overlay.faults },
        mark: { type: "rect", color: "var(--fault)", opacity: 0.16, clip: true },
        encoding: {
          x: time("start"),
          x2: { field: "end" },
          tooltip: [
            { field: "fault", title: "fault" },
            { field: "start", title: "from", format: ".2f" },
            { field: "end", title: "to", format: ".2f" },
          ],
        },
      },
      {
        data: { values: overlay.leaders },
        mark: { type: "rule", color: "currentColor", strokeDash: [3, 3], opacity: 0.6, clip: true },
        encoding: { x: time("at"), tooltip: [{ field: "label", title: "leader" }] },
      },
      {
        data: { values: overlay.leaders },
        mark: {
          type: "text",
          align: "left",
          baseline: "top",
          dx: 4,
          y: 2,
          color: "currentColor",
          fontSize: 10,
          clip: true,
        },
        encoding: { x: time("at"), text: { field: "shown" } },
      },
      { data: { values: data }, encoding: { x: time("at"), y, color: colour(symbol, overlay.labels) }, layer: layers },
    ],
  };
  // Vega-Lite's types cannot check a specification that is assembled from parts.
  return spec as unknown as TopLevelSpec;
}

const TIME_TOOLTIP = [
  { field: "class", title: "request" },
  { field: "at", title: "time (s)", format: ".2f" },
];

function throughput(samples: Samples, overlay: Overlay): Chart {
  const perSecond = 1e9 / samples.bucketNs;
  const data = completeBuckets(samples).map((point) => ({
    at: point.atNs / 1e9,
    class: OPERATIONS[point.class].label,
    rate: point.ok * perSecond,
  }));
  const sent = completeBuckets(samples).map(({ ok, failed, unknown }) => (ok + failed + unknown) * perSecond);
  // If nothing succeeded, scale the axis to the request rate: Vega draws no labels on an axis from 0 to 0.
  const scale = data.some(({ rate }) => rate > 0)
    ? {}
    : { scale: { domain: [0, sent.reduce((a, b) => Math.max(a, b), 1)] } };
  const tooltip = [...TIME_TOOLTIP, { field: "rate", title: "ok/s", format: ",.0f" }];
  return {
    id: "throughput",
    title: "Throughput",
    caption:
      "Successful requests per second, by request type and read mode. The load is open-loop: it does not slow down with the store.",
    spec: timeChart(
      overlay,
      { field: "rate", type: "quantitative", title: "successful requests/s", axis: { format: ",.0f" }, ...scale },
      [
        { params: ZOOM, mark: { type: "line", strokeWidth: 1.6, clip: true }, encoding: { tooltip } },
        { mark: HOVER_TARGETS, encoding: { tooltip } },
      ],
      data,
    ),
  };
}

function latency(samples: Samples, overlay: Overlay): Chart {
  const data = completeBuckets(samples).flatMap((point) =>
    (
      [
        ["p50", point.p50Ns],
        ["p99", point.p99Ns],
      ] as const
    ).flatMap(([quantile, ns]) =>
      ns === null ? [] : [{ at: point.atNs / 1e9, class: OPERATIONS[point.class].label, quantile, ms: ns / 1e6 }],
    ),
  );
  const tooltip = [...TIME_TOOLTIP, { field: "quantile" }, { field: "ms", title: "ms", format: ",.2f" }];
  const dash = { ...QUANTILE, legend: { title: null, orient: "top", symbolType: "stroke" } };
  // Releases that stored no total also included requests of unknown outcome in their latencies.
  const requests = samples.total === undefined ? "requests, including timeouts," : "successful requests";
  return {
    id: "latency",
    title: "Latency",
    caption:
      `Latency of ${requests} from their scheduled start, on a log scale. ` +
      "A linearizable read needs a quorum; a serializable one does not.",
    spec: timeChart(
      overlay,
      latencyAxis(data),
      [
        { params: ZOOM, mark: { type: "line", strokeWidth: 1.6, clip: true }, encoding: { strokeDash: dash, tooltip } },
        { mark: HOVER_TARGETS, encoding: { tooltip } },
      ],
      data,
    ),
  };
}

function errors(samples: Samples, overlay: Overlay): readonly Chart[] {
  const perSecond = 1e9 / samples.bucketNs;
  const data = completeBuckets(samples).flatMap((point) =>
    point.failed + point.unknown === 0
      ? []
      : [
          {
            at: point.atNs / 1e9,
            class: OPERATIONS[point.class].label,
            rate: (point.failed + point.unknown) * perSecond,
          },
        ],
  );
  if (data.length === 0) return [];
  const tooltip = [...TIME_TOOLTIP, { field: "rate", title: "errors/s", format: ",.0f" }];
  const width = Math.max(1, ((TIME_WIDTH * samples.bucketNs) / 1e9 / (overlay.span[1] - overlay.span[0])) * 0.9);
  return [
    {
      id: "errors",
      title: "Errors",
      caption: "Requests that failed or have an unknown outcome (such as timeouts), plotted at their scheduled start.",
      spec: timeChart(
        overlay,
        { field: "rate", type: "quantitative", title: "errors/s", stack: "zero" },
        [{ params: ZOOM, mark: { type: "bar", width, clip: true }, encoding: { tooltip } }],
        data,
        "square",
      ),
    },
  ];
}
