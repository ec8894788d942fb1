/**
 * The table of measures: what the last part of a metric's name means. Thresholds, reports, exports, trends and the
 * reference read it, and each row needs a case in the calibration test.
 */

/** The units of slopes, each with the unit of the quantity that changes. */
export const SLOPE_UNITS = { "bytes-per-hour": "bytes", "count-per-hour": "count", "ns-per-hour": "ns" } as const;
export type SlopeUnit = keyof typeof SLOPE_UNITS;

/** The unit of a measure. A `share` is a fraction from 0 to 1. Only a slope can be negative. */
export type Unit = "ns" | "share" | "per-second" | "bytes" | "count" | SlopeUnit;

export function isSlopeUnit(unit: string): unit is SlopeUnit {
  return Object.hasOwn(SLOPE_UNITS, unit);
}

/** What a measure is taken of. `class` stands for each operation class, and `watch` includes `watch-lag`. */
export type MeasureSubject =
  | "request"
  | "class"
  | "get-serializable"
  | "watch"
  | "member"
  | "cluster"
  | "application"
  | "harness";

export interface Measure {
  /** The heading of a column or a chart. */
  readonly label: string;
  /** Full sentences of plain text. */
  readonly definition: string;
  readonly unit: Unit;
  readonly better: "lower" | "higher";
  /** How the observations of an interval become one value. A longer interval can only raise a maximum or a sum. */
  readonly aggregation: "rate" | "ratio" | "percentile" | "mean" | "maximum" | "sum" | "slope" | "single value";
  readonly subjects: readonly MeasureSubject[];
  /** The intervals that have the measure. Default: all of them, and the whole run. */
  readonly only?: "open loops" | "phases with reads" | "run" | "comparisons";
  /** Set if it is also measured for the requests to each member and site. */
  readonly byPlace?: true;
  /** The spelling of release 2d1094b. */
  readonly alias?: string;
  /** Raised when a correction changes the values, so that a suite does not compare them with older ones. Default: 1. */
  readonly revision?: number;
}

export type MeasureName =
  | "throughput"
  | "capacity"
  | "errors"
  | "percentile"
  | "mean"
  | "max"
  | "outage"
  | "staleness"
  | "outdated"
  | "age"
  | "cpu"
  | "warm-cpu"
  | "hit-rate"
  | "db-size"
  | "memory"
  | "memory-growth"
  | "open-files-growth"
  | "watchers-growth"
  | "db-size-growth"
  | "latency-growth"
  | "elections"
  | "elections-without-fault"
  | "recovery"
  | "degradation"
  | "failover";

const TIME = { unit: "ns", better: "lower" } as const;
const SHARE = { unit: "share", better: "lower", aggregation: "ratio" } as const;
const OF_REQUESTS = { subjects: ["request", "class"], byPlace: true } as const;
const OF_SERIALIZABLE_READS = { subjects: ["get-serializable"], byPlace: true } as const;
const LATENCY = { ...TIME, subjects: ["request", "class", "watch"], byPlace: true } as const;
const GROWTH = { better: "lower", aggregation: "slope", subjects: ["member"], only: "run" } as const;
const TERMS = { unit: "count", better: "lower", aggregation: "sum", subjects: ["cluster"] } as const;

/** The row `percentile` stands for `p50`, `p99.9` and every other percentile. */
export const MEASURES: Readonly<Record<MeasureName, Measure>> = {
  throughput: {
    ...OF_REQUESTS,
    label: "throughput",
    definition: "The requests that completed successfully in the interval, per second, whenever they were scheduled.",
    unit: "per-second",
    better: "higher",
    aggregation: "rate",
    alias: "rate",
    revision: 2,
  },
  capacity: {
    label: "capacity",
    definition:
      "The successful requests per second of 60 concurrent clients with the phase's mix, while both builds share the host. More clients may reach more.",
    unit: "per-second",
    better: "higher",
    aggregation: "rate",
    subjects: ["request"],
    only: "comparisons",
  },
  errors: {
    ...OF_REQUESTS,
    ...SHARE,
    label: "error rate",
    definition: "The share of requests that failed, timed out, or were dropped because the store held up earlier ones.",
    alias: "unanswered",
  },
  percentile: {
    ...LATENCY,
    label: "latency",
    definition: "Latency of successful requests from their scheduled start.",
    aggregation: "percentile",
  },
  mean: { ...LATENCY, label: "mean", definition: "The mean latency of successful requests.", aggregation: "mean" },
  max: {
    ...LATENCY,
    label: "max",
    definition: "The latency of the slowest successful request.",
    aggregation: "maximum",
    alias: "longest",
  },
  outage: {
    ...OF_REQUESTS,
    ...TIME,
    label: "outage",
    definition:
      "The longest time in which none of the subject's requests succeeded. A success through any member ends it, unless the subject names a member or a site. It counts in full in every interval that it overlaps. Phases without such requests do not count.",
    aggregation: "maximum",
    only: "open loops",
  },
  staleness: {
    ...OF_SERIALIZABLE_READS,
    ...TIME,
    label: "revision staleness",
    definition:
      "The longest time for which a newer revision of the store had been acknowledged when a read started. The key that was read need not have changed.",
    aggregation: "maximum",
  },
  outdated: {
    ...OF_SERIALIZABLE_READS,
    ...SHARE,
    label: "outdated values",
    definition:
      "The share of successful reads that missed a write to their own key that was acknowledged before they started.",
  },
  age: {
    ...OF_SERIALIZABLE_READS,
    ...TIME,
    label: "max value age",
    definition: "The longest time for which a value had been outdated when a read that returned it started.",
    aggregation: "maximum",
  },
  cpu: {
    ...TIME,
    label: "CPU/request",
    definition:
      "The CPU time of all members in the whole interval, including any warming up, per successful request. It is not measured across a restart.",
    aggregation: "ratio",
    subjects: ["request"],
  },
  "warm-cpu": {
    ...TIME,
    label: "warm CPU/request",
    definition:
      "The CPU time of all members per successful request, without the first 30 s of the load or after a member's start. At least 4 s of the interval must remain.",
    aggregation: "ratio",
    subjects: ["request"],
  },
  "hit-rate": {
    ...SHARE,
    label: "hit rate",
    definition:
      "The share of successful reads that found their key. A range counts by the share of its keys that existed.",
    better: "higher",
    subjects: ["request"],
    only: "phases with reads",
  },
  "db-size": {
    label: "store size",
    definition: "The largest database file that any member reported, which includes old revisions and free pages.",
    unit: "bytes",
    better: "lower",
    aggregation: "maximum",
    subjects: ["member"],
  },
  memory: {
    label: "memory",
    definition: "The largest resident set of any member, sampled at both ends of the interval and every second.",
    unit: "bytes",
    better: "lower",
    aggregation: "maximum",
    subjects: ["member"],
  },
  "memory-growth": {
    ...GROWTH,
    label: "memory growth",
    definition:
      "The rise per hour of the resident set of the member in which it is steepest, or of faultline itself. It is fitted between restarts, after a warm-up.",
    unit: "bytes-per-hour",
    subjects: ["member", "harness"],
  },
  "open-files-growth": {
    ...GROWTH,
    label: "growth of open files",
    definition: "The steepest rise per hour of any member's open file descriptors, which include its sockets.",
    unit: "count-per-hour",
  },
  "watchers-growth": {
    ...GROWTH,
    label: "growth of watchers",
    definition: "The steepest rise per hour of the number of watchers that any member reported.",
    unit: "count-per-hour",
  },
  "db-size-growth": {
    ...GROWTH,
    label: "database growth",
    definition:
      "The steepest rise per hour of the bytes in use in any member's database, at the lowest point of each compaction cycle. Without compactions, every reading counts.",
    unit: "bytes-per-hour",
  },
  "latency-growth": {
    ...GROWTH,
    label: "latency growth",
    definition: "The steepest rise per hour of the median latency of the requests to any one member.",
    unit: "ns-per-hour",
  },
  elections: {
    ...TERMS,
    label: "elections",
    definition: "The Raft terms that began on any member in the interval, whether or not they got a leader.",
    revision: 2,
  },
  "elections-without-fault": {
    ...TERMS,
    label: "elections without a fault",
    definition: "The Raft terms that began neither during a fault nor in the ten election timeouts after it.",
    only: "run",
    revision: 2,
  },
  recovery: {
    ...TIME,
    label: "recovery",
    definition:
      "The time from the last heal until every shape of request succeeded again through every member, which includes the clients' reconnection.",
    aggregation: "single value",
    subjects: ["request"],
    only: "run",
  },
  degradation: {
    ...TIME,
    label: "degradation",
    definition:
      "The median latency that the faults added for good, or 0 if latency fell again. It needs load before the first fault.",
    aggregation: "single value",
    subjects: ["request"],
    only: "run",
  },
  failover: {
    ...TIME,
    label: "failover",
    definition:
      "The longest time that an application took to get a new holder of its lock or leadership. A lock that was idle between two holds had no failover.",
    revision: 2,
    aggregation: "maximum",
    subjects: ["application"],
    only: "run",
  },
};
