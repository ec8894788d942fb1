/**
 * The search problem of a report of etcd's robustness tests: one search over the whole store, in which the recorded
 * revisions leave few choices.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { ImportedOperation, StoreAction, StoredKey, TxnOperation } from "../../history/import/imported.ts";
import type { Model } from "../search/wgl.ts";
import type { Problem } from "./problem.ts";
import { EMPTY_STORE, execute, inRange, matches, type Store } from "./store-model.ts";
import { describeAction, describeStore, spansOf, storeSubject } from "./store-text.ts";

type Operation = ImportedOperation<StoreAction>;

/** Replaces the values that no read returned. Real values are quoted or hashes, so it equals none of them. */
const UNREAD_VALUE = "(never read)";

export function storeProblem(recorded: readonly Operation[]): Problem<Store, StoreAction> {
  const reads = recorded.flatMap(({ action }) => action.response?.results.flatMap(({ kvs }) => kvs) ?? []);
  const readValues = new Set(reads.map(({ value }) => value));
  const hasCompactedError = recorded.some(({ action }) => action.response?.error === "compacted");
  const writes = recorded.filter(({ action }) => keysWritten(action).length > 0);
  writes.sort((a, b) => revisionOf(a) - revisionOf(b));
  const operations = recorded.flatMap((operation): Operation[] => {
    const { request, response } = operation.action;
    if (response !== null) return splitHistoricalRead(operation, writes);
    // A compaction of unknown outcome can only explain a "compacted" error.
    if (request.kind === "compact" && !hasCompactedError) return [];
    if (request.kind !== "txn") return [operation];
    // Puts of unknown outcome that differ only in a value that was never read become interchangeable.
    const blur = (part: TxnOperation): TxnOperation =>
      part.kind === "put" && !readValues.has(part.value) ? { ...part, value: UNREAD_VALUE } : part;
    const blurred = { ...request, success: request.success.map(blur), failure: request.failure.map(blur) };
    return [{ ...operation, action: { request: blurred, response } }];
  });
  return {
    model: storeModel(operations, reads),
    operations,
    subject: storeSubject,
    describe: describeAction,
    describeState: describeStore,
    affects: (action: StoreAction, blocked: StoreAction) =>
      keysWritten(action).some((key) => spansOf(blocked.request).some((span) => inRange(key, span))) ||
      (keysWritten(action).length > 0 && action.response?.revision === blocked.response?.revision),
  };
}

/**
 * Returns why a failed search would not prove a violation, or null if it would. The model starts empty and needs every
 * write.
 */
export function whyNoProof(operations: readonly Operation[], hasAllClients: boolean): string | null {
  const startsEmpty = operations.some(
    (operation) => revisionOf(operation) === (keysWritten(operation.action).length > 0 ? 2 : 1),
  );
  if (!startsEmpty) return "no response shows that the store was empty at the start";
  const possibleWrites = operations.filter(({ action }) => !isPure(action) && canWrite(action)).length;
  if (hasAllClients || operations.every((operation) => revisionOf(operation) <= 1 + possibleWrites)) return null;
  return "there are more revisions than writes, so a client's operations may be missing: check the report's folder";
}

function storeModel(operations: readonly Operation[], reads: readonly StoredKey[]): Model<Store, StoreAction> {
  const hasVersions = reads.some(({ version }) => version > 0);
  const isPlausible = unknownWriteFilter(operations, reads);
  return {
    initial: EMPTY_STORE,
    step(store: Store, { request, response }: StoreAction): Store | undefined {
      const next = execute(store, request);
      if (next === null) return undefined;
      if (response !== null) return matches(request, response, next.response, hasVersions) ? next.store : undefined;
      if (!canWrite({ request, response })) return next.store;
      return next.store.revision > store.revision && isPlausible(next.store) ? next.store : undefined;
    },
    isPure,
    stateKey: (store: Store) => JSON.stringify(store),
    inputKey: (action: StoreAction) => JSON.stringify(action),
  };
}

/**
 * Prunes the search: returns whether a write of unknown outcome can have produced a store. Its revision must be one
 * that matters and that no acknowledged write has, and must hold what reads saw at that revision.
 */
function unknownWriteFilter(operations: readonly Operation[], reads: readonly StoredKey[]): (store: Store) => boolean {
  const last = lastRevision(operations);
  const taken = new Set(operations.filter(({ action }) => keysWritten(action).length > 0).map(revisionOf));
  const unknownValues = new Set(
    operations.flatMap(({ action: { request, response } }) =>
      response === null && request.kind === "txn"
        ? [...request.success, ...request.failure].flatMap((part) => (part.kind === "put" ? [part.value] : []))
        : [],
    ),
  );
  // A read of any other value is no evidence here, so that if it is wrong, the search fails at that read. The empty
  // value is none either, because a keys-only read returns it.
  const seen = new Map(
    reads.filter(({ value }) => unknownValues.has(value) && value !== '""').map((kv) => [kv.modRevision, kv]),
  );
  return ({ revision, keys }) => {
    if (revision > last || taken.has(revision)) return false;
    const read = seen.get(revision);
    return read === undefined || keys.some(({ key, value }) => key === read.key && value === read.value);
  };
}

/**
 * Splits a read at an explicit revision in two: its header, which is checked at the time of the request, and its
 * result, which is checked as a current read at the time when the store had that revision. That time lies between the
 * call of the last write up to the revision and the return of the next. `writes` is sorted by revision.
 */
function splitHistoricalRead(operation: Operation, writes: readonly Operation[]): Operation[] {
  const { request, response } = operation.action;
  if (request.kind !== "range" || request.revision === 0 || response === null || response.error !== null)
    return [operation];
  const next = partitionPoint(writes, (write) => revisionOf(write) <= request.revision);
  const end = Math.min(operation.end as number, writes[next]?.end ?? Number.POSITIVE_INFINITY);
  const start = Math.min(end, writes[next - 1]?.start ?? Number.NEGATIVE_INFINITY);
  const result = { request: { ...request, revision: 0 }, response: { ...response, revision: request.revision } };
  return [
    { ...operation, action: { request, response: { ...response, results: [] } } },
    { ...operation, action: result, start, end },
  ];
}

/** The keys that an acknowledged transaction changed, according to its response. */
function keysWritten({ request, response }: StoreAction): string[] {
  if (request.kind !== "txn" || response === null) return [];
  return (response.succeeded ? request.success : request.failure).flatMap((part, i) =>
    part.kind === "put" || (part.kind === "delete" && (response.results[i]?.deleted ?? 0) > 0) ? [part.key] : [],
  );
}

function isPure(action: StoreAction): boolean {
  const { request, response } = action;
  if (response === null) return false;
  if (request.kind === "txn") return keysWritten(action).length === 0;
  return request.kind === "range" || response.error !== null;
}

/** Whether the request is of a kind that can create a revision. */
function canWrite({ request }: StoreAction): boolean {
  return request.kind === "txn" || request.kind === "revoke";
}

function revisionOf({ action }: Operation): number {
  return action.response?.revision ?? 0;
}

/** The highest revision that a response can depend on. A "compacted" error depends on a compaction at or above it. */
function lastRevision(operations: readonly Operation[]): number {
  return operations.reduce((last, operation) => {
    const { request } = operation.action;
    return Math.max(last, revisionOf(operation), request.kind === "compact" ? request.revision : 0);
  }, 1);
}
