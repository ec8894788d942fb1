/** Checks a report of etcd's robustness tests against the reference model, and cites the report's lines. */

import type { ReportEntry, StoreRecord } from "../../history/imported.ts";
import type { CallRecord, LeaseRecord, WatchEventRecord } from "../../model/history.ts";
import type { CheckResult, Finding, SourceLine } from "../../model/verdict.ts";
import type { Budget } from "../budget.ts";
import { simpleCalls, writes } from "../index/calls.ts";
import { runChecks } from "../run-checks.ts";

/** Without `hasAllClients`, a revision that no request explains makes a violation inconclusive. */
export function checkReport(
  entries: readonly ReportEntry[],
  hasAllClients: boolean,
  budget: Budget,
  nowMs: () => number,
): CheckResult[] {
  const all = <Type extends StoreRecord["type"]>(type: Type): Extract<StoreRecord, { type: Type }>[] =>
    entries.flatMap(({ record }) => (record.type === type ? (record as Extract<StoreRecord, { type: Type }>) : []));
  const [calls, leases] = [all("call"), all("lease")];
  const { checks } = runChecks(
    {
      header: {
        type: "history",
        version: 1,
        run: "",
        members: [],
        initialRevision: 1,
        watchers: 0,
        watchEventsLost: 0,
      },
      operations: [],
      events: [],
      calls,
      leases: [...leases, ...ungranted(calls, leases)],
      compactions: all("compaction"),
      watchEvents: all("event"),
      watchers: all("watcher"),
    },
    { checks: ["linearizable", "lists", "watch"], unplanned: true, windows: [], interruptedBy: null, nowMs, budget },
  );
  if (checks.every(({ verdict }) => verdict !== "invalid")) return [...checks];
  const doubt = whyNoProof(calls, leases, all("event"), hasAllClients);
  const sources = new Map(
    entries.map(({ record, source }) => ["atNs" in record ? record.atNs : record.startNs, source]),
  );
  return checks.map((check) => {
    const findings = check.findings.map((finding) => cited(finding, sources));
    if (doubt === null || check.verdict !== "invalid") return { ...check, findings };
    const summary = `Inconclusive, because ${doubt}. ${findings[0]?.text ?? ""}`.trim();
    return { ...check, verdict: "unknown", cause: "other-clients", summary, findings: [], findingsTotal: 0 };
  });
}

/** Why a finding would not prove a violation, or null if it would. The model starts empty and needs every write. */
function whyNoProof(
  calls: readonly CallRecord[],
  leases: readonly LeaseRecord[],
  events: readonly WatchEventRecord[],
  hasAllClients: boolean,
): string | null {
  const revisions = calls.flatMap(({ request, outcome }) =>
    outcome.kind === "ok" ? { revision: outcome.response.revision, isWrite: writes(request, outcome.response) } : [],
  );
  if (!revisions.some(({ revision, isWrite }) => revision === (isWrite ? 2 : 1)) && !showsFirstWrite(events, calls))
    return "no response shows that the store was empty at the start";
  const writesMax =
    revisions.filter(({ isWrite }) => isWrite).length +
    calls.filter(({ outcome }) => outcome.kind === "unknown").length +
    leases.filter(({ action }) => action === "revoke").length;
  if (hasAllClients || revisions.every(({ revision }) => revision <= 1 + writesMax)) return null;
  return "there are more revisions than writes, so a client's operations may be missing: check the report's whole folder";
}

/** Whether a watcher saw the store's first write, and it is that of a request whose response was lost. */
function showsFirstWrite(events: readonly WatchEventRecord[], calls: readonly CallRecord[]): boolean {
  const first = events.find(({ kind, revision }) => kind === "put" && revision === 2);
  if (first === undefined) return false;
  return calls
    .filter(({ outcome }) => outcome.kind === "unknown")
    .flatMap(({ request }) => simpleCalls(request))
    .some((step) => step.kind === "put" && step.key === first.key && step.value === first.value);
}

/** The model takes a lease without any grant to be older than the history, so each gets a grant that failed. */
function ungranted(calls: readonly CallRecord[], leases: readonly LeaseRecord[]): LeaseRecord[] {
  const ids = new Set(
    calls.flatMap(({ request }) => simpleCalls(request).flatMap((step) => (step.kind === "put" && step.lease) || [])),
  );
  for (const { action, lease } of leases) if (action === "grant") ids.delete(lease);
  const outcome = { kind: "failed", reason: "it was never requested" } as const;
  return [...ids].map((lease) => ({
    type: "lease",
    lease,
    action: "grant",
    member: "",
    startNs: 0,
    endNs: 0,
    outcome,
  }));
}

/** `byStart` has each record's line by its time, which a report gives in nanoseconds. */
function cited(finding: Finding, byStart: ReadonlyMap<number, SourceLine>): Finding {
  const sources = [...new Set(finding.counterexample?.steps.flatMap(({ startNs }) => byStart.get(startNs) ?? []))];
  const text = `${finding.text} (${sources.map(({ file, line }) => `${file}:${line}`).join(", ")})`;
  return { ...finding, text, operations: sources.map(({ line }) => line), sources };
}
