/**
 * Reduces a history to what kube-apiserver reads of it: see pkg/storage/etcd3 in k8s.io/apiserver, and etcd's
 * client/v3/kubernetes. The fields that a history has no place for are left out by load/unexpected.ts.
 */
import { partitionPoint } from "../../base/partition-point.ts";
import type { Operations } from "../history/operations.ts";
import type { RunHistory } from "../history/run-history.ts";
import { UNRECORDED_LEASE } from "../model/calls.ts";
import type { CallRecord, ListRecord, ObservedKeyValue, OperationRecord, WatchEventRecord } from "../model/history.ts";
import { UNKNOWN } from "./model/store.ts";
import { withEvents, withPairs } from "./rewrite.ts";

const UNREAD = { createRevision: UNKNOWN, version: UNKNOWN, lease: UNRECORDED_LEASE } as const;

/** An acknowledged put or delete. */
interface Write {
  readonly revision: number;
  readonly isDelete: boolean;
  readonly startNs: number;
  /** The mod revision that its comparison found; 0 if the key was absent, or if it compared none. */
  readonly replaced: number;
}

export function asKubernetesReads(history: RunHistory): RunHistory {
  const writes = writesByKey(history.operations);
  const atItsRead = (record: OperationRecord): OperationRecord =>
    atRevisionOfRead(record, writes.get(record.request.key) ?? []);
  const view = withEvents(withPairs(history, readPair, atItsRead), readEvent);
  return { ...view, lists: (view.lists ?? []).map(readList), calls: (view.calls ?? []).map(readCall) };
}

/** An object is a key, a value and a mod revision. */
function readPair<Kv extends ObservedKeyValue>(kv: Kv): Kv {
  return { ...kv, ...UNREAD };
}

/**
 * Of a delete, only the key and the revision are read. A put is a creation if its create revision is its revision. The
 * value of prev_kv is read unless the event is a creation.
 */
function readEvent(event: WatchEventRecord): WatchEventRecord {
  const { lease: _, previous, ...rest } = event;
  const isCreation = event.kind === "put" && event.createRevision === event.revision;
  const old = previous == null || isCreation ? null : { ...readPair(previous), modRevision: UNKNOWN };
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
  const { request, outcome, endNs } = record;
  if (request.condition === undefined || outcome.kind !== "ok" || outcome.response.kind !== "get") return record;
  const { response } = outcome;
  const revision = response.kv?.modRevision ?? deletionAfter(response.revision, writes, endNs);
  if (revision === undefined || revision <= response.revision) return record;
  // A comparison with "absent" was right to fail before the deletion, although it holds at the new revision.
  const { condition, ...read } = request;
  const moved = { ...outcome, response: { ...response, revision } };
  return { ...record, request: response.kv === null && condition.equals === 0 ? read : request, outcome: moved };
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
    });
  }
  for (const writes of byKey.values()) writes.sort((a, b) => a.revision - b.revision);
  return byKey;
}
