/** The cases of the KV service. */
import { equalBytes } from "../../../../base/bytes.ts";
import type { Input } from "../../../../client/request.ts";
import { compare, op } from "../../../../client/txn.ts";
import {
  type PutRequest,
  type RangeRequest,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../../proto/gen/rpc.ts";
import type { Capability } from "../../../model/capabilities.ts";
import type { KvRequest } from "../../../model/costs.ts";
import {
  check,
  conditionalPut,
  type KeyRange,
  keyAt,
  keysUnder,
  revisionOf,
  sendAll,
  WrongResponse,
} from "../requests.ts";
import { BATCH_KEYS, BATCHES, type FilledStore, LEASES, putAll, SMALL_VALUE } from "../store.ts";
import { type Round, reading, type Send, type Work } from "./work.ts";

export const PUTS: readonly Capability[] = ["etcd-api", "put.create", "put.overwrite"];
/** The page size of kubectl. */
const LIST_KEYS = 500;
const PAGE_KEYS = 10;
const LARGE_VALUE_BYTES = 100_000;

type RangeOptions = (store: FilledStore) => Input<RangeRequest>;

function listedKeys({ settings }: FilledStore): number {
  return Math.min(LIST_KEYS, settings.keys);
}

function listedRange(store: FilledStore): KeyRange {
  return { key: store.keys.key, rangeEnd: keyAt(store.keys.key, listedKeys(store)) };
}

/** Sends a range, and checks that it returns `count` of the filled keys as it was asked to. */
export async function read({ store, connection }: Round, request: Input<RangeRequest>, count: number): Promise<void> {
  const { kvs } = await connection.call(KV.Range, request);
  check("the number of keys", kvs.length, count);
  const [first, last] = [kvs[0], kvs.at(-1)];
  if (first === undefined || last === undefined) return;
  if (!equalBytes(last.value, request.keysOnly ? new Uint8Array() : store.value))
    throw new WrongResponse("a key had another value than expected");
  const isOld = last.modRevision <= store.oldRevision;
  if (isOld !== (request.revision !== undefined)) throw new WrongResponse("a key was read at another revision");
  const order =
    request.sortTarget === SortTarget.MOD ? last.modRevision - first.modRevision : Buffer.compare(last.key, first.key);
  if (request.sortOrder === SortOrder.DESCEND ? order > 0 : order < 0)
    throw new WrongResponse("the keys were in the wrong order");
}

function get(requires: readonly Capability[], options: RangeOptions = () => ({})): Work {
  return {
    requires: ["range.key", ...requires],
    prepare: (round) => (index) => read(round, { key: round.store.key(index), ...options(round.store) }, 1),
  };
}

function list(requires: readonly Capability[], options: RangeOptions = () => ({})): Work {
  return {
    requires: ["etcd-api", "range.interval", ...requires],
    prepare: (round) => () =>
      read(round, { ...listedRange(round.store), ...options(round.store) }, listedKeys(round.store)),
  };
}

/** A case that requests the range of all filled keys with a small limit. */
function page(requires: readonly Capability[], sortOrder: SortOrder): Work {
  return {
    requires: ["range.limit", ...requires],
    prepare: (round) => () => read(round, { ...round.store.keys, limit: PAGE_KEYS, sortOrder }, PAGE_KEYS),
  };
}

/** Every filled key has been written again since `oldRevision`, so the filter leaves none. */
function listUnchanged(round: Round): Send {
  return () => read(round, { ...listedRange(round.store), maxModRevision: round.store.oldRevision }, 0);
}

function streamList({ store, connection }: Round): Send {
  return async () => {
    let keys = 0;
    for await (const { rangeResponse } of connection.stream(KV.RangeStream).responsesTo(listedRange(store)))
      keys += rangeResponse?.kvs.length ?? 0;
    check("the number of keys", keys, listedKeys(store));
  };
}

function countKeys({ store, connection }: Round): Send {
  return async () => {
    const { count } = await connection.call(KV.Range, { ...store.keys, countOnly: true });
    check("count", count, store.settings.keys);
  };
}

/** Overwrites one key. */
function put(requires: readonly Capability[], options: (store: FilledStore) => Input<PutRequest> = () => ({})): Work {
  const prepare = async ({ store, connection, prefix }: Round): Promise<Send> => {
    const plain = { key: keyAt(prefix, 0), value: store.value };
    const request = { ...plain, ...options(store) };
    let revision = revisionOf(await connection.call(KV.Put, plain));
    return async () => {
      const response = await connection.call(KV.Put, request);
      if (request.prevKv) check("prev_kv.mod_revision", response.prevKv?.modRevision, revision);
      if (revisionOf(response) <= revision) throw new WrongResponse("the revision did not advance");
      revision = revisionOf(response);
    };
  };
  return { requires: [...PUTS, ...requires], prepare };
}

/** Deletes `keys` keys with each request. */
function remove(requires: readonly Capability[], keys: number, prevKv = false): Work {
  const prepare = async ({ connection, count, prefix }: Round): Promise<Send> => {
    await putAll(connection, keysUnder(prefix, count * keys), SMALL_VALUE);
    return async (index) => {
      const key = keyAt(prefix, index * keys);
      const rangeEnd = keys === 1 ? "" : keyAt(prefix, (index + 1) * keys);
      const { deleted, prevKvs } = await connection.call(KV.DeleteRange, { key, rangeEnd, prevKv });
      check("deleted", deleted, keys);
      check("the number of prev_kvs", prevKvs.length, prevKv ? keys : 0);
    };
  };
  return { requires: [...BATCHES, ...requires], countMax: 3000 / keys, prepare };
}

/** Sends a transaction, checks which branch it took, and resolves with its revision. */
async function commit({ connection }: Round, request: Input<TxnRequest>, succeeds = true): Promise<number> {
  const response = await connection.call(KV.Txn, request);
  check("succeeded", response.succeeded, succeeds);
  check("the number of responses", response.responses.length, request[succeeds ? "success" : "failure"]?.length ?? 0);
  return revisionOf(response);
}

function txn(requires: readonly Capability[], request: (round: Round, index: number) => Input<TxnRequest>): Work {
  return { requires, prepare: (round) => (index) => commit(round, request(round, index)) };
}

async function update(round: Round): Promise<Send> {
  let revision = 0;
  const send = async (): Promise<void> => {
    revision = await commit(round, conditionalPut(keyAt(round.prefix, 0), round.store.value, revision));
  };
  await send();
  return send;
}

async function deleteIfUnchanged(round: Round): Promise<Send> {
  const { count, prefix } = round;
  const revisions = await sendAll(count, (index) =>
    commit(round, conditionalPut(keyAt(prefix, index), SMALL_VALUE, 0)),
  );
  return (index) => {
    const key = keyAt(prefix, index);
    const unchanged = compare(key, { modRevision: revisions[index] as number });
    return commit(round, { compare: [unchanged], success: [op.deleteRange({ key })], failure: [op.range({ key })] });
  };
}

function conflict(round: Round): Send {
  const { store } = round;
  return (index) => commit(round, conditionalPut(store.key(index), store.value, store.oldRevision), false);
}

function putsUnder(prefix: string, count: number): Input<TxnRequest> {
  return { success: keysUnder(prefix, count).map((key) => op.put({ key, value: SMALL_VALUE })) };
}

/**
 * These compactions respond before the store has removed anything. Physical ones before and after the round wait for
 * that work, so that it stays out of other rounds.
 */
async function compact({ connection, count, prefix, afterwards }: Round): Promise<Send> {
  const write = async (): Promise<number> =>
    revisionOf(await connection.call(KV.Put, { key: keyAt(prefix, 0), value: SMALL_VALUE }));
  const compactAll = async (): Promise<unknown> =>
    await connection.call(KV.Compact, { revision: await write(), physical: true });
  await compactAll();
  const revisions = (await sendAll(count, write)).sort((a, b) => a - b);
  afterwards(compactAll);
  return async (index) => revisionOf(await connection.call(KV.Compact, { revision: revisions[index] as number }));
}

export const KV_WORK: Readonly<Record<KvRequest, Work>> = {
  ...reading({
    get: get([]),
    "get-serializable": get(["etcd-api", "range.serializable"], () => ({ serializable: true })),
    "get-follower": { ...get([]), viaFollower: true },
    "get-old": get(["range.revision"], ({ oldRevision }) => ({ revision: oldRevision })),
    list: list([]),
    "list-stream": { requires: ["etcd-api", "range.stream"], since: "3.7.0", prepare: streamList },
    "list-keys": list(["range.keys-only"], () => ({ keysOnly: true })),
    "list-old": list(["range.revision"], ({ oldRevision }) => ({ revision: oldRevision })),
    "list-sorted": list(["range.sort-target"], () => ({ sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND })),
    "list-filtered": { requires: ["etcd-api", "range.interval", "range.revision-filters"], prepare: listUnchanged },
    page: page([], SortOrder.NONE),
    "page-ascending": page(["etcd-api", "range.sort-key"], SortOrder.ASCEND),
    "page-descending": page(["etcd-api", "range.sort-key"], SortOrder.DESCEND),
    count: { requires: ["range.count-only"], prepare: countKeys },
    "txn-conflict": { requires: ["txn.update-conflict"], prepare: conflict },
    "txn-read": txn(["etcd-api", "txn.read-only"], ({ store }) => ({
      success: keysUnder(store.keys.key, PAGE_KEYS).map((key) => op.range({ key })),
    })),
  }),
  put: put([]),
  "put-follower": { ...put([]), viaFollower: true },
  "put-large": { ...put([], (store) => ({ value: store.randomValue(LARGE_VALUE_BYTES) })), countMax: 30 },
  "put-prev-kv": put(["put.prev-kv"], () => ({ prevKv: true })),
  "put-ignore-value": put(["put.ignore-value", "put.ignore-lease"], () => ({
    value: "",
    ignoreValue: true,
    ignoreLease: true,
  })),
  "put-lease": put(LEASES, ({ leasedPrefix, largeLease }) => ({ key: keyAt(leasedPrefix, 0), lease: largeLease })),
  delete: remove(["delete.key"], 1),
  "delete-range": remove(["delete.range"], 50),
  "delete-prev-kv": remove(["delete.range", "delete.prev-kv"], 50, true),
  "txn-create": txn(["txn.create"], ({ store, prefix }, index) => conditionalPut(keyAt(prefix, index), store.value, 0)),
  "txn-update": { requires: ["txn.update"], prepare: update },
  "txn-delete": { requires: ["txn.delete"], prepare: deleteIfUnchanged },
  "txn-lease": txn(LEASES, ({ store: { leasedPrefix, largeLease } }) => ({
    success: [op.put({ key: keyAt(leasedPrefix, 0), value: SMALL_VALUE, lease: largeLease })],
  })),
  "txn-batch": { ...txn(BATCHES, ({ prefix }) => putsUnder(prefix, BATCH_KEYS)), countMax: 50 },
  "txn-nested": txn([...BATCHES, "txn.nested"], ({ prefix }) => ({
    success: keysUnder(prefix, 3).map((inner) => op.txn(putsUnder(inner, 3))),
  })),
  "txn-compare-range": txn(["etcd-api", "txn.compare-range"], ({ store, prefix }) => {
    const { key, rangeEnd } = listedRange(store);
    return { compare: [compare(key, { modRevision: store.oldRevision }, ">", rangeEnd)], ...putsUnder(prefix, 1) };
  }),
  compact: { requires: [...PUTS, "compact.physical"], countMax: 5, prepare: compact },
};
