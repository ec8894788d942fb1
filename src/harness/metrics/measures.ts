/**
 * The table of measures: what the last part of a metric's name means, which plans have it, and how its value is read
 * from a run's samples. A new measure needs its collector, a row here, and a case in the calibration test.
 */

import { getOrAdd } from "../../base/get-or-add.ts";
import { sum } from "../../base/sum.ts";
import { type CostMetric, splitCostMetric } from "../model/costs.ts";
import { plural } from "../model/format.ts";
import { percentileOf, STANDARD_PERCENTILES, splitMetricName, WHOLE_RUN } from "../model/metric.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import { isIdle, type Phase } from "../model/plan.ts";
import { hasRestore } from "../model/restore.ts";
import { APP_MEASURES, type AppMeasureName, needing } from "./app-measures.ts";
import { costMeasureOf } from "./cost-measures.ts";
import { GROWTH_ROWS } from "./growth-measures.ts";
import { scheduledTime } from "./intervals.ts";
import {
  catchUpText,
  idleGapText,
  missingEventsText,
  recoveryText,
  unendedOutageText,
  unfinishedText,
  unreadMemoryText,
  unscrapedText,
} from "./lower-bounds.ts";
import type { Measure, PlannedScope } from "./measure.ts";
import {
  readCpu,
  readLatency,
  readLatencyBatch,
  readStaleness,
  readThroughput,
  readUntimedErrors,
  shareOf,
} from "./readings.ts";
import { type Scope, sentOf } from "./scopes.ts";
import { hasWarmTime } from "./warm-up.ts";
import { failingPeriods, outagePeriods, slowestPeriods } from "./worst-periods.ts";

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
  | keyof typeof GROWTH_ROWS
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
const OF_SERIALIZABLE_READS = {
  subjects: ["serializable"],
  byPlace: true,
  isComparable: false,
  ifUnmeasured: "no serializable read succeeded in that interval",
} as const;
const CPU = {
  ...TIME,
  aggregation: "ratio",
  subjects: ["request"],
  isPerRequest: true,
  isResource: true,
  scraped: "always",
  chart: "server-cpu",
  ifUnmeasured: "it needs successful requests, and the CPU time of every member without a restart",
} as const;
const UNREPORTED = "no member reported it in that interval";
const SIZE = {
  unit: "bytes",
  better: "lower",
  aggregation: "maximum",
  subjects: ["member"],
  isComparable: true,
  ifUnmeasured: UNREPORTED,
} as const;
const EPISODE = { aggregation: "maximum", overRuns: "worst", isEpisode: true } as const;
const WAIT_AFTER_HEAL = { isEpisode: true, isWait: true, isAfterHeal: true } as const;
const LATENCY = {
  ...TIME,
  subjects: ["request", "class", "workload", "watch"],
  byPlace: true,
  isLatency: true,
  read: readLatency,
  worstPeriods: slowestPeriods,
  chart: "latency",
  qualifiers: { "lower-bound": missingEventsText },
} as const;
const OF_CLUSTER = { subjects: ["cluster"], better: "lower", overRuns: "worst" } as const;
const TERMS = {
  ...OF_CLUSTER,
  unit: "count",
  aggregation: "sum",
  isTimed: true,
  isIncident: true,
  ifUnmeasured: UNREPORTED,
} as const;

const WORST_OF_RUN = {
  ...OF_CLUSTER,
  unit: "ns",
  aggregation: "maximum",
  only: "run",
  isTimed: true,
  onlyIfNamed: true,
} as const;
const OF_LEASES = { isPlanned: ({ plan }: PlannedScope) => holdsLeases(plan), needs: "the workload `leases`" } as const;

const OF_RESTORE = {
  ...OF_CLUSTER,
  aggregation: "single value",
  only: "run",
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
    // A slice lasts until its last response, so counting by completion time has not changed its throughput.
    isRevisedFor: (_, phase) => phase?.slices === undefined,
    isTimed: true,
    isDiluted: true,
    countsRefusals: true,
    read: readThroughput,
    readBatch: ({ ok, durationNs }) => (ok + 1) / durationNs,
    chart: "throughput",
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
    isRobust: true,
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
    isErrorRate: true,
    isDiluted: true,
    countsRefusals: true,
    read: ({ population }) => population && shareOf(sentOf(population) - population.ok, sentOf(population)),
    readUntimed: readUntimedErrors,
    readBatch: ({ ok, errors }) => errors / (ok + errors),
    worstPeriods: failingPeriods,
    chart: "errors",
  },
  percentile: {
    ...LATENCY,
    label: "latency",
    definition:
      "Latency of successful requests from their sending, or from their scheduled start if they were sent more than 2 ms late.",
    aggregation: "percentile",
    isDiluted: true,
    readBatch: readLatencyBatch,
  },
  mean: {
    ...LATENCY,
    label: "mean",
    definition: "The mean latency of successful requests.",
    aggregation: "mean",
    isDiluted: true,
  },
  max: {
    ...LATENCY,
    label: "max",
    definition: "The latency of the slowest successful request.",
    qualifiers: { "lower-bound": (scope, threshold) => missingEventsText(scope, threshold) ?? unfinishedText(scope) },
    aggregation: "maximum",
    overRuns: "worst",
    isWait: true,
  },
  outage: {
    ...OF_REQUESTS,
    ...TIME,
    // Without a schedule, a gap between two successes may be the client's own pause.
    subjects: ["request", "class"],
    ...EPISODE,
    label: "outage",
    definition:
      "The longest time in which none of the subject's requests succeeded, and one failed, was dropped or waited long. A success through any member ends it, unless the subject names a member or a site. It counts in full in every interval that it overlaps, but an interval that ends at a fault counts only the part before that fault. A fault's own interval keeps all of an outage that was already under way. Phases without such requests and idle steps of a ramp do not count, but the wait for a restore does. Open loops only.",
    revision: 2,
    // Leaving out idle steps has changed no outage of a plan that has none.
    isRevisedFor: ({ phases }) => phases.some((phase) => scheduledTime(phase, 0) !== null),
    revisionBeforeFault: 3,
    isOutage: true,
    isWait: true,
    countsRefusals: true,
    isPlanned: ({ phases }) => phases.some(({ loop }) => loop.kind === "open"),
    read: ({ outage }) => outage && { value: outage.ns, samples: outage.requests },
    qualifiers: { "unended-outage": unendedOutageText, "idle-gap": idleGapText },
    // One failed request among sparse ones makes a whole gap an outage.
    floor: 100e6,
    worstPeriods: outagePeriods,
    chart: "throughput",
  },
  staleness: {
    ...TIME,
    ...OF_SERIALIZABLE_READS,
    ...EPISODE,
    label: "revision staleness",
    definition:
      "The longest time for which a newer revision of the store had been acknowledged when a read started. The keys that were read need not have changed.",
    read: (scope) => readStaleness(scope, "worstNs", (values) => Math.max(...values)),
  },
  outdated: {
    ...OF_SERIALIZABLE_READS,
    ...SHARE,
    label: "outdated values",
    definition:
      "The share of successful reads that missed a write to their own key that was acknowledged before they started. For a range, that is a write to any of its keys, including a creation or a deletion.",
    isTimed: true,
    read: (scope) => readStaleness(scope, "outdated", (values, reads) => sum(values) / reads),
  },
  age: {
    ...TIME,
    ...OF_SERIALIZABLE_READS,
    ...EPISODE,
    label: "max value age",
    definition:
      "The longest time for which a value had been outdated when a read that returned it started. For a range, it counts from the first write that the range missed.",
    read: (scope) => readStaleness(scope, "worstAgeNs", (values) => Math.max(...values)),
  },
  cpu: {
    ...CPU,
    label: "CPU/request",
    definition:
      "The CPU time of all members in the whole interval, including any warming up, per successful request. The members are read just before a fault, so an interval that ends at a kill has a value. It is not measured across a restart.",
    isRobust: true,
    read: readCpu,
    readBatch: ({ cpuSeconds, ok }) => cpuSeconds() / ok,
  },
  "warm-cpu": {
    ...CPU,
    label: "warm CPU/request",
    definition:
      "The CPU time of all members per successful request, without the first 30 s of the load or after a member's start. At least 4 s of the interval must remain.",
    whyTooShort: (spans) =>
      hasWarmTime(spans)
        ? null
        : "needs 4s of its interval after the first 30s of load; lengthen the phases, or use cpu",
    read: ({ interval }) =>
      interval?.warmCpu && { value: interval.warmCpu.microsPerRequest * 1e3, samples: interval.warmCpu.requests },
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
    ...SIZE,
    label: "store size",
    definition: "The largest database file that any member reported, which includes old revisions and free pages.",
    isEtcdGauge: true,
    read: ({ interval }) => ({ value: interval?.dbBytes }),
    qualifiers: { "unreported-member": unscrapedText },
    scraped: "always",
    chart: "server-database",
  },
  memory: {
    ...SIZE,
    label: "memory",
    definition: "The largest resident set of any member, sampled at both ends of the interval and every second.",
    isResource: true,
    isRobust: true,
    byPlace: true,
    read({ interval, place, peakBytes }) {
      if (place !== undefined) return { value: peakBytes };
      return interval?.memory && { value: interval.memory.peakBytes, samples: interval.memory.readings };
    },
    qualifiers: { "unreported-member": unreadMemoryText },
    scraped: "without-os",
    readBatch: ({ residentBytes }) => residentBytes(),
    // The resident set is steady within a run, but its level depends on when the garbage collector grew the heap.
    noiseMin: 1.25,
    chart: "server-memory",
  },
  ...GROWTH_ROWS,
  elections: {
    ...TERMS,
    label: "elections",
    definition: "The Raft terms that began on any member in the interval, whether or not they got a leader.",
    revision: 2,
    read: ({ interval }) => ({ value: interval?.elections }),
    mayProveFault: true,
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
    ...WORST_OF_RUN,
    label: "overlap of leaders",
    definition:
      "The longest time in which two members both reported that they were the leader. Each is read every 2 s, so the true time can be up to 4 s longer.",
    isEtcdGauge: true,
    scraped: "always",
    read: ({ run }) => ({ value: run.leaderOverlap?.durationNs }),
    qualifiers: {
      "lower-bound": ({ run }) => (run.leaderOverlap?.isCoarse ? "the members' roles were recorded too rarely" : null),
    },
    ifUnmeasured: "it needs every member to report its role",
  },
  "lease-overrun": {
    ...WORST_OF_RUN,
    ...OF_LEASES,
    label: "lease overrun",
    definition:
      "The longest time after its TTL at which a lease that was never renewed was still found alive. It needs the abandoned leases of the workload `leases`.",
    read: ({ run }) => ({ value: run.leaseOverrun?.durationNs }),
    qualifiers: {
      "lower-bound": ({ run }) => (run.leaseOverrun?.isUnended ? "an overdue lease was never seen to expire" : null),
    },
    ifUnmeasured: "no abandoned lease could be queried after its TTL",
  },
  "lost-leases": {
    ...WORST_OF_RUN,
    ...OF_LEASES,
    label: "lost leases",
    definition: "The leases that expired because their keepalives failed or were not answered in time.",
    unit: "count",
    aggregation: "sum",
    read: ({ run }) => ({ value: run.lostLeases?.count }),
    qualifiers: {
      "lower-bound": ({ run: { lostLeases } }) =>
        lostLeases?.unanswered === undefined
          ? null
          : `the keepalives of ${plural(lostLeases.unanswered, "lease")} were still failing after a whole TTL`,
    },
    ifUnmeasured: "no keepalive was sent",
  },
  "catch-up": {
    ...WORST_OF_RUN,
    ...WAIT_AFTER_HEAL,
    label: "catch-up",
    definition:
      "The longest time from any heal until a member had applied what the others had, to within 1 s. Time in which another fault held that member back does not count, but time under a mere delay does.",
    revision: 2,
    subjects: ["member"],
    isPlanned: ({ plan }) => plan.faults.length > 0,
    needs: "a fault",
    read: ({ run }) => ({ value: run.catchUp?.durationNs }),
    qualifiers: { "lower-bound": catchUpText },
    ifUnmeasured: "no member was seen to catch up between a heal and the end of the load",
  },
  recovery: {
    ...TIME,
    ...WAIT_AFTER_HEAL,
    label: "recovery",
    definition:
      "The longest time from any heal until every kind of request succeeded again through every member, which includes the clients' reconnection. Time in which another fault kept a member from serving does not count for it, but time under a mere delay does.",
    revision: 2,
    aggregation: "single value",
    subjects: ["request"],
    only: "run",
    isPlanned: ({ plan }) => plan.faults.length > 0,
    read: ({ run }) => ({ value: run.recoveryNs }),
    qualifiers: { "lower-bound": recoveryText },
    countsRefusals: true,
    ifUnmeasured: "it needs every fault to heal, and every member to serve again",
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
    isAfterHeal: true,
    isPerRequest: true,
    chart: "latency-p50",
    ifUnmeasured:
      "it needs enough successful requests of each class, both before the first fault and after the last heal",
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
    isEpisode: true,
  },
  failover: {
    ...TIME,
    ...EPISODE,
    label: "failover",
    definition:
      "The longest time that an application took to get a new holder of its lock or leadership. A lock that was idle between two holds had no failover.",
    revision: 2,
    subjects: ["application"],
    only: "run",
    ...needing("leads"),
    read: ({ run, what }) => {
      const failovers = run.failovers?.find(({ app }) => app === what);
      return failovers && { value: failovers.maxNs, samples: failovers.count };
    },
    ifUnmeasured: "the application got no new holder in this run",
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

/** Whether one stalled fsync cannot multiply the metric. Of the percentiles, that holds for the median. */
export function isRobust(name: string): boolean {
  return measureOf(name)?.isRobust ?? percentileOf(splitMetricName(name)?.measure ?? "") === 50;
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
