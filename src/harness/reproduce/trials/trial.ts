/** A trial is one run of a plan, reduced to how it failed. */

import type { TestedStore } from "../../model/build.ts";
import type { RunEvent } from "../../model/events.ts";
import { SIGNAL_EXITS } from "../../model/exit.ts";
import type { Failure } from "../../model/failure.ts";
import { type Evidence, evidenceOf, isFailure, isNotable, type Status, sourceName } from "../../model/outcome.ts";
import { type OutsideKill, outsideKills, outsideKillText } from "../../model/outside-kills.ts";
import type { Plan } from "../../model/plan.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import type { Verdict } from "../../model/verdict.ts";
import { waive } from "../../policy/waivers.ts";
import { thresholdEvidence } from "../../run/evaluate/gate.ts";
import type { Coverage } from "./coverage.ts";
import { doubtsOf, failuresOf, idleChecksOf, type TrialDoubt } from "./problems.ts";

/** The result of one run. */
export interface Trial {
  readonly status: Status;
  readonly failures: readonly Failure[];
  readonly doubts: readonly TrialDoubt[];
  /** Absent if the run has evaluated no threshold. */
  readonly thresholds?: readonly ThresholdResult[];
  /** The run's notable evidence, other than a signal that the series reports itself. */
  readonly evidence: readonly Evidence[];
}

/** A trial with the details that `hunt` reports. */
export interface TrialRecord extends Trial {
  readonly plan: Plan;
  /** One line for each fault whose effect could not be verified, with what was observed instead. */
  readonly unproven: readonly string[];
  /** The checks that had nothing to check. */
  readonly idle: readonly string[];
  /** What the run exercised. Absent if it ended without a verdict. */
  readonly coverage?: readonly Coverage[];
  /** The store, and any builds that its faults were to switch to. Absent if it ended without a verdict. */
  readonly stores?: readonly TestedStore[];
  /** The run's folder, or "" if it ended without one. It is deleted if the run has no failure or doubt. */
  readonly folder: string;
}

/** Reduces a run to a trial. `hasEndedEarly` says that the series ended it at a crash or a signal. */
export function trialOf(
  verdict: Verdict,
  events: readonly RunEvent[],
  hasEndedEarly = false,
): Omit<TrialRecord, "plan" | "folder"> {
  const unverified = events.filter((event) => event.kind === "fault-unproven");
  const evidence = evidenceOf(verdict.outcome).filter(
    (piece) => isNotable(piece) && !(hasEndedEarly && piece.kind in SIGNAL_EXITS),
  );
  const trial = {
    status: verdict.outcome.status,
    failures: failuresOf(verdict, unverified),
    doubts: hasEndedEarly ? [] : doubtsOf(verdict, unverified),
    ...(verdict.thresholds && { thresholds: verdict.thresholds }),
    evidence: hasEndedEarly ? evidence.map((piece) => waive("ended-early", piece)) : evidence,
    unproven: unverified.map(({ fault, reason }) => `fault ${fault} could not be verified: ${reason}`),
    idle: idleChecksOf(verdict),
  };
  return { ...trial, ...despiteKills(trial, outsideKills(events)) };
}

/** Any store can miss a threshold if it loses a member that the plan did not take, so such a miss is undecided. */
function despiteKills({ thresholds = [], evidence }: Trial, kills: readonly OutsideKill[]): Partial<Trial> {
  if (kills.length === 0 || !thresholds.some(({ verdict }) => verdict === "missed")) return {};
  const reason = outsideKillText(kills);
  const results = thresholds.map(
    (result): ThresholdResult =>
      result.verdict === "missed" ? { ...result, verdict: "inconclusive", reason } : result,
  );
  const lowered = evidence.map((piece) => {
    const result = results.find(({ text }) => text === sourceName(piece, "threshold"));
    if (piece.kind !== "threshold" || result === undefined) return piece;
    return waive("killed-member", { ...piece, summary: thresholdEvidence(result).summary });
  });
  const status = lowered.some(({ kind }) => isFailure(kind)) ? "FAIL" : "INCONCLUSIVE";
  return { status, thresholds: results, evidence: lowered };
}
