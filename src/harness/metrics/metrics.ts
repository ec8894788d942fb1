/** Turns a run's samples into a flat list of metrics named WHAT.WHERE.MEASURE. */
import {
  aliasName,
  DEGRADATION_METRIC,
  failoverMetric,
  type Metric,
  RECOVERY_METRIC,
  UNPROVOKED_METRIC,
  WHOLE_RUN,
} from "../model/metric.ts";
import type {
  IntervalSummary,
  LatencySummary,
  NamedIntervalSummary,
  RequestSummary,
  Samples,
} from "../model/samples.ts";
import type { Verdict } from "../model/verdict.ts";
import { latenciesOf } from "./percentiles.ts";

/** The part of a verdict that metrics are computed from. */
export type Staleness = Pick<Verdict, "staleness" | "stretchStaleness">;

/**
 * Every metric of a run under its standard name, each followed by a copy under its older spelling if it has one
 * (`aliasOf`). Metrics that were not measured or have too few samples are omitted. Latencies cover successful requests.
 */
export function metricsOf(samples: Samples, verdict: Staleness): readonly Metric[] {
  const { stretches: intervals = [], total } = samples;
  return [
    ...intervals.flatMap((interval) => intervalMetrics(interval, interval.name)),
    ...(total === undefined ? outagesOfRun(intervals) : intervalMetrics(total, WHOLE_RUN)),
    ...(samples.recoveryNs === undefined ? [] : [time(RECOVERY_METRIC, samples.recoveryNs, 1)]),
    ...(samples.degradationNs === undefined ? [] : [time(DEGRADATION_METRIC, samples.degradationNs, 1)]),
    ...counted(UNPROVOKED_METRIC, samples.electionsWithoutFault),
    ...(samples.failovers ?? []).map(({ app, count, maxNs }) => time(failoverMetric(app), maxNs, count)),
    ...stalenessOf(verdict),
  ].flatMap((metric) => {
    const alias = aliasName(metric.name);
    return alias === null ? [metric] : [metric, { ...metric, name: alias, aliasOf: metric.name }];
  });
}

function intervalMetrics(interval: IntervalSummary, where: string): Metric[] {
  const { classes, requests, watchDelivery, watchLag, serverCpuMicrosPerOperation: cpuMicros, memory } = interval;
  const ok = classes.reduce((sum, one) => sum + one.ok, 0);
  const metrics = [
    ...classes.flatMap((one) => requestMetrics(one, `${one.class}.${where}`)),
    ...Object.entries(interval.outagesNs).map(([one, ns]) =>
      time(`${one}.${where}.outage`, ns, countOf(interval, one)),
    ),
    ...latencies(watchDelivery, `watch.${where}`),
  ];
  if (watchLag !== undefined) metrics.push(...latencies(watchLag, `watch-lag.${where}`));
  if (requests !== undefined && sentOf(requests) > 0) {
    metrics.push(...requestMetrics(requests, `request.${where}`));
    if (interval.outageNs !== undefined)
      metrics.push(time(`request.${where}.outage`, interval.outageNs, sentOf(requests)));
  }
  if (cpuMicros !== null) metrics.push(time(`request.${where}.cpu`, cpuMicros * 1e3, ok));
  if (memory !== undefined) {
    const { peakBytes: value, readings: samples } = memory;
    metrics.push({ name: `member.${where}.memory`, value, unit: "bytes", samples, better: "lower" });
  }
  return [...metrics, ...counted(`cluster.${where}.elections`, interval.elections)];
}

function requestMetrics(summary: RequestSummary, name: string): Metric[] {
  const { ok, perSecond, latency } = summary;
  const sent = sentOf(summary);
  return [
    { name: `${name}.throughput`, value: perSecond, unit: "per-second", samples: ok, better: "higher" },
    ...latencies(latency, name),
    { name: `${name}.errors`, value: (sent - ok) / sent, unit: "share", samples: sent, better: "lower" },
  ];
}

function latencies(summary: LatencySummary, name: string): Metric[] {
  return [...latenciesOf(summary)].map(([measure, value]) => time(`${name}.${measure}`, value, summary.count));
}

/** The whole run's outage for runs of earlier versions, which stored no total: the longest outage of any interval. */
function outagesOfRun(intervals: readonly NamedIntervalSummary[]): Metric[] {
  const longest = new Map<string, number>();
  for (const { outagesNs } of intervals)
    for (const [name, value] of Object.entries(outagesNs)) longest.set(name, Math.max(value, longest.get(name) ?? 0));
  return [...longest].map(([name, value]) => {
    const count = intervals.reduce((sum, interval) => sum + countOf(interval, name), 0);
    return time(`${name}.${WHOLE_RUN}.outage`, value, count);
  });
}

/** The worst staleness of any member, for each interval and for the whole run. */
function stalenessOf({ staleness, stretchStaleness = [] }: Staleness): Metric[] {
  const rows = [...stretchStaleness, ...staleness.map((row) => ({ ...row, window: WHOLE_RUN }))];
  return [...new Set(rows.map(({ window }) => window))].map((window) => {
    const own = rows.filter((row) => row.window === window);
    const reads = own.reduce((sum, row) => sum + row.reads, 0);
    return time(`get-serializable.${window}.staleness`, Math.max(...own.map(({ worstNs }) => worstNs)), reads);
  });
}

function countOf({ classes }: IntervalSummary, name: string): number {
  const one = classes.find((summary) => summary.class === name);
  return one === undefined ? 0 : sentOf(one);
}

function sentOf({ ok, failed, unknown }: RequestSummary): number {
  return ok + failed + unknown;
}

function counted(name: string, value: number | undefined): Metric[] {
  return value === undefined ? [] : [{ name, value, unit: "count", samples: 1, better: "lower" }];
}

function time(name: string, value: number, samples: number): Metric {
  return { name, value, unit: "ns", samples, better: "lower" };
}
