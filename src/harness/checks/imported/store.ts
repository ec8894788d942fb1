/** Checks a report of etcd's robustness tests against the reference model, and cites the report's lines. */
import type { ReportEntry, StoreRecord } from "../../history/import/imported.ts";
import type { CallRecord } from "../../model/history.ts";
import type { CheckResult, Finding, SourceLine } from "../../model/verdict.ts";
import { writes } from "../log/calls.ts";
import { runChecks } from "../run-checks.ts";
import type { Budget } from "../search/partitions.ts";

/** `hasAllClients` is false for a single file, which may lack the operations of some clients. */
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
      leases,
      compactions: all("compaction"),
      watchEvents: all("event"),
      watchers: all("watcher"),
    },
    { checks: ["linearizable", "lists", "watch"], unplanned: true, windows: [], interruptedBy: null, nowMs, budget },
  );
  if (checks.every(({ verdict }) => verdict !== "invalid")) return [...checks];
  const doubt = whyNoProof(calls, hasAllClients ? Number.POSITIVE_INFINITY : calls.length + leases.length);
  const sources = new Map(
    entries.map(({ record, source }) => ["atNs" in record ? record.atNs : record.startNs, source]),
  );
  return checks.map((check) => {
    const findings = check.findings.map((finding) => cited(finding, sources));
    if (doubt === null || check.verdict !== "invalid") return { ...check, findings };
    const summary = `Inconclusive, because ${doubt}. ${findings[0]?.text ?? ""}`.trim();
    return { ...check, verdict: "unknown", summary, findings: [], findingsTotal: 0 };
  });
}

/** Why a finding would not prove a violation, or null if it would. The model starts empty and needs every write. */
function whyNoProof(calls: readonly CallRecord[], writesMax: number): string | null {
  const revisions = calls.flatMap(({ request, outcome }) =>
    outcome.kind === "ok" ? outcome.response.revision - (writes(request, outcome.response) ? 1 : 0) : [],
  );
  if (!revisions.includes(1)) return "no response shows that the store was empty at the start";
  if (revisions.every((revision) => revision <= writesMax)) return null;
  return "there are more revisions than requests, so a client's operations may be missing: check the report's folder";
}

/** `byStart` has each record's line by its time, which a report gives in nanoseconds. */
function cited(finding: Finding, byStart: ReadonlyMap<number, SourceLine>): Finding {
  const sources = [...new Set(finding.counterexample?.steps.flatMap(({ startNs }) => byStart.get(startNs) ?? []))];
  const text = `${finding.text} (${sources.map(({ file, line }) => `${file}:${line}`).join(", ")})`;
  return { ...finding, text, operations: sources.map(({ line }) => line), sources };
}
