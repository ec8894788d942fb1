/** Random valid requests over three keys. They are aimed at the store's state, so that both branches are common. */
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

export class RandomCalls {
  readonly #prng: Prng;
  readonly #leases: readonly string[];
  #values = 0;

  /** `leases` have been granted, and may have been revoked. */
  constructor(prng: Prng, leases: readonly string[]) {
    this.#prng = prng;
    this.#leases = leases;
  }

  operation(store: Store): OperationRequest {
    const key = this.#prng.pick(KEYS);
    const kind = this.#prng.pick(["get", "get", "put", "put", "put", "put", "delete"] as const);
    if (kind === "get") return { kind, key, serializable: this.#chance(40) };
    const write = kind === "put" ? { kind, key, value: this.#value(), ...this.#lease() } : { kind, key };
    if (this.#chance(35)) {
      const target = this.#prng.pick(["mod-revision", "version"] as const);
      const equals = this.#operand(store, key, target === "version" ? "version" : "mod") as number;
      return { ...write, condition: { target, equals, wanted: kind } };
    }
    if (write.kind !== "put" || this.#chance(65)) return write;
    const put = { kind: "put", value: write.value } as const;
    return this.#chance(50)
      ? { ...put, key: KEYS.at(-1)!, form: "rewrite" }
      : { ...put, key, form: "look-back", at: 1 + this.#prng.below(revisionOf(store)) };
  }

  list(store: Store): ListRecord["request"] {
    const revision = this.#chance(40) ? this.revision(store) : 0;
    const [from, to] = [this.#prng.pick(["a", "a", "b"]), this.#prng.pick(["c", "d", "d"])];
    const stream = revision === 0 && this.#chance(20);
    return { from, to, limit: this.#prng.below(3), revision, countOnly: this.#chance(15), stream };
  }

  call(store: Store): Call {
    if (this.#chance(8)) {
      const reads = (): Call[] => this.#some(2, () => ({ ...this.#range(store), serializable: true }));
      return { kind: "txn", compare: this.#comparisons(store), success: reads(), failure: reads() };
    }
    return this.#chance(45) ? this.#txn(store, [], 1) : this.#single(store);
  }

  /** A revision up to one past the store's. */
  revision(store: Store): number {
    return 1 + this.#prng.below(revisionOf(store) + (this.#chance(25) ? 1 : 0));
  }

  #single(store: Store): Call {
    const roll = this.#prng.below(100);
    if (roll < 40) return this.#range(store);
    return roll < 80 ? this.#put() : { kind: "delete", ...this.#keys(50), ...this.#maybe(50, { prevKv: true }) };
  }

  /** Adds the transaction's writes to `writes`, which holds those that may run together with it. */
  #txn(store: Store, writes: Call[], depth: number): Call {
    const outer = [...writes];
    const branch = (): Call[] => {
      const own = [...outer];
      const calls = this.#some(3, (): Call => {
        if (depth <= NESTING_MAX && this.#chance(15)) return this.#txn(store, own, depth + 1);
        const call = this.#single(store);
        if (own.some((other) => isDuplicate(call, other) || isDuplicate(other, call))) return this.#range(store);
        own.push(call);
        return call;
      });
      writes.push(...own.slice(outer.length));
      return calls;
    };
    return { kind: "txn", compare: this.#comparisons(store), success: branch(), failure: branch() };
  }

  #comparisons(store: Store): TxnCompare[] {
    return this.#some(2, () => {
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

  #range(store: Store): RangeCall {
    const prng = this.#prng;
    return {
      kind: "range",
      ...this.#keys(80),
      ...this.#maybe(35, { limit: 1 + prng.below(2) }),
      ...this.#maybe(20, { revision: this.revision(store) }),
      ...this.#maybe(35, { sortOrder: prng.pick(["ascend", "descend"] as const) }),
      ...this.#maybe(40, { sortTarget: prng.pick(["key", "version", "create", "mod", "value"] as const) }),
      ...this.#maybe(20, { serializable: true }),
      ...this.#maybe(15, { keysOnly: true }),
      ...this.#maybe(10, { countOnly: true }),
      ...this.#maybe(8, { minModRevision: this.revision(store) }),
      ...this.#maybe(8, { maxModRevision: this.revision(store) }),
      ...this.#maybe(8, { minCreateRevision: this.revision(store) }),
      ...this.#maybe(8, { maxCreateRevision: this.revision(store) }),
    };
  }

  #put(): PutCall {
    return {
      kind: "put",
      key: this.#prng.pick(KEYS),
      ...(this.#chance(12) ? { value: "", ignoreValue: true } : { value: this.#value() }),
      ...(this.#chance(10) ? { ignoreLease: true } : this.#lease()),
      ...this.#maybe(40, { prevKv: true }),
    };
  }

  /** One key, or with probability `percent` a range, which may be empty. */
  #keys(percent: number): KeyRange {
    if (!this.#chance(percent)) return { key: this.#prng.pick(KEYS) };
    return { key: this.#prng.pick(["a", "a", "a", "b"]), rangeEnd: this.#prng.pick(["b", "c", "d", "d", "\0"]) };
  }

  /** Unique, and not ordered by time, so that sorting by value differs from sorting by revision. */
  #value(): string {
    return `${this.#prng.pick(["g", "p", "v"])}${++this.#values}`;
  }

  #lease(): { readonly lease?: string } {
    return this.#leases.length > 0 && this.#chance(45) ? { lease: this.#prng.pick(this.#leases) } : {};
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
