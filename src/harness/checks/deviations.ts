/**
 * Removes from a history what its store does not promise, so that the reference model can check all the rest. Two
 * deviations cannot be expressed this way, and switch off their rule where it is checked: `revision-gaps` and
 * `cached-serializable-reads`.
 */
import { Operations } from "../history/operations.ts";
import type { RunHistory } from "../history/run-history.ts";
import { WatchEvents } from "../history/watch-events.ts";
import type { CallResult } from "../model/calls.ts";
import type { IdentityRecord, ObservedKeyValue, OperationRecord, WatchEventRecord } from "../model/history.ts";
import { declares, type HasTraits, traitsOf } from "../model/store-traits.ts";
import { UNKNOWN } from "./model/store.ts";

/** The history as the reference model sees it. `history` itself is not changed. */
export function withinTraits(history: RunHistory): RunHistory {
  const { header } = history;
  let relaxed = history;
  if (traitsOf(header).profile === "kubernetes") relaxed = withEvents(relaxed, withBareDelete);
  if (declares(header, "no-key-version")) relaxed = withEvents(withoutVersions(relaxed), eventWithoutVersions);
  if (declares(header, "own-compaction")) relaxed = withUncertainCompactions(relaxed);
  return relaxed;
}

/**
 * With `backend-member-ids`, only the cluster id of a response header says something about the endpoint. A response
 * that the proxy made itself has none.
 */
export function ownIdentities(header: HasTraits, records: readonly IdentityRecord[]): readonly IdentityRecord[] {
  if (!declares(header, "backend-member-ids")) return records;
  return records.flatMap((one) => (/^0*$/.test(one.clusterId) ? [] : { ...one, memberId: "0", term: 0 }));
}

/** Of a delete event's key-value pair, kube-apiserver reads only the key and the revision. */
function withBareDelete(event: WatchEventRecord): WatchEventRecord {
  if (event.kind === "put") return event;
  const { lease: _, ...rest } = event;
  return { ...rest, createRevision: 0, version: 0 };
}

/** An acknowledged compaction becomes one that may take effect at any later time, or never. */
function withUncertainCompactions(history: RunHistory): RunHistory {
  const outcome = { kind: "unknown", reason: "the store decides when it compacts" } as const;
  const { compactions = [] } = history;
  return { ...history, compactions: compactions.map((one) => (one.outcome.kind === "ok" ? { ...one, outcome } : one)) };
}

function withEvents(history: RunHistory, change: (event: WatchEventRecord) => WatchEventRecord): RunHistory {
  const watchEvents = new WatchEvents(history.watchEvents.texts);
  for (let row = 0; row < history.watchEvents.length; row++) watchEvents.add(change(history.watchEvents.record(row)));
  return { ...history, watchEvents };
}

function withoutVersions(history: RunHistory): RunHistory {
  const operations = new Operations(history.operations.texts);
  for (let row = 0; row < history.operations.length; row++)
    operations.add(operationWithoutVersion(history.operations.record(row)));
  const lists = (history.lists ?? []).map((list) =>
    list.outcome.kind === "ok" ? { ...list, outcome: { ...list.outcome, kvs: list.outcome.kvs.map(relaxedKv) } } : list,
  );
  const calls = (history.calls ?? []).map((call) =>
    call.outcome.kind === "ok"
      ? { ...call, outcome: { ...call.outcome, response: resultWithoutVersions(call.outcome.response) } }
      : call,
  );
  return { ...history, operations, lists, calls };
}

function operationWithoutVersion(record: OperationRecord): OperationRecord {
  const { outcome } = record;
  if (outcome.kind !== "ok" || outcome.response.kind !== "get" || outcome.response.kv === null) return record;
  return { ...record, outcome: { ...outcome, response: { ...outcome.response, kv: relaxedKv(outcome.response.kv) } } };
}

function resultWithoutVersions<Result extends CallResult>(result: Result): Result {
  switch (result.kind) {
    case "range":
      return { ...result, kvs: result.kvs.map(relaxedKv) };
    case "put":
      return result.prevKv === undefined ? result : { ...result, prevKv: relaxedKv(result.prevKv) };
    case "delete":
      return result.prevKvs === undefined ? result : { ...result, prevKvs: result.prevKvs.map(relaxedKv) };
    case "txn":
      return { ...result, responses: result.responses.map(resultWithoutVersions) };
  }
}

function eventWithoutVersions(event: WatchEventRecord): WatchEventRecord {
  const { kind, createRevision = UNKNOWN, revision: modRevision, previous } = event;
  const version = kind === "put" ? relaxedVersion({ ...event, createRevision, modRevision }) : event.version;
  return previous == null ? { ...event, version } : { ...event, version, previous: relaxedKv(previous) };
}

function relaxedKv<Kv extends ObservedKeyValue>(kv: Kv): Kv {
  return { ...kv, version: relaxedVersion(kv) };
}

/** Any version other than 0 is still checked. The version of a key that was just created follows from its revisions. */
function relaxedVersion({ version, createRevision, modRevision }: ObservedKeyValue): number {
  if (version !== 0) return version;
  return createRevision === modRevision ? 1 : UNKNOWN;
}
