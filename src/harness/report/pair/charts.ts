/** The charts of the pair report, each with both runs on shared axes. */
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import type { BucketSummary, TimeBucket } from "../../model/samples.ts";
import { type Html, html } from "../document/html.ts";
import { keysOf } from "../plot/draw.ts";
import { plotGroup } from "../plot/figure.ts";
import type { Axis, LegendKey, Plot, PlotSeries } from "../plot/model.ts";
import { slowerThan } from "../run/chart-parts.ts";
import { byCompletion, seriesOf } from "../run/request-plots.ts";
import { faultBands } from "../run/time-axis.ts";
import type { PairedRun, RunPair } from "./runs.ts";

const LEAD_PLOTS_MAX = 3;

/** A line for each run. `arrange` changes the buckets first. */
type Lines = (
  measure: (summary: BucketSummary, seconds: number) => number | null,
  arrange?: typeof byCompletion,
) => readonly PlotSeries[];

function keyOf({ letter }: PairedRun): LegendKey {
  return { label: letter, colour: `var(--run-${letter.toLowerCase()})` };
}

/**
 * Each operation class's latency and throughput in the open loop, or in the closed loop if neither run has an open one.
 * `lead` has the first latencies once more, for the head. Both are null if neither run measured anything.
 */
export function timeCharts(pair: RunPair): Record<"lead" | "all", Html | null> {
  const loop = pair.some(({ timeline }) => timeline.buckets.some((one) => one.loop === "open")) ? "open" : "closed";
  // Times are relative to the start of each run's load, so that the phases of both line up.
  const runs = pair.map((run) => {
    const own = run.timeline.buckets.filter((bucket) => bucket.loop === loop);
    const originNs = own[0]?.startNs ?? 0;
    const buckets = own.map((one) => ({ ...one, startNs: one.startNs - originNs, endNs: one.endNs - originNs }));
    const bands = faultBands(run.events, run.samples.durationNs).map(({ from, to, label }) => ({
      from: from - originNs,
      to: to - originNs,
      label: `${run.letter}: ${label}`,
    }));
    return { key: keyOf(run), buckets, bands };
  });
  const to = Math.max(...runs.map(({ buckets }) => buckets.at(-1)?.endNs ?? 0));
  const axis: Axis = { id: "time", unit: "time", from: 0, to, bands: runs.flatMap(({ bands }) => bands) };
  const byClass = OPERATION_CLASSES.map((name) => {
    const lines: Lines = (measure, arrange = (all) => all) =>
      runs.flatMap(({ key, buckets }) =>
        seriesOf(arrange(buckets), [{ ...key, summaryIn: ({ classes }: TimeBucket) => classes[name] }], measure),
      );
    return classPlots(name, lines);
  });
  const groups = byClass.flatMap((plots) => plotGroup(axis, plots, { compact: true }) ?? []);
  if (groups.length === 0) return { lead: null, all: null };
  const leading = byClass
    .map(([latency]) => ({ ...latency, id: `lead-${latency.id}` }))
    .filter((plot) => keysOf(plot).length > 0)
    .slice(0, LEAD_PLOTS_MAX);
  const all = html`<p class="soft">From the start of each run's measured ${loop} loop. Latency is plotted at a request's scheduled start, and throughput at its end (at its start for earlier releases). <span class="hint">Drag in a chart to zoom all of them.</span></p>
${groups}`;
  return { lead: plotGroup(axis, leading, { compact: true }), all };
}

function classPlots(name: OperationClass, lines: Lines): readonly [latency: Plot, throughput: Plot] {
  const percentile = (measure: "p50" | "p99"): readonly PlotSeries[] =>
    lines((summary) => summary[`${measure}Ns`]).map((line) => ({
      ...line,
      label: `${line.label} ${measure}`,
      dashed: measure === "p50",
    }));
  const { label } = OPERATIONS[name];
  return [
    {
      id: `latency-${name}`,
      title: `${label}: latency`,
      kind: "lines",
      unit: "ns",
      log: true,
      series: [...percentile("p99"), ...percentile("p50")],
    },
    {
      id: `throughput-${name}`,
      title: `${label}: throughput`,
      kind: "lines",
      unit: "per-second",
      series: lines(({ ok }, seconds) => ok / seconds, byCompletion),
    },
  ];
}

/** Each class's latency distribution. It covers only the time before the faults, which hit each run differently. */
export function distributionCharts(pair: RunPair): Html | null {
  const lines = pair.flatMap((run) =>
    run.samples.distributions
      .filter(({ window }) => window === "before")
      .map((one) => ({
        ...keyOf(run),
        class: one.class,
        points: slowerThan(one),
      })),
  );
  const plots = OPERATION_CLASSES.map(
    (name): Plot => ({
      id: `distribution-${name}`,
      title: OPERATIONS[name].label,
      kind: "lines",
      unit: "share",
      log: true,
      series: lines.filter((line) => line.class === name),
    }),
  );
  const xs = lines.flatMap(({ points }) => points.map(([ns]) => ns));
  const [from, to] = [Math.min(...xs) / 1.2, Math.max(...xs) * 1.2];
  const group = plotGroup({ id: "latency", unit: "ns", log: true, from, to }, plots, { compact: true });
  if (group === null) return null;
  return html`<p class="soft">The share of successful open-loop requests, before any fault, that were slower than each latency.</p>
${group}`;
}
