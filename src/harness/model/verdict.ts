/** The result of checking a run (verdict.json): each check's findings, the thresholds and the exit code. */

import type { Divergence } from "./divergence.ts";
import type { Doubt, DoubtCause } from "./doubts.ts";
import type { KnownBug } from "./known-bug.ts";
import type { UnusedRepair } from "./log-repairs.ts";
import type { OperationClass } from "./operations.ts";
import type { Evidence, Outcome, Status, WaiverName } from "./outcome.ts";
import type { CheckName } from "./plan.ts";
import type { PrecedingFault } from "./preceding-fault.ts";
import type { WindowSummary } from "./samples.ts";
import type { Side } from "./sides.ts";
import type { Deviation, HasTraits } from "./store-traits.ts";
import type { ThresholdResult } from "./threshold.ts";

export type VerdictKind = "valid" | "invalid" | "unknown";

/** The status that is displayed for each stored check verdict. */
export const CHECK_STATUS: Readonly<Record<VerdictKind, Status>> = {
  valid: "PASS",
  invalid: "FAIL",
  unknown: "INCONCLUSIVE",
};

/** A line of a file that the user supplied, counted from 1. */
export interface SourceLine {
  readonly file: string;
  readonly line: number;
}

/** One request, watch response or lease expiry of a counterexample. */
export interface CounterexampleStep {
  /** Its lane in a timeline: "client 7", "watcher 2". */
  readonly actor: string;
  readonly member: string;
  /** Call and return. They are equal for a watch response. */
  readonly startNs: number;
  readonly endNs: number;
  readonly outcome: "ok" | "failed" | "unknown";
  /** For display: "put k12 = 9". */
  readonly request: string;
  /** For display: "revision 812", "k12 = 9 (revision 812, version 3)", or the error. */
  readonly response: string;
  /** The header's or the event's revision; null without a response. */
  readonly revision: number | null;
  /** The relevant keys that it wrote or returned. The value of a deleted or absent key is null. */
  readonly entries: readonly { readonly key: string; readonly value: string | null }[];
  /** The history id, if the step is an `operation` record. */
  readonly operation?: number;
}

/** The few steps that prove a finding, in order of their start. */
export interface Counterexample {
  readonly steps: readonly CounterexampleStep[];
  /** The step that cannot be right, and the one that it contradicts (null if none), as indexes into `steps`. */
  readonly conflict: { readonly wrong: number; readonly against: number | null; readonly reason: string };
}

export interface Finding {
  readonly text: string;
  /** History ids of the operations that demonstrate the finding. */
  readonly operations: readonly number[];
  readonly atNs: number | null;
  /** Only for another tool's history: where each of `operations` starts. Their ids are then these line numbers. */
  readonly sources?: readonly SourceLine[];
  /** The violated rule, such as "Reliable". This and the following fields are absent in older verdicts. */
  readonly rule?: string;
  /** The class of anomaly: "stale read", "lost write", "duplicate write", "missed event". */
  readonly class?: string;
  /** The kind of response that is wrong, such as "range" or "progress notification", or an administrative request. */
  readonly shape?: string;
  /** Tells apart the bugs of one class, which then have a finding each. Absent up to 0.6.0. */
  readonly variant?: string;
  /** Set if a member list is wrong in this field of a member. */
  readonly field?: "peerURLs";
  /** The deviation that would cover every anomaly that this finding counts. Absent up to 0.5.0. */
  readonly deviation?: Deviation;
  /** The number of anomalies of this class. `atNs` is the time of the earliest. */
  readonly count?: number;
  /** For missed events: in how many gaps the watchers missed those `count` events. Absent up to 0.10.0. */
  readonly gaps?: number;
  /**
   * Only in the check `watch`: the anomalies that this finding stands for beside `count`, because they concern the same
   * responses or keys. Absent if there are none, and up to 0.10.0.
   */
  readonly related?: number;
  /** Set if the finding describes a later anomaly, which is more convincing than the earliest: its time. */
  readonly shownNs?: number | null;
  /** `count` by the member that responded, and by the fault that was active ("none" outside faults). */
  readonly byMember?: Readonly<Record<string, number>>;
  readonly byFault?: Readonly<Record<string, number>>;
  /** The fault that bore most on the member at `atNs`. Absent before the first fault, and up to 0.3.0. */
  readonly after?: PrecedingFault;
  /** The same at `shownNs`. Absent up to 0.10.0. */
  readonly shownAfter?: PrecedingFault;
  readonly counterexample?: Counterexample;
}

/** The occurrences of one named deviation in a run. */
export interface ToleratedDefect {
  readonly deviation: string;
  readonly count: number;
  /** Describes the first occurrence. Absent up to 0.5.0, like the next field. */
  readonly example?: string;
  /** Whether the store is known to be Go etcd. */
  readonly isStoreIdentified?: boolean;
  /** One line that says what the store did. */
  readonly summary: string;
}

/** What must happen in a run for a check of an application to prove something, and whether it did. */
export interface Situation {
  readonly app: string;
  /** The behaviour that it puts to the test: "exclusion". */
  readonly tests: string;
  /** A noun phrase: "a second instance that asked for the lock". */
  readonly needs: string;
  readonly arose: boolean;
}

/** What tells one check's violations apart. */
export type FindingKind = Pick<Finding, "rule" | "class" | "variant">;

export interface CheckResult {
  readonly check: CheckName;
  /** The heading of a plugin's check, stored so that the report can be written without the plugin. */
  readonly label?: string;
  /** What the check is about. Absent for the store. */
  readonly subject?: "application";
  readonly verdict: VerdictKind;
  /** Why the verdict is `unknown`; absent for any other. faultline sets it for a plugin's check. */
  readonly cause?: DoubtCause;
  /** Why the check would be `unknown` without its findings. Only for `invalid`, and absent up to 0.7.0. */
  readonly doubt?: Pick<Doubt, "cause" | "text">;
  /** A one-sentence summary for display. */
  readonly summary: string;
  /** The first findings, at most 20. `findingsTotal` counts all. */
  readonly findings: readonly Finding[];
  readonly findingsTotal: number;
  /** The kinds of violation that occurred, but of which `findings` lists none. Absent if there are none. */
  readonly unlisted?: readonly FindingKind[];
  /**
   * Every violated rule of a check that has several ("Ordered", "Reliable"), including those whose findings are not
   * listed. Absent where none was violated, where the check is a single rule, and in verdicts of earlier releases.
   */
  readonly rules?: readonly string[];
  /**
   * Number of relevant operations of the load that were checked, excluding the harness's final reads. If 0, the verdict
   * is `unknown`. Absent if the check did not finish, and in verdicts of release 0.1.0.
   */
  readonly judged?: number;
  /** The rules that nothing in the run exercised, so that the verdict says nothing about them. */
  readonly notExercised?: readonly string[];
  /**
   * The responses that were shown to be neither right nor wrong, and that do not prevent a pass. `unchecked` describes
   * them. Absent if there are none, and up to 0.7.0.
   */
  readonly undecided?: number;
  /** For an inconclusive result: what to do about it, as Markdown, in place of the advice of its cause. */
  readonly advice?: string;
  /** Sentences on what could not be checked, and why. */
  readonly unchecked?: readonly string[];
  /** Sentences on what is allowed but risky. They do not affect the verdict. */
  readonly warnings?: readonly string[];
  /** The violations that a waiver made warnings. `summary` is the first of them, as it is in `warnings`. */
  readonly waived?: { readonly by: WaiverName; readonly count: number; readonly summary: string };
  /** Only for the checks of applications. Absent in the verdicts of releases up to 4da1c54c. */
  readonly situations?: readonly Situation[];
  /** The violations that named deviations of the store explain. They are not among `findings`. */
  readonly tolerated?: readonly ToleratedDefect[];
  readonly tookMs: number;
}

/** A phase in which under 10% of the requests succeeded, so its metrics and checks mean little. */
export interface UnresponsivePhase {
  readonly phase: string;
  readonly requests: number;
  readonly answered: number;
  /** The most common error of the phase's requests. Empty if the phase sent none. */
  readonly reason: string;
}

/** Staleness of the run's serializable reads: how they differ from linearizable reads. */
export interface StalenessSummary<Window extends string = WindowSummary["name"]> {
  readonly window: Window;
  readonly member: string;
  /** The class of these reads. Absent for `get-serializable`, so ask `classOfReads`. */
  readonly class?: OperationClass;
  /** The member's side during these reads. Only the rows of `sideStaleness` have one. */
  readonly side?: Side;
  readonly reads: number;
  /** The reads whose revision was behind the store's, whether or not their key had changed. */
  readonly stale: number;
  /** The longest time by which the acknowledgement of a newer revision preceded the start of a stale read. */
  readonly worstNs: number;
  readonly worstRevisions: number;
  /** The stale reads that missed an acknowledged write to a key that they read. Absent in runs of earlier versions. */
  readonly outdated?: number;
  /** The longest time by which the acknowledgement of such a write preceded the read. Absent if `outdated` is. */
  readonly worstAgeNs?: number;
}

export function classOfReads(row: StalenessSummary<string>): OperationClass {
  return row.class ?? "get-serializable";
}

/** The rows of one class of serializable reads. */
export function stalenessOf<Row extends StalenessSummary<string>>(name: OperationClass, rows: readonly Row[]): Row[] {
  return rows.filter((row) => classOfReads(row) === name);
}

/** Orders rows by class, and then by member. */
export function byClassAndMember(a: StalenessSummary<string>, b: StalenessSummary<string>): number {
  return classOfReads(a).localeCompare(classOfReads(b)) || (a.member < b.member ? -1 : 1);
}

export interface Verdict extends HasTraits {
  readonly run: string;
  /** Covers the consistency checks only: a run that crashed or failed a threshold can be `valid`. */
  readonly verdict: VerdictKind;
  /** The outcome of the whole run, and the source of `headline` and `exitCode`. */
  readonly outcome: Outcome;
  readonly headline: string;
  readonly exitCode: number;
  readonly interrupted: boolean;
  /** Members that crashed. Absent in verdicts of release 0.1.0. */
  readonly crashed?: readonly string[];
  /** The distinct crash signatures. Absent if there are none, and in verdicts of earlier versions. */
  readonly crashReasons?: readonly string[];
  /** Absent unless members hold different states, and up to 0.5.0. */
  readonly divergence?: Divergence;
  /** The bugs of Go etcd that the failures match. They waive nothing. Absent if there are none, and up to 0.3.0. */
  readonly knownBugs?: readonly KnownBug[];
  /** The repairs that the logs rule out. They change no verdict. Absent if there are none, and up to 0.10.0. */
  readonly unusedRepairs?: readonly UnusedRepair[];
  /** Results of the plan's thresholds, in plan order; absent if it has none. */
  readonly thresholds?: readonly ThresholdResult[];
  readonly checks: readonly CheckResult[];
  /** The phases in which almost no request succeeded. Absent in verdicts of release 0.1.0. */
  readonly silentPhases?: readonly UnresponsivePhase[];
  readonly staleness: readonly StalenessSummary[];
  /**
   * Staleness per named interval; a name that recurs has a row for each occurrence. Absent in verdicts of earlier
   * versions.
   */
  readonly stretchStaleness?: readonly StalenessSummary<string>[];
  /** Staleness per interval that has sides, member and side. Absent if there is none. */
  readonly sideStaleness?: readonly StalenessSummary<string>[];
  /** The verdict of the linearizability checker on the serializable reads: `invalid` if a partition made them stale. */
  readonly serializableAsLinearizable: VerdictKind;
}

/** What the checks found in a whole history, in one epoch or in several. It survives JSON. */
export interface Checked {
  readonly checks: readonly CheckResult[];
  readonly silentPhases: readonly UnresponsivePhase[];
  readonly staleness: readonly StalenessSummary[];
  readonly stretchStaleness: readonly StalenessSummary<string>[];
  /** Absent in the epochs of releases up to 0.4.0. */
  readonly sideStaleness?: readonly StalenessSummary<string>[];
  /** The start of the window `after` in `staleness`; null if there is none. */
  readonly afterStartNs: number | null;
  readonly liveness: readonly Evidence[];
  readonly hasSerializableReads: boolean;
  /** The verdict on all requests if serializable reads had to be linearizable too. */
  readonly readsVerdict: VerdictKind;
}
