/** Names every number of a run: WHAT.WHERE.MEASURE. */
import { aliasName, type Metric, WHOLE_RUN } from "../model/metric.ts";
import type {
  IntervalSummary,
  LatencySummary,
  NamedIntervalSummary,
  RequestSummary,
  Samples,
} from "../model/samples.ts";
import type { Verdict } from "../model/verdict.ts";
import { latenciesOf } from "./percentiles.ts";

/** All that metrics take from a verdict. */
export type Staleness = Pick<Verdict, "staleness" | "stretchStaleness">;

/**
 * Every metric of a run under its standard name, each followed by a copy under its older spelling if it has one
 * (`aliasOf`). What was not measured, or has too few samples, is absent. Latencies are of successful requests.
 */
export function figuresOf(samples: Samples, verdict: Staleness): readonly Metric[] {
  const { stretches = [], total } = samples;
  return [
    ...stretches.flatMap((stretch) => ofInterval(stretch, stretch.name)),
    ...(total === undefined ? outagesOfRun(stretches) : ofInterval(total, WHOLE_RUN)),
    ...stalenessOf(verdict),
  ].flatMap((figure) => {
    const alias = aliasName(figure.name);
    return alias === null ? [figure] : [figure, { ...figure, name: alias, aliasOf: figure.name }];
  });
}

function ofInterval(interval: IntervalSummary, where: string): Metric[] {
  const { classes, requests, watchDelivery, watchLag, serverCpuMicrosPerOperation: cpuMicros, memory } = interval;
  const ok = classes.reduce((sum, one) => sum + one.ok, 0);
  const figures = [
    ...classes.flatMap((one) => ofRequests(one, `${one.class}.${where}`)),
    ...Object.entries(interval.outagesNs).map(([one, ns]) =>
      time(`${one}.${where}.outage`, ns, countOf(interval, one)),
    ),
    ...latencies(watchDelivery, `watch.${where}`),
  ];
  if (watchLag !== undefined) figures.push(...latencies(watchLag, `watch-lag.${where}`));
  if (requests !== undefined && sentOf(requests) > 0) {
    figures.push(...ofRequests(requests, `request.${where}`));
    if (interval.outageNs !== undefined)
      figures.push(time(`request.${where}.outage`, interval.outageNs, sentOf(requests)));
  }
  if (cpuMicros !== null) figures.push(time(`request.${where}.cpu`, cpuMicros * 1e3, ok));
  if (memory !== undefined) {
    const { peakBytes: value, readings: samples } = memory;
    figures.push({ name: `member.${where}.memory`, value, unit: "bytes", samples, better: "lower" });
  }
  return figures;
}

function ofRequests(summary: RequestSummary, name: string): Metric[] {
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

/** For runs of earlier versions, which have no total: the longest outage of any stretch. */
function outagesOfRun(stretches: readonly NamedIntervalSummary[]): Metric[] {
  const longest = new Map<string, number>();
  for (const { outagesNs } of stretches)
    for (const [name, value] of Object.entries(outagesNs)) longest.set(name, Math.max(value, longest.get(name) ?? 0));
  return [...longest].map(([name, value]) => {
    const count = stretches.reduce((sum, stretch) => sum + countOf(stretch, name), 0);
    return time(`${name}.${WHOLE_RUN}.outage`, value, count);
  });
}

/** The worst of each time, over all members. */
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

function time(name: string, value: number, samples: number): Metric {
  return { name, value, unit: "ns", samples, better: "lower" };
}
