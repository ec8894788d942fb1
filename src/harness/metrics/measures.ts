/**
 * The table of measures: what the last part of a metric's name means, which plans have it, and how its value is read
 * from a run's samples. A new measure needs its collector, a row here, and a case in the calibration test.
 */

import { getOrAdd } from "../../base/get-or-add.ts";
import { sum } from "../../base/sum.ts";
import { type CostMetric, splitCostMetric } from "../model/costs.ts";
import { plural } from "../model/format.ts";
import { RISE_BASE_MIN_BYTES } from "../model/growth.ts";
import { percentileOf, STANDARD_PERCENTILES, splitMetricName, WHOLE_RUN } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import { isIdle, type Phase } from "../model/plan.ts";
import { hasRestore } from "../model/restore.ts";
import { APP_MEASURES, type AppMeasureName, needing } from "./app-measures.ts";
import { costMeasureOf } from "./cost-measures.ts";
import { canShowGrowth, GROWTH_NEEDS } from "./growth.ts";
import {
  catchUpText,
  missingEventsText,
  outageText,
  recoveryText,
  unfinishedText,
  unreadMemoryText,
  unscrapedText,
} from "./lower-bounds.ts";
import type { Measure, PlannedScope } from "./measure.ts";
import {
  readCpu,
  readGrowth,
  readLatency,
  readMemoryRise,
  readStaleness,
  readThroughput,
  readUntimedErrors,
  shareOf,
} from "./readings.ts";
import { type Scope, sentOf } from "./scopes.ts";
import { hasWarmTime } from "./warm-up.ts";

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
  | "memory-rise"
  | "open-files-growth"
  | "watchers-growth"
  | "db-size-growth"
  | "latency-growth"
  | "elections"
  | "elections-without-fault"
  | "leader-overlap"
  | "lease-overrun"
  | "lost-leases"
  | "catch-up"
  | "recovery"
  | "degradation"
  | "lost-writes"
  | "lost-revisions"
  | "downtime"
  | "failover"
  | AppMeasureName;

const TIME = { unit: "ns", better: "lower", isTimed: true, isComparable: true } as const;
const SHARE = { unit: "share", better: "lower", aggregation: "ratio" } as const;
const OF_REQUESTS = { subjects: ["request", "class", "workload"], byPlace: true } as const;
const OF_SERIALIZABLE_READS = { subjects: ["get-serializable"], byPlace: true, isComparable: false } as const;
const LATENCY = {
  ...TIME,
  subjects: ["request", "class", "workload", "watch"],
  byPlace: true,
  isLatency: true,
  read: readLatency,
  whyLowerBound: missingEventsText,
} as const;
const GROWTH = {
  better: "lower",
  aggregation: "slope",
  isGrowth: true,
  subjects: ["member"],
  only: "run",
  read: readGrowth,
  isPlanned: ({ phases }: PlannedScope) => phases.some(canShowGrowth),
  // A soak that is shortened for a trial stays valid: its thresholds on growth become inconclusive, not errors.
  whyMissing: GROWTH_NEEDS,
} as const;
const TERMS = {
  unit: "count",
  better: "lower",
  aggregation: "sum",
  subjects: ["cluster"],
  isTimed: true,
  isIncident: true,
  overRuns: "worst",
} as const;

const EPISODE = {
  unit: "ns",
  better: "lower",
  aggregation: "maximum",
  subjects: ["cluster"],
  only: "run",
  isTimed: true,
  onlyIfNamed: true,
  overRuns: "worst",
} as const;
const OF_LEASES = { isPlanned: ({ plan }: PlannedScope) => holdsLeases(plan), needs: "the workload `leases`" } as const;

const OF_RESTORE = {
  better: "lower",
  aggregation: "single value",
  subjects: ["cluster"],
  only: "run",
  overRuns: "worst",
  isPlanned: ({ plan }: PlannedScope) => hasRestore(plan),
} as const;

/** The row `percentile` stands for `p50`, `p99.9` and every other percentile. */
export const MEASURES: Readonly<Record<MeasureName, Measure>> = {
  throughput: {
    ...OF_REQUESTS,
    label: "throughput",
    definition: "The requests that completed successfully in the interval, per second, whenever they were scheduled.",
    unit: "per-second",
    better: "higher",
    aggregation: "rate",
    revision: 2,
    isTimed: true,
    read: readThroughput,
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
    isComparable: true,
    isTimed: true,
    // A comparison measures it in a closed loop that is not part of the samples.
    read: () => undefined,
  },
  errors: {
    ...OF_REQUESTS,
    ...SHARE,
    label: "error rate",
    definition: "The share of requests that failed, timed out, or were dropped because the store held up earlier ones.",
    isTimed: true,
    isIncident: true,
    read: ({ population }) => population && shareOf(sentOf(population) - population.ok, sentOf(population)),
    readUntimed: readUntimedErrors,
  },
  percentile: {
    ...LATENCY,
    label: "latency",
    definition:
      "Latency of successful requests from their sending, or from their scheduled start if they were sent more than 2 ms late.",
    aggregation: "percentile",
  },
  mean: { ...LATENCY, label: "mean", definition: "The mean latency of successful requests.", aggregation: "mean" },
  max: {
    ...LATENCY,
    label: "max",
    definition: "The latency of the slowest successful request.",
    whyLowerBound: (scope, threshold) => missingEventsText(scope, threshold) ?? unfinishedText(scope),
    aggregation: "maximum",
    overRuns: "worst",
  },
  outage: {
    ...OF_REQUESTS,
    ...TIME,
    // Without a schedule, a gap between two successes may be the client's own pause.
    subjects: ["request", "class"],
    label: "outage",
    definition:
      "The longest time in which none of the subject's requests succeeded, and one failed, was dropped or waited long. A success through any member ends it, unless the subject names a member or a site. It counts in full in every interval that it overlaps. Phases without such requests and idle steps of a ramp do not count, but the wait for a restore does. Open loops only.",
    aggregation: "maximum",
    revision: 2,
    overRuns: "worst",
    isPlanned: ({ phases }) => phases.some(({ loop }) => loop.kind === "open"),
    read: ({ outage }) => outage && { value: outage.ns, samples: outage.requests },
    whyLowerBound: outageText,
    // One failed request among sparse ones makes a whole gap an outage.
    floor: 100e6,
  },
  staleness: {
    ...TIME,
    ...OF_SERIALIZABLE_READS,
    label: "revision staleness",
    definition:
      "The longest time for which a newer revision of the store had been acknowledged when a read started. The key that was read need not have changed.",
    aggregation: "maximum",
    overRuns: "worst",
    read: (scope) => readStaleness(scope, "worstNs", (values) => Math.max(...values)),
  },
  outdated: {
    ...OF_SERIALIZABLE_READS,
    ...SHARE,
    label: "outdated values",
    definition:
      "The share of successful reads that missed a write to their own key that was acknowledged before they started.",
    isTimed: true,
    read: (scope) => readStaleness(scope, "outdated", (values, reads) => sum(values) / reads),
  },
  age: {
    ...TIME,
    ...OF_SERIALIZABLE_READS,
    label: "max value age",
    definition: "The longest time for which a value had been outdated when a read that returned it started.",
    aggregation: "maximum",
    overRuns: "worst",
    read: (scope) => readStaleness(scope, "worstAgeNs", (values) => Math.max(...values)),
  },
  cpu: {
    ...TIME,
    label: "CPU/request",
    definition:
      "The CPU time of all members in the whole interval, including any warming up, per successful request. It is not measured across a restart.",
    aggregation: "ratio",
    subjects: ["request"],
    read: readCpu,
    scraped: "always",
  },
  "warm-cpu": {
    ...TIME,
    label: "warm CPU/request",
    definition:
      "The CPU time of all members per successful request, without the first 30 s of the load or after a member's start. At least 4 s of the interval must remain.",
    aggregation: "ratio",
    subjects: ["request"],
    whyTooShort: (spans) =>
      hasWarmTime(spans)
        ? null
        : "needs 4s of its interval after the first 30s of load; lengthen the phases, or use cpu",
    read: ({ interval }) =>
      interval?.warmCpu && { value: interval.warmCpu.microsPerRequest * 1e3, samples: interval.warmCpu.requests },
    scraped: "always",
  },
  "hit-rate": {
    ...SHARE,
    label: "hit rate",
    definition:
      "The share of successful reads that found their key. A range counts by the share of its keys that existed. Only for phases with reads.",
    better: "higher",
    subjects: ["request"],
    isPlanned: ({ phases }) => phases.some(hasReads),
    read: ({ interval }) => interval?.reads && shareOf(interval.reads.hits, interval.reads.count),
  },
  "db-size": {
    label: "store size",
    definition: "The largest database file that any member reported, which includes old revisions and free pages.",
    unit: "bytes",
    better: "lower",
    aggregation: "maximum",
    subjects: ["member"],
    isEtcdGauge: true,
    isComparable: true,
    read: ({ interval }) => ({ value: interval?.dbBytes }),
    whyLowerBound: unscrapedText,
    scraped: "always",
  },
  memory: {
    label: "memory",
    definition: "The largest resident set of any member, sampled at both ends of the interval and every second.",
    unit: "bytes",
    better: "lower",
    aggregation: "maximum",
    subjects: ["member"],
    isComparable: true,
    byPlace: true,
    read({ interval, place, peakBytes }) {
      if (place !== undefined) return { value: peakBytes };
      return interval?.memory && { value: interval.memory.peakBytes, samples: interval.memory.readings };
    },
    whyLowerBound: unreadMemoryText,
    scraped: "without-os",
  },
  "memory-growth": {
    ...GROWTH,
    label: "memory growth",
    definition:
      "The rise per hour of the resident set of the member in which it is steepest, or of faultline itself. It is fitted between restarts, after a warm-up.",
    unit: "bytes-per-hour",
    subjects: ["member", "harness"],
    whyLowerBound: unreadMemoryText,
    scraped: "without-os",
  },
  "memory-rise": {
    ...GROWTH,
    label: "memory rise",
    definition: `The largest rise of any member's resident set from its warm level to the end of its process, as a share of that level or of ${RISE_BASE_MIN_BYTES / 1e6} MB, whichever is more.`,
    unit: "share",
    aggregation: "single value",
    // A healthy heap wanders by tens of megabytes.
    floor: 0.2,
    read: readMemoryRise,
    whyLowerBound: unreadMemoryText,
    scraped: "without-os",
  },
  "open-files-growth": {
    ...GROWTH,
    label: "growth of open files",
    definition: "The steepest rise per hour of any member's open file descriptors, which include its sockets.",
    unit: "count-per-hour",
    whyLowerBound: unscrapedText,
    scraped: "always",
  },
  "watchers-growth": {
    ...GROWTH,
    label: "growth of watchers",
    definition: "The steepest rise per hour of the number of watchers that any member reported.",
    unit: "count-per-hour",
    whyLowerBound: unscrapedText,
    isEtcdGauge: true,
    scraped: "always",
  },
  "db-size-growth": {
    ...GROWTH,
    label: "database growth",
    definition:
      "The steepest rise per hour of the bytes in use in any member's database, at the lowest point of each compaction cycle. Without compactions, every reading counts.",
    unit: "bytes-per-hour",
    whyLowerBound: unscrapedText,
    isEtcdGauge: true,
    scraped: "always",
  },
  "latency-growth": {
    ...GROWTH,
    label: "latency growth",
    definition: "The steepest rise per hour of the median latency of the requests to any one member.",
    unit: "ns-per-hour",
    isTimed: true,
  },
  elections: {
    ...TERMS,
    label: "elections",
    definition: "The Raft terms that began on any member in the interval, whether or not they got a leader.",
    revision: 2,
    read: ({ interval }) => ({ value: interval?.elections }),
  },
  "elections-without-fault": {
    ...TERMS,
    label: "elections without a fault",
    definition: "The Raft terms that began neither during a fault nor in the ten election timeouts after it.",
    only: "run",
    revision: 2,
    isWeighedAgainstStalls: true,
    read: ({ run }) => ({ value: run.electionsWithoutFault }),
  },
  "leader-overlap": {
    ...EPISODE,
    label: "overlap of leaders",
    definition:
      "The longest time in which two members both reported that they were the leader. Each is read every 2 s, so the true time can be up to 4 s longer.",
    isEtcdGauge: true,
    scraped: "always",
    read: ({ run }) => ({ value: run.leaderOverlap?.durationNs }),
    whyLowerBound: ({ run }) => (run.leaderOverlap?.isCoarse ? "the members' roles were recorded too rarely" : null),
  },
  "lease-overrun": {
    ...EPISODE,
    ...OF_LEASES,
    label: "lease overrun",
    definition:
      "The longest time after its TTL at which a lease that was never renewed was still found alive. It needs the abandoned leases of the workload `leases`.",
    read: ({ run }) => ({ value: run.leaseOverrun?.durationNs }),
    whyLowerBound: ({ run }) => (run.leaseOverrun?.isUnended ? "an overdue lease was never seen to expire" : null),
  },
  "lost-leases": {
    ...EPISODE,
    ...OF_LEASES,
    label: "lost leases",
    definition: "The leases that expired because their keepalives failed or were not answered in time.",
    unit: "count",
    aggregation: "sum",
    read: ({ run }) => ({ value: run.lostLeases?.count }),
    whyLowerBound: ({ run: { lostLeases } }) =>
      lostLeases?.unanswered === undefined
        ? null
        : `the keepalives of ${plural(lostLeases.unanswered, "lease")} were still failing after a whole TTL`,
  },
  "catch-up": {
    ...EPISODE,
    label: "catch-up",
    definition:
      "The longest time from any heal until a member had applied what the others had, to within 1 s. Time in which another fault held that member back does not count, but time under a mere delay does.",
    revision: 2,
    subjects: ["member"],
    isPlanned: ({ plan }) => plan.faults.length > 0,
    needs: "a fault",
    read: ({ run }) => ({ value: run.catchUp?.durationNs }),
    whyLowerBound: catchUpText,
  },
  recovery: {
    ...TIME,
    label: "recovery",
    definition:
      "The longest time from any heal until every kind of request succeeded again through every member, which includes the clients' reconnection. Time in which another fault kept a member from serving does not count for it, but time under a mere delay does.",
    revision: 2,
    aggregation: "single value",
    subjects: ["request"],
    only: "run",
    isPlanned: ({ plan }) => plan.faults.length > 0,
    read: ({ run }) => ({ value: run.recoveryNs }),
    whyLowerBound: recoveryText,
  },
  degradation: {
    ...TIME,
    label: "degradation",
    definition:
      "The largest lasting rise in the median latency of an operation class or of watch delivery, at the load from before the first fault.",
    revision: 2,
    aggregation: "single value",
    subjects: ["request"],
    only: "run",
    // On a healthy store, the difference of two medians scatters around 0.
    floor: 100e6,
    isWeighedAgainstStalls: true,
    isPlanned: hasLoadBeforeFaults,
    read: ({ run }) => ({ value: run.degradationNs }),
  },
  "lost-writes": {
    ...OF_RESTORE,
    label: "lost writes",
    definition:
      "The acknowledged puts, deletes and transactions of the load that a restore undid. The writes of applications do not count.",
    unit: "count",
    read: ({ run }) => ({ value: run.restore?.lostWrites }),
  },
  "lost-revisions": {
    ...OF_RESTORE,
    label: "lost revisions",
    definition: "The revisions that a restore undid, including those of applications and of expired leases.",
    unit: "count",
    read: ({ run }) => ({ value: run.restore?.lostRevisions }),
  },
  downtime: {
    ...OF_RESTORE,
    ...TIME,
    label: "downtime",
    definition:
      "The time from the loss of the cluster until the restored one served a linearizable read. It leaves out the clients' reconnection.",
    read: ({ run }) => ({ value: run.restore?.downtimeNs }),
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
    overRuns: "worst",
    ...needing("leads"),
    read: ({ run, what }) => {
      const failovers = run.failovers?.find(({ app }) => app === what);
      return failovers && { value: failovers.maxNs, samples: failovers.count };
    },
  },
  ...APP_MEASURES,
};

/** A member's memory depends on whether it leads, which differs from run to run. */
const MEMORY_OF_PLACE: Measure = { ...MEASURES.memory, onlyIfNamed: true };

/** The row of the table of measures for a metric's name; undefined if there is none. */
export function measureOf(name: string): Measure | undefined {
  const cost = splitCostMetric(name);
  if (cost !== null) return costRow(cost);
  const { measure = "", place } = splitMetricName(name) ?? {};
  if (percentileOf(measure) !== null) return MEASURES.percentile;
  if (measure === "memory" && place !== undefined) return MEMORY_OF_PLACE;
  return Object.hasOwn(MEASURES, measure) ? MEASURES[measure as MeasureName] : undefined;
}

/** Whether the metric's subject is an application, whatever its name. */
export function isOfApplication(name: string): boolean {
  return measureOf(name)?.subjects.includes("application") === true;
}

/** A comparison measures a cost around the case's requests, so no run's samples have it. */
function costRow(metric: CostMetric): Measure {
  return {
    ...costMeasureOf(metric),
    better: "lower",
    aggregation: "single value",
    subjects: [],
    only: "comparisons",
    isComparable: true,
    read: () => undefined,
  };
}

type NamedRows = readonly (readonly [string, Measure])[];

/** A plan can have tens of thousands of scopes, but they are of few kinds. */
const standardRows = new Map<string, NamedRows>();

/**
 * The rows that apply to a scope, each with the last part of its metric's name. The row of percentiles is repeated for
 * the standard ones and for `otherPercentiles`, such as "p75".
 */
export function measuresOf(
  { subject, place, where }: Pick<Scope, "subject" | "place" | "where">,
  otherPercentiles: readonly string[] = [],
): NamedRows {
  const [hasPlace, isWholeRun] = [place !== undefined, where === WHOLE_RUN];
  const select = (): NamedRows =>
    Object.entries(MEASURES).flatMap(([name, row]) => {
      if (!row.subjects.includes(subject) || (hasPlace && !row.byPlace)) return [];
      if (row.only === "comparisons" || (row.only === "run" && !isWholeRun)) return [];
      if (row !== MEASURES.percentile) return [[name, row] as const];
      const names = new Set([...otherPercentiles, ...STANDARD_PERCENTILES.map((percentile) => `p${percentile}`)]);
      return [...names].map((percentile) => [percentile, row] as const);
    });
  return otherPercentiles.length > 0
    ? select()
    : getOrAdd(standardRows, `${subject} ${hasPlace} ${isWholeRun}`, select);
}

function holdsLeases(plan: object): boolean {
  return "leases" in plan && Boolean(plan.leases);
}

function hasReads({ mix }: Phase): boolean {
  return OPERATION_CLASSES.some((name) => OPERATIONS[name].request === "get" && (mix[name] ?? 0) > 0);
}

/** Whether the plan has faults, and sends its operation mix before the first of them. */
function hasLoadBeforeFaults({ plan: { phases, faults } }: PlannedScope): boolean {
  for (const phase of faults.length === 0 ? [] : phases) {
    const own = faults.filter((fault) => fault.phase === phase.name);
    if (!isIdle(phase)) return own.every(({ atMs, after }) => atMs > 0 || after !== undefined);
    if (own.length > 0) return false;
  }
  return false;
}
