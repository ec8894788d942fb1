/** Finds the latencies that the load generator's own delay may have changed. */
import { comparedKinds, type OperationClass, readClasses } from "../model/operations.ts";
import {
  type IntervalSummary,
  type LatencySummary,
  type RequestMeasurements,
  type Samples,
  workloadEntries,
  workloadSummaries,
} from "../model/samples.ts";
import { TIMER_GRANULARITY_NS } from "./latency-start.ts";
import { latenciesOf } from "./percentiles.ts";

/** The share of a latency from which the delay could hide a regression, or pass for one. */
const LAG_SHARE = 0.1;
const HEADLINE_MEASURES = ["p50", "p99"];

/** Marks each measure that would be considerably lower if all requests counted from their sending. */
export function markRaised(latency: LatencySummary, fromSending: LatencySummary): LatencySummary {
  const undelayedNs = latenciesOf(fromSending);
  return marked(latency, (measure, valueNs) => valueNs - (undelayedNs.get(measure) ?? valueNs) > LAG_SHARE * valueNs);
}

/**
 * Marks each measure of a latency of which the same measure of `startLag` is a considerable share. A generator that
 * sends late also reads responses late, which no timestamp shows.
 */
export function markIndicative(latency: LatencySummary, startLag: LatencySummary): LatencySummary {
  const lagsNs = latenciesOf(startLag);
  return marked(latency, (measure, valueNs) => {
    const lagNs = lagsNs.get(measure) ?? 0;
    return lagNs > TIMER_GRANULARITY_NS && lagNs >= LAG_SHARE * valueNs;
  });
}

/** Adds to the marks that the latency has. */
function marked(latency: LatencySummary, isMarked: (measure: string, valueNs: number) => boolean): LatencySummary {
  const indicative = [...latenciesOf(latency)]
    .filter(([measure, valueNs]) => latency.indicative?.includes(measure) || isMarked(measure, valueNs))
    .map(([measure]) => measure);
  return indicative.length === 0 ? latency : { ...latency, indicative };
}

/**
 * Applies `markIndicative` to each latency of the interval. If the generator `wasSaturated`, responses and events have
 * queued in its sockets for an unknown time, so every measure is marked.
 */
export function withIndicative(
  summary: IntervalSummary,
  startLag: LatencySummary,
  wasSaturated: boolean,
): IntervalSummary {
  const mark = (latency: LatencySummary): LatencySummary =>
    wasSaturated ? marked(latency, () => true) : markIndicative(latency, startLag);
  const markRequests = <Summary extends RequestMeasurements>(unmarked: Summary): Summary => {
    const { classes, requests } = unmarked;
    return {
      ...unmarked,
      classes: classes.map((ofClass) => ({ ...ofClass, latency: mark(ofClass.latency) })),
      ...(requests === undefined ? {} : { requests: { ...requests, latency: mark(requests.latency) } }),
      ...workloadSummaries(
        workloadEntries(unmarked).map(([name, one]) => [name, { ...one, latency: mark(one.latency) }]),
      ),
    };
  };
  // A lag counts from the acknowledgement, so it includes no scheduling delay.
  const markWatches = ({ watchDelivery, watchLag }: Pick<IntervalSummary, "watchDelivery" | "watchLag">) => ({
    watchDelivery: mark(watchDelivery),
    ...(wasSaturated && watchLag && { watchLag: mark(watchLag) }),
  });
  const { places, sides, memberSides, memberWatches } = summary;
  return {
    ...markRequests(summary),
    startLag,
    ...(places === undefined ? {} : { places: places.map(markRequests) }),
    ...(sides && { sides: sides.map((side) => ({ ...markRequests(side), ...markWatches(side) })) }),
    ...(memberSides && { memberSides: memberSides.map(markRequests) }),
    ...(memberWatches && { memberWatches: memberWatches.map((one) => ({ ...one, delivery: mark(one.delivery) })) }),
    ...markWatches(summary),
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
  const compared = comparedKinds(overview.classes.map((one) => one.class)).flatMap(readClasses);
  const reads = overview.classes.filter((one) => compared.includes(one.class));
  return [{ class: null, latency: overview.requests?.latency }, ...reads].flatMap(({ class: of, latency }) => {
    const measures = HEADLINE_MEASURES.filter((measure) => latency?.indicative?.includes(measure));
    return measures.length === 0 ? [] : { of, measures };
  });
}

/** Whether the load generator started requests too late for exact headline latencies. */
export function isIndicativeOnly(samples: Pick<Samples, "startLag" | "overview">): boolean {
  const headlines = indicativeHeadlines(samples);
  return headlines === null ? (samples.startLag.p99Ns ?? 0) > TIMER_GRANULARITY_NS : headlines.length > 0;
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
    const ratio = Math.max(TIMER_GRANULARITY_NS, inA, inB) / Math.max(TIMER_GRANULARITY_NS, Math.min(inA, inB));
    return [{ ratio, percentile, lagsNs: [inA, inB] }];
  });
  return compared.sort((x, y) => y.ratio - x.ratio)[0] ?? null;
}
