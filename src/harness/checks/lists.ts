import { Operations } from "../history/operations.ts";
import type { CompactionRecord, ListRecord, OperationRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { asksFor, lacksLoad } from "../plan/checks.ts";
import { content, count, describe, Findings, moment } from "./findings.ts";
import { StoreFacts } from "./index/key-writes.ts";
import { rowsWhere } from "./index/rows.ts";
import type { CheckKind } from "./kind.ts";
import { Acknowledged } from "./linearizable/acknowledged.ts";

export interface ListsOptions {
  readonly initialRevision: number;
  /** Others than these compactions' authors compacted, too. Absent: nobody did. */
  readonly othersCompact?: boolean;
}

type Ok = Extract<ListRecord["outcome"], { kind: "ok" }>;

/** etcd's own words; the reason in the history has the code before them. */
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
const FUTURE = "etcdserver: mvcc: required revision is a future revision";

export const LISTS: CheckKind = {
  name: "lists",
  label: "Lists and compaction",
  description: "Ranges over many keys show one revision each, and only what was compacted is refused.",
  whenEmpty: "No list was answered",
  whyNotApplicable: (plan) => (asksFor(plan, "look-back") ? null : lacksLoad(plan, "kubernetes")),
  check: ({ operations, lists = [], compactions = [], header: { initialRevision } }, { othersCompact }) =>
    checkLists(operations, lists, compactions, { initialRevision, othersCompact }),
};

/**
 * Ranges over many keys, in pages, as streams or as counts: each shows the store as it was at one revision, the one asked for or, where
 * none was, one that is not older than anything acknowledged before it was asked. What was compacted is refused in etcd's words, from
 * the moment a compaction is acknowledged; nothing else is; and nobody sees a revision that is still to come.
 */
export function checkLists(
  records: Operations | readonly OperationRecord[],
  lists: readonly ListRecord[],
  compactions: readonly CompactionRecord[],
  options: ListsOptions,
): CheckResult {
  const operations = Operations.of(records);
  const facts = StoreFacts.of(operations, options.initialRevision);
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
  let judged = 0;
  for (const list of [...lists].sort((a, b) => a.startNs - b.startNs)) {
    const wrong = (text: string): void => findings.add(`${nameOf(list)} ${text}`, [], list.startNs);
    const newest = newestForLists(list.startNs);
    const refusal = refusalOf(list.outcome);
    if (refusal !== null) {
      judged++;
      // What others compacted nobody here can tell.
      if (refusal === "future" || options.othersCompact !== true)
        checkRefusal(list, refusal, newest, compactions, wrong);
    } else if (list.outcome.kind === "ok") {
      judged++;
      checkRevision(list, list.outcome, newest, compactions, wrong);
      checkContent(list, list.outcome, facts, keys, wrong);
    }
  }
  const newestForCompactions = newestBefore();
  for (const compaction of [...compactions].sort((a, b) => a.startNs - b.startNs)) {
    const newest = newestForCompactions(compaction.startNs);
    const isTheirs = options.othersCompact === true && refusalOf(compaction.outcome) === "compacted";
    if (!isTheirs) checkCompaction(compaction, newest, compactions, findings);
  }
  const done = compactions.filter(({ outcome }) => outcome.kind === "ok").length;
  const scope = `${count(judged, "list")}, ${count(done, "compaction")}`;
  return findings.result(
    LISTS,
    judged,
    "valid",
    findings.total > 0
      ? `${scope}: ${count(findings.total, "contradiction")}.`
      : `${scope}: each showed one revision, whole, and only what was compacted was refused.`,
  );
}

function checkRevision(
  { request, startNs }: ListRecord,
  { revision }: Ok,
  newest: number,
  compactions: readonly CompactionRecord[],
  wrong: (text: string) => void,
): void {
  // Of a stream the header tells what was read, which may be as old as was asked for.
  const isOldStream = request.stream && revision === request.revision;
  if (revision < newest && !isOldStream) wrong(`read rev ${revision} after rev ${newest} had been acknowledged`);
  if (request.revision > revision) wrong(`was answered, but the store was at rev ${revision}`);
  const forgotten = compactions.find(
    ({ outcome, endNs, revision: to }) => outcome.kind === "ok" && endNs < startNs && to > request.revision,
  );
  if (request.revision > 0 && forgotten !== undefined)
    wrong(`was answered, but a compaction to rev ${forgotten.revision} had ended at ${moment(forgotten.endNs)}`);
}

/** The answer as of its revision: in order, within its limits, and neither more nor less than the store can have held. */
function checkContent(
  list: ListRecord,
  outcome: Ok,
  facts: StoreFacts,
  keys: Keys,
  wrong: (text: string) => void,
): void {
  const { request } = list;
  const { kvs, more } = outcome;
  const at = request.revision > 0 ? request.revision : outcome.revision;
  const { values } = facts.operations.texts;
  let previous = "";
  const shown = new Set<string>();
  for (const kv of kvs) {
    if (kv.key < request.from || kv.key >= request.to) wrong(`was shown ${kv.key}, which lies outside it`);
    if (previous !== "" && kv.key <= previous) wrong(`was shown ${kv.key} after ${previous}`);
    previous = kv.key;
    shown.add(kv.key);
    if (kv.modRevision > at) wrong(`was shown ${content(kv.key, kv)}, later than rev ${at}`);
    const key = keys.get(kv.key) ?? Number.NaN;
    const author = facts.author(key, values.code(kv.value), kv.modRevision);
    if (author.kind !== "known" && author.kind !== "unknown")
      wrong(`was shown ${content(kv.key, kv)}: nobody wrote that`);
    const last = facts.lastWrite(key, at);
    if (last >= 0 && (facts.revisions[last] as number) > kv.modRevision)
      wrong(`was shown ${content(kv.key, kv)}, but by rev ${at} ${writeAt(last, facts)}`);
  }
  if (request.limit > 0 && kvs.length > request.limit) wrong(`was shown ${kvs.length} keys`);
  if (request.countOnly ? kvs.length > 0 || more : more !== (request.limit > 0 && outcome.count > kvs.length))
    wrong(`was shown ${kvs.length} of ${outcome.count} keys and that there are ${more ? "" : "no "}more`);
  checkCount(list, outcome, at, facts, keys, shown, wrong);
}

/** Keys that must have been there, and those that may have been: `shown` and the count lie between. */
function checkCount(
  { request, endNs }: ListRecord,
  { count: counted, more, kvs }: Ok,
  at: number,
  facts: StoreFacts,
  keys: Keys,
  shown: ReadonlySet<string>,
  wrong: (text: string) => void,
): void {
  // Behind the last key of a page begins the next page.
  const end = more ? `${kvs.at(-1)?.key ?? ""}\0` : request.to;
  let least = 0;
  let most = 0;
  for (const [key, code] of keys) {
    if (key < request.from || key >= request.to) continue;
    const { isSure, isPossible, last } = presenceOf(code, at, endNs, facts);
    if (isSure) least++;
    if (isPossible) most++;
    if (isSure && !request.countOnly && key < end && !shown.has(key))
      wrong(`was shown no ${key}, but ${writeAt(last, facts)}`);
  }
  if (counted < least || counted > most)
    wrong(
      `was told of ${count(counted, "key")}; at rev ${at} there were ${least === most ? least : `${least} to ${most}`}`,
    );
}

function presenceOf(
  key: number,
  at: number,
  endNs: number,
  facts: StoreFacts,
): { readonly isSure: boolean; readonly isPossible: boolean; readonly last: number } {
  const { operations } = facts;
  const last = facts.lastWrite(key, at);
  const { unknownPuts, unknownDeletes } = facts.ofKey(key);
  const began = (row: number): boolean => operations.startNs.get(row) <= endNs;
  const isPut = last >= 0 && !operations.isDelete(facts.rows[last] as number);
  return {
    isSure: isPut && !unknownDeletes.some(began),
    isPossible: isPut || unknownPuts.some(began),
    last,
  };
}

/** "rev 812 was client 7's put of ..." */
function writeAt(place: number, { operations, rows, revisions }: StoreFacts): string {
  return `rev ${revisions[place]} was ${describe(operations.record(rows[place] as number))}`;
}

function checkRefusal(
  { request, endNs }: ListRecord,
  refusal: "compacted" | "future",
  newest: number,
  compactions: readonly CompactionRecord[],
  wrong: (text: string) => void,
): void {
  if (refusal === "future") {
    if (request.revision <= newest) wrong(`was refused as still to come, but rev ${newest} had been acknowledged`);
    return;
  }
  const isNewest = request.revision === 0;
  // A stream stays at the revision of its first part, the newest of that time, and is refused like others when that is compacted on the way.
  const read = isNewest ? newest : request.revision;
  const cause = compactions.some(
    ({ outcome, startNs, revision }) => outcome.kind !== "failed" && startNs <= endNs && revision > read,
  );
  if ((isNewest && !request.stream) || !cause) wrong("was refused as compacted, but nobody had compacted that far");
}

function checkCompaction(
  compaction: CompactionRecord,
  newest: number,
  all: readonly CompactionRecord[],
  findings: Findings,
): void {
  const { outcome, revision, startNs, endNs, member } = compaction;
  const name = `the compaction to rev ${revision} (${member}, called at ${moment(startNs)})`;
  const others = all.filter((other) => other !== compaction && other.revision >= revision);
  if (outcome.kind === "ok") {
    const before = others.find((other) => other.outcome.kind === "ok" && other.endNs < startNs);
    if (before !== undefined)
      findings.add(`${name} was taken, after one to rev ${before.revision} had ended`, [], startNs);
  } else if (outcome.kind === "failed") {
    const refused = refusalOf(outcome);
    const cause = others.some((other) => other.outcome.kind !== "failed" && other.startNs <= endNs);
    if (refused === "compacted" && !cause)
      findings.add(`${name} was refused as compacted, but nobody had compacted that far`, [], startNs);
    if (refused === "future" && revision <= newest)
      findings.add(`${name} was refused as still to come, but rev ${newest} had been acknowledged`, [], startNs);
  }
}

function refusalOf(outcome: ListRecord["outcome"] | CompactionRecord["outcome"]): "compacted" | "future" | null {
  if (outcome.kind !== "failed") return null;
  if (outcome.reason.endsWith(COMPACTED)) return "compacted";
  return outcome.reason.endsWith(FUTURE) ? "future" : null;
}

/** Every key that anybody wrote, or tried to, in order; each with its number in the operations' columns. */
type Keys = ReadonlyMap<string, number>;

function keysOf(operations: Operations): Keys {
  const codes = new Set<number>();
  for (let row = 0; row < operations.length; row++) if (!operations.isGet(row)) codes.add(operations.key.get(row));
  const keys = [...codes].map((code) => [operations.texts.keys.text(code), code] as const);
  return new Map(keys.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function nameOf({ request, member, startNs }: ListRecord): string {
  const what = request.countOnly ? "the count" : request.stream ? "the stream" : "the list";
  const limit = request.limit > 0 ? `, at most ${request.limit}` : "";
  const revision = request.revision > 0 ? ` at rev ${request.revision}` : "";
  return `${what} from ${request.from}${limit}${revision} (${member}, called at ${moment(startNs)})`;
}
