import type { BuildIdentity } from "./build.ts";
import type { OperationClass } from "./operations.ts";

/**
 * Latencies of successful requests, in nanoseconds from the intended start; null where there are too few samples
 * (`samplesNeeded`). Up to release 2d1094b requests of unknown outcome were included.
 */
export interface LatencySummary {
  readonly count: number;
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  readonly p999Ns: number | null;
  readonly maxNs: number | null;
  /** Absent in runs of earlier versions. */
  readonly meanNs?: number | null;
  /** By measure ("p95"): the recorded percentiles that have enough samples. Absent in runs of earlier versions. */
  readonly percentilesNs?: Readonly<Record<string, number>>;
}

export interface RequestSummary {
  readonly ok: number;
  readonly failed: number;
  readonly unknown: number;
  /** How many of `failed` and `unknown` were timeouts. Absent in runs of earlier versions. */
  readonly timeouts?: number;
  /** Successful operations per second. */
  readonly perSecond: number;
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
 * The measured open-loop phases on one side of the faults: before the first injection, until the last heal, or after it. An
 * operation belongs where its stretch does. Without a fault everything is `before`.
 */
export interface WindowSummary {
  readonly name: "before" | "during" | "after";
  readonly startNs: number;
  readonly endNs: number;
  readonly classes: readonly ClassSummary[];
  /** Put called to event delivered, over all watchers. */
  readonly watchDelivery: LatencySummary;
}

/** What was measured in one stretch, or in all of them together. */
export interface IntervalSummary {
  readonly durationNs: number;
  readonly classes: readonly ClassSummary[];
  /** All classes together. Absent in runs of earlier versions. */
  readonly requests?: RequestSummary;
  /** Put called to event delivered, over all watchers. */
  readonly watchDelivery: LatencySummary;
  /** Put acknowledged to event delivered: 0 where the event was there first. Absent in runs of earlier versions. */
  readonly watchLag?: LatencySummary;
  /** CPU of all members, user and system, for each ok operation; null where it could not be read. */
  readonly serverCpuMicrosPerOperation: number | null;
  readonly clientCpuMicrosPerOperation: number | null;
  /** Of open loops: the longest time without a successful operation of a class that overlaps the interval. */
  readonly outagesNs: Readonly<Partial<Record<OperationClass, number>>>;
  /** The same for operations of any class. Absent for closed loops, and in runs of earlier versions. */
  readonly outageNs?: number;
  /** The largest resident set that any member reported. Absent when none did, and in runs of earlier versions. */
  readonly memory?: { readonly peakBytes: number; readonly readings: number };
}

/**
 * An interval of a measured phase with constant load and faults; intervals with the same faults share one row. Each
 * operation is in exactly one: that of its intended start, or that of a fault that started while it was in flight.
 */
export interface StretchSummary extends IntervalSummary {
  /**
   * What figures of this time are named by, `put.NAME.p99`: the phase until its first fault, then the faults that lasted, joined by "+", or
   * "after-" and the fault that was healed last.
   */
  readonly name: string;
  readonly phase: string;
  readonly loop: "open" | "closed";
  /** Those that lasted. */
  readonly faults: readonly string[];
  /** Of the first time. */
  readonly startNs: number;
}

/** One closed-loop phase: the most the system did. */
export interface CapacitySummary {
  readonly phase: string;
  readonly concurrency: number;
  readonly classes: readonly ClassSummary[];
  /** CPU of all members, user and system, for each ok operation; null where it could not be read. */
  readonly serverCpuMicrosPerOperation: number | null;
  readonly clientCpuMicrosPerOperation: number | null;
}

/**
 * One column of time, `bucketNs` wide, for the charts: the operations meant to start in it, of the measured open-loop phases (of the
 * closed ones when there are no others). Every class of the mix has a point in every column. p99 from 100 samples on.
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

/** Log-spaced latency distribution of one class in one window: `counts[i]` lies in [edgesNs[i], edgesNs[i + 1]). */
export interface Distribution {
  readonly window: WindowSummary["name"];
  readonly class: OperationClass;
  readonly edgesNs: readonly number[];
  readonly counts: readonly number[];
}

/** The longest time without an acknowledged write, among those that overlap the fault or follow it, within the open-loop phases. */
export interface Outage {
  readonly startNs: number;
  readonly endNs: number;
}

/** A time in which the host kept the harness itself waiting, and therefore presumably the members, too. */
export interface Starvation {
  readonly startNs: number;
  readonly endNs: number;
  readonly resource: "cpu" | "disk";
}

/** What of the machine decides about the figures. */
export interface MachineEnvironment {
  readonly node: string;
  readonly platform: string;
  readonly cpu: string;
  readonly cores: number;
  readonly filesystem: string;
  /** Measured in the data directory before the run. */
  readonly fsyncP99Ns: number | null;
  readonly warnings: readonly string[];
}

export interface Environment extends MachineEnvironment {
  readonly faultlineVersion: string;
  readonly target: string;
  /** The build that the members started with. Absent in runs of earlier versions. */
  readonly build?: BuildIdentity;
  /** From `--label`. */
  readonly label?: string;
  readonly proxy: string;
}

export interface Samples {
  readonly run: string;
  readonly command: string;
  readonly startedAt: string;
  readonly durationNs: number;
  readonly environment: Environment;
  /** Absent in runs of earlier versions. */
  readonly stretches?: readonly StretchSummary[];
  /** All measured phases together. Absent in runs of earlier versions. */
  readonly total?: IntervalSummary;
  readonly capacity: readonly CapacitySummary[];
  readonly windows: readonly WindowSummary[];
  readonly bucketNs: number;
  readonly series: readonly SeriesPoint[];
  readonly distributions: readonly Distribution[];
  readonly outage: Outage | null;
  /** How late the driver itself started operations: the noise of the measuring machine. */
  readonly startLag: LatencySummary;
  /** That noise was too large for exact latencies. Absent in runs of earlier versions. */
  readonly indicativeOnly?: boolean;
  /** Absent in runs of earlier versions. */
  readonly starvation?: readonly Starvation[];
  /** Operations that were due but could not be started because too many were in flight. */
  readonly unsent: number;
}
