/** Metrics: the numbers of a run, and the grammar of their names. */
import type { Qualifier } from "./qualifiers.ts";

/** One number of a run, under a stable name: thresholds, comparisons and trends refer to it. */
export interface Metric {
  /**
   * SUBJECT.INTERVAL.MEASURE, such as `put.steady.p99`. The subject is an operation class, `request` (all classes),
   * `watch` (from a put's start to its event), `watch-lag` (from its acknowledgement), a `WorkloadSubject` such as
   * `list`, `member` or `cluster`. The interval is a phase until its first fault, a fault, `after-` a fault
   * (`NamedIntervalSummary.name`), `healthy`, `open-loop` or `run`. Requests to one member, site or side have its name
   * after the subject, as in `put@n3.steady.p99`.
   */
  readonly name: string;
  readonly value: number;
  readonly unit: MetricUnit;
  /** The 95 % confidence interval of a slope. */
  readonly interval?: { readonly low: number; readonly high: number };
  /** How many operations, events or memory readings the value is based on. */
  readonly samples: number;
  readonly better: "lower" | "higher";
  /** Why the value may describe the load generator or the host, not the store. It is shown wherever the value is. */
  readonly qualifiers?: readonly Qualifier[];
  /** `qualifiers` as one text. */
  readonly caveat?: string;
}

/** The units of slopes, each with the unit of the quantity that changes. */
export const SLOPE_UNITS = { "bytes-per-hour": "bytes", "count-per-hour": "count", "ns-per-hour": "ns" } as const;
export type SlopeUnit = keyof typeof SLOPE_UNITS;

/** The unit of a metric. A `share` is a fraction from 0 to 1. Only a slope can be negative. */
export type MetricUnit = "ns" | "share" | "per-second" | "bytes" | "count" | SlopeUnit;

export function isSlopeUnit(unit: string): unit is SlopeUnit {
  return Object.hasOwn(SLOPE_UNITS, unit);
}

/** The middle part of the names of metrics that cover all measured phases, as in `put.run.p99`. */
export const WHOLE_RUN = "run";

/** The middle part of the names of metrics that cover all measured open-loop time, with or without faults. */
export const OPEN_LOOP = "open-loop";

/** The middle part of the names of metrics that cover all measured open-loop time outside faults and their recovery. */
export const HEALTHY = "healthy";

/** The interval in which the API servers of the workload `kubernetes` list again after cancelled watches. */
export const RELIST = "relist";

/** The median latency that the faults added for good, or 0 if latency fell again within the recovery time. */
export const DEGRADATION_METRIC: string = `request.${WHOLE_RUN}.degradation`;

/** The elections that were not during a fault, or in the time to recover from one. */
export const UNPROVOKED_METRIC: string = `cluster.${WHOLE_RUN}.elections-without-fault`;

/** Every run records these percentiles; any other is recorded when a threshold names it. */
export const STANDARD_PERCENTILES: readonly number[] = [50, 90, 95, 99, 99.9];

export interface MetricName {
  readonly what: string;
  /** The member, the site or the side of a fault, if the metric covers only the requests to it. */
  readonly place?: string;
  readonly where: string;
  readonly measure: string;
}

/** Splits a name, keeping the dot of `p99.9` in the measure; null when it has fewer than three parts. */
export function splitMetricName(name: string): MetricName | null {
  const [, what, place, where, measure] = /^([^.@]+)(?:@([^.]+))?\.(.+?)\.(p\d+\.\d+|[^.]+)$/.exec(name) ?? [];
  if (what === undefined || where === undefined || measure === undefined) return null;
  return { what, ...(place === undefined ? {} : { place }), where, measure };
}

/** The inverse of `splitMetricName`. */
export function joinMetricName({ what, place, where, measure }: MetricName): string {
  return `${what}${place === undefined ? "" : `@${place}`}.${where}.${measure}`;
}

/**
 * The percentile that a measure names: 99.9 for `p99.9`. Null unless it is above 0 and below 100, with at most three
 * decimals.
 */
export function percentileOf(measure: string): number | null {
  const percentile = /^p\d{1,2}(\.\d{1,3})?$/.test(measure) ? Number(measure.slice(1)) : 0;
  return percentile > 0 ? percentile : null;
}

/** A name that the user wrote, without needless zeros in its percentile: `put.steady.p99.9` for `put.steady.p99.90`. */
export function standardName(name: string): string {
  const parts = splitMetricName(name);
  const percentile = percentileOf(parts?.measure ?? "");
  return parts === null || percentile === null ? name : joinMetricName({ ...parts, measure: `p${percentile}` });
}
