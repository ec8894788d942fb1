/** The time charts of the clients' requests: by request type, by error and by member. */

import { sum } from "../../../base/sum.ts";
import { reasonText } from "../../checks/steps.ts";
import { formatDuration } from "../../model/format.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../../model/operations.ts";
import {
  type BucketSummary,
  LATENCY_ROWS_PER_DECADE,
  type RequestCounts,
  type TimeBucket,
  type Timeline,
} from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";
import { type LegendKey, type Plot, type PlotSeries, seriesColour } from "../plot/model.ts";

/** One line of a chart, and where to find its requests in a bucket. */
interface ChartLine extends LegendKey {
  readonly summaryIn: (bucket: TimeBucket) => BucketSummary | undefined;
}

const CLASS_SOURCES: readonly ChartLine[] = OPERATION_CLASSES.map(classLine);

function classLine(name: OperationClass): ChartLine {
  return { label: OPERATIONS[name].label, colour: `var(--${name})`, summaryIn: ({ classes }) => classes[name] };
}

/** Throughput, errors and latency by request type. */
export function requestPlots(run: StoredRun): Record<"main" | "closed" | "latency", readonly Plot[]> {
  const { buckets } = run.charted;
  const throughput = (loop: TimeBucket["loop"]): readonly PlotSeries[] =>
    seriesOf(inLoop(byCompletion(buckets), loop), CLASS_SOURCES, ({ ok }, seconds) => ok / seconds);
  const [open, closed] = [throughput("open"), throughput("closed")];
  const requests = run.latenciesIncludeTimeouts ? "requests, including timeouts," : "successful requests";
  const latency = (measure: "p50" | "p99", caption: string): Plot => ({
    id: measure === "p99" ? "latency" : "latency-p50",
    title: `${measure} latency`,
    caption,
    kind: "lines",
    unit: "ns",
    log: true,
    series: seriesOf(buckets, CLASS_SOURCES, (summary) => summary[`${measure}Ns`]),
  });
  // A closed loop can be a hundred times faster, and would flatten the open loop on a shared scale.
  const hasOpenLoop = inLoop(buckets, "open").length > 0;
  const closedLoop: Plot = {
    id: "throughput-closed",
    title: "Closed-loop throughput",
    caption: "Successful requests when each client sends its next request as soon as it has a response.",
    kind: "lines",
    unit: "per-second",
    series: closed,
  };
  const first = buckets.find(({ alternates }) => !alternates) ?? buckets[0];
  const slice =
    first === undefined ? "" : ` about ${formatDuration(Number((first.endNs - first.startNs).toPrecision(2)))}`;
  const main: readonly Plot[] = [
    {
      id: "throughput",
      title: "Throughput",
      caption: `Successful requests in the open loop, ${countedAt(buckets)}.`,
      kind: "lines",
      unit: "per-second",
      series: open,
    },
    ...(hasOpenLoop ? [] : [closedLoop]),
    errorsPlot(run.charted),
    latency("p99", `Of ${requests}, in slices of${slice}.`),
  ];
  const median = latency("p50", "A linearizable read needs a quorum; a serializable one does not.");
  return { main, closed: hasOpenLoop ? [closedLoop] : [], latency: [median, heatMap(buckets)] };
}

/** A chart for each subject of a threshold on errors, with the share of its requests that did not succeed. */
export function errorRatePlots({ buckets }: Timeline): readonly Plot[] {
  const total: ChartLine = {
    label: "all requests",
    colour: "var(--soft)",
    summaryIn: ({ classes }) => {
      const totalOf = (field: keyof RequestCounts): number => sum(Object.values(classes).map((one) => one[field]));
      return { ok: totalOf("ok"), errors: totalOf("errors"), p50Ns: null, p99Ns: null };
    },
  };
  const lines = [["request", total] as const, ...OPERATION_CLASSES.map((name) => [name, classLine(name)] as const)];
  return lines.map(([subject, line]) => ({
    id: `error-rate-${subject}`,
    title: "Error rate",
    caption: "Of the requests that were sent, at their scheduled start.",
    kind: "lines",
    unit: "share",
    series: seriesOf(buckets, [line], errorShareOf),
  }));
}

/** Throughput, errors and latency with a line for each member. Empty unless the timeline has several. */
export function memberPlots({ members, buckets }: Timeline): readonly Plot[] {
  if (members.length < 2) return [];
  const sources = members.map((label, i): ChartLine => {
    // A member that a phase never sends to has no line there, while one that stops responding drops to zero.
    const phases = new Set(buckets.filter((bucket) => sentOf(bucket.members[i]) > 0).map(({ phase }) => phase));
    return {
      label,
      colour: memberColour(label, i),
      summaryIn: (one) => (phases.has(one.phase) ? one.members[i] : undefined),
    };
  });
  const loop = buckets.some((bucket) => bucket.loop === "open") ? "open" : "closed";
  const errors = seriesOf(byCompletion(buckets), sources, errorShareOf);
  return [
    {
      id: "member-throughput",
      title: "Throughput by member",
      caption: `Successful requests in the ${loop} loop, ${countedAt(buckets)}. Clients stay on their member, even while it is cut off.`,
      kind: "lines",
      unit: "per-second",
      series: seriesOf(inLoop(byCompletion(buckets), loop), sources, ({ ok }, seconds) => ok / seconds),
    },
    {
      id: "member-errors",
      title: "Error rate by member",
      kind: "lines",
      unit: "share",
      height: 100,
      series: errors.some(({ points }) => points.some(([, share]) => share)) ? errors : [],
    },
    {
      id: "member-latency",
      title: "p99 latency by member",
      caption: "Of all successful requests. A member that serves only serializable reads looks fast.",
      kind: "lines",
      unit: "ns",
      log: true,
      series: seriesOf(buckets, sources, ({ p99Ns }) => p99Ns),
    },
  ];
}

/** Runs of 0.5.0 have only the lag by the time of the put, which falls while a member is cut off. */
export function lagFieldOf(buckets: readonly TimeBucket[]): "behindNs" | "lagP99Ns" {
  const hasAges = buckets.some(({ watch = {} }) => Object.values(watch).some(({ behindNs }) => behindNs !== undefined));
  return hasAges ? "behindNs" : "lagP99Ns";
}

const LAG_CHARTS = {
  behindNs: {
    id: "watch-lag",
    caption: "The age of the oldest acknowledged put that a watcher on each member had not yet received.",
  },
  lagP99Ns: {
    id: "watch-lag-p99",
    caption: "The p99 from a put's acknowledgement until each member's watchers had its event, at the time of the put.",
  },
} as const;

/** The lag, the latency and the rate of watch events, with a line for each member that has watchers. */
export function watchPlots({ buckets }: Timeline): Record<"lag" | "lagP99" | "latency" | "median" | "rate", Plot> {
  const members = Object.keys(buckets[0]?.watch ?? {}).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const sources = members.map(
    (label, i): ChartLine => ({
      label,
      colour: memberColour(label, i),
      summaryIn: ({ watch }) => watch?.[label] && { ...watch[label], errors: 0 },
    }),
  );
  const open = inLoop(buckets, "open");
  const lag = (field: keyof typeof LAG_CHARTS): Plot => {
    const lagSources = sources.map(
      (source): ChartLine => ({
        ...source,
        summaryIn: ({ watch }) => {
          const lagNs = watch?.[source.label]?.[field];
          return lagNs === undefined ? undefined : { ok: 0, errors: 0, p50Ns: null, p99Ns: lagNs };
        },
      }),
    );
    const series = seriesOf(open, lagSources, ({ p99Ns }) => p99Ns);
    // The scale is linear, because an event that overtakes its put's response has a lag of 0.
    return { ...LAG_CHARTS[field], title: "Watch lag", kind: "lines", unit: "ns", height: 120, series };
  };
  const latency = (measure: "p50" | "p99"): Plot => ({
    id: measure === "p99" ? "watch-latency" : "watch-latency-p50",
    title: "Watch delivery",
    caption: `The ${measure} from a put's start until a watcher has its event, by the watcher's member. A put that hangs at one member raises every line.`,
    kind: "lines",
    unit: "ns",
    log: true,
    height: 120,
    series: seriesOf(open, sources, (summary) => summary[`${measure}Ns`]),
  });
  return {
    lag: lag(lagFieldOf(buckets)),
    lagP99: lag("lagP99Ns"),
    latency: latency("p99"),
    median: latency("p50"),
    rate: {
      id: "watch-events",
      title: "Watch events by member",
      caption: "When they arrived. The watchers of a member that is cut off get none, and catch up later.",
      kind: "lines",
      unit: "per-second",
      series: seriesOf(open.length > 0 ? open : buckets, sources, ({ ok }, seconds) => ok / seconds),
    },
  };
}

/**
 * The buckets with the counts of the requests that ended in them. Counted at their scheduled start, the requests that
 * wait for a heal would show a recovery before it.
 */
export function byCompletion(buckets: readonly TimeBucket[]): readonly TimeBucket[] {
  const summaryOf = (counts: RequestCounts): BucketSummary => ({ ...counts, p50Ns: null, p99Ns: null });
  return buckets.map((bucket) => {
    const { classes, members, errors } = bucket.completed ?? bucket;
    const byClass = Object.entries(classes).map(([name, counts]) => [name, summaryOf(counts)]);
    return { ...bucket, classes: Object.fromEntries(byClass), members: members.map(summaryOf), errors };
  });
}

function countedAt([first]: readonly TimeBucket[]): string {
  return first?.completed === undefined
    ? "at their scheduled start, as an earlier release stored them"
    : "when they ended";
}

/** n1 has the first colour in every chart, also when another member got no requests. */
export function memberColour(name: string, index: number): string {
  return seriesColour(/^n[1-9]\d*$/.test(name) ? Number(name.slice(1)) - 1 : index);
}

function sentOf(summary: BucketSummary | undefined): number {
  return summary === undefined ? 0 : summary.ok + summary.errors;
}

function errorShareOf(summary: BucketSummary): number | null {
  return sentOf(summary) === 0 ? null : summary.errors / sentOf(summary);
}

function inLoop(buckets: readonly TimeBucket[], loop: TimeBucket["loop"]): readonly TimeBucket[] {
  return buckets.filter((bucket) => bucket.loop === loop);
}

/** A point in the middle of each bucket, and a break between phases unless they alternate. */
export function seriesOf(
  buckets: readonly TimeBucket[],
  sources: readonly ChartLine[],
  measure: (summary: BucketSummary, seconds: number) => number | null,
): readonly PlotSeries[] {
  return sources
    .filter(({ summaryIn }) => buckets.some((bucket) => summaryIn(bucket) !== undefined))
    .map(({ label, colour, summaryIn }) => ({
      label,
      colour,
      points: buckets.flatMap((bucket, i) => {
        const { startNs, endNs } = bucket;
        const summary = summaryIn(bucket);
        const value = summary === undefined ? null : measure(summary, (endNs - startNs) / 1e9);
        const point = [Math.round((startNs + endNs) / 2e6) * 1e6, value === null ? null : rounded(value)] as const;
        const previous = buckets[i - 1];
        if (bucket.alternates && previous?.alternates) return summary === undefined ? [] : [point];
        const follows = previous === undefined || (previous.endNs === startNs && previous.phase === bucket.phase);
        return follows ? [point] : [[startNs, null] as const, point];
      }),
    }));
}

/** Digits that no chart shows would double the size of its data. */
export function rounded(value: number): number {
  return Number(value.toPrecision(4));
}

function errorsPlot({ reasons, buckets }: Timeline): Plot {
  return {
    id: "errors",
    title: "Errors by reason",
    caption: `Requests that failed or have an unknown outcome, ${countedAt(buckets)}.`,
    kind: "bars",
    unit: "per-second",
    keys: reasons.map((reason, i) => ({ label: reasonText(reason), colour: `var(--error-${i})` })),
    columns: byCompletion(buckets)
      .filter(({ errors }) => errors.some((count) => count > 0))
      .map(({ startNs, endNs, errors }) => ({
        from: startNs,
        to: endNs,
        values: errors.map((count) => rounded((count * 1e9) / (endNs - startNs))),
      })),
  };
}

function heatMap(buckets: readonly TimeBucket[]): Plot {
  const filled = buckets.filter(({ latencies }) => latencies.length > 0);
  const first = Math.min(...filled.map(({ latencyRow }) => latencyRow));
  const end = Math.max(...filled.map(({ latencyRow, latencies }) => latencyRow + latencies.length));
  const rows = Array.from({ length: filled.length === 0 ? 0 : end - first + 1 }, (_, i) => first + i);
  return {
    id: "heat-map",
    title: "Latency heat map",
    caption: "All request types. A cell's shade is its share of the requests at that time.",
    kind: "heat",
    unit: "ns",
    edges: rows.map((row) => rounded(10 ** (row / LATENCY_ROWS_PER_DECADE))),
    columns: (filled.length === 0 ? [] : buckets).map(({ startNs, endNs, latencyRow, latencies, errors }) => ({
      from: startNs,
      to: endNs,
      counts: rows.slice(0, -1).map((row) => latencies[row - latencyRow] ?? 0),
      errors: errors.reduce((a, b) => a + b, 0),
    })),
  };
}
