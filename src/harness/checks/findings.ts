/** Collects a check's findings, and formats operations, times and counts for their texts. */
import type { ObservedKeyValue, OperationRecord } from "../model/history.ts";
import type { CheckResult, Finding, VerdictKind } from "../model/verdict.ts";
import type { CheckKind, CheckReport } from "./kind.ts";

export const FINDINGS_SHOWN_MAX = 20;

/** Counts all violations that a check finds, and keeps the earliest few. */
export class Findings {
  #kept: Finding[] = [];
  #total = 0;

  get total(): number {
    return this.#total;
  }

  add(text: string, operations: readonly OperationRecord[], atNs: number | null): void {
    this.addFinding({ text, operations: operations.map((operation) => operation.id), atNs });
  }

  addFinding(finding: Finding): void {
    this.#total++;
    this.#kept.push(finding);
    if (this.#kept.length >= 50 * FINDINGS_SHOWN_MAX) this.#kept = this.earliest();
  }

  /** The earliest `FINDINGS_SHOWN_MAX` findings. Those without a time come last. */
  earliest(): Finding[] {
    const time = (finding: Finding): number => finding.atNs ?? Number.MAX_SAFE_INTEGER;
    return [...this.#kept].sort((a, b) => time(a) - time(b)).slice(0, FINDINGS_SHOWN_MAX);
  }

  /**
   * The check's result: `invalid` if there is a finding; `unknown` if no operation of the load was `checked` (the
   * harness's final reads do not count); `otherwise` in any other case. The caller fills in `tookMs`.
   */
  result(
    check: Pick<CheckKind, "name" | "whenEmpty">,
    checked: number,
    otherwise: Exclude<VerdictKind, "invalid">,
    summary: string,
  ): CheckResult {
    const hasNothing = checked === 0 && this.#total === 0;
    return {
      check: check.name,
      verdict: this.#total > 0 ? "invalid" : hasNothing ? "unknown" : otherwise,
      summary: hasNothing ? `${check.whenEmpty ?? "No matching entry was recorded"}: nothing to check.` : summary,
      findings: this.earliest(),
      findingsTotal: this.#total,
      judged: checked,
      tookMs: 0,
    };
  }
}

/** Expands the short form of a result; a full result is returned as it is. */
export function resultOf(kind: CheckKind, report: CheckResult | CheckReport): CheckResult {
  if ("verdict" in report) return report;
  const findings = new Findings();
  for (const { text, operations = [], atNs = null } of report.findings) findings.addFinding({ text, operations, atNs });
  const counts = `${count(findings.total, "violation")} in ${report.checked.toLocaleString("en-US")} checked.`;
  return findings.result(kind, report.checked, "valid", report.summary ?? counts);
}

/** A count with its noun: "3 reads", "1 read". */
export function count(number: number, noun: string): string {
  return `${number.toLocaleString("en-US")} ${noun}${number === 1 ? "" : "s"}`;
}

/** A count of anomalies: "1 anomaly", "3 anomalies". */
export function anomalies(number: number): string {
  return number === 1 ? "1 anomaly" : `${number.toLocaleString("en-US")} anomalies`;
}

/** A time since the start of the run: "14.203 s". */
export function timestamp(ns: number): string {
  return `${(ns / 1e9).toFixed(3)} s`;
}

/** A duration with two or three significant digits: "3.1 s", "41 ms", "0.2 ms". */
export function duration(ns: number): string {
  if (ns >= 1e9) return `${(ns / 1e9).toFixed(1)} s`;
  return ns >= 1e7 ? `${Math.round(ns / 1e6)} ms` : `${(ns / 1e6).toFixed(ns >= 1e5 ? 1 : 3)} ms`;
}

/** Describes a request: "client 7's put of k12 = v9 (n1, called at 14.203 s)". */
export function describe(operation: OperationRecord): string {
  const { request } = operation;
  const what =
    request.kind === "put" ? `put of ${request.key} = ${request.value}` : `${request.kind} of ${request.key}`;
  return `client ${operation.client}'s ${what} (${operation.member}, called at ${timestamp(operation.startNs)})`;
}

/**
 * Describes a response: "client 7 read rev 812 from n1 at 14.203 s", or for a write "client 7's put of k = v got rev
 * 812 from n1 at 14.203 s".
 */
export function describeResponse(operation: OperationRecord, revision: number): string {
  const { request, client, member, startNs } = operation;
  const where = `${member} at ${timestamp(startNs)}`;
  if (request.kind === "get") return `client ${client} read rev ${revision} from ${where}`;
  const what = request.kind === "put" ? `put of ${request.key} = ${request.value}` : `delete of ${request.key}`;
  return `client ${client}'s ${what} got rev ${revision} from ${where}`;
}

/** Describes the result of a read: "k12 = v9 (rev 812, version 3)" or "no k12". */
export function content(key: string, kv: ObservedKeyValue | null): string {
  return kv === null ? `no ${key}` : `${key} = ${kv.value} (rev ${kv.modRevision}, version ${kv.version})`;
}

/** The summary of a check of the final state when faults permitted a majority of the members to refuse to start. */
export const NO_QUORUM = "Not required: the cluster has no quorum without the members that refused to start.";
