/**
 * Reduces a history to what kube-apiserver reads of it: see pkg/storage/etcd3 in k8s.io/apiserver, and etcd's
 * client/v3/kubernetes. The fields that a history has no place for are left out by load/unexpected.ts.
 */
import { assert } from "../../base/assert.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import { Operations } from "../history/operations.ts";
import type { RunHistory } from "../history/run-history.ts";
import { UNRECORDED_LEASE } from "../model/calls.ts";
import type { CallRecord, EventContent, ListRecord, ObservedKeyValue, OperationRecord } from "../model/history.ts";
import { IndexedHistory } from "./index/history.ts";
import { RevisionClock } from "./index/revision-clock.ts";
import { UNKNOWN } from "./model/store.ts";
import { withEvents, withPairs } from "./rewrite.ts";

const UNREAD = { createRevision: UNKNOWN, version: UNKNOWN, lease: UNRECORDED_LEASE } as const;

/** An acknowledged put or delete. */
interface Write {
  readonly revision: number;
  readonly isDelete: boolean;
  readonly startNs: number;
  readonly endNs: number;
  /** The mod revision that its comparison found; 0 if the key was absent, or if it compared none. */
  readonly replaced: number;
}

/** A change of a key that a response or a watch event has shown. */
interface Change {
  readonly revision: number;
  readonly isDelete: boolean;
  /** It took effect between these times. */
  readonly fromNs: number;
  readonly toNs: number;
}

export function asKubernetesReads(history: RunHistory): RunHistory {
  const view = withEvents(withPairs(history, readPair), readEvent);
  return { ...view, lists: (view.lists ?? []).map(readList), calls: (view.calls ?? []).map(readCall) };
}

/**
 * Moves each failed comparison to the revision at which kube-apiserver takes it to have read its key. Unlike
 * `asKubernetesReads`, this needs an epoch's whole window, because an earlier segment may have the writes that decide.
 */
export function withComparisonsAsReads(history: IndexedHistory): IndexedHistory {
  const writes = writesByKey(history.operations);
  const changes = changesByKey(history.recorded);
  const writesOf = ({ request }: OperationRecord): readonly Write[] => writes.get(request.key) ?? [];
  const read = withFailedComparisons(history, (record) =>
    withRacingChange(atRevisionOfRead(record, writesOf(record)), changes.get(record.request.key) ?? []),
  );
  // The first step can show that a revision was known earlier.
  const clock = new RevisionClock(read);
  return withFailedComparisons(read, (record) =>
    withCurrentHeader(record, writesOf(record), clock.revisionBefore(record.startNs)),
  );
}

function withFailedComparisons(
  history: IndexedHistory,
  move: (record: OperationRecord) => OperationRecord,
): IndexedHistory {
  const { operations, recorded, continuation } = history;
  const moved = new Map<number, OperationRecord>();
  for (let row = 0; row < operations.length; row++) {
    if (!operations.isOk(row) || !operations.isGet(row) || !operations.isConditional(row)) continue;
    const record = operations.record(row);
    const changed = move(record);
    if (changed !== record) moved.set(row, changed);
  }
  if (moved.size === 0) return history;
  const changed = new Operations(operations.texts);
  for (let row = 0; row < operations.length; row++) changed.add(moved.get(row) ?? operations.record(row));
  return new IndexedHistory({ ...recorded, operations: changed }, continuation);
}

/**
 * Up to 1.34, kube-apiserver ignores the header of a failed comparison. 1.38 can read the key from its cache at that
 * revision or a later one, so the header may be old as long as the key has not changed since. Such an operation is
 * moved to the revision that was `known` when it started, at which the checks still require the state that it returned.
 */
function withCurrentHeader(record: OperationRecord, writes: readonly Write[], known: number): OperationRecord {
  const { outcome } = record;
  assert(outcome.kind === "ok", "only a response has a header", { id: record.id });
  if (outcome.response.revision >= known) return record;
  const next = writeAfter(outcome.response.revision, writes);
  if (next !== undefined && next.revision <= known) return record;
  return { ...record, outcome: { ...outcome, response: { ...outcome.response, revision: known } } };
}

function writeAfter(revision: number, writes: readonly Write[]): Write | undefined {
  return writes[partitionPoint(writes, (write) => write.revision <= revision)];
}

/** An object is a key, a value and a mod revision. */
function readPair<Kv extends ObservedKeyValue>(kv: Kv): Kv {
  return { ...kv, ...UNREAD };
}

/**
 * Of a delete, only the key and the revision are read. A put is a creation if its create revision is its revision. The
 * value of prev_kv is read unless the event is a creation.
 */
function readEvent(event: EventContent): EventContent {
  const { lease: _, previous, ...rest } = event;
  const isCreation = event.kind === "put" && event.createRevision === event.revision;
  // The event of a rewrite stands for a delete too, and has the prev_kv of that delete.
  const old = previous == null || (isCreation && !event.anew) ? null : { ...readPair(previous), modRevision: UNKNOWN };
  const bare = previous === undefined ? rest : { ...rest, previous: old };
  if (event.kind === "delete") return { ...bare, createRevision: 0, version: 0 };
  if (event.createRevision === undefined) return event;
  return isCreation ? { ...bare, version: 1, lease: UNRECORDED_LEASE } : { ...bare, ...UNREAD };
}

function readList(list: ListRecord): ListRecord {
  const { request, outcome } = list;
  return outcome.kind !== "ok" || request.countOnly ? list : { ...list, outcome: withReadCount(outcome) };
}

function readCall(call: CallRecord): CallRecord {
  const { request, outcome } = call;
  if (request.kind !== "range" || request.countOnly || outcome.kind !== "ok" || outcome.response.kind !== "range")
    return call;
  return { ...call, outcome: { ...outcome, response: withReadCount(outcome.response) } };
}

/** On the last page of a list, `count` only tells whether more keys follow, so any that is not too high will do. */
function withReadCount<Page extends { kvs: readonly unknown[]; count: number; more: boolean }>(page: Page): Page {
  return page.more ? page : { ...page, count: Math.max(page.count, page.kvs.length) };
}

/**
 * After a failed comparison, kube-apiserver tries again with the object that it gets, so a store may read that later
 * than it compared. Such an operation is moved to the first revision that has the state which it returned. The checks
 * then still require that the key had this state, and that it had it before the response.
 */
function atRevisionOfRead(record: OperationRecord, writes: readonly Write[]): OperationRecord {
  const { request, outcome, startNs, endNs } = record;
  if (request.condition === undefined || outcome.kind !== "ok" || outcome.response.kind !== "get") return record;
  const { response } = outcome;
  // With a header from before the conflicting write, 1.38 may find the old object in its cache, and fail the request.
  const conflicting = request.condition.equals === 0 ? undefined : writeAfter(request.condition.equals, writes);
  if (conflicting !== undefined && conflicting.endNs < startNs && conflicting.revision > response.revision)
    return record;
  const revision = response.kv?.modRevision ?? deletionAfter(response.revision, writes, endNs);
  if (revision === undefined || revision <= response.revision) return record;
  // A comparison with "absent" was right to fail before the deletion, although it holds at the new revision.
  const { condition, ...read } = request;
  const moved = { ...outcome, response: { ...response, revision } };
  return { ...record, request: response.kv === null && condition.equals === 0 ? read : request, outcome: moved };
}

/**
 * After a failed create, kube-apiserver tries again with the object that it gets, or without one, and ignores the
 * header. So if a change of the key raced with the request, the comparison and the read may lie on either side of it.
 * Such an operation becomes a read at a revision that has the state which it returned. The checks then still require
 * that the key had this state during the request.
 */
function withRacingChange(record: OperationRecord, changes: readonly Change[]): OperationRecord {
  const { request, outcome, startNs, endNs } = record;
  if (request.condition?.equals !== 0 || outcome.kind !== "ok" || outcome.response.kind !== "get") return record;
  const { response } = outcome;
  const countUpTo = (revision: number): number => partitionPoint(changes, (change) => change.revision <= revision);
  const count = countUpTo(response.revision);
  const isFoundAbsent = response.kv === null && changes[count - 1]?.isDelete === true;
  // The deletion that preceded the read, or else the change that ended the state which it returned.
  let index = response.kv === null ? count - 1 : countUpTo(response.kv.modRevision);
  if (response.kv === null && !isFoundAbsent) while (changes[index - 1]?.isDelete === false) index--;
  const racing = changes[index];
  if (racing === undefined || index >= count || racing.toNs < startNs || racing.fromNs > endNs) return record;
  const revision = isFoundAbsent ? response.revision : racing.revision - 1;
  // The key existed on one side of that change, so the comparison was right to fail.
  const { condition: _, ...read } = request;
  return { ...record, request: read, outcome: { ...outcome, response: { ...response, revision } } };
}

/** If a later write proves that the key existed at `revision`: its next deletion, if that began before `endNs`. */
function deletionAfter(revision: number, writes: readonly Write[], endNs: number): number | undefined {
  const next = partitionPoint(writes, (write) => write.revision <= revision);
  const { replaced = 0 } = writes[next] ?? {};
  if (replaced === 0 || replaced > revision) return undefined;
  for (let at = next; at < writes.length; at++) {
    const write = writes[at] as Write;
    if (write.startNs >= endNs) break;
    if (write.isDelete) return write.revision;
  }
  return undefined;
}

/** Each key's acknowledged writes, in the order of their revisions. */
function writesByKey(operations: Operations): ReadonlyMap<string, readonly Write[]> {
  const byKey = new Map<string, Write[]>();
  for (let row = 0; row < operations.length; row++) {
    if (!operations.isOk(row) || !operations.changesStore(row)) continue;
    const key = operations.texts.keys.text(operations.key.get(row));
    const writes = byKey.get(key) ?? [];
    byKey.set(key, writes);
    const condition = operations.condition(row);
    writes.push({
      replaced: condition?.target === "mod-revision" ? condition.equals : 0,
      revision: operations.revision.get(row),
      isDelete: operations.isDelete(row),
      startNs: operations.startNs.get(row),
      endNs: operations.endNs.get(row),
    });
  }
  for (const writes of byKey.values()) writes.sort((a, b) => a.revision - b.revision);
  return byKey;
}

/** Each key's changes, in order. Only watch events show expired leases, and writes of unknown outcome. */
function changesByKey({ operations, watchEvents }: RunHistory): ReadonlyMap<string, readonly Change[]> {
  const byKey = new Map<string, Map<number, Change>>();
  const add = (key: string, change: Change): void => {
    const byRevision = byKey.get(key) ?? new Map<number, Change>();
    const known = byRevision.get(change.revision) ?? change;
    byKey.set(key, byRevision.set(change.revision, { ...known, toNs: Math.min(known.toNs, change.toNs) }));
  };
  for (let row = 0; row < operations.length; row++) {
    if (!operations.isOk(row) || !operations.changesStore(row)) continue;
    add(operations.texts.keys.text(operations.key.get(row)), {
      revision: operations.revision.get(row),
      isDelete: operations.isDelete(row),
      fromNs: operations.startNs.get(row),
      toNs: operations.endNs.get(row),
    });
  }
  const earliestNs = new Float64Array(watchEvents.contents.length).fill(Infinity);
  for (let row = 0; row < watchEvents.length; row++) {
    const content = watchEvents.content.get(row);
    const atNs = watchEvents.atNs.get(row);
    if (atNs >= (earliestNs[content] as number)) continue;
    earliestNs[content] = atNs;
    const { key, kind, revision } = watchEvents.record(row);
    add(key, { revision, isDelete: kind === "delete", fromNs: 0, toNs: atNs });
  }
  const inOrder = (changes: Iterable<Change>): readonly Change[] =>
    [...changes].sort((a, b) => a.revision - b.revision);
  return new Map([...byKey].map(([key, byRevision]) => [key, inOrder(byRevision.values())]));
}
