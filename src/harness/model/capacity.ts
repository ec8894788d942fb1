/** The result of `bench capacity` (capacity.json): one search for each target and each cell of the grid. */
import type { OperationClass } from "./operations.ts";
import type { Outcome, Status } from "./outcome.ts";
import type { Environment } from "./samples.ts";
import type { ThresholdResult } from "./threshold.ts";

/** The setting of each varied parameter, such as `{ "value-bytes": 1024 }`. Empty without `--vary`. */
export type Cell = Readonly<Record<string, number | string>>;

/** What made a step miss: the store, a part of the harness, or other programs that used the `host`'s CPU. */
export type Limiter = "server" | "generator" | "proxy" | "host";

/** The slowest member's WAL fsyncs or backend commits. A histogram gives only an upper bound for the p99. */
export interface DiskUse {
  readonly member: string;
  readonly meanNs: number;
  /** Null if the p99 lies beyond the histogram's last bucket. */
  readonly p99BoundNs: number | null;
}

/** What a step used. CPU is in busy cores; null where it was not measured. */
export interface ResourceUse {
  /** Only the members that reported their CPU time. */
  readonly memberCores: Readonly<Record<string, number>>;
  readonly generatorCores: number | null;
  /** The busiest of the single-threaded processes that relay the traffic of a launched cluster. */
  readonly proxyCores: number | null;
  /**
   * All of the run's processes besides the members and the load generator: every proxy, and what forwards the ports of
   * containers. Absent up to 0.6.0.
   */
  readonly helperCores?: number | null;
  /** All processes on the load generator's host. */
  readonly hostCores: number | null;
  /** CPU steal: the time for which a hypervisor ran other guests while that host had work. */
  readonly stolenCores: number | null;
  readonly walFsync: DiskUse | null;
  readonly backendCommit: DiskUse | null;
}

/** Latencies of successful requests; null if there are too few samples. */
export interface StepLatency {
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
  /** As `LatencySummary.indicative`. */
  readonly indicative?: readonly string[];
}

/** One run at a constant rate. */
export interface RateStep {
  /** The offered rate, in requests per second. */
  readonly rate: number;
  readonly durationMs: number;
  /** `undecided`: no threshold was missed, but one could not be evaluated. */
  readonly verdict: "held" | "missed" | "undecided";
  /** Null unless the step missed. */
  readonly limiter: Limiter | null;
  /** Why the step did not hold. */
  readonly reasons: readonly string[];
  /** Successful requests per second, including the time needed to work off a backlog. */
  readonly throughput: number;
  readonly errorRate: number;
  readonly latency: StepLatency;
  readonly classes: readonly (StepLatency & { readonly class: OperationClass })[];
  readonly schedulingDelayP99Ns: number | null;
  readonly thresholds: readonly ThresholdResult[];
  readonly resources: ResourceUse;
  /** The result of the run apart from its thresholds: consistency checks, crashes and recovery from the load. */
  readonly checks: Status;
  /** Why `checks` is not PASS. */
  readonly checksReason: string | null;
  /** The run folder, relative to the benchmark's. Null if it was not kept. */
  readonly run: string | null;
}

export type Resource = "server CPU" | "fsync" | "network" | "generator" | "other programs";

export interface Bottleneck {
  /** Null if no resource stands out. */
  readonly likely: Resource | null;
  /** The rate of the step that was examined. */
  readonly rate: number;
  /** The measurements of every resource, whether it is the bottleneck or not. */
  readonly evidence: readonly { readonly resource: Resource; readonly text: string }[];
}

/** The limit lies between `rate` and `missedAt`. */
export interface Bracket {
  /** The highest rate at which the thresholds held. Null if they held at none. */
  readonly rate: number | null;
  /** The next higher rate that was tested, at which they were missed. Null if there is none. */
  readonly missedAt: number | null;
  /**
   * What ended the climb. Unless it is the server, `rate` is only a lower bound of the store's capacity. Null if the
   * search stopped before it found out.
   */
  readonly limitedBy: Limiter | "max-rate" | null;
  /** Whether the bracket is as narrow as it gets, and repeated steps agreed on both of its ends. */
  readonly isConfirmed: boolean;
  /** The lowest rate that missed and the highest that held, if the steps contradict each other. */
  readonly overlap: { readonly from: number; readonly to: number } | null;
}

export interface Capacity extends Bracket {
  /** The target as the user wrote it. */
  readonly target: string;
  readonly cell: Cell;
  readonly members: number;
  readonly environment: Environment | null;
  /** Null if no step missed. */
  readonly bottleneck: Bottleneck | null;
  /** The index of the step that checked consistency just beyond the limit. Null if there was none. */
  readonly beyond: number | null;
  /** Whether a step found a violation or a crash, or a member did not recover. That ends the search. */
  readonly hasFailed: boolean;
  /** In the order in which they ran. */
  readonly steps: readonly RateStep[];
}

export interface CapacityResult {
  /** The command line that repeats the benchmark. */
  readonly command: string;
  readonly outcome: Outcome;
  readonly headline: string;
  readonly plan: string;
  /** The phase whose mix was sent. */
  readonly phase: string;
  /** The thresholds that a rate must meet. */
  readonly thresholds: readonly string[];
  /** The plan's faults, thresholds and checks that concern only a part of the phase, or another phase. */
  readonly leftOut: readonly string[];
  /** The values of each varied parameter. */
  readonly varied: Readonly<Record<string, readonly (number | string)[]>>;
  readonly startedAt: string;
  readonly tookMs: number;
  readonly searches: readonly Capacity[];
}
