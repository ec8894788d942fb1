/** The measurements of a run's applications in samples.json: their calls, their views and their holds. */

/**
 * `unserved`: a member responded that it could not serve the call. `timeout`: the call reached its own deadline or the
 * store's, or the instance gave it up after half a second or more. `disconnected`: the connection ended first in any
 * other way. `unauthenticated`: the store did not accept the login, and the instance did not mend that at once.
 */
export const CALL_ERRORS = ["unserved", "timeout", "disconnected", "unauthenticated"] as const;
export type CallError = (typeof CALL_ERRORS)[number];

/**
 * What an instance can suffer: failing or slow calls, an outage, no connection, calls that its client holds back, a
 * silence, a lagging view, and a loss.
 */
export const SYMPTOMS = [
  "errors",
  "slow",
  "outage",
  "unconnected",
  "held",
  "silence",
  "lag",
  "lost-hold",
  "lost-lease",
] as const;
export type Symptom = (typeof SYMPTOMS)[number];

interface Period {
  readonly startNs: number;
  readonly endNs: number;
}

/** The longest outage or lag of an instance. */
export interface LongestWait {
  readonly ns: number;
  /** Set if one had not ended when the run did, so that the true value may be higher. */
  readonly isUnended?: true;
}

/** One instance in one interval. */
export interface InstanceSummary {
  readonly instance: string;
  readonly ok: number;
  readonly errors: number;
  /** The `errors` by kind. Absent if there were none, and in the runs of releases up to 0.9.0. */
  readonly errorKinds?: Readonly<Partial<Record<CallError, number>>>;
  readonly outage: LongestWait;
  /** The highest latency of its calls. Absent if it is below a second. */
  readonly slowestNs?: number;
  /** Set if a fault had stopped it or cut it off for any part of the time, or it was still recovering from that. */
  readonly isDisabled?: true;
  /**
   * The time in which the gateway could not see its calls, and why. `onlyDelayed`: those calls were sent afterwards, so
   * the time hides no errors. Absent if there was none. Up to 0.10.0, there is neither `onlyDelayed` nor `atWorst`, so
   * unseen time leaves every limit undecided, also in `check`.
   */
  readonly unseen?: { readonly ns: number; readonly reason: string; readonly onlyDelayed?: true };
  /**
   * The other time in which its steady calls thinned out or stopped while a connection was refused or hung, and how
   * many fewer it sent than before. Absent if there was none, and in the runs of releases up to 0.9.0.
   */
  readonly silence?: { readonly ns: number; readonly missingCalls: number };
  /**
   * If calls waited or failed in all of the `unseen` time and the `silence`: the longest outage that includes such
   * time, and the longest that a call waited before it was seen. Absent if that is unknown, as it is up to 0.10.0.
   */
  readonly atWorst?: { readonly outageNs: number; readonly delayNs: number };
  /** Set if calls that the gateway could not read or see may have reached the store. `unseen` has the reason. */
  readonly hidesCalls?: true;
  /** Absent without `view`. Unless it `isComplete`, some lags were not measured. */
  readonly lag?: LongestWait & { readonly isComplete: boolean };
  /** Without `leads`, its lost leases. Absent if the application held nothing, or its records are incomplete. */
  readonly lostHolds?: number;
  /** What it suffered beyond all that the faults imply and that a healthy failover shows. Absent if nothing. */
  readonly symptoms?: readonly Symptom[];
}

/** The latencies of the successful calls, and the time that the timeouts and the `unanswered` ones had waited. */
export interface CallLatencies {
  readonly count: number;
  /** The calls that the instance gave up, or that were still waiting when the run ended. */
  readonly unanswered: number;
  /** By measure: "p50", "p99" and "max". One that has too few samples is absent. */
  readonly latenciesNs: Readonly<Record<string, number>>;
}

export interface AppIntervalSummary {
  /** As in a metric's name, so `run`, `healthy` and `open-loop` are among them. */
  readonly name: string;
  /** The calls that succeeded in the interval, per second. */
  readonly perSecond: number;
  readonly latency: CallLatencies;
  /** Whether a key under the view's prefix changed in it. Absent without `view`. */
  readonly hasChanges?: boolean;
  readonly instances: readonly InstanceSummary[];
}

/** The calls of all instances that ended in one slice of the run. */
export interface CallBucket extends Period {
  readonly ok: number;
  readonly errors: Readonly<Partial<Record<CallError, number>>>;
  /** Of the successful calls; null if there were none. With under 100 of them, the p99 is their maximum. */
  readonly p50Ns: number | null;
  readonly p99Ns: number | null;
}

/** The longest periods of each kind, in order of time. */
interface InstancePeriods {
  readonly instance: string;
  /** The times in which calls ended in an error. */
  readonly failures: readonly (Period & { readonly count: number })[];
  /** Only those of a second or more. */
  readonly outages: readonly Period[];
  readonly unseen: readonly (Period & { readonly reason: string })[];
  /** Only those of a second or more. */
  readonly lags: readonly Period[];
  /** The highest lag of its view in each of the application's `buckets`. Absent without `view`. */
  readonly lagsNs?: readonly number[];
}

/** A view that still lagged more than a healthy failover after a heal, while no fault was in its way. */
export interface LateView {
  readonly instance: string;
  /** The fault that had healed. */
  readonly fault: string;
  readonly afterHealNs: number;
  /** The whole lag. */
  readonly lag: LongestWait;
  /** The interval that follows the heal, or the last one of the lag if none does. */
  readonly interval: string;
}

export interface AppSummary {
  readonly app: string;
  readonly intervals: readonly AppIntervalSummary[];
  readonly buckets: readonly CallBucket[];
  readonly periods: readonly InstancePeriods[];
  /** The store's messages for the `unserved` calls of the interval `run`, the commonest first. Absent up to 0.9.0. */
  readonly unserved?: readonly { readonly message: string; readonly count: number }[];
  /** The worst case. Absent if there was none, and up to 0.9.0. */
  readonly lateView?: LateView;
}
