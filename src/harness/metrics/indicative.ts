/** Finds the latencies that the load generator's scheduling delay may have changed. */
import type { OperationClass } from "../model/operations.ts";
import type { IntervalSummary, LatencySummary, RequestMeasurements, Samples } from "../model/samples.ts";
import { latenciesOf } from "./percentiles.ts";

/** Timers tick once a millisecond, so delays up to this occur on any host. */
const LAG_MAX_NS = 2e6;
/** The share of a latency from which the delay could hide a regression, or pass for one. */
const LAG_SHARE = 0.1;
const HEADLINE_MEASURES = ["p50", "p99"];

/** Marks each measure of a latency of which the same measure of `startLag` is a considerable share. */
export function markIndicative(latency: LatencySummary, startLag: LatencySummary): LatencySummary {
  const lagsNs = latenciesOf(startLag);
  const indicative = [...latenciesOf(latency)].flatMap(([measure, valueNs]) => {
    const lagNs = lagsNs.get(measure) ?? 0;
    return lagNs > LAG_MAX_NS && lagNs >= LAG_SHARE * valueNs ? measure : [];
  });
  return indicative.length === 0 ? latency : { ...latency, indicative };
}

/** Applies `markIndicative` to each latency of the interval. */
export function withIndicative(summary: IntervalSummary, startLag: LatencySummary): IntervalSummary {
  const mark = (latency: LatencySummary): LatencySummary => markIndicative(latency, startLag);
  const markRequests = <Summary extends RequestMeasurements>(unmarked: Summary): Summary => {
    const { classes, requests } = unmarked;
    return {
      ...unmarked,
      classes: classes.map((ofClass) => ({ ...ofClass, latency: mark(ofClass.latency) })),
      ...(requests === undefined ? {} : { requests: { ...requests, latency: mark(requests.latency) } }),
    };
  };
  const { places, watchDelivery } = summary;
  return {
    ...markRequests(summary),
    startLag,
    ...(places === undefined ? {} : { places: places.map(markRequests) }),
    watchDelivery: mark(watchDelivery),
  };
}

/**
 * The marked measures among the headline latencies: of all requests (`of` is null), and of each read mode. Null for a
 * run of an earlier version, which has no marks.
 */
export function indicativeHeadlines({
  overview,
}: Pick<Samples, "overview">):
  | readonly { readonly of: OperationClass | null; readonly measures: readonly string[] }[]
  | null {
  if (overview?.startLag === undefined) return null;
  const reads = overview.classes.filter((one) => one.class === "get-linearizable" || one.class === "get-serializable");
  return [{ class: null, latency: overview.requests?.latency }, ...reads].flatMap(({ class: of, latency }) => {
    const measures = HEADLINE_MEASURES.filter((measure) => latency?.indicative?.includes(measure));
    return measures.length === 0 ? [] : { of, measures };
  });
}

/** Whether the load generator started requests too late for exact headline latencies. */
export function isIndicativeOnly(samples: Pick<Samples, "startLag" | "overview">): boolean {
  const headlines = indicativeHeadlines(samples);
  return headlines === null ? (samples.startLag.p99Ns ?? 0) > LAG_MAX_NS : headlines.length > 0;
}

/** How much busier the host was during one run than during another, going by the load generator's scheduling delay. */
interface BusyHost {
  /** At least 1. Delays that are too short to affect latencies count as equal. */
  readonly ratio: number;
  /** The percentile that gives the ratio, and its value in each run. */
  readonly percentile: "p50" | "p99";
  readonly lagsNs: readonly [number, number];
}

/** Compares the percentile that differs most, of those that both runs have. Null if they share none. */
export function busyHost(a: Pick<Samples, "startLag">, b: Pick<Samples, "startLag">): BusyHost | null {
  const compared = (["p99", "p50"] as const).flatMap((percentile): BusyHost[] => {
    const [inA, inB] = [a.startLag[`${percentile}Ns`], b.startLag[`${percentile}Ns`]];
    if (inA === null || inB === null) return [];
    const ratio = Math.max(LAG_MAX_NS, inA, inB) / Math.max(LAG_MAX_NS, Math.min(inA, inB));
    return [{ ratio, percentile, lagsNs: [inA, inB] }];
  });
  return compared.sort((x, y) => y.ratio - x.ratio)[0] ?? null;
}
