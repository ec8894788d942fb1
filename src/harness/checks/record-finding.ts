/** Builds the findings, with counterexamples, that rest on one or two lease, lock or identity records. */
import type { IdentityRecord, LeaseRecord, LockRecord } from "../model/history.ts";
import type { CounterexampleStep, Finding } from "../model/verdict.ts";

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
    const counterexample = { steps: records.map(recordStep), conflict };
    return { text, operations: [], atNs: wrong.endNs, rule, class: name, counterexample };
  };
}

/** Describes a record as a step of a counterexample. */
export function recordStep(record: Proof): CounterexampleStep {
  const step = { member: record.member, startNs: record.startNs, endNs: record.endNs, revision: null, entries: [] };
  if (record.type === "identity") {
    const response = `cluster ${record.clusterId}, member ${record.memberId}, term ${record.term}`;
    return { ...step, actor: `client of ${record.member}`, outcome: "ok", request: "a request", response };
  }
  const { outcome, lease } = record;
  const actor = lease === "" ? "observer" : `lease ${lease}`;
  const subject = record.type === "lease" ? lease : `${record.name}${record.value ? ` = ${record.value}` : ""}`;
  const request = `${record.action === "line" ? "read the wait queue of" : record.action} ${subject}`;
  const response = outcome.kind === "ok" ? responseOf(record.action, outcome) : outcome.reason;
  const revision = (outcome.kind === "ok" && outcome.revision) || null;
  return { ...step, actor, outcome: outcome.kind, request, response, revision };
}

function responseOf(action: string, ok: Extract<(LeaseRecord | LockRecord)["outcome"], { kind: "ok" }>): string {
  if ("ttlSeconds" in ok) {
    if (action === "revoke") return "revoked";
    return ok.ttlSeconds < (action === "time-to-live" ? 0 : 1) ? "lease not found" : `TTL ${ok.ttlSeconds} s`;
  }
  if (ok.line !== undefined) return `[${ok.line.join(", ")}] at revision ${ok.revision}`;
  if (ok.leader !== undefined) return `lease ${ok.leader.lease}${ok.leader.value && ` = ${ok.leader.value}`}`;
  return action === "leader" ? "none" : `revision ${ok.revision}`;
}
