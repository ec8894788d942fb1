/** Checks multi-key reads (ranges, pages, streams and counts) and their interaction with compaction. */
import { Operations } from "../history/operations.ts";
import type { CompactionRecord, ListRecord, OperationRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { hasOperation, lacksWorkload } from "../plan/checks.ts";
import { anomalies, content, count, describe, Findings, timestamp } from "./findings.ts";
import { WriteIndex } from "./index/key-writes.ts";
import { rowsWhere } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";
import { Acknowledged } from "./linearizable/acknowledged.ts";

export interface ListsOptions {
  readonly initialRevision: number;
  /** Whether compactions occurred that the history does not record. Default: false. */
  readonly hasUnrecordedCompactions?: boolean;
}

type Ok = Extract<ListRecord["outcome"], { kind: "ok" }>;

/** etcd's error messages for a revision that cannot be read. In the history, the gRPC status precedes them. */
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
const FUTURE = "etcdserver: mvcc: required revision is a future revision";

export const LISTS: CheckKind = {
  name: "lists",
  label: "Lists and compaction",
  description:
    "Every multi-key read returns a consistent snapshot, and only compacted revisions are rejected as compacted.",
  whenEmpty: "No list request succeeded",
  whyNotApplicable: (plan) => (hasOperation(plan, "look-back") ? null : lacksWorkload(plan, "kubernetes")),
  check: ({ operations, lists = [], compactions = [], header: { initialRevision } }, { hasUnrecordedCompactions }) =>
    checkLists(operations, lists, compactions, { initialRevision, hasUnrecordedCompactions: hasUnrecordedCompactions }),
};

/**
 * Each list must return a snapshot at one revision: the requested one, or else one at least as new as every response
 * before the request. Once a compaction is acknowledged, earlier revisions must fail with etcd's "compacted" error, and
 * no others may. A future revision must never be served.
 */
export function checkLists(
  records: Operations | readonly OperationRecord[],
  lists: readonly ListRecord[],
  compactions: readonly CompactionRecord[],
  options: ListsOptions,
): CheckResult {
  const operations = Operations.of(records);
  const index = WriteIndex.of(operations, options.initialRevision);
  const findings = new Findings();
  const linearizable = rowsWhere(operations.length, (row) => operations.isOk(row) && !operations.isSerializable(row));
  const newestBefore = (): ((ns: number) => number) => {
    const acknowledged = new Acknowledged(operations, linearizable);
    return (ns) => {
      const newest = acknowledged.before(ns);
      return newest < 0 ? options.initialRevision : operations.revision.get(newest);
    };
  };
  const newestForLists = newestBefore();
  const keys = keysOf(operations);
  let checked = 0;
  for (const list of [...lists].sort((a, b) => a.startNs - b.startNs)) {
    const report = (text: string): void => findings.add(`${nameOf(list)} ${text}`, [], list.startNs);
    const newest = newestForLists(list.startNs);
    const rejection = rejectionOf(list.outcome);
    if (rejection !== null) {
      checked++;
      // If a fault compacted without recording it in the history, any "compacted" error may be correct.
      if (rejection === "future" || options.hasUnrecordedCompactions !== true)
        checkRejection(list, rejection, newest, compactions, report);
    } else if (list.outcome.kind === "ok") {
      checked++;
      checkRevision(list, list.outcome, newest, compactions, report);
      checkContent(list, list.outcome, index, keys, report);
    }
  }
  const newestForCompactions = newestBefore();
  for (const compaction of [...compactions].sort((a, b) => a.startNs - b.startNs)) {
    const newest = newestForCompactions(compaction.startNs);
    const isUnrecorded = options.hasUnrecordedCompactions === true && rejectionOf(compaction.outcome) === "compacted";
    if (!isUnrecorded) checkCompaction(compaction, newest, compactions, findings);
  }
  const done = compactions.filter(({ outcome }) => outcome.kind === "ok").length;
  const scope = `${count(checked, "list")}, ${count(done, "compaction")}`;
  return findings.result(
    LISTS,
    checked,
    "valid",
    findings.total > 0
      ? `${scope}: ${anomalies(findings.total)}.`
      : `${scope}: every list was a consistent snapshot, and only compacted revisions were rejected.`,
  );
}

function checkRevision(
  { request, startNs }: ListRecord,
  { revision }: Ok,
  newest: number,
  compactions: readonly CompactionRecord[],
  report: (text: string) => void,
): void {
  // A stream's header has the revision that was read, which may be the old one that was requested.
  const isOldStream = request.stream && revision === request.revision;
  if (revision < newest && !isOldStream) report(`read rev ${revision} after rev ${newest} had been acknowledged`);
  if (request.revision > revision) report(`succeeded, but the store was at rev ${revision}`);
  const compacted = compactions.find(
    ({ outcome, endNs, revision: to }) => outcome.kind === "ok" && endNs < startNs && to > request.revision,
  );
  if (request.revision > 0 && compacted !== undefined)
    report(`succeeded, but a compaction to rev ${compacted.revision} had ended at ${timestamp(compacted.endNs)}`);
}

/** Checks that the result is sorted, within the request's range and limit, and matches the store at its revision. */
function checkContent(
  list: ListRecord,
  outcome: Ok,
  index: WriteIndex,
  keys: Keys,
  report: (text: string) => void,
): void {
  const { request } = list;
  const { kvs, more } = outcome;
  const at = request.revision > 0 ? request.revision : outcome.revision;
  const { values } = index.operations.texts;
  let previous = "";
  const returned = new Set<string>();
  for (const kv of kvs) {
    if (kv.key < request.from || kv.key >= request.to) report(`returned ${kv.key}, which is outside its range`);
    if (previous !== "" && kv.key <= previous) report(`returned ${kv.key} after ${previous}`);
    previous = kv.key;
    returned.add(kv.key);
    if (kv.modRevision > at) report(`returned ${content(kv.key, kv)}, later than rev ${at}`);
    const key = keys.get(kv.key) ?? Number.NaN;
    const author = index.author(key, values.code(kv.value), kv.modRevision);
    if (author.kind !== "known" && author.kind !== "unknown")
      report(`returned ${content(kv.key, kv)}, which was never written`);
    const last = index.lastWrite(key, at);
    if (last >= 0 && (index.revisions[last] as number) > kv.modRevision)
      report(`returned ${content(kv.key, kv)}, but by rev ${at} ${writeAt(last, index)}`);
  }
  if (request.limit > 0 && kvs.length > request.limit) report(`returned ${kvs.length} keys, more than its limit`);
  if (request.countOnly ? kvs.length > 0 || more : more !== (request.limit > 0 && outcome.count > kvs.length))
    report(`returned ${kvs.length} of ${outcome.count} keys with more = ${more}`);
  checkCount(list, outcome, at, index, keys, returned, report);
}

/** Checks the returned keys and the count against the keys that must have existed and those that may have. */
function checkCount(
  { request, endNs }: ListRecord,
  { count: counted, more, kvs }: Ok,
  at: number,
  index: WriteIndex,
  keys: Keys,
  returned: ReadonlySet<string>,
  report: (text: string) => void,
): void {
  // Keys after the last one of a page belong to the next page.
  const end = more ? `${kvs.at(-1)?.key ?? ""}\0` : request.to;
  let min = 0;
  let max = 0;
  for (const [key, code] of keys) {
    if (key < request.from || key >= request.to) continue;
    const { isSure, isPossible, last } = presenceOf(code, at, endNs, index);
    if (isSure) min++;
    if (isPossible) max++;
    if (isSure && !request.countOnly && key < end && !returned.has(key))
      report(`omitted ${key}, but ${writeAt(last, index)}`);
  }
  if (counted < min || counted > max)
    report(`counted ${count(counted, "key")}, but at rev ${at} there were ${min === max ? min : `${min} to ${max}`}`);
}

function presenceOf(
  key: number,
  at: number,
  endNs: number,
  index: WriteIndex,
): { readonly isSure: boolean; readonly isPossible: boolean; readonly last: number } {
  const { operations } = index;
  const last = index.lastWrite(key, at);
  const { unknownPuts, unknownDeletes } = index.ofKey(key);
  const began = (row: number): boolean => operations.startNs.get(row) <= endNs;
  const isPut = last >= 0 && !operations.isDelete(index.rows[last] as number);
  return {
    isSure: isPut && !unknownDeletes.some(began),
    isPossible: isPut || unknownPuts.some(began),
    last,
  };
}

/** Describes the write at a position: "rev 812 was client 7's put of ...". */
function writeAt(position: number, { operations, rows, revisions }: WriteIndex): string {
  return `rev ${revisions[position]} was ${describe(operations.record(rows[position] as number))}`;
}

function checkRejection(
  { request, endNs }: ListRecord,
  rejection: "compacted" | "future",
  newest: number,
  compactions: readonly CompactionRecord[],
  report: (text: string) => void,
): void {
  if (rejection === "future") {
    if (request.revision <= newest)
      report(`was rejected as a future revision, but rev ${newest} had been acknowledged`);
    return;
  }
  const isNewest = request.revision === 0;
  // A stream reads at the revision that was current when it began, and fails if that revision is compacted meanwhile.
  const read = isNewest ? newest : request.revision;
  const cause = compactions.some(
    ({ outcome, startNs, revision }) => outcome.kind !== "failed" && startNs <= endNs && revision > read,
  );
  if ((isNewest && !request.stream) || !cause)
    report("was rejected as compacted, but no compaction had reached that revision");
}

function checkCompaction(
  compaction: CompactionRecord,
  newest: number,
  all: readonly CompactionRecord[],
  findings: Findings,
): void {
  const { outcome, revision, startNs, endNs, member } = compaction;
  const name = `the compaction to rev ${revision} (${member}, called at ${timestamp(startNs)})`;
  const others = all.filter((other) => other !== compaction && other.revision >= revision);
  if (outcome.kind === "ok") {
    const before = others.find((other) => other.outcome.kind === "ok" && other.endNs < startNs);
    if (before !== undefined)
      findings.add(`${name} succeeded after a compaction to rev ${before.revision} had ended`, [], startNs);
  } else if (outcome.kind === "failed") {
    const rejection = rejectionOf(outcome);
    const cause = others.some((other) => other.outcome.kind !== "failed" && other.startNs <= endNs);
    if (rejection === "compacted" && !cause)
      findings.add(`${name} was rejected as compacted, but no compaction had reached that revision`, [], startNs);
    if (rejection === "future" && revision <= newest)
      findings.add(`${name} was rejected as a future revision, but rev ${newest} had been acknowledged`, [], startNs);
  }
}

function rejectionOf(outcome: ListRecord["outcome"] | CompactionRecord["outcome"]): "compacted" | "future" | null {
  if (outcome.kind !== "failed") return null;
  if (outcome.reason.endsWith(COMPACTED)) return "compacted";
  return outcome.reason.endsWith(FUTURE) ? "future" : null;
}

/** Every key with an attempted write, sorted, mapped to its column code. */
type Keys = ReadonlyMap<string, number>;

function keysOf(operations: Operations): Keys {
  const codes = new Set<number>();
  for (let row = 0; row < operations.length; row++) if (!operations.isGet(row)) codes.add(operations.key.get(row));
  const keys = [...codes].map((code) => [operations.texts.keys.text(code), code] as const);
  return new Map(keys.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function nameOf({ request, member, startNs }: ListRecord): string {
  const what = request.countOnly ? "the count" : request.stream ? "the stream" : "the list";
  const limit = request.limit > 0 ? `, limit ${request.limit}` : "";
  const revision = request.revision > 0 ? ` at rev ${request.revision}` : "";
  return `${what} from ${request.from}${limit}${revision} (${member}, called at ${timestamp(startNs)})`;
}
