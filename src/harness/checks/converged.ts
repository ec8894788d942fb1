/** Checks that the cluster converges after the faults, and that no acknowledged write was lost. */
import { Operations } from "../history/operations.ts";
import type { RunEvent } from "../model/events.ts";
import { exemptMembers } from "../model/exempt.ts";
import { FINAL_PHASE, type OperationRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { lacksWrites } from "../plan/checks.ts";
import { content, count, describe, describeResponse, Findings, NO_QUORUM } from "./findings.ts";
import { WriteIndex } from "./index/key-writes.ts";
import { groupedBy, type Rows, rowsWhere } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";

export interface ConvergedOptions {
  readonly initialRevision: number;
  readonly members: readonly string[];
  /** False if other clients write to the store too, so that its revision keeps advancing. */
  readonly exclusive?: boolean;
}

export const CONVERGED: CheckKind = {
  name: "converged",
  label: "Convergence",
  description: "After the faults every member reaches the same revision, and no acknowledged write is lost.",
  whenEmpty: "No write was acknowledged",
  whyNotApplicable: lacksWrites,
  needsEvents: true,
  needsFinalReads: true,
  check: ({ operations, events, header: { initialRevision, members, exclusive = true } }) =>
    checkConverged(operations, events, { initialRevision, members, exclusive }),
};

/**
 * After the faults have healed, every member must reach the same revision (in a shared store: at least that of the last
 * acknowledged write), and the final reads must return each key's last acknowledged write or a later one. Inconclusive
 * if a member was down, the run did not wait for convergence, or a written key had no final read.
 */
export function checkConverged(
  records: Operations | readonly OperationRecord[],
  events: readonly RunEvent[],
  options: ConvergedOptions,
): CheckResult {
  const index = WriteIndex.of(Operations.of(records), options.initialRevision);
  const findings = new Findings();
  const exclusive = options.exclusive ?? true;
  const { phase, revision, texts } = index.operations;
  // Ignore the marker write for lagging watchers: it comes after the members have reported their revisions.
  const last = index.rows
    .filter((row) => texts.phases.text(phase.get(row)) !== FINAL_PHASE)
    .reduce((newest, row) => Math.max(newest, revision.get(row)), options.initialRevision);
  const needed = exclusive ? null : last;
  const exempt = exemptMembers(events, options.members);
  const members = options.members.filter((member) => !exempt.includes(member));
  const doubts = [checkMembers(events, members, exempt, needed, findings), checkFinalReads(index, findings)];
  const doubt = members.length === 0 ? null : (doubts.find((text) => text !== null) ?? null);
  const who = exempt.length === 0 ? "All members" : `All members except ${exempt.join(", ")}, which refused to start,`;
  const writes = index.owners.length;
  const failure = findings.total > 0 ? `The cluster did not recover correctly: ${findings.earliest()[0]?.text}.` : null;
  return findings.result(
    CONVERGED,
    writes,
    doubt === null ? "valid" : "unknown",
    failure ??
      doubt ??
      (members.length === 0 ? NO_QUORUM : null) ??
      `${who} reached ${exclusive ? "the same revision" : `rev ${last}`} and ${count(writes, "acknowledged write")} survived.`,
  );
}

/**
 * Checks the members' final revisions. Returns why the check is inconclusive, or null. `needed` is the revision that
 * every member must reach, or null if their revisions must be equal.
 */
function checkMembers(
  events: readonly RunEvent[],
  members: readonly string[],
  exempt: readonly string[],
  needed: number | null,
  findings: Findings,
): string | null {
  const down = new Set<string>();
  let final: Extract<RunEvent, { kind: "converged" }> | null = null;
  for (const event of [...events].sort((a, b) => a.atNs - b.atNs)) {
    if (event.kind === "member-exited" && members.includes(event.member)) down.add(event.member);
    else if (event.kind === "member-started") down.delete(event.member);
    else if (event.kind === "converged") {
      final = event;
      break;
    }
  }
  if (final === null) return "The run did not wait for the members to converge.";
  const reported = Object.entries(final.revisions).filter(
    ([name, revision]) => revision >= 0 && !exempt.includes(name),
  );
  const unresponsive = members.filter((member) => !reported.some(([name]) => name === member));
  const shown = reported.map(([member, revision]) => `${member} rev ${revision}`);
  const revisions = reported.map(([, revision]) => revision);
  const diverged = needed === null ? new Set(revisions).size > 1 : revisions.some((revision) => revision < needed);
  if (down.size > 0) return `${[...down].join(", ")} was down when the members should have converged.`;
  if (unresponsive.length > 0 && !diverged) return `${unresponsive.join(", ")} did not report a revision.`;
  if (diverged && final.progressing === true) return `The members were still catching up: ${shown.join(", ")}.`;
  if (!diverged) return final.converged ? null : "Timed out waiting for the members to converge.";
  const what = needed === null ? "the same revision" : `rev ${needed}`;
  findings.add(`the members did not all reach ${what}: ${shown.join(", ")}`, [], final.atNs);
  return null;
}

function checkFinalReads(index: WriteIndex, findings: Findings): string | null {
  const { operations } = index;
  const { phase, key, revision, texts } = operations;
  const isFinal = (row: number): boolean => texts.phases.text(phase.get(row)) === FINAL_PHASE;
  const finals = rowsWhere(operations.length, (row) => operations.isGet(row) && operations.isOk(row) && isFinal(row));
  const readsOf = new Map(
    groupedBy(finals, (row) => key.get(row)).map((reads) => [key.get(reads[0] as number), reads]),
  );
  let unread = 0;
  for (const writes of groupedBy(index.owners, (row) => key.get(row))) {
    const last = writes.reduce((a, b) => (revision.get(b) > revision.get(a) ? b : a));
    const reads = readsOf.get(key.get(last)) ?? new Int32Array(0);
    if (reads.length === 0) unread++;
    for (const read of reads) checkSurvived(last, read, index, findings);
    checkSame(reads, operations, findings);
  }
  return unread > 0 ? `${count(unread, "key")} with acknowledged writes had no final read.` : null;
}

function checkSurvived(last: number, read: number, index: WriteIndex, findings: Findings): void {
  const { operations } = index;
  const { startNs, endNs, revision, modRevision, key, value } = operations;
  // A write that overlaps the read may be ordered after it.
  if (endNs.get(last) >= startNs.get(read)) return;
  const isDelete = operations.isDelete(last);
  const written = revision.get(last);
  const isSame = (): boolean => !isDelete && modRevision.get(read) === written && value.get(read) === value.get(last);
  const survived = operations.hasValue(read)
    ? modRevision.get(read) > written || isSame()
    : isDelete || index.ofKey(key.get(last)).unknownDeletes.length > 0;
  if (survived) return;
  const [operation, write] = [operations.record(read), operations.record(last)];
  const shown = content(write.request.key, operations.observed(read));
  findings.add(
    `${describeResponse(operation, revision.get(read))} after the load and saw ${shown}: acknowledged rev ${written}, ${describe(write)}, was lost`,
    [operation, write],
    operation.startNs,
  );
}

/** Final reads of one key at the same revision must agree, whichever member served them. */
function checkSame(reads: Rows, operations: Operations, findings: Findings): void {
  const { revision, key, texts } = operations;
  const [first] = reads;
  if (first === undefined) return;
  const shown = (row: number): string => content(texts.keys.text(key.get(row)), operations.observed(row));
  const other = reads.find((row) => revision.get(row) === revision.get(first) && shown(row) !== shown(first));
  if (other === undefined) return;
  const [one, another] = [operations.record(first), operations.record(other)];
  findings.add(
    `final reads at the same revision disagree: ${one.member} returned ${shown(first)} and ${another.member} returned ${shown(other)}`,
    [one, another],
    another.startNs,
  );
}
