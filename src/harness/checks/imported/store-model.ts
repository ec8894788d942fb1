/** A sequential model of a whole etcd store, for the requests that etcd's robustness tests record. */
import type {
  KeyRange,
  OperationResult,
  StoredKey,
  StoreRequest,
  StoreResponse,
  TxnRequest,
} from "../../history/import/imported.ts";

export interface Store {
  readonly revision: number;
  readonly compacted: number;
  /** Sorted by key. */
  readonly keys: readonly (StoredKey & { readonly lease: string | null })[];
  /** Sorted ids. */
  readonly leases: readonly string[];
}

export interface Execution {
  readonly store: Store;
  readonly response: StoreResponse;
}

/** `compacted` starts at -1 because etcd accepts one compaction at revision 0. */
export const EMPTY_STORE: Store = { revision: 1, compacted: -1, keys: [], leases: [] };

const NO_RESULT: OperationResult = { kvs: [], count: 0, deleted: 0 };
const EMPTY_VALUE = '""';

/**
 * Executes a request. Returns null if etcd rejects it with an error that reports record as an unknown outcome. A range
 * at an explicit revision gets no result, since the model keeps no old revisions.
 */
export function execute(store: Store, request: StoreRequest): Execution | null {
  if (request.kind === "txn") return executeTxn(store, request);
  if (request.kind === "range" || request.kind === "compact") {
    const { revision } = request;
    if (request.kind === "range" && revision === 0) return reply(store, { results: [read(store.keys, request.range)] });
    if (revision > store.revision) return reply(store, { error: "future revision" });
    if (request.kind === "range") return reply(store, { error: revision < store.compacted ? "compacted" : null });
    return revision <= store.compacted
      ? reply(store, { error: "compacted" })
      : reply({ ...store, compacted: revision });
  }
  const leases = store.leases.filter((lease) => lease !== request.lease);
  if (request.kind === "grant") return reply({ ...store, leases: [...leases, request.lease].sort() });
  const keys = store.keys.filter(({ lease }) => lease !== request.lease);
  return reply({ ...store, keys, leases, revision: store.revision + (keys.length < store.keys.length ? 1 : 0) });
}

function reply(store: Store, fields: Partial<StoreResponse> = {}): Execution {
  return { store, response: { error: null, revision: store.revision, succeeded: true, results: [], ...fields } };
}

function executeTxn(store: Store, { compares, success, failure }: TxnRequest): Execution | null {
  let { keys } = store;
  const find = (key: string): StoredKey | undefined => keys.find((kv) => kv.key === key);
  const succeeded = compares.every(({ key, target, equals }) => (find(key)?.[target] ?? 0) === equals);
  const revision = store.revision + 1;
  const results: OperationResult[] = [];
  for (const operation of succeeded ? success : failure) {
    if (operation.kind === "range") {
      results.push(read(keys, operation.range));
      continue;
    }
    const old = find(operation.key);
    if (old !== undefined) keys = keys.filter((kv) => kv !== old);
    results.push(operation.kind === "delete" && old !== undefined ? { ...NO_RESULT, deleted: 1 } : NO_RESULT);
    if (operation.kind === "delete") continue;
    const { key, value, lease } = operation;
    if (lease !== null && !store.leases.includes(lease)) return null;
    const kv = { key, value, modRevision: revision, version: (old?.version ?? 0) + 1, lease };
    keys = [...keys, kv].sort((a, b) => (a.key < b.key ? -1 : 1));
  }
  return reply(keys === store.keys ? store : { ...store, keys, revision }, { succeeded, results });
}

export function inRange(key: string, range: Pick<KeyRange, "key" | "end">): boolean {
  return range.end === "" ? key === range.key : key >= range.key && (range.end === "\0" || key < range.end);
}

function read(keys: readonly StoredKey[], range: KeyRange): OperationResult {
  const all = keys.filter(({ key }) => inRange(key, range));
  const kvs = range.limit === 0 ? all : all.slice(0, range.limit);
  return {
    kvs: range.keysOnly ? kvs.map((kv) => ({ ...kv, value: EMPTY_VALUE })) : kvs,
    count: all.length,
    deleted: 0,
  };
}

/** Whether a recorded response equals the model's. Versions are compared only if the report `hasVersions`. */
export function matches(
  request: StoreRequest,
  recorded: StoreResponse,
  expected: StoreResponse,
  hasVersions: boolean,
): boolean {
  if (recorded.error !== expected.error) return false;
  if (recorded.error !== null || request.kind === "compact") return true;
  const isSameKey = (a: StoredKey, b: StoredKey): boolean =>
    a.key === b.key &&
    a.value === b.value &&
    a.modRevision === b.modRevision &&
    (!hasVersions || a.version === b.version);
  const isSameResult = (a: OperationResult, b: OperationResult): boolean =>
    a.count === b.count && a.deleted === b.deleted && pairwise(a.kvs, b.kvs, isSameKey);
  return (
    recorded.revision === expected.revision &&
    recorded.succeeded === expected.succeeded &&
    pairwise(recorded.results, expected.results, isSameResult)
  );
}

function pairwise<Item>(a: readonly Item[], b: readonly Item[], isSame: (a: Item, b: Item) => boolean): boolean {
  return a.length === b.length && a.every((item, i) => isSame(item, b[i] as Item));
}
