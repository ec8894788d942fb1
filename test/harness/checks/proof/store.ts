/**
 * A naive etcd 3.7 for a few keys, which keeps a full copy of the keys for every revision. It shares no code with
 * the checker's reference model or with the server, so that it can serve as evidence about them.
 */
import type {
  Call,
  KeyRange,
  PutCall,
  RangeCall,
  RecordedKeyValue,
  TxnCall,
  TxnCompare,
} from "../../../../src/harness/model/calls.ts";

/** The errors that depend on the store's state, as a history records them. */
export const ERRORS = {
  compacted: "out of range: etcdserver: mvcc: required revision has been compacted",
  future: "out of range: etcdserver: mvcc: required revision is a future revision",
  noLease: "not found: etcdserver: requested lease not found",
  noKey: "invalid argument: etcdserver: key not found",
} as const;

/** One change of a key. `kv` is null for a delete, and `previous` for a create. */
export interface Change {
  readonly key: string;
  readonly kv: RecordedKeyValue | null;
  readonly previous: RecordedKeyValue | null;
}

export interface Revision {
  /** Sorted by key. */
  readonly kvs: readonly RecordedKeyValue[];
  readonly changes: readonly Change[];
}

/** An immutable state. A request that changes nothing returns the same object. */
export interface Store {
  /** Indexed by revision. */
  readonly revisions: readonly Revision[];
  readonly compacted: number;
  readonly leases: readonly string[];
}

/** The responses that etcd may give to one request. */
export type Expected = { readonly revision: number } & (
  | {
      readonly kind: "range";
      /** For each position, the pairs that may stand there: more than one if they tie in the sort order. */
      readonly choices: readonly (readonly RecordedKeyValue[])[];
      readonly keysOnly: boolean;
      readonly count: number;
      readonly more: boolean;
    }
  | { readonly kind: "put"; readonly prevKv: RecordedKeyValue | null }
  | { readonly kind: "delete"; readonly deleted: number; readonly prevKvs: readonly RecordedKeyValue[] }
  | { readonly kind: "txn"; readonly succeeded: boolean; readonly responses: readonly Expected[] }
);

/** The state after a request, and its response or one of `ERRORS`. */
export interface Applied {
  readonly store: Store;
  readonly result: Expected | string;
}

const NOTHING: Revision = { kvs: [], changes: [] };
export const EMPTY_STORE: Store = { revisions: [NOTHING, NOTHING], compacted: 0, leases: [] };

export function revisionOf(store: Store): number {
  return store.revisions.length - 1;
}

export function kvsOf(store: Store, revision = revisionOf(store)): readonly RecordedKeyValue[] {
  return store.revisions[revision]!.kvs;
}

export function covers({ key, rangeEnd }: KeyRange, candidate: string): boolean {
  if (rangeEnd === undefined) return candidate === key;
  return candidate >= key && (rangeEnd === "\0" || candidate < rangeEnd);
}

/** Whether a member serves the request locally. That includes a transaction that only compares. */
export function isSerializable(call: Call): boolean {
  const operations = call.kind === "txn" ? [...call.success, ...call.failure] : [call];
  return operations.every((one) => one.kind === "range" && one.serializable === true);
}

export function execute(store: Store, call: Call): Applied {
  const [error] = errorsOf(store, call);
  if (error !== undefined) return { store, result: error };
  const transaction = new Transaction(store);
  const result = transaction.run(call);
  return { store: transaction.commit(), result };
}

export function compact(store: Store, revision: number): Store | string {
  if (revision <= store.compacted) return ERRORS.compacted;
  return revision > revisionOf(store) ? ERRORS.future : { ...store, compacted: revision };
}

export function grant(store: Store, lease: string): Store {
  return { ...store, leases: [...store.leases, lease] };
}

export function revoke(store: Store, lease: string): Store | string {
  if (!store.leases.includes(lease)) return ERRORS.noLease;
  const transaction = new Transaction(store);
  for (const kv of kvsOf(store)) if (kv.lease === lease) transaction.run({ kind: "delete", key: kv.key });
  return { ...transaction.commit(), leases: store.leases.filter((other) => other !== lease) };
}

/**
 * etcd validates the chosen branches against the state before the request, and fails it as a whole. Of several errors,
 * 3.7 reports the first, and 3.4 that of a put before that of a range.
 */
export function errorsOf(store: Store, call: Call): string[] {
  switch (call.kind) {
    case "range":
      if (!call.revision) return [];
      if (call.revision > revisionOf(store)) return [ERRORS.future];
      return call.revision < store.compacted ? [ERRORS.compacted] : [];
    case "put": {
      const lacksKey = (call.ignoreValue || call.ignoreLease) && !kvsOf(store).some(({ key }) => key === call.key);
      const lacksLease = call.lease !== undefined && !store.leases.includes(call.lease);
      return [...(lacksLease ? [ERRORS.noLease] : []), ...(lacksKey ? [ERRORS.noKey] : [])];
    }
    case "delete":
      return [];
    case "txn":
      return (succeeds(store, call) ? call.success : call.failure).flatMap((inner) => errorsOf(store, inner));
  }
}

function succeeds(store: Store, { compare }: TxnCall): boolean {
  return compare.every((comparison) => {
    const kvs = kvsOf(store).filter(({ key }) => covers(comparison, key));
    if (kvs.length > 0) return kvs.every((kv) => holds(comparison, kv));
    const missing = { key: "", value: "", createRevision: 0, modRevision: 0, version: 0 };
    return comparison.target !== "value" && holds(comparison, missing);
  });
}

function holds({ target, result, operand }: TxnCompare, kv: RecordedKeyValue): boolean {
  const order = ordering(fieldOf(kv, target), operand);
  return { "=": order === 0, "!=": order !== 0, "<": order < 0, ">": order > 0 }[result];
}

/** Lease ids have a fixed width and are positive, so they compare as text. */
export function fieldOf(kv: RecordedKeyValue, target: TxnCompare["target"] | "key"): number | string {
  if (target === "create") return kv.createRevision;
  if (target === "mod") return kv.modRevision;
  return kv[target] ?? "";
}

function ordering(a: number | string, b: number | string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** The writes of one request, which its later reads see and which share one revision. */
class Transaction {
  readonly #before: Store;
  readonly #changes: Change[] = [];
  #kvs: readonly RecordedKeyValue[];

  constructor(before: Store) {
    this.#before = before;
    this.#kvs = kvsOf(before);
  }

  run(call: Call): Expected {
    switch (call.kind) {
      case "range":
        return this.#range(call);
      case "put":
        return this.#put(call);
      case "delete": {
        const deleted = this.#kvs.filter(({ key }) => covers(call, key));
        for (const previous of deleted) this.#change({ key: previous.key, kv: null, previous });
        const prevKvs = call.prevKv ? deleted : [];
        return { kind: "delete", revision: this.#revision(), deleted: deleted.length, prevKvs };
      }
      case "txn": {
        // Nested comparisons too see the state before the outermost transaction.
        const succeeded = succeeds(this.#before, call);
        const responses = (succeeded ? call.success : call.failure).map((inner) => this.run(inner));
        return { kind: "txn", revision: this.#revision(), succeeded, responses };
      }
    }
  }

  commit(): Store {
    if (this.#changes.length === 0) return this.#before;
    return { ...this.#before, revisions: [...this.#before.revisions, { kvs: this.#kvs, changes: this.#changes }] };
  }

  #revision(): number {
    return revisionOf(this.#before) + (this.#changes.length > 0 ? 1 : 0);
  }

  #change(change: Change): void {
    this.#changes.push(change);
    const others = this.#kvs.filter(({ key }) => key !== change.key);
    this.#kvs = change.kv === null ? others : [...others, change.kv].sort((a, b) => ordering(a.key, b.key));
  }

  #put(call: PutCall): Expected {
    const { key } = call;
    const previous = this.#kvs.find((kv) => kv.key === key) ?? null;
    const revision = revisionOf(this.#before) + 1;
    const lease = call.ignoreLease ? previous?.lease : call.lease;
    const kv = {
      key,
      value: call.ignoreValue ? previous!.value : call.value,
      createRevision: previous?.createRevision ?? revision,
      modRevision: revision,
      version: (previous?.version ?? 0) + 1,
      ...(lease === undefined ? {} : { lease }),
    };
    this.#change({ key, kv, previous });
    return { kind: "put", revision, prevKv: call.prevKv ? previous : null };
  }

  #range(call: RangeCall): Expected {
    const { limit = 0, sortTarget = "key", sortOrder, keysOnly = false } = call;
    const all = (call.revision ? kvsOf(this.#before, call.revision) : this.#kvs).filter(({ key }) => covers(call, key));
    const isFiltered = call.minModRevision || call.maxModRevision || call.minCreateRevision || call.maxCreateRevision;
    // Without a sort order, etcd fetches only the first limit + 1 keys, even if it then sorts them by `sortTarget`.
    const fetched = limit > 0 && sortOrder === undefined && !isFiltered ? all.slice(0, limit + 1) : all;
    const compare = (a: RecordedKeyValue, b: RecordedKeyValue): number =>
      ordering(fieldOf(a, sortTarget), fieldOf(b, sortTarget)) * (sortOrder === "descend" ? -1 : 1);
    const sorted = (call.countOnly ? [] : fetched)
      .filter((kv) => isWithin(kv.modRevision, call.minModRevision, call.maxModRevision))
      .filter((kv) => isWithin(kv.createRevision, call.minCreateRevision, call.maxCreateRevision))
      .sort(compare);
    const more = limit > 0 && sorted.length > limit;
    const choices = (more ? sorted.slice(0, limit) : sorted).map((kv) => sorted.filter((tie) => !compare(kv, tie)));
    // `count` ignores both the limit and the filters.
    return { kind: "range", revision: this.#revision(), choices, keysOnly, count: all.length, more };
  }
}

function isWithin(revision: number, min = 0, max = 0): boolean {
  return revision >= min && (max === 0 || revision <= max);
}
