/** The measurements of a run (samples.json): throughput and latency per interval and over time, and the host. */

import type { ShapeTotal } from "./account.ts";
import type { AppSummary } from "./app-samples.ts";
import type { BuildIdentity } from "./build.ts";
import type { MeasuredRoundTrip } from "./delays.ts";
import type { Episodes } from "./episodes.ts";
import type { Growth } from "./growth.ts";
import type { OperationClass } from "./operations.ts";
import type { NetworkPath } from "./proxies.ts";
import type { Qualifier } from "./qualifiers.ts";
import type { RequestOutages } from "./request-outages.ts";
import type { RestoreCost } from "./restore.ts";
import type { Side } from "./sides.ts";
import { WORKLOAD_SUBJECTS, type WorkloadSubject } from "./timings.ts";

/**
 * Latencies of successful requests, in nanoseconds from `latencyStartNs`; null if there are too few samples
 * (`samplesNeeded`). Up to release 2d1094b, requests with an unknown outcome were included.
 */
export interface LatencySummary {
  readonly count: number;
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  readonly p999Ns: number | null;
  readonly maxNs: number | null;
  /** The mean latency. Absent in runs of earlier versions. */
  readonly meanNs?: number | null;
  /**
   * The recorded percentiles that have enough samples, keyed by measure ("p95"). Absent in runs of earlier versions.
   */
  readonly percentilesNs?: Readonly<Record<string, number>>;
  /** The measures ("p99", "max") that the load generator's own delay may have changed. Absent if there are none. */
  readonly indicative?: readonly string[];
  /**
   * The successes and timeouts that neither a stall of the host nor its aftermath touched; absent if that is all of
   * them. A measure is null if it falls on a timeout. With too few of them, it is a lower bound or is left out.
   */
  readonly outsideStalls?: { readonly count: number; readonly latenciesNs: Readonly<Record<string, number | null>> };
}

export const NO_LATENCY: LatencySummary = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };

export interface RequestSummary {
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** How many of `failed` and `unknown` were timeouts. Absent in runs of earlier versions. */
  readonly timeouts?: number;
  /** How many of `timeouts` were never sent, because the store held up earlier requests. They count as `failed`. */
  readonly dropped?: number;
  /** How many of `failed` and `unknown` were "too many requests". Absent if none, and in runs of earlier versions. */
  readonly backpressure?: number;
  /** The longest that a list, keepalive or handover had taken when it was cut short. No other field counts those. */
  readonly unfinishedNs?: number;
  /** Successes per second, by completion time. Releases up to 4da1c54c counted them by their scheduled start. */
  readonly perSecond: number;
  /**
   * An estimate of the highest `perSecond` without the host's CPU quota or its other programs; null if the run shows no
   * bound. Absent unless one of those stalled the interval, and up to 0.7.0.
   */
  readonly unthrottledPerSecond?: number | null;
  /** Present if faults were active for all of the summarized time. Absent up to 0.5.0. */
  readonly inFaults?: {
    /** Successes per second by their scheduled start, as the latencies and the errors are counted. */
    readonly okPerSecond: number;
    /** Whether the requests failed or waited for the heal. Their latencies then measure the fault or the deadline. */
    readonly isUnavailable: boolean;
    /** Set if the requests show neither that nor any service, because all were near the faults' ends. */
    readonly isUnproven?: true;
  };
  /**
   * Present if a request had waited 100 ms when a fault began, which moves it to that fault. Not on a side, and not up
   * to 0.10.0.
   */
  readonly overdue?: {
    /** How many of `failed` and `unknown` came from an earlier interval in that way. */
    readonly inheritedErrors: number;
    /** How many requests went to a later interval. No other field counts those. */
    readonly passedOn: number;
    /** The longest that one of those, or a success, waited within the interval. */
    readonly longestWaitNs: number;
  };
  readonly latency: LatencySummary;
  /**
   * What thresholds use when there were timeouts: the percentiles with every timeout ranked above every success. A
   * percentile that falls on a timeout is left out.
   */
  readonly withTimeoutsNs?: Readonly<Record<string, number>>;
}

export interface ClassSummary extends RequestSummary {
  readonly class: OperationClass;
}

/**
 * The measured open-loop phases relative to the faults: before the first injection, until the last heal, or after it.
 * An operation belongs to the window of its interval. A run without faults has only `before`.
 */
export interface WindowSummary {
  readonly name: "before" | "during" | "after";
  readonly startNs: number;
  readonly endNs: number;
  readonly classes: readonly ClassSummary[];
  /** Time from the start of a put to the delivery of its event, over all watchers. */
  readonly watchDelivery: LatencySummary;
}

/**
 * What the workloads beside the operation mix sent, which is not among `requests`. Each is absent if there were none.
 * Releases up to 0.5.0 measured at most `keepalives`.
 */
export interface WorkloadSummaries {
  readonly lists?: RequestSummary;
  readonly unpagedLists?: RequestSummary;
  readonly grants?: RequestSummary;
  readonly keepalives?: RequestSummary;
  readonly revokes?: RequestSummary;
  readonly handovers?: RequestSummary;
}

const WORKLOAD_FIELDS: Readonly<Record<WorkloadSubject, keyof WorkloadSummaries>> = {
  list: "lists",
  "list-unpaged": "unpagedLists",
  grant: "grants",
  keepalive: "keepalives",
  revoke: "revokes",
  handover: "handovers",
};

type WorkloadEntry = readonly [WorkloadSubject, RequestSummary];

/** The subjects that were measured, in display order. */
export function workloadEntries(summaries: WorkloadSummaries): readonly WorkloadEntry[] {
  return WORKLOAD_SUBJECTS.flatMap((subject) => {
    const summary = summaries[WORKLOAD_FIELDS[subject]];
    return summary === undefined ? [] : [[subject, summary] as const];
  });
}

/** The inverse of `workloadEntries`. */
export function workloadSummaries(entries: readonly WorkloadEntry[]): WorkloadSummaries {
  return Object.fromEntries(entries.map(([subject, summary]) => [WORKLOAD_FIELDS[subject], summary]));
}

/** Whether the operation mix or a workload sent anything that was measured. */
export function hasMeasuredRequests(summary: WorkloadSummaries & Pick<IntervalSummary, "classes">): boolean {
  return summary.classes.length > 0 || workloadEntries(summary).length > 0;
}

/** The measurements of one interval, or of all intervals together. */
export interface IntervalSummary extends WorkloadSummaries, RequestOutages {
  readonly durationNs: number;
  readonly classes: readonly ClassSummary[];
  /** The summary of all operation classes together. Absent in runs of earlier versions. */
  readonly requests?: RequestSummary;
  /** Time from the start of a put to the delivery of its event, over all watchers. */
  readonly watchDelivery: LatencySummary;
  /**
   * Time from a put's acknowledgement to the delivery of its event; 0 if the event came first. Absent in runs of
   * earlier versions.
   */
  readonly watchLag?: LatencySummary;
  /** Set if faults were active throughout, and the events arrived only after their heal. Absent up to 0.5.0. */
  readonly isWatchSilent?: true;
  /** User and system CPU time of all members per successful operation; null if it could not be read. */
  readonly serverCpuMicrosPerOperation: number | null;
  readonly clientCpuMicrosPerOperation: number | null;
  /** The scheduling delay of the open-loop requests. Absent in runs of earlier versions. */
  readonly startLag?: LatencySummary;
  /** The members' CPU time per request once they were warm. Absent if the interval ended too early. */
  readonly warmCpu?: { readonly microsPerRequest: number; readonly requests: number };
  /** Present if the members were still warming up: the CPU per request of the first half over that of the second. */
  readonly warmingRatio?: number;
  /** The successful reads, and how many found their key; a range can be a partial hit. Absent if there were none. */
  readonly reads?: { readonly count: number; readonly hits: number };
  /** The largest database file that any member reported. Absent when none did. */
  readonly dbBytes?: number;
  /** The largest resident set that any member reported. Absent when none did, and in runs of earlier versions. */
  readonly memory?: { readonly peakBytes: number; readonly readings: number };
  /** The largest resident set of each member that reported one. Absent in an overview, and up to 0.8.0. */
  readonly memberPeaks?: readonly { readonly member: string; readonly bytes: number }[];
  /** The number of Raft terms that began. Absent if the store has no leader, and in runs of earlier versions. */
  readonly elections?: number;
  /** The time in stalls of the host and their aftermath. Absent if none was measured. */
  readonly stalledNs?: number;
  /** The open-loop time in which the run itself used up the usable cores. Absent if none was measured. */
  readonly cpuSaturatedNs?: number;
  /** Each member and site that got requests. Absent with one member, in an overview, and in earlier versions. */
  readonly places?: readonly PlaceSummary[];
  /** Both sides, over the time in which faults hit only some members. Absent without such time, and up to 0.4.0. */
  readonly sides?: readonly SideSummary[];
  /** Each side of each member that a repeating fault hit only at times. Absent if there is none. */
  readonly memberSides?: readonly MemberSide[];
  /** The members that delivered or owed watch events. Only in a named interval with faults, and not up to 0.10.0. */
  readonly memberWatches?: readonly MemberWatch[];
}

/** The measurements of a set of requests. */
export type RequestMeasurements = Pick<
  IntervalSummary,
  "classes" | "requests" | keyof WorkloadSummaries | keyof RequestOutages
>;

/** The requests of an interval that went to one member, or to the members of one site. */
export interface PlaceSummary extends RequestMeasurements {
  readonly name: string;
  readonly members: readonly string[];
}

/** The requests to one member during the time that it was on one side. */
export interface MemberSide extends PlaceSummary {
  readonly side: Side;
  readonly durationNs: number;
}

/**
 * `served`: something arrived while the faults were in place. `stopped`: nothing did, although the member was asked, or
 * owed events. `unproven`: neither is known.
 */
export const SERVICE_STATES = ["served", "stopped", "unproven"] as const;
export type ServiceState = (typeof SERVICE_STATES)[number];

/** The watchers of one member, on one side. A fault without sides hits all members or none. */
export interface MemberWatch {
  readonly member: string;
  readonly side: Side;
  readonly state: ServiceState;
  /** Covers the puts that any member acknowledged while the faults were in place. */
  readonly delivery: LatencySummary;
  /** The highest age of an acknowledged put that one of the plan's watchers lacked; 0 if that was under 100 ms. */
  readonly behindNs: number;
}

/** One side of the faults. If they hit different members in turn, both sides list those among their `members`. */
export interface SideSummary extends PlaceSummary, Pick<IntervalSummary, "isWatchSilent"> {
  readonly name: Side;
  /** Both cover the watchers on this side, and the puts that any member acknowledged before the fault healed. */
  readonly watchDelivery: LatencySummary;
  readonly watchLag: LatencySummary;
  /** The events of those puts that one watcher of each member never got. Absent if none, or if that is not known. */
  readonly missingEvents?: number;
  /** The largest resident set of any member while it was on this side. Absent without a sample, and up to 0.8.0. */
  readonly peakBytes?: number;
}

/**
 * An interval of a measured phase with constant load and faults; intervals with the same faults share one row. Each
 * operation is in exactly one: that of its scheduled start, or that of a fault that started while it was in flight.
 */
export interface NamedIntervalSummary extends IntervalSummary {
  /**
   * The NAME in metrics such as `put.NAME.p99`: the phase until its first fault, then the active faults joined by "+",
   * or "after-" and the fault that healed last.
   */
  readonly name: string;
  readonly phase: string;
  readonly loop: "open" | "closed";
  /** Names of the faults that were active. */
  readonly faults: readonly string[];
  /** Set if API servers were listing again. The name then ends in "relist". */
  readonly isRelist?: true;
  /** Start of the first interval with this name. */
  readonly startNs: number;
  /** The number of intervals with this name. Absent if there is one, and up to 0.8.0, like the fields below. */
  readonly occurrences?: number;
  /** Set if the plan does not foresee the name, as for the faults of a nemesis, so that no threshold can have it. */
  readonly isUnplanned?: true;
  /** The members that a fault took out, cut off or singled out for any part of the time. Absent if there are none. */
  readonly disabled?: readonly string[];
  /** The requests to those members in the rest of the time, apart from a failover. Absent if none, and up to 0.9.0. */
  readonly whileAble?: readonly (RequestCounts & { readonly member: string; readonly durationNs: number })[];
  /** The members that joined or left for good during the faults. Absent if none, and up to 0.10.0, like `rejoining`. */
  readonly added?: readonly string[];
  readonly removed?: readonly string[];
  /** The members that were down at its end, after a crash or a kill from outside the plan. Absent like `added`. */
  readonly crashed?: readonly string[];
  readonly killed?: readonly string[];
  /**
   * The members that other faults had hit until just before each occurrence, unless their longest outage came later.
   * `after` joins the names of those faults by "+".
   */
  readonly rejoining?: readonly { readonly member: string; readonly after: string }[];
}

/** The results of one closed-loop phase, which measures maximum throughput. */
export interface CapacitySummary {
  readonly phase: string;
  readonly concurrency: number;
  readonly classes: readonly ClassSummary[];
  /** User and system CPU time of all members per successful operation; null if it could not be read. */
  readonly serverCpuMicrosPerOperation: number | null;
  readonly clientCpuMicrosPerOperation: number | null;
}

/** The throughput of `phase` relative to that of `versus`, from the rounds in which each ran for one slice. */
export interface PhaseComparison {
  readonly phase: string;
  readonly versus: string;
  readonly rounds: number;
  /** With its 95 % confidence interval. Null if there were too few rounds, or a slice without a successful request. */
  readonly ratio: { readonly estimate: number; readonly low: number; readonly high: number } | null;
  /** Null if the run cannot tell the two apart: the interval contains 1, or there is none. */
  readonly faster: "phase" | "versus" | null;
}

/**
 * One time bucket (`bucketNs` wide) of the charts: the operations scheduled to start in it. Covers the measured
 * open-loop phases, or the closed-loop ones if there are none. Every class of the mix has a point in every bucket. p99
 * needs 100 samples.
 */
export interface SeriesPoint {
  readonly atNs: number;
  readonly class: OperationClass;
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
}

export interface RequestCounts {
  readonly ok: number;
  /** Requests that failed or have an unknown outcome. */
  readonly errors: number;
}

/** The requests of one class, or to one member, in a `TimeBucket`. */
export interface BucketSummary extends RequestCounts {
  /** Null if no request succeeded. With under 100 successes, the p99 is their maximum. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
}

/** Row i of a latency heat map starts at 10^(i / LATENCY_ROWS_PER_DECADE) nanoseconds. */
export const LATENCY_ROWS_PER_DECADE = 6;

/** The operations that were scheduled to start in one slice of a measured phase. */
export interface TimeBucket {
  readonly startNs: number;
  readonly endNs: number;
  readonly phase: string;
  readonly loop: "open" | "closed";
  /** Set if the phase alternates with others. */
  readonly alternates?: true;
  /** Every class of the phase's mix. */
  readonly classes: Readonly<Partial<Record<OperationClass, BucketSummary>>>;
  /** One summary for each of `Timeline.members`. */
  readonly members: readonly BucketSummary[];
  /** The number of errors for each of `Timeline.reasons`. */
  readonly errors: readonly number[];
  /** The number of successful requests in each row of the heat map, starting with the row `latencyRow`. */
  readonly latencies: readonly number[];
  readonly latencyRow: number;
  /** The operations that ended in the slice, whenever they were scheduled. Absent in runs of earlier versions. */
  readonly completed?: Completions;
  /**
   * By the watchers' member: the events that arrived in the slice, and the delivery latency of the open-loop puts that
   * were scheduled in it. Absent without watch events, and in runs of earlier versions.
   */
  readonly watch?: Readonly<Record<string, WatchBucket>>;
}

interface WatchBucket extends Omit<BucketSummary, "errors"> {
  /** The p99 from a put's acknowledgement to its event; null without an acknowledged put. Absent up to 0.4.0. */
  readonly lagP99Ns?: number | null;
  /**
   * The highest age, during the slice, of an acknowledged open-loop put that one of the watchers still lacked. Absent
   * in closed loops, while the member has none of the plan's watchers, and up to 0.5.0.
   */
  readonly behindNs?: number;
}

/** Counts by class, by member and by reason, which are arranged as in `TimeBucket`. */
interface Completions {
  readonly classes: Readonly<Partial<Record<OperationClass, RequestCounts>>>;
  readonly members: readonly RequestCounts[];
  readonly errors: readonly number[];
  /** For each class that had a success, those of each of `Timeline.members`. Absent up to release 0.4.0. */
  readonly successes?: Readonly<Partial<Record<OperationClass, readonly Successes[]>>>;
}

/** Successful requests and the sum of their latencies, which unlike a percentile adds up over members and time. */
export interface Successes {
  readonly ok: number;
  readonly totalNs: number;
}

/** All measured phases over time, open-loop and closed-loop. No bucket spans two phases. */
export interface Timeline {
  /** The members that received requests. */
  readonly members: readonly string[];
  /** The recorded errors, most frequent first. If there are many, the last entry stands for all others. */
  readonly reasons: readonly string[];
  readonly buckets: readonly TimeBucket[];
}

/**
 * The measured open-loop phases together, or the closed-loop ones if there are none. Unlike `Samples.total` it never
 * mixes the two, whose rates can differ a hundredfold.
 */
export interface Overview extends IntervalSummary {
  readonly loop: "open" | "closed";
  readonly phases: readonly string[];
  /** The longest outage of all writes, whether or not there were faults. Null if there was none. */
  readonly writeOutage: Outage | null;
  /**
   * The longest of those times that overlaps each fault. `metNs` is when the fault began if writes had already failed
   * or waited long by then, and otherwise `startNs`. It is absent up to 0.10.0.
   */
  readonly faultOutages: readonly (Outage & { readonly fault: string; readonly metNs?: number })[];
  /** The same intervals by condition. Absent without faults, and in runs of earlier versions. */
  readonly conditions?: Readonly<Partial<Record<Condition, IntervalSummary>>>;
}

/** Before the first fault, while any is active, and while none is active any more. */
export const CONDITIONS = ["healthy", "faults", "recovery"] as const;
export type Condition = (typeof CONDITIONS)[number];

/** Log-spaced latency distribution of one class in one window: `counts[i]` lies in [edgesNs[i], edgesNs[i + 1]). */
export interface Distribution {
  readonly window: WindowSummary["name"];
  readonly class: OperationClass;
  readonly edgesNs: readonly number[];
  readonly counts: readonly number[];
}

/**
 * The longest time without an acknowledged write, among those that overlap the fault or follow it, within the open-loop
 * phases.
 */
export interface Outage {
  readonly startNs: number;
  readonly endNs: number;
}

export const STALL_CAUSES = ["freeze", "stop", "neighbours", "steal", "throttling", "slow-disk"] as const;

/** A period in which the host withheld CPU or disk time from the run. */
export interface HostStall {
  readonly startNs: number;
  readonly endNs: number;
  readonly resource: "cpu" | "disk";
  /** Absent if faultline only saw its own timers or syncs delayed, and in runs of earlier versions. */
  readonly cause?: (typeof STALL_CAUSES)[number];
}

/** The properties of the host that affect performance. */
export interface MachineEnvironment {
  readonly node: string;
  /** The Node that ran the members. Absent if the store does not use Node, and up to 0.6.0. */
  readonly memberNode?: string;
  readonly platform: string;
  readonly cpu: string;
  readonly cores: number;
  /** What faultline's cpuset and CPU quota leave of `cores`. Absent in runs of earlier versions. */
  readonly usableCores?: number;
  /** The mean cores that a run received while a hidden quota throttled it, if that was its main limit. */
  readonly hiddenCpuLimit?: number;
  readonly filesystem: string;
  /** The p99 fsync latency, measured in the data directory before the run. */
  readonly fsyncP99Ns: number | null;
  /** The circumstances that qualify the run. Absent if there are none. */
  readonly qualifiers?: readonly Qualifier[];
}

export interface Environment extends MachineEnvironment {
  readonly faultlineVersion: string;
  readonly target: string;
  /** The build that the members started with. Absent in runs of earlier versions. */
  readonly build?: BuildIdentity;
  /** The builds that the plan's faults switch members to. Absent if there are none, and up to 0.6.0. */
  readonly otherBuilds?: readonly BuildIdentity[];
  /** Such as "etcd 3.7.3 (go1.26.8)". Absent for an external cluster, and in runs of earlier versions. */
  readonly buildName?: string;
  /** The user's name for the build, from `--label`. */
  readonly label?: string;
  readonly proxy: string;
  /** Absent up to 0.5.0, and then added when a run is read. */
  readonly path?: NetworkPath;
  /** Set if the proxy had a container of its own. Absent up to 0.5.0. */
  readonly hasProxyContainer?: true;
  /** The round trips between sites, shortest first. Absent without a topology, and up to 0.6.0. */
  readonly roundTrips?: readonly MeasuredRoundTrip[];
  /** The revision of the definition of open-loop latencies. Absent up to release 0.4.0, which had the first. */
  readonly latencyRevision?: number;
  /** The revision of the timers that delay links. Absent up to release 0.10.0, which had the first. */
  readonly delayRevision?: number;
}

/** The linearizable reads that were answered too soon for their member to have asked a quorum. */
export interface QuorumlessReads {
  readonly count: number;
  /** The measured linearizable reads that succeeded while every link between members was delayed. */
  readonly reads: number;
  /** The fastest of them, and the least time in which it could have asked another member. */
  readonly fastest: { readonly member: string; readonly latencyNs: number; readonly roundTripNs: number };
}

export interface Samples extends Episodes {
  readonly run: string;
  readonly command: string;
  /** The wall-clock time of the time 0: when the load began, or up to release e8000bac when the command did. */
  readonly startedAt: string;
  readonly durationNs: number;
  readonly environment: Environment;
  /** The members that served clients at the start. Absent up to 0.8.0. */
  readonly initialMembers?: readonly string[];
  /** The members' election timeout. Absent up to 0.8.0. */
  readonly electionTimeoutNs?: number;
  /** The measurements of each named interval. Absent in runs of earlier versions. */
  readonly stretches?: readonly NamedIntervalSummary[];
  /** All measured phases together. Absent in runs of earlier versions. */
  readonly total?: IntervalSummary;
  /** The measured open-loop time outside faults and their recovery. Absent if there is none, or the name is taken. */
  readonly healthy?: IntervalSummary;
  /** All measured open-loop time. Absent if there is none, if the name `open-loop` is taken, and up to 0.5.0. */
  readonly openLoop?: IntervalSummary;
  /** Absent if no phase was measured, and in runs of earlier versions. */
  readonly overview?: Overview;
  /** Absent in runs of earlier versions. */
  readonly timeline?: Timeline;
  /** Absent if the run was too short for any. */
  readonly growth?: readonly Growth[];
  readonly capacity: readonly CapacitySummary[];
  /** Absent unless the plan has phases that alternate. */
  readonly comparisons?: readonly PhaseComparison[];
  readonly windows: readonly WindowSummary[];
  readonly bucketNs: number;
  readonly series: readonly SeriesPoint[];
  readonly distributions: readonly Distribution[];
  readonly outage: Outage | null;
  /** The load generator's scheduling delay: how late it started operations. Indicates a noisy host. */
  readonly startLag: LatencySummary;
  /** True if the scheduling delay was too large for exact headline latencies. Absent in runs of earlier versions. */
  readonly indicativeOnly?: boolean;
  /** For how long the load generator had real-time priority. Absent in runs of earlier versions. */
  readonly realTimeNs?: number;
  /** The periods in which the host was short of CPU or disk time. Absent in runs of earlier versions. */
  readonly starvation?: readonly HostStall[];
  /** The periods in which the run itself used up the usable cores. Absent in runs of earlier versions. */
  readonly cpuSaturation?: readonly { readonly startNs: number; readonly endNs: number }[];
  /** Number of dropped requests: scheduled, but not sent because too many were in flight. */
  readonly unsent: number;
  /** The totals of the account of requests. Absent in runs of earlier versions. */
  readonly account?: readonly ShapeTotal[];
  /** The longest time from a heal until every shape of request succeeded again. Absent if that was not shown. */
  readonly recoveryNs?: number;
  /** The fault with whose heal that time began. Absent up to 0.9.0, when it was always the last. */
  readonly recoveryFrom?: string;
  /** A member that never came back, so that `recoveryNs` covers only the others. */
  readonly unrecovered?: string;
  /** The latency that the worst lasting slowdown after the faults adds, or 0. Absent if it was not measured. */
  readonly degradationNs?: number;
  /** How many of the run's `elections` no fault explains. */
  readonly electionsWithoutFault?: number;
  /** The members that another tool restarted, and when each was last seen back. Absent if none, or with faults. */
  readonly outsideRestarts?: readonly { readonly member: string; readonly count: number; readonly lastNs: number }[];
  /** Absent unless the fault `restore` has restored the cluster. */
  readonly restore?: RestoreCost;
  /** The lists that API servers began after cancelled watches, and how many of them completed. Absent if none. */
  readonly relists?: { readonly started: number; readonly completed: number };
  /** Absent if there were none to speak of, and up to 0.9.0. */
  readonly quorumlessReads?: QuorumlessReads;
  /** The members from whose /metrics nothing could be read. Absent if there are none, and up to 0.6.0. */
  readonly withoutMetrics?: readonly string[];
  /** Each application that has a command. Absent up to 0.8.0. */
  readonly applications?: readonly AppSummary[];
  /** The failovers of each application that had any. */
  readonly failovers?: readonly { readonly app: string; readonly count: number; readonly maxNs: number }[];
}

/** Whether the measured phases had several faults, or one that repeats. */
export function hasSeveralHeals({ stretches = [] }: Samples): boolean {
  const faulted = stretches.filter(({ faults }) => faults.length > 0);
  return new Set(faulted.flatMap(({ faults }) => faults)).size > 1 || faulted.some(({ occurrences }) => occurrences);
}

/** Whether the run had several heals, but measured its recovery and its catch-up only while no fault was active. */
export function lacksEarlierHeals(samples: Samples): boolean {
  return samples.recoveryNs !== undefined && samples.recoveryFrom === undefined && hasSeveralHeals(samples);
}
