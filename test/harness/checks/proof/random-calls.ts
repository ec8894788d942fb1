/** Random valid requests over a few keys. They are aimed at the store's state, so that both branches are common. */
import type { Prng } from "../../../../src/base/prng.ts";
import type { Call, KeyRange, PutCall, RangeCall, TxnCompare } from "../../../../src/harness/model/calls.ts";
import type { ListRecord, OperationRequest } from "../../../../src/harness/model/history.ts";
import { covers, fieldOf, kvsOf, revisionOf, type Store } from "./store.ts";

export const KEYS: readonly string[] = ["a", "b", "c"];
export const LEASES: readonly string[] = ["694d000000000a01", "694d000000000b02"];

const NESTING_MAX = 2;

export function chance(prng: Prng, percent: number): boolean {
  return prng.below(100) < percent;
}

/** What requests are made of. The numbers are percentages. */
export interface Vocabulary {
  /** Limits the requests to those of kube-apiserver, or to those that a robustness report can hold. */
  readonly client: "any" | "kubernetes" | "robustness";
  /** Single letters, in order. */
  readonly keys: readonly string[];
  /** These leases need not exist. */
  readonly leases: readonly string[];
  /** Null makes every value unique. */
  readonly values: readonly string[] | null;
  readonly emptyValues: number;
  readonly ignoreValue: number;
  readonly ignoreLease: number;
  /** Of the calls, and of the requests in a transaction. */
  readonly transactions: number;
  readonly nesting: number;
  readonly reads: number;
  /** Of the writes that are calls, and of those that are deletes. */
  readonly deletes: number;
  readonly rangeDeletes: number;
  /** Of the puts. */
  readonly leased: number;
  /** An operation's kind is one of these. */
  readonly operations: readonly OperationRequest["kind"][];
  /** Of the operations that write, and of the unconditional puts among them. */
  readonly conditions: number;
  readonly forms: number;
  /** Of the operations that are puts with a form. The others look back. */
  readonly rewrites: number;
  /** Of the branches with a put: those that also delete its key. See the features in shape.ts. */
  readonly transactionRewrites: number;
  readonly wideRewrites: number;
  readonly putThenDelete: number;
  /** Of the revisions that requests name: those among the last five. In a long history, most others are compacted. */
  readonly recentRevisions: number;
  /** These two scale the usual chances of serializable reads, and of sorting and filters. */
  readonly serializable: number;
  readonly rangeOptions: number;
}

export const SMALL_VOCABULARY: Vocabulary = {
  client: "any",
  keys: KEYS,
  leases: [],
  values: null,
  emptyValues: 0,
  ignoreValue: 12,
  ignoreLease: 10,
  transactions: 45,
  nesting: 15,
  reads: 40,
  deletes: 34,
  rangeDeletes: 50,
  leased: 45,
  operations: ["get", "get", "put", "put", "put", "put", "delete"],
  conditions: 35,
  forms: 35,
  rewrites: 50,
  transactionRewrites: 0,
  wideRewrites: 0,
  putThenDelete: 0,
  recentRevisions: 0,
  serializable: 100,
  rangeOptions: 100,
};

/** The keys at which ranges start, and the end of a range that has the last key. */
export function boundsOf(keys: readonly string[]): { readonly starts: readonly string[]; readonly end: string } {
  return { starts: ["a", ...keys.slice(0, -1)], end: String.fromCharCode(keys.at(-1)!.charCodeAt(0) + 1) };
}

export class RandomCalls {
  readonly #prng: Prng;
  readonly #vocabulary: Vocabulary;
  readonly #lowest: number;
  #values: number;

  /** No request names a revision below `lowest`. Unique values are numbered from `values` on. */
  constructor(prng: Prng, vocabulary: Vocabulary, lowest = 1, values = 0) {
    this.#prng = prng;
    this.#vocabulary = vocabulary;
    this.#lowest = lowest;
    this.#values = values;
  }

  /** Picks a kind of request by its weight. */
  kind<Kind>(mix: readonly (readonly [Kind, number])[]): Kind {
    let roll = mix.length === 1 ? 0 : this.#prng.below(mix.reduce((sum, [, weight]) => sum + weight, 0));
    for (const [kind, weight] of mix) {
      roll -= weight;
      if (roll < 0) return kind;
    }
    throw new Error("the mix of requests is empty");
  }

  operation(store: Store): OperationRequest {
    const { keys, client, serializable, operations, conditions, forms, rewrites } = this.#vocabulary;
    const key = this.#prng.pick(keys);
    const kind = this.#prng.pick(operations);
    if (kind === "get") return { kind, key, serializable: this.#chance(0.4 * serializable) };
    const write = kind === "put" ? { kind, key, value: this.#value(), ...this.#lease() } : { kind, key };
    if (client === "kubernetes" || this.#chance(conditions)) {
      const target = client === "kubernetes" ? "mod-revision" : this.#prng.pick(["mod-revision", "version"] as const);
      const equals = this.#operand(store, key, target === "version" ? "version" : "mod") as number;
      return { ...write, condition: { target, equals, wanted: kind } };
    }
    if (write.kind !== "put" || this.#chance(100 - forms)) return write;
    const put = { kind: "put", value: write.value } as const;
    return this.#chance(rewrites)
      ? { ...put, key: keys.at(-1)!, form: "rewrite" }
      : { ...put, key, form: "look-back", at: this.#revisionUpTo(revisionOf(store)) };
  }

  list(store: Store): ListRecord["request"] {
    const { keys } = this.#vocabulary;
    const { starts, end } = boundsOf(keys);
    const revision = this.#chance(40) ? this.revision(store) : 0;
    const [from, to] = [this.#prng.pick(starts), this.#prng.pick([...keys.slice(2), end, end])];
    const stream = revision === 0 && this.#chance(20);
    return { from, to, limit: this.#prng.below(3), revision, countOnly: this.#chance(15), stream };
  }

  call(store: Store): Call {
    if (this.#chance(0.08 * this.#vocabulary.serializable)) {
      const reads = (): Call[] => this.#some(2, () => ({ ...this.#range(store), serializable: true }));
      return { kind: "txn", compare: this.#comparisons(store), success: reads(), failure: reads() };
    }
    return this.#chance(this.#vocabulary.transactions) ? this.#txn(store, [], 1) : this.#single(store, 0);
  }

  /** A put of the key, perhaps with one of the leases, or a delete of it. */
  plainWrite(key: string, leases: readonly string[]): Call {
    return this.#chance(20)
      ? { kind: "delete", key }
      : { kind: "put", key, value: this.#value(), ...this.#lease(leases) };
  }

  /** A revision up to one past the store's. */
  revision(store: Store): number {
    return this.#revisionUpTo(revisionOf(store) + (this.#chance(25) ? 1 : 0));
  }

  #revisionUpTo(highest: number): number {
    const { recentRevisions } = this.#vocabulary;
    const isRecent = recentRevisions > 0 && this.#chance(recentRevisions);
    const lowest = Math.max(this.#lowest, isRecent ? highest - 4 : 1);
    return lowest + this.#prng.below(highest + 1 - lowest);
  }

  /** `depth` is the number of transactions around the request. */
  #single(store: Store, depth: number): Call {
    const { reads, deletes, rangeDeletes } = this.#vocabulary;
    const roll = this.#prng.below(100);
    if (roll < reads) return this.#range(store, depth);
    if (roll < reads + ((100 - reads) * (100 - deletes)) / 100) return this.#put();
    return { kind: "delete", ...this.#keys(rangeDeletes), ...this.#maybe(50, { prevKv: true }) };
  }

  /** Adds the transaction's writes to `writes`, which holds those that may run together with it. */
  #txn(store: Store, writes: Call[], depth: number): Call {
    const outer = [...writes];
    const branch = (): Call[] => {
      const own = [...outer];
      const calls = this.#some(3, (): Call => {
        if (depth <= NESTING_MAX && this.#chance(this.#vocabulary.nesting)) return this.#txn(store, own, depth + 1);
        const call = this.#single(store, depth);
        if (own.some((other) => isDuplicate(call, other) || isDuplicate(other, call))) return this.#range(store, depth);
        own.push(call);
        return call;
      });
      this.#addOverlap(calls, own);
      writes.push(...own.slice(outer.length));
      return calls;
    };
    return { kind: "txn", compare: this.#comparisons(store), success: branch(), failure: branch() };
  }

  /**
   * May add to a branch a delete of a key that it puts. etcd's search for duplicate keys overlooks a delete without an
   * upper bound, so it accepts that pair in either order. `own` are the writes that may run together with the branch.
   */
  #addOverlap(calls: Call[], own: Call[]): void {
    const { keys, transactionRewrites, wideRewrites, putThenDelete } = this.#vocabulary;
    const puts = own.filter((call) => call.kind === "put").sort((a, b) => a.key.localeCompare(b.key));
    const put = puts.at(-1);
    // etcd cannot execute a put that keeps the value or the lease of a key that its transaction has just deleted.
    if (put === undefined || !calls.includes(put) || put.ignoreValue || put.ignoreLease) return;
    if (puts.at(-2)?.key === put.key) return;
    const before = Math.max(wideRewrites, put.key === keys.at(-1) ? transactionRewrites : 0);
    const isBefore = before > 0 && this.#chance(before);
    if (!isBefore && !(putThenDelete > 0 && this.#chance(putThenDelete))) return;
    // The delete covers no other put.
    const starts = keys.filter((key) => key <= put.key && key > (puts.at(-2)?.key ?? ""));
    const key = isBefore && wideRewrites === 0 ? put.key : this.#prng.pick(starts);
    const deletion = { kind: "delete", key, rangeEnd: "\0", ...this.#maybe(30, { prevKv: true }) } as const;
    calls.splice(calls.indexOf(put) + (isBefore ? 0 : 1), 0, deletion);
    own.push(deletion);
  }

  #comparisons(store: Store): TxnCompare[] {
    return this.#some(2, (): TxnCompare => {
      if (this.#vocabulary.client === "robustness") {
        const key = this.#prng.pick(this.#vocabulary.keys);
        const target = this.#prng.pick(["version", "mod"] as const);
        return { key, target, result: "=", operand: this.#operand(store, key, target) as number };
      }
      const keys = this.#keys(25);
      const target = this.#prng.pick(["version", "create", "mod", "value", "lease"] as const);
      const result = this.#prng.pick(["=", "=", "!=", "<", ">"] as const);
      return { ...keys, target, result, operand: this.#operand(store, keys.key, target) } as TxnCompare;
    });
  }

  /** The key's field now, or at an earlier revision. */
  #operand(store: Store, key: string, target: TxnCompare["target"]): number | string {
    const revision = this.#chance(60) ? revisionOf(store) : 1 + this.#prng.below(revisionOf(store));
    const kv = kvsOf(store, revision).find((one) => one.key === key);
    if (kv !== undefined) return fieldOf(kv, target);
    if (target === "lease") return this.#lease().lease ?? "";
    return target === "value" ? this.#prng.pick(["", "m"]) : this.#prng.pick([0, 0, 0, 1, 2]);
  }

  #range(store: Store, depth = 0): RangeCall {
    const prng = this.#prng;
    const { client, serializable, rangeOptions } = this.#vocabulary;
    const scale = client === "robustness" ? 0 : rangeOptions / 100;
    return {
      kind: "range",
      ...this.#keys(rangeOptions === 100 ? 80 : 45),
      ...this.#maybe(35, { limit: 1 + prng.below(2) }),
      ...this.#maybe(client === "robustness" && depth > 0 ? 0 : 20, { revision: this.revision(store) }),
      ...this.#maybe(35 * scale, { sortOrder: prng.pick(["ascend", "descend"] as const) }),
      ...this.#maybe(40 * scale, { sortTarget: prng.pick(["key", "version", "create", "mod", "value"] as const) }),
      ...this.#maybe(0.2 * serializable, { serializable: true }),
      ...this.#maybe(15, { keysOnly: true }),
      ...this.#maybe(10 * scale, { countOnly: true }),
      ...this.#maybe(8 * scale, { minModRevision: this.revision(store) }),
      ...this.#maybe(8 * scale, { maxModRevision: this.revision(store) }),
      ...this.#maybe(8 * scale, { minCreateRevision: this.revision(store) }),
      ...this.#maybe(8 * scale, { maxCreateRevision: this.revision(store) }),
    };
  }

  #put(): PutCall {
    const { keys, ignoreValue, ignoreLease } = this.#vocabulary;
    return {
      kind: "put",
      key: this.#prng.pick(keys),
      ...(this.#chance(ignoreValue) ? { value: "", ignoreValue: true } : { value: this.#value() }),
      ...(this.#chance(ignoreLease) ? { ignoreLease: true } : this.#lease()),
      ...this.#maybe(40, { prevKv: true }),
    };
  }

  /** One key, or with probability `percent` a range, which may be empty. */
  #keys(percent: number): KeyRange {
    const { keys } = this.#vocabulary;
    if (!this.#chance(percent)) return { key: this.#prng.pick(keys) };
    const { starts, end } = boundsOf(keys);
    return { key: this.#prng.pick(["a", ...starts]), rangeEnd: this.#prng.pick([...keys.slice(1), end, end, "\0"]) };
  }

  /** Unique values are not ordered by time, so that sorting by value differs from sorting by revision. */
  #value(): string {
    const { values, emptyValues } = this.#vocabulary;
    if (emptyValues > 0 && this.#chance(emptyValues)) return "";
    if (values !== null) return this.#prng.pick(values);
    return `${this.#prng.pick(["g", "p", "v"])}${++this.#values}`;
  }

  #lease(leases = this.#vocabulary.leases): { readonly lease?: string } {
    return leases.length > 0 && this.#chance(this.#vocabulary.leased) ? { lease: this.#prng.pick(leases) } : {};
  }

  #some<Item>(max: number, make: () => Item): Item[] {
    return Array.from({ length: this.#chance(12) ? 0 : 1 + this.#prng.below(max) }, make);
  }

  #maybe<Fields extends object>(percent: number, fields: Fields): Fields | Record<never, never> {
    return this.#chance(percent) ? fields : {};
  }

  #chance(percent: number): boolean {
    return chance(this.#prng, percent);
  }
}

/** etcd rejects a transaction that may put a key and also put or delete it. */
function isDuplicate(put: Call, other: Call): boolean {
  return put.kind === "put" && (other.kind === "put" || other.kind === "delete") && covers(other, put.key);
}
