/** The timeline of a run (events.jsonl): phases, faults, leader changes and member processes. */

import type { LatencyAfterFaults, RecoveryFailure } from "./account.ts";
import type { AdminFailure } from "./admin.ts";
import type { Consequence, Standing } from "./consequence.ts";
import { isPartOfRace } from "./failure.ts";
import type { RecordedComparison } from "./metadata.ts";
import type { RestoreCost } from "./restore.ts";

/** A signal that stops a run gracefully: faults are healed, members stopped and the results so far written. */
export type StopSignal = "SIGHUP" | "SIGINT" | "SIGTERM";

/** A measurement of a fault's effect. */
export interface FaultMetric {
  /** A display label that precedes the value, such as "connections cut". Unique within its event. */
  readonly name: string;
  readonly value: number;
  readonly unit: "bytes" | "count" | "ns";
  /** Why this value makes the run's results misleading. It becomes a warning in the outcome. */
  readonly warning?: string;
}

/**
 * Why surviving a fault proves nothing. `no-data` means that a member has no file that the disk fault could reach. The
 * two timeouts show that the cluster was stuck. `no-effect` is the rest: no effect was seen, or a step failed.
 */
export interface Unverified {
  readonly cause: "not-injected" | "no-effect" | "no-data" | "restart-timeout" | "membership-timeout";
  /** What was observed, for display. */
  readonly reason: string;
}

export function whyUnverified({ fault, reason }: { readonly fault: string; readonly reason: string }): string {
  return `Fault ${fault}: ${reason}`;
}

/** A fault has freed the space in every member's database, and the store has acknowledged the disarming of NOSPACE. */
export interface Disarming {
  /** A database of at most this size has room for any write. */
  readonly roomBelowBytes: number;
  /** Set if the alarm was still raised after several attempts, although every database had room. */
  readonly isKept?: true;
}

/** A confirmed change of the members that is not undone. An added member has been started, but may not serve yet. */
export type MembershipChange =
  | { readonly kind: "member-added"; readonly member: string; readonly isLearner: boolean }
  | { readonly kind: "member-promoted" | "member-removed"; readonly member: string };

/** A member whose health endpoint has disagreed with its linearizable reads in every attempt. */
export interface HealthMismatch {
  readonly member: string;
  /** The path that was requested. */
  readonly path?: string | undefined;
  /** What the endpoint said in the last attempt. The read had the opposite result. */
  readonly isHealthy: boolean;
  /** The error of the one that failed. */
  readonly reason: string;
  /** Whether that was a timeout, which a slow host can cause. */
  readonly hasTimedOut: boolean;
  /** The alarms could not be listed, and one would explain why the endpoint failed. */
  readonly isAlarmUnknown?: true | undefined;
}

/** A member whose health endpoint could not be held to its reads: it had an alarm, or refused the read's login. */
export interface HealthExcuse {
  readonly member: string;
  readonly excuse: "alarm" | "login";
}

/** What an audit does: it reads the keys and the metadata back, and compares the members' hashes. */
export const AUDIT_PARTS = ["reads", "hashes"] as const;
export type AuditPart = (typeof AUDIT_PARTS)[number];
/** Each part may take this share of the load's time, so that slow hashes postpone no read. */
export const AUDIT_TIME_SHARE = 0.01;

export type RunEvent = { readonly atNs: number } & (
  | { readonly kind: "phase-started"; readonly phase: string }
  | { readonly kind: "phase-ended"; readonly phase: string }
  /** The preload has ended with this many keys created. With a `failure` it gave up, and no phase follows. */
  | { readonly kind: "preloaded"; readonly startNs: number; readonly keys: number; readonly failure?: string }
  /**
   * One turn of a phase that alternates with others, up to its last response. All those phases start before the first
   * slice, and end after the last.
   */
  | { readonly kind: "slice-started" | "slice-ended"; readonly phase: string }
  /** `downSinceNs` is when the member's previous process exited. Absent for its first one, and up to 0.3.0. */
  | { readonly kind: "member-started"; readonly member: string; readonly pid: number; readonly downSinceNs?: number }
  /**
   * An external member's address has begun to respond with another id, and the member list agrees. Ids are in hex.
   * Absent up to 0.9.0, so `check` still fails such a run for a member that was replaced.
   */
  | { readonly kind: "member-replaced"; readonly member: string; readonly formerId: string; readonly memberId: string }
  /**
   * A member's process exited. `planned` is true if the plan caused that, `crashed` if it ended without any signal from
   * outside.
   */
  | {
      readonly kind: "member-exited";
      readonly member: string;
      readonly code: number | null;
      readonly signal: string | null;
      readonly planned: boolean;
      readonly crashed: boolean;
      /** The crash signature, or the message of a planned exit. Absent if there was none, and in earlier versions. */
      readonly reason?: string;
      /**
       * The line in which the process refused one of its flags, which is no crash. Absent up to 0.9.0, so `check` still
       * fails such a run.
       */
      readonly refusal?: string;
    }
  /** The first log with this signature: of a sanitizer's report, or of a match of `failOnLog`. Absent up to 0.4.0. */
  | {
      readonly kind: "failure-logged";
      readonly member: string;
      readonly signature: string;
      /** The report with the top of each stack, or the line that matches. */
      readonly lines: readonly string[];
    }
  /** The members' logs may hold a failure that was not recorded. */
  | { readonly kind: "log-unchecked"; readonly reason: string }
  /**
   * These processes of a helper role gave `failOnLog` nothing to search. Absent up to 0.10.0, so `check` still calls
   * such a run INCONCLUSIVE.
   */
  | { readonly kind: "log-empty"; readonly role: string; readonly members: readonly string[] }
  /** An application's lines are no longer searched for the pattern of `key` (`leads.from`). Absent up to 0.9.0. */
  | { readonly kind: "pattern-timed-out"; readonly app: string; readonly key: string; readonly pattern: string }
  /** The member had not exited `afterNs` after a fault's stop signal, so faultline killed it. Absent up to 0.4.0. */
  | { readonly kind: "stop-timed-out"; readonly member: string; readonly afterNs: number }
  /** After the last observation, SIGQUIT made the member end its log with a goroutine dump. Absent up to 0.5.0. */
  | { readonly kind: "goroutines-dumped"; readonly member: string }
  /**
   * The member refused to start after a fault that permits this (data corruption), and stays down. From then on the
   * checks exempt it, and do not expect availability from a cluster that lost its quorum this way.
   */
  | {
      readonly kind: "member-refused";
      readonly member: string;
      readonly fault?: string;
      readonly reason?: string;
      /** Set if it did start, and exited this long after its restart. */
      readonly uptimeNs?: number;
    }
  | MembershipChange
  | ({ readonly fault: string } & AdminFailure)
  /** `isProbed`: a target file's probe found it, so `term` only counts the leaders. */
  | { readonly kind: "leader"; readonly member: string; readonly term: number; readonly isProbed?: true }
  /** The member was the first to be seen in this term, and knew no leader of it. Absent in runs up to 4da1c54c. */
  | { readonly kind: "election"; readonly member: string; readonly term: number }
  /** The member logged that it started sending a snapshot to a peer. `to` is absent if that peer is unknown. */
  | { readonly kind: "snapshot-sent"; readonly member: string; readonly to?: string }
  | {
      readonly kind: "fault-injected";
      readonly fault: string;
      readonly members: readonly string[];
      readonly description: string;
      /** Whether its kind declares `onlyDelays`. Absent in the runs of releases up to 4da1c54c. */
      readonly onlyDelays?: boolean;
      /** Set if its kind declares `pauses`. Absent in the runs of releases up to 4da1c54c. */
      readonly pauses?: true;
      /** Absent in the runs of releases up to 0.5.0. */
      readonly powerLoss?: PowerLoss;
      /** What it can explain. If absent, it explains every error of every member. */
      readonly consequence?: Consequence;
      /** For a fault with a consequence: when its injection, which began at `atNs`, was complete. */
      readonly placedNs?: number;
    }
  /**
   * The fault had no observable effect, so surviving it proves nothing. If injecting it failed, `sinceNs` is when the
   * attempt began.
   */
  | ({ readonly kind: "fault-unproven"; readonly fault: string; readonly sinceNs?: number } & Unverified)
  /** A period of a fault's maintenance calls. If one has failed or was abandoned, the member `mayContinue` its work. */
  | { readonly kind: "calls-started"; readonly fault: string }
  | { readonly kind: "calls-ended"; readonly fault: string; readonly mayContinue?: true }
  /** A fault that restarts, adds or removes members one by one has taken a step. */
  | {
      readonly kind: "fault-stepped";
      readonly fault: string;
      readonly member: string;
      readonly standing: Standing;
      /** The member gets no load from now on, unless it is promoted later. */
      readonly isDrained?: true;
    }
  /** After a fault, these members have applied what the others had. */
  | { readonly kind: "caught-up"; readonly members: readonly string[] }
  | {
      readonly kind: "fault-healed";
      readonly fault: string;
      /** When the heal began, which was complete at `atNs`. Absent up to 0.5.0. */
      readonly sinceNs?: number;
      /** After a fault that dropped packets, its connections may stay silent for this long, until TCP retransmits. */
      readonly silenceNs?: number;
    }
  /** An undo step of the fault has failed, so the fault may still be in effect. Up to 0.8.0, this was only a note. */
  | { readonly kind: "fault-unhealed"; readonly fault: string; readonly reason: string }
  | ({ readonly kind: "alarm-disarmed"; readonly fault: string } & Disarming)
  /** Measurements of the fault's effect, recorded when it ends or some time later. */
  | { readonly kind: "fault-measured"; readonly fault: string; readonly figures: readonly FaultMetric[] }
  /** The lock sites at which a fault made members sleep, or killed one. */
  | { readonly kind: "lock-sites"; readonly fault: string; readonly sites: readonly string[] }
  /** Round-trip time to each member over the links that the fault affects; null for a member that did not respond. */
  | {
      readonly kind: "round-trips";
      readonly fault: string;
      readonly when: "before" | "during" | "after";
      readonly membersNs: Readonly<Record<string, number | null>>;
    }
  /** A restore has stopped every member; its downtime began at `sinceNs`. Revisions, terms and ids may start anew. */
  | { readonly kind: "cluster-lost"; readonly sinceNs?: number }
  | ({ readonly kind: "cluster-restored"; readonly revision: number } & RestoreCost)
  | { readonly kind: "interrupted"; readonly signal: StopSignal }
  /**
   * Whether all members reached the same revision after the load, before the timeout. The revision of an unresponsive
   * member is -1. In a shared store revisions keep advancing, so members need only reach `needed`, the revision of the
   * last change to the run's keys.
   */
  | {
      readonly kind: "converged";
      readonly converged: boolean;
      readonly revisions: Readonly<Record<string, number>>;
      readonly needed?: number;
      /** Members that did not serve before the wait timed out, and what they did not serve. Absent in earlier runs. */
      readonly unserved?: Readonly<Record<string, "reads" | "writes">>;
      /** The most frequent error of those members. Absent if there are none, and up to 0.3.0. */
      readonly frequentReason?: string;
      /** Whether one of them mostly returned an error that no delay can cause. Absent up to 0.4.0. */
      readonly wasRefused?: boolean;
      readonly waitedNs?: number;
      /** The wait reached its overall timeout while members were still making progress. */
      readonly progressing?: true;
    }
  /**
   * The state that a check collected from each member at the end of the run; null for a member that did not respond.
   */
  | {
      readonly kind: "observed";
      readonly check: string;
      readonly members: Readonly<Record<string, string | null>>;
      /** A description of the observation, for display. */
      readonly text: string;
      /** Set if a member's response was the same before the last write. Absent up to 0.9.0. */
      readonly isConstant?: true;
    }
  /** A part of an audit, which began at `startNs`, has ended. Absent up to 0.4.0. */
  | { readonly kind: "audited"; readonly part: AuditPart; readonly startNs: number }
  /** A part of an audit was due, but would have exceeded its share of the load's time. Absent up to 0.4.0. */
  | { readonly kind: "audit-skipped"; readonly part: AuditPart }
  /** The members' metadata was compared, during the load or, if `isFinal`, after it. Absent up to 0.3.0. */
  | ({
      readonly kind: "metadata-compared";
      readonly isFinal: boolean;
    } & RecordedComparison)
  /**
   * Whether every watcher delivered the latest known change to the run's keys before the timeout. Follows `converged`.
   */
  | {
      readonly kind: "watchers-waited";
      readonly caughtUp: boolean;
      /** The wait reached its overall timeout while events were still arriving: missing events are late, not lost. */
      readonly progressing?: true;
    }
  /**
   * Number of expired leases that each member revoked during the load, from the member's own counter; -1 if it reports
   * none.
   */
  | { readonly kind: "leases-revoked"; readonly counts: Readonly<Record<string, number>> }
  /** Simulated API servers whose watches were cancelled begin to list all keys again, at the same time. */
  | { readonly kind: "relist-started"; readonly apiServers: number }
  /** The last of them has stopped. `completed` lists got all keys, and API servers without one will try again. */
  | {
      readonly kind: "relist-ended";
      readonly apiServers: number;
      /** The lists besides the first of those API servers: retries, and lists of others. Absent if there were none. */
      readonly laterLists?: number;
      readonly completed: number;
      /** When the lists stopped, if the end of the load cut them short. The event follows after the recovery. */
      readonly stoppedNs?: number;
    }
  /** An API server's unpaginated list of more than 5,000 keys has timed out or broken off. */
  | { readonly kind: "list-unanswered"; readonly member: string }
  /** After the load: how many of the API servers' `lists` of all keys exceeded their deadline. Absent if none did. */
  | { readonly kind: "lists-timed-out"; readonly timeouts: number; readonly lists: number }
  /**
   * The result of the recovery probe, which began at `startNs`: whether each of `shapes` succeeded again through each
   * of `members`. Absent in runs of earlier versions, and if the load has left nothing to doubt.
   */
  | {
      readonly kind: "recovery-probed";
      readonly startNs: number;
      readonly members: readonly string[];
      readonly shapes: readonly string[];
      readonly failures: readonly RecoveryFailure[];
      /** When the probe's last error ended that successes followed. Absent if there was none. */
      readonly lastErrorNs?: number;
      /** The revision that has the load's keys as the load left them. Absent if the probe did not write them. */
      readonly finalRevision?: number;
      /** The attempts that were rejected under the NOSPACE alarm, and not retried. Absent if there were none. */
      readonly noSpaceErrors?: number;
      /** After an `alarm-disarmed`: the size of the largest database. Absent unless every member has reported one. */
      readonly dbBytes?: number;
      /** Absent if it was not measured. */
      readonly latency?: LatencyAfterFaults;
    }
  /** From `startNs` on, the health endpoint of `members` was compared with their reads. Absent up to 0.4.0. */
  | {
      readonly kind: "health-probed";
      readonly startNs: number;
      readonly members: readonly string[];
      readonly mismatches: readonly HealthMismatch[];
      readonly excused?: readonly HealthExcuse[] | undefined;
    }
  /** The run ended itself as an interrupt would: at a limit, near a quota, or as the plan's `stopEarly` asks. */
  | { readonly kind: "ended-early"; readonly cause: EarlyEnd; readonly reason: string }
  /** The store refuses a request that this check needs. `isDefault`: the check may be left out. */
  | {
      readonly kind: "check-denied";
      readonly check: string;
      readonly reason: string;
      readonly isDefault: boolean;
      /** Default: the user of an external cluster lacks a right. */
      readonly cause?: "missing-call";
    }
  /** Something that a test has recorded of its own, which lasted until `endNs` if that is set. Absent up to 0.9.0. */
  | { readonly kind: "test-event"; readonly text: string; readonly endNs?: number }
  /** A test that used the cluster has ended. It has failed if it has an `error`. Absent up to 0.9.0. */
  | {
      readonly kind: "test-ended";
      readonly test: string;
      /** Why a test without an error may not have passed. `not-failed` is a pass or a skip. Absent up to 0.10.0. */
      readonly ending?: "skipped" | "expected-failure" | "not-failed";
      readonly error?: { readonly message: string; readonly stack: readonly string[] };
    }
  /** faultline itself failed, so the run proves nothing. */
  | { readonly kind: "harness-broke"; readonly reason: string }
  | { readonly kind: "note"; readonly text: string }
);

/** The kinds of failure that a plan's `stopEarly` can list. */
export const STOP_CAUSES = ["violation", "crash", "liveness", "threshold"] as const;
export type StopCause = (typeof STOP_CAUSES)[number];

/** Releases up to 0.9.0 had neither `flag` nor `pattern`. */
export type EarlyEnd = "limit" | "quota" | "flag" | "pattern" | StopCause;

export type DeniedCheck = Extract<RunEvent, { kind: "check-denied" }>;

export function deniedChecks(events: readonly RunEvent[]): readonly DeniedCheck[] {
  return events.filter((event) => event.kind === "check-denied");
}

export type LoggedFailure = Extract<RunEvent, { kind: "failure-logged" }>;

/**
 * The failures that members have logged. One that is the signature of a crash counts as that crash, and an incomplete
 * report of a race as the complete one.
 */
export function loggedFailures(events: readonly RunEvent[]): readonly LoggedFailure[] {
  const crashes = events.flatMap((event) => (event.kind === "member-exited" && event.crashed ? [event.reason] : []));
  const logged = events.filter((event) => event.kind === "failure-logged");
  return logged.filter(
    ({ signature }) =>
      !crashes.includes(signature) && !logged.some((other) => isPartOfRace(signature, other.signature)),
  );
}

/** The members whose logs end with a goroutine dump that faultline has asked for. */
export function dumpedMembers(events: readonly RunEvent[]): readonly string[] {
  return events.flatMap((event) => (event.kind === "goroutines-dumped" ? event.member : [])).sort();
}

/** Whether the run ended before its plan did, so that it may lack the final reads and the recovery probe. */
export function wasCutShort(events: readonly RunEvent[]): boolean {
  return events.some(({ kind }) => kind === "interrupted" || kind === "ended-early");
}

/** Whether the event is a boundary of a slice. */
export function isSliceEvent({ kind }: RunEvent): boolean {
  return kind === "slice-started" || kind === "slice-ended";
}

const BOOKKEEPING: readonly RunEvent["kind"][] = [
  "audited",
  "audit-skipped",
  "calls-started",
  "calls-ended",
  "caught-up",
  "fault-stepped",
  "list-unanswered",
  "lists-timed-out",
];

/** Whether only the checks and the metrics need the event. There are too many of those to list for a reader. */
export function isBookkeeping(event: RunEvent): boolean {
  if (event.kind === "metadata-compared" || event.kind === "health-probed") return event.mismatches.length === 0;
  return isSliceEvent(event) || BOOKKEEPING.includes(event.kind);
}

/** When a fault's members lose their unsynced data. For `at-site`, its `lock-sites` event tells when they did. */
export const POWER_LOSSES = ["never", "at-once", "at-site"] as const;
export type PowerLoss = (typeof POWER_LOSSES)[number];

/** When the fault `restore` began to take the cluster down; infinite in a run without one. */
export function serviceLostNs(events: readonly RunEvent[]): number {
  return events.find((event) => event.kind === "cluster-lost")?.sinceNs ?? clusterLostNs(events);
}

/** When the fault `restore` had stopped every member; infinite in a run without one. */
export function clusterLostNs(events: readonly RunEvent[]): number {
  return events.find(({ kind }) => kind === "cluster-lost")?.atNs ?? Number.POSITIVE_INFINITY;
}
