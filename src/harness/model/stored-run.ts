/** A stored run as it is read: in one form, whichever release wrote it. */
import type { RunEvent } from "./events.ts";
import type { OperationClass } from "./operations.ts";
import type { Plan } from "./plan.ts";
import type { Condition, LatencySummary, NamedIntervalSummary, RequestSummary, Samples, Timeline } from "./samples.ts";

export interface StoredRun {
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  /** Only what the run measured, which is all that metrics may come from. The fields below are for display. */
  readonly samples: Samples;
  readonly intervals: readonly IntervalRow[];
  readonly timeline: Timeline;
  /** The timeline without the buckets that are partly outside their phase, which would look like a dip in a chart. */
  readonly charted: Timeline;
  /** Null if no phase was measured. */
  readonly scope: Scope | null;
  /** Whether latencies also cover the requests of unknown outcome. */
  readonly latenciesIncludeTimeouts: boolean;
}

/** One interval as the report and the terminal display it. */
export interface IntervalRow extends Omit<NamedIntervalSummary, "startNs" | "durationNs" | "phase" | "faults"> {
  /** Each is absent if the run did not store it. */
  readonly durationNs?: number;
  readonly faults?: readonly string[];
}

/** The requests that the first screen of a report summarizes: those of the open loop, or else of the closed loop. */
export interface Scope {
  readonly loop: "open" | "closed";
  /** The phases that were measured together. Absent if `requests` and `classes` are merged from the intervals. */
  readonly pooled?: { readonly phases: readonly string[]; readonly durationNs: number };
  readonly requests: ScopeSummary;
  readonly classes: Readonly<Partial<Record<OperationClass, ScopeSummary>>>;
  /** Empty without faults. */
  readonly conditions: readonly ConditionSummary[];
  /** Whether any summary is merged from the intervals. Its percentiles are then the highest of its parts. */
  readonly isMerged: boolean;
}

export type ScopeSummary = Pick<RequestSummary, "ok" | "failed" | "unknown" | "timeouts" | "perSecond" | "inFaults"> & {
  readonly latency: Pick<LatencySummary, "p50Ns" | "p99Ns" | "maxNs" | "percentilesNs" | "indicative">;
};

export interface ConditionSummary {
  readonly name: Condition;
  readonly requests: ScopeSummary;
  readonly watchDelivery: ScopeSummary["latency"];
}
