import type { Outcome, Status } from "./outcome.ts";
import type { CheckName } from "./plan.ts";
import type { WindowSummary } from "./samples.ts";
import type { ThresholdResult } from "./threshold.ts";

export type VerdictKind = "valid" | "invalid" | "unknown";

/** How a check's verdict is shown to people. */
export const CHECK_STATUS: Readonly<Record<VerdictKind, Status>> = {
  valid: "PASS",
  invalid: "FAIL",
  unknown: "INCONCLUSIVE",
};

export interface Finding {
  readonly text: string;
  /** History ids of the operations that show it. */
  readonly operations: readonly number[];
  readonly atNs: number | null;
}

export interface CheckResult {
  readonly check: CheckName;
  /** The heading of a plugin's check, stored so that the report can be written without the plugin. */
  readonly label?: string;
  readonly verdict: VerdictKind;
  /** One sentence a person reads. */
  readonly summary: string;
  /** At most 20; `findingsTotal` counts all. */
  readonly findings: readonly Finding[];
  readonly findingsTotal: number;
  /**
   * Every violated rule of a check that has several ("Ordered", "Reliable"), including those whose findings are not
   * listed. Absent where none was violated, where the check is a single rule, and in verdicts of earlier releases.
   */
  readonly rules?: readonly string[];
  /**
   * How many of the load's operations it judged, of the kind that it is about; what the harness itself read at the end does not count.
   * None: unknown, whatever else is said. Absent where the check did not come to its end, and in verdicts of release 0.1.0.
   */
  readonly judged?: number;
  readonly tookMs: number;
}

/** A phase of the load in which fewer than one request in ten was answered: its figures, and what was checked, say next to nothing. */
export interface SilentPhase {
  readonly phase: string;
  readonly requests: number;
  readonly answered: number;
  /** What most of the others ended with; empty when there were no requests at all. */
  readonly reason: string;
}

/** The run's serializable reads judged as if they had been linearizable: what the cheaper mode costs in freshness. */
export interface StalenessSummary<Window extends string = WindowSummary["name"]> {
  readonly window: Window;
  readonly member: string;
  readonly reads: number;
  readonly stale: number;
  /** How long a newer revision had been acknowledged before the read was called. */
  readonly worstNs: number;
  readonly worstRevisions: number;
}

/** The subject of evidence about the run as a whole: crashes, signals, faults without effect. */
export const RUN_SUBJECT = "run";

export function checkSubject(check: CheckName): string {
  return `check ${check}`;
}

export function thresholdSubject(text: string): string {
  return `threshold ${text}`;
}

export interface Verdict {
  readonly run: string;
  /** Of the consistency checks alone: a run that crashed or missed a threshold can be `valid`. */
  readonly verdict: VerdictKind;
  /** Of the whole run. `headline` and `exitCode` follow from it. */
  readonly outcome: Outcome;
  readonly headline: string;
  readonly exitCode: number;
  readonly interrupted: boolean;
  /** Members that ended by themselves; absent in verdicts of release 0.1.0. */
  readonly crashed?: readonly string[];
  /** Each once, by their own last words; absent where there are none, and in verdicts of earlier versions. */
  readonly crashReasons?: readonly string[];
  /** Of the plan, in its order; absent where it has none. */
  readonly thresholds?: readonly ThresholdResult[];
  readonly checks: readonly CheckResult[];
  /** Absent in verdicts of release 0.1.0. */
  readonly silentPhases?: readonly SilentPhase[];
  readonly staleness: readonly StalenessSummary[];
  /** The same by the names of the run's stretches; a name that came back has a row for each time. Absent in verdicts of earlier versions. */
  readonly stretchStaleness?: readonly StalenessSummary<string>[];
  /** The same reads under the linearizability checker: `invalid` when the partition made them stale. */
  readonly serializableAsLinearizable: VerdictKind;
}
