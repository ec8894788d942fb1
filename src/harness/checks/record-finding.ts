/** Builds the findings, with counterexamples, that rest on one or two lease, lock or identity records. */
import type { IdentityRecord, LeaseRecord, LockRecord } from "../model/history.ts";
import type { Finding } from "../model/verdict.ts";
import { stepOf } from "./steps.ts";

type Proof = IdentityRecord | LeaseRecord | LockRecord;

/** Returns a function that makes findings of one rule and class, from the wrong record and the one it contradicts. */
export function anomaly(rule: string, name: string): (text: string, wrong: Proof, against?: Proof) => Finding {
  return (text, wrong, against) => {
    const records = against === undefined ? [wrong] : [against, wrong].sort((a, b) => a.startNs - b.startNs);
    const conflict = {
      wrong: records.indexOf(wrong),
      against: against ? records.indexOf(against) : null,
      reason: text,
    };
    const counterexample = { steps: records.map((record) => stepOf(record)), conflict };
    return { text, operations: [], atNs: wrong.endNs, rule, class: name, counterexample };
  };
}
