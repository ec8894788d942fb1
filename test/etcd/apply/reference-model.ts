/** A reference model of the KV and lease API, built on the reference store. Keys and values are strings. */
import {
  type CompactionRequest,
  type Compare,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  type LeaseCheckpointRequest,
  type LeaseGrantRequest,
  type LeaseRevokeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { type ModelChange, ReferenceStore } from "../../support/reference-store.ts";

export interface ModelKeyValue {
  readonly key: string;
  readonly value: string;
  readonly create: number;
  readonly mod: number;
  readonly version: number;
  readonly lease: bigint;
}

export interface ModelEvent {
  readonly kind: "put" | "delete";
  readonly key: string;
  readonly value: string;
  readonly mod: number;
  readonly previous: ModelKeyValue | null;
}

/** The revision that reads the newest state, including the current command's changes. */
const NOW = Number.POSITIVE_INFINITY;

export const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");

const COMPACTED = "etcdserver: mvcc: required revision has been compacted";
const FUTURE = "etcdserver: mvcc: required revision is a future revision";

export class ReferenceApi {
  readonly #store = new ReferenceStore();
  /** `events[r]` holds the events of revision r. */
  readonly events: ModelEvent[][] = [[], []];
  /** By lease id: the granted TTL and the remaining TTL at the last checkpoint, in seconds. */
  readonly leases: Map<bigint, { readonly ttl: number; readonly left: number | null }> = new Map();
  #openEvents: ModelEvent[] = [];

  get revision(): number {
    return this.#store.revision;
  }

  get compacted(): number {
    return this.#store.compacted;
  }

  /** Runs one command as one revision. An error is returned as its message. */
  command<Result>(run: () => Result): Result {
    this.#openEvents = [];
    const result = run();
    this.#store.commit();
    if (this.#openEvents.length > 0) this.events.push(this.#openEvents);
    return result;
  }

  put(request: PutRequest): unknown {
    return this.#checkPut(request) ?? this.#runPut(request);
  }

  #runPut(request: PutRequest): unknown {
    const key = text(request.key);
    const previous = this.#get(key, NOW);
    const value = request.ignoreValue ? (previous?.value ?? "") : text(request.value);
    const mod = this.revision + 1;
    const lease = request.ignoreLease ? (previous?.lease ?? 0n) : request.lease;
    this.#store.put(key, value, lease);
    this.#openEvents.push({ kind: "put", key, value, mod, previous });
    return { revision: mod, previous: request.prevKv ? previous : null };
  }

  deleteRange(request: DeleteRangeRequest): unknown {
    const deleted = this.#select(request, NOW);
    this.#delete(deleted.map(({ key }) => key));
    return { revision: this.#writeRevision(), deleted: deleted.length, previous: request.prevKv ? deleted : [] };
  }

  compact({ revision }: CompactionRequest): unknown {
    const error = this.#store.compact(revision);
    if (error !== null) return error === "compacted" ? COMPACTED : FUTURE;
    return { revision: this.revision };
  }

  leaseGrant({ id, ttl }: LeaseGrantRequest): unknown {
    if (ttl > 9_000_000_000) return "etcdserver: too large lease TTL";
    if (this.leases.has(id)) return "etcdserver: lease already exists";
    this.leases.set(id, { ttl, left: null });
    return { revision: this.revision, id, ttl };
  }

  leaseRevoke({ id }: LeaseRevokeRequest): unknown {
    if (!this.leases.delete(id)) return "etcdserver: requested lease not found";
    this.#delete(this.keysOf(id));
    return { revision: this.#writeRevision() };
  }

  leaseCheckpoint({ checkpoints }: LeaseCheckpointRequest): unknown {
    for (const { id, remainingTtl } of checkpoints) {
      const lease = this.leases.get(id);
      if (lease !== undefined) this.leases.set(id, { ...lease, left: remainingTtl || null });
    }
    return null;
  }

  /** The keys whose newest version names this lease. */
  keysOf(id: bigint): readonly string[] {
    const all = this.#store.range("", null, NOW);
    return all.filter(({ lease }) => lease === id).map(({ key }) => key);
  }

  #delete(keys: readonly string[]): void {
    const mod = this.revision + 1;
    for (const key of keys) {
      this.#store.delete(key);
      // A watch event's previous value is from the previous revision, not from this transaction.
      this.#openEvents.push({ kind: "delete", key, value: "", mod, previous: this.#get(key, this.revision) });
    }
  }

  txn(request: TxnRequest): unknown {
    const error = this.#checkTxn(request);
    if (error !== null) return error;
    const result = this.#runTxn(request);
    return { revision: this.#writeRevision(), ...result };
  }

  range(request: RangeRequest): unknown {
    if (request.revision > this.#writeRevision()) return FUTURE;
    if (request.revision > 0 && request.revision < this.compacted) return COMPACTED;
    const found = this.#select(request, request.revision > 0 ? request.revision : NOW);
    const filtered = found.filter(
      (kv) =>
        (!request.minModRevision || kv.mod >= request.minModRevision) &&
        (!request.maxModRevision || kv.mod <= request.maxModRevision) &&
        (!request.minCreateRevision || kv.create >= request.minCreateRevision) &&
        (!request.maxCreateRevision || kv.create <= request.maxCreateRevision),
    );
    const hasFilter =
      request.minModRevision + request.maxModRevision + request.minCreateRevision + request.maxCreateRevision;
    const cutFirst = request.sortOrder === SortOrder.NONE && !hasFilter && request.limit > 0;
    const kvs = sorted(cutFirst ? filtered.slice(0, request.limit + 1) : filtered, request);
    const more = !request.countOnly && request.limit > 0 && kvs.length > request.limit;
    const limited = request.countOnly ? [] : more ? kvs.slice(0, request.limit) : kvs;
    // Keys-only results come from the index, which has no leases, unless sorting by value forces a full read.
    const lease = request.sortTarget === SortTarget.VALUE ? {} : { lease: 0n };
    const returned = request.keysOnly ? limited.map((kv) => ({ ...kv, value: "", ...lease })) : limited;
    return { revision: this.#writeRevision(), kvs: returned, more, count: found.length };
  }

  #get(key: string, at: number): ModelKeyValue | null {
    const found = this.#store.get(key, at);
    return found && keyValue(found);
  }

  #select({ key, rangeEnd }: Pick<RangeRequest, "key" | "rangeEnd">, at: number): readonly ModelKeyValue[] {
    const [from, end] = [text(key), text(rangeEnd)];
    const to = end === "" ? `${from}\0` : end === "\0" ? null : end;
    return this.#store.range(from, to, at).map(keyValue);
  }

  #writeRevision(): number {
    return this.revision + (this.#openEvents.length > 0 ? 1 : 0);
  }

  #checkPut(request: PutRequest): string | null {
    if (request.lease !== 0n && !this.leases.has(request.lease)) return "etcdserver: requested lease not found";
    const missing =
      (request.ignoreValue || request.ignoreLease) && this.#get(text(request.key), this.revision) === null;
    return missing ? "etcdserver: key not found" : null;
  }

  /** Evaluates the compares on the state before the transaction. */
  #holds({ compare }: TxnRequest): boolean {
    return compare.every((each) => holds(each, this.#select(each, this.revision)));
  }

  #chosen(request: TxnRequest): readonly RequestOp[] {
    return this.#holds(request) ? request.success : request.failure;
  }

  #checkTxn(request: TxnRequest): string | null {
    for (const { request: operation } of this.#chosen(request)) {
      let error: string | null = null;
      if (operation?.kind === "requestPut") error = this.#checkPut(operation.value);
      if (operation?.kind === "requestTxn") error = this.#checkTxn(operation.value);
      if (operation?.kind === "requestRange") {
        const { revision } = operation.value;
        if (revision > this.revision) error = FUTURE;
        else if (revision !== 0 && revision < this.compacted) error = COMPACTED;
      }
      if (error !== null) return error;
    }
    return null;
  }

  #runTxn(request: TxnRequest): object {
    const responses = this.#chosen(request).map(({ request: operation }) => {
      if (operation?.kind === "requestPut") return this.#runPut(operation.value);
      if (operation?.kind === "requestDeleteRange") return this.deleteRange(operation.value);
      if (operation?.kind === "requestRange") return this.range(operation.value);
      if (operation?.kind === "requestTxn") return { revision: 0, ...this.#runTxn(operation.value) };
      return null;
    });
    return { succeeded: this.#holds(request), responses };
  }
}

function keyValue({ key, value, created, main, version, lease }: ModelChange): ModelKeyValue {
  return { key, value, create: created, mod: main, version, lease };
}

function sorted(kvs: readonly ModelKeyValue[], { sortOrder, sortTarget }: RangeRequest): readonly ModelKeyValue[] {
  const field = (kv: ModelKeyValue): string | number => {
    if (sortTarget === SortTarget.VERSION) return kv.version;
    if (sortTarget === SortTarget.CREATE) return kv.create;
    if (sortTarget === SortTarget.MOD) return kv.mod;
    return sortTarget === SortTarget.VALUE ? kv.value : kv.key;
  };
  const sign = sortOrder === SortOrder.DESCEND ? -1 : 1;
  return kvs.toSorted((a, b) => (field(a) < field(b) ? -sign : field(a) > field(b) ? sign : 0));
}

/** `found` holds the key-values in the compare's range. */
function holds(compare: Compare, found: readonly ModelKeyValue[]): boolean {
  if (found.length === 0 && compare.target === CompareTarget.VALUE) return false;
  const candidates = found.length === 0 ? [{ key: "", value: "", create: 0, mod: 0, version: 0, lease: 0n }] : found;
  return candidates.every((kv) => {
    const given = compare.targetUnion?.value ?? 0;
    let ours: number | string | bigint = 0n;
    let theirs: number | string | bigint = given as number;
    if (compare.target === CompareTarget.VERSION) ours = kv.version;
    if (compare.target === CompareTarget.CREATE) ours = kv.create;
    if (compare.target === CompareTarget.MOD) ours = kv.mod;
    if (compare.target === CompareTarget.LEASE) ours = kv.lease;
    if (compare.target === CompareTarget.VALUE) {
      ours = kv.value;
      theirs = given instanceof Uint8Array ? text(given) : "";
    }
    if (compare.result === CompareResult.EQUAL) return ours === theirs || (ours <= theirs && ours >= theirs);
    if (compare.result === CompareResult.GREATER) return ours > theirs;
    if (compare.result === CompareResult.LESS) return ours < theirs;
    return ours < theirs || ours > theirs;
  });
}
