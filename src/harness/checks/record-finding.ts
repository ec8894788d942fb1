/** Builds the findings, with counterexamples, that rest on one or two lease, lock or identity records. */

import type { IdentityRecord, LeaseRecord, LockRecord } from "../model/history.ts";
import type { Finding } from "../model/verdict.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { findingOf } from "./findings.ts";
import { stepOf } from "./steps.ts";

type Proof = IdentityRecord | LeaseRecord | LockRecord;

/** Returns a function that makes findings of one rule and class, from the wrong record and the one it contradicts. */
export function anomaly(rule: string, name: AnomalyClass): (text: string, wrong: Proof, against?: Proof) => Finding {
  return (text, wrong, against) => findingOf({ text, rule, class: name }, stepOf(wrong), against && stepOf(against));
}

/** When the last request of a finding's counterexample ended. */
export function provenNs({ counterexample }: Finding): number {
  return Math.max(...(counterexample?.steps ?? []).map(({ endNs }) => endNs));
}
