/** Turns a run's samples into a flat list of metrics named WHAT.WHERE.MEASURE. */
import { assert } from "../../base/assert.ts";
import { groupBy } from "../../base/group-by.ts";
import { sum } from "../../base/sum.ts";
import { growthMetric } from "../model/growth.ts";
import {
  aliasName,
  DEGRADATION_METRIC,
  failoverMetric,
  type Metric,
  measureOf,
  RECOVERY_METRIC,
  splitMetricName,
  UNPROVOKED_METRIC,
  WHOLE_RUN,
} from "../model/metric.ts";
import type {
  IntervalSummary,
  LatencySummary,
  NamedIntervalSummary,
  RequestMeasurements,
  RequestSummary,
  Samples,
} from "../model/samples.ts";
import type { StalenessSummary, Verdict } from "../model/verdict.ts";
import { latenciesOf } from "./percentiles.ts";

const LATE_CAVEAT = "the load generator's scheduling delay may be 10 % or more of it";
const WARMING_CAVEAT = "the members were still warming up";
export const SATURATED_CAVEAT = "a lower bound, because the load generator was saturated";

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
    ...(samples.recoveryNs === undefined ? [] : [metricOf(RECOVERY_METRIC, samples.recoveryNs, 1)]),
    ...(samples.degradationNs === undefined ? [] : [metricOf(DEGRADATION_METRIC, samples.degradationNs, 1)]),
    ...counted(UNPROVOKED_METRIC, samples.electionsWithoutFault),
    ...(samples.failovers ?? []).map(({ app, count, maxNs }) => metricOf(failoverMetric(app), maxNs, count)),
    ...stalenessOf(verdict, samples),
    ...growthMetrics(samples),
  ]
    .map((metric) => (isLimitedByGenerator(metric, samples) ? { ...metric, caveat: SATURATED_CAVEAT } : metric))
    .flatMap((metric) => {
      const alias = aliasName(metric.name);
      return alias === null ? [metric] : [metric, { ...metric, name: alias, aliasOf: metric.name }];
    });
}

/** Whether the metric is a throughput that covers a phase in which the load generator was the bottleneck. */
function isLimitedByGenerator({ name, unit }: Metric, { environment, stretches = [] }: Samples): boolean {
  if (unit !== "per-second") return false;
  const where = splitMetricName(name)?.where;
  const interval = stretches.find((stretch) => stretch.name === where);
  return (environment.saturated ?? []).some(({ phase }) => where === WHOLE_RUN || phase === interval?.phase);
}

function intervalMetrics(interval: IntervalSummary, where: string): Metric[] {
  const { classes, places = [], watchDelivery, watchLag, serverCpuMicrosPerOperation: cpuMicros, memory } = interval;
  const { warmCpu, warmingRatio, reads, dbBytes } = interval;
  const cpuCaveat = warmingRatio === undefined ? {} : { caveat: WARMING_CAVEAT };
  const successes = sum(classes.map(({ ok }) => ok));
  return [
    ...classMetrics(interval, `.${where}`),
    ...latencies(watchDelivery, `watch.${where}`),
    ...(watchLag === undefined ? [] : latencies(watchLag, `watch-lag.${where}`)),
    ...pooledMetrics(interval, `.${where}`),
    ...(cpuMicros === null ? [] : [{ ...metricOf(`request.${where}.cpu`, cpuMicros * 1e3, successes), ...cpuCaveat }]),
    ...(warmCpu === undefined
      ? []
      : [metricOf(`request.${where}.warm-cpu`, warmCpu.microsPerRequest * 1e3, warmCpu.requests)]),
    ...(reads === undefined ? [] : [metricOf(`request.${where}.hit-rate`, reads.hits / reads.count, reads.count)]),
    ...counted(`member.${where}.db-size`, dbBytes),
    ...(memory === undefined ? [] : [metricOf(`member.${where}.memory`, memory.peakBytes, memory.readings)]),
    ...counted(`cluster.${where}.elections`, interval.elections),
    ...places.flatMap((place) => {
      const scope = `@${place.name}.${where}`;
      return [...classMetrics(place, scope), ...pooledMetrics(place, scope)];
    }),
  ];
}

/** The metrics of each operation class. `scope` is the part of their names between the class and the measure. */
function classMetrics(measured: RequestMeasurements, scope: string): Metric[] {
  return [
    ...measured.classes.flatMap((summary) => requestMetrics(summary, `${summary.class}${scope}`)),
    ...Object.entries(measured.outagesNs).map(([name, ns]) =>
      metricOf(`${name}${scope}.outage`, ns, countOf(measured, name)),
    ),
  ];
}

/** The metrics of all operation classes together. */
function pooledMetrics({ requests, outageNs }: RequestMeasurements, scope: string): Metric[] {
  if (requests === undefined || sentOf(requests) === 0) return [];
  return [
    ...requestMetrics(requests, `request${scope}`),
    ...(outageNs === undefined ? [] : [metricOf(`request${scope}.outage`, outageNs, sentOf(requests))]),
  ];
}

function requestMetrics(summary: RequestSummary, name: string): Metric[] {
  const { ok, perSecond, latency } = summary;
  const sent = sentOf(summary);
  return [
    metricOf(`${name}.throughput`, perSecond, ok),
    ...latencies(latency, name),
    metricOf(`${name}.errors`, (sent - ok) / sent, sent),
  ];
}

function latencies(summary: LatencySummary, name: string): Metric[] {
  return [...latenciesOf(summary)].map(([measure, value]) => ({
    ...metricOf(`${name}.${measure}`, value, summary.count),
    ...(summary.indicative?.includes(measure) && { caveat: LATE_CAVEAT }),
  }));
}

/** The whole run's outage for runs of earlier versions, which stored no total: the longest outage of any interval. */
function outagesOfRun(intervals: readonly NamedIntervalSummary[]): Metric[] {
  const longest = new Map<string, number>();
  for (const { outagesNs } of intervals)
    for (const [name, value] of Object.entries(outagesNs)) longest.set(name, Math.max(value, longest.get(name) ?? 0));
  return [...longest].map(([name, value]) => {
    const count = intervals.reduce((sum, interval) => sum + countOf(interval, name), 0);
    return metricOf(`${name}.${WHOLE_RUN}.outage`, value, count);
  });
}

/** The metrics of serializable reads in each interval and in the whole run: of all members, and of each place. */
function stalenessOf({ staleness, stretchStaleness = [] }: Staleness, { total }: Samples): Metric[] {
  const all = [...stretchStaleness, ...staleness.map((row) => ({ ...row, window: WHOLE_RUN }))];
  return [...groupBy(all, ({ window }) => window)].flatMap(([where, rows]) => [
    ...readMetrics(rows, `get-serializable.${where}`),
    ...(total?.places ?? []).flatMap(({ name, members }) => {
      const ofPlace = rows.filter(({ member }) => members.includes(member));
      return readMetrics(ofPlace, `get-serializable@${name}.${where}`);
    }),
  ]);
}

function readMetrics(rows: readonly StalenessSummary<string>[], name: string): Metric[] {
  if (rows.length === 0) return [];
  const reads = sum(rows.map((row) => row.reads));
  const staleness = metricOf(`${name}.staleness`, Math.max(...rows.map(({ worstNs }) => worstNs)), reads);
  if (rows.some(({ outdated }) => outdated === undefined)) return [staleness];
  return [
    staleness,
    metricOf(`${name}.outdated`, sum(rows.map(({ outdated = 0 }) => outdated)) / reads, reads),
    metricOf(`${name}.age`, Math.max(...rows.map(({ worstAgeNs = 0 }) => worstAgeNs)), reads),
  ];
}

/** The steepest growth of each measure. It is at least as steep as any member's, which gives its interval. */
function growthMetrics({ growth = [] }: Samples): Metric[] {
  return [...groupBy(growth, growthMetric)].map(([name, all]) => {
    const highest = (field: "perHour" | "low" | "high"): number => Math.max(...all.map((fit) => fit[field]));
    const metric = metricOf(name, highest("perHour"), sum(all.map(({ samples }) => samples)));
    return { ...metric, interval: { low: highest("low"), high: highest("high") } };
  });
}

function countOf({ classes }: RequestMeasurements, name: string): number {
  const one = classes.find((summary) => summary.class === name);
  return one === undefined ? 0 : sentOf(one);
}

function sentOf({ ok, failed, unknown }: RequestSummary): number {
  return ok + failed + unknown;
}

function counted(name: string, value: number | undefined): Metric[] {
  return value === undefined ? [] : [metricOf(name, value, 1)];
}

/** A metric with the unit and the direction of its measure. */
export function metricOf(name: string, value: number, samples: number): Metric {
  const measure = measureOf(name);
  assert(measure !== undefined, "every metric has a row in the table of measures", { name });
  return { name, value, unit: measure.unit, samples, better: measure.better };
}
