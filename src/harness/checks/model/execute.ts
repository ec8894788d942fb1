/** The reference model's behaviour: what etcd changes and returns for a request to its KV service. */
import type { Call, CallResult, PutCall, RangeCall, TxnCall, TxnCompare } from "../../model/calls.ts";
import type { Snapshots } from "./snapshots.ts";
import { type Key, type KeyChange, type KeyState, live, type ModelStore, precedes, toValue, UNKNOWN } from "./store.ts";

/** The response that etcd would send. `revision` is that of its header. */
export type Expected = { readonly revision: number } & (
  | {
      readonly kind: "range";
      /** The revision that was read. */
      readonly at: number;
      /** The keys that pass the filters, sorted, before the limit is applied. */
      readonly kvs: readonly KeyChange[];
      readonly count: number;
    }
  | { readonly kind: "put"; readonly previous: KeyChange | null }
  | { readonly kind: "delete"; readonly previous: readonly KeyChange[] }
  /** `succeeded` is null if it depends on an unknown field. */
  | { readonly kind: "txn"; readonly succeeded: boolean | null; readonly responses: readonly Expected[] }
);

/** The errors of etcd that depend only on the keys and the revision. */
type ModelError = "key not found" | "future revision" | "duplicate key";

/** One request, executed on the store at a revision. The store is not modified. */
export class Execution {
  readonly expected: Expected;
  readonly changes: KeyChange[] = [];
  /** The ranges, puts and deletes of the branches that were taken. */
  readonly steps: Exclude<Call, TxnCall>[] = [];
  /** With any of these, etcd rejects the whole request. Which one it reports depends on its release. */
  readonly errors: ModelError[] = [];
  readonly #store: ModelStore;
  readonly #revision: number;
  readonly #writer: number;
  readonly #snapshots: Snapshots | undefined;
  #written: Map<Key, KeyChange> | null = null;

  /**
   * With a `recorded` response, transactions take the branches that it reports, whatever their comparisons say.
   * `snapshots` of the store only save time.
   */
  constructor(
    store: ModelStore,
    revision: number,
    writer: number,
    call: Call,
    recorded?: CallResult,
    snapshots?: Snapshots,
  ) {
    this.#snapshots = snapshots;
    this.#store = store;
    this.#revision = revision;
    this.#writer = writer;
    this.expected = this.#execute(call, recorded);
  }

  /** The header revision so far. */
  get #header(): number {
    return this.#revision + (this.changes.length > 0 ? 1 : 0);
  }

  #execute(call: Call, recorded: CallResult | undefined): Expected {
    if (call.kind !== "txn") this.steps.push(call);
    if (call.kind === "range") return this.#range(call);
    if (call.kind === "put") return this.#put(call);
    if (call.kind === "txn") return this.#txn(call, recorded?.kind === "txn" ? recorded : undefined);
    const previous = this.#store.keysIn(call).flatMap((key) => this.#current(key) ?? []);
    for (const { key } of previous) this.#change(key.deletion(this.#revision + 1, this.#writer));
    return { kind: "delete", revision: this.#header, previous };
  }

  #txn(call: TxnCall, recorded: Extract<CallResult, { kind: "txn" }> | undefined): Expected {
    // All comparisons, nested ones included, see the store as it was before the request.
    const results = call.compare.map((comparison) => compares(this.#store, this.#revision, comparison));
    const succeeded = results.includes(false) ? false : results.includes(null) ? null : true;
    const branch = (recorded?.succeeded ?? succeeded ?? true) ? call.success : call.failure;
    const responses = branch.map((part, i) => this.#execute(part, recorded?.responses[i]));
    return { kind: "txn", revision: this.#header, succeeded, responses };
  }

  #put(call: PutCall): Expected {
    const key = this.#store.key(call.key);
    const previous = this.#current(key);
    if ((call.ignoreValue || call.ignoreLease) && key.at(this.#revision) === null) this.errors.push("key not found");
    if (this.#written?.get(key)?.version) this.errors.push("duplicate key");
    const value = call.ignoreValue ? (previous?.value ?? UNKNOWN) : toValue(call.value);
    const lease = call.ignoreLease ? (previous?.lease ?? null) : (call.lease ?? "");
    this.#change(key.put(previous, this.#revision + 1, value, lease, this.#writer));
    return { kind: "put", revision: this.#header, previous };
  }

  #range(call: RangeCall): Expected {
    const { revision = 0, limit = 0, sortOrder, sortTarget = "key" } = call;
    if (revision > this.#revision) this.errors.push("future revision");
    const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = call;
    // Without a sort order, etcd fetches one key more than the limit in key order, and only then sorts by the target.
    const length = !isFiltered(call) && sortOrder === undefined && limit > 0 ? limit + 1 : Infinity;
    const { kvs: fetched, count } = this.#fetch(call, length);
    let kvs = call.countOnly ? [] : fetched;
    if (isFiltered(call))
      kvs = kvs.filter(
        (kv) =>
          isWithin(kv.modRevision, minModRevision, maxModRevision) &&
          isWithin(kv.createRevision, minCreateRevision, maxCreateRevision),
      );
    const sign = sortOrder === "descend" ? -1 : 1;
    if (sign < 0 || sortTarget !== "key") kvs.sort((a, b) => sign * order(sortField(a, call), sortField(b, call)));
    return { kind: "range", revision: this.#header, at: revision || this.#header, kvs, count };
  }

  /** The first `length` keys that exist in the range, and the number of all that do. */
  #fetch(call: RangeCall, length: number): { readonly kvs: KeyChange[]; readonly count: number } {
    const { revision = 0 } = call;
    if (this.#snapshots !== undefined && length < Infinity && this.#written === null)
      return this.#snapshots.page(call, revision > 0 ? revision : this.#revision, length);
    const all: KeyChange[] = [];
    for (const key of this.#store.keysIn(call)) {
      const kv = revision > 0 ? key.at(revision) : this.#current(key);
      if (kv !== null) all.push(kv);
    }
    return { kvs: all.slice(0, length), count: all.length };
  }

  #current(key: Key): KeyChange | null {
    return live(this.#written?.get(key) ?? key.lastChange(this.#revision));
  }

  #change(change: KeyChange): void {
    this.changes.push(change);
    this.#written ??= new Map();
    this.#written.set(change.key, change);
  }
}

/** Whether the range has a filter on revisions. */
export function isFiltered(call: RangeCall): boolean {
  return Boolean(call.minModRevision || call.maxModRevision || call.minCreateRevision || call.maxCreateRevision);
}

/** The field by which `call` sorts. Keys with equal fields may come in any order. */
export function sortField(kv: KeyChange, { sortTarget = "key" }: RangeCall): number | string {
  if (sortTarget === "key") return kv.key.name;
  return sortTarget === "value" ? String(kv.value) : numberField(kv, sortTarget);
}

function numberField(kv: KeyState, target: "version" | "create" | "mod"): number {
  return target === "version" ? kv.version : target === "create" ? kv.createRevision : kv.modRevision;
}

function isWithin(revision: number, min: number, max: number): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}

function order<Field extends number | string | bigint>(a: Field, b: Field): number {
  if (typeof a === "string" && typeof b === "string") return a === b ? 0 : precedes(a, b) ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}

const ABSENT: KeyState = { value: "", createRevision: 0, modRevision: 0, version: 0, lease: "" };

/** Whether a comparison holds for every key in its range; null if that depends on an unknown field. */
function compares(store: ModelStore, revision: number, comparison: TxnCompare): boolean | null {
  const kvs: KeyState[] = store.keysIn(comparison).flatMap((key) => key.at(revision) ?? []);
  // Without a key, a comparison of values fails, and all others see zeros.
  if (kvs.length === 0 && comparison.target === "value") return false;
  const signs = (kvs.length === 0 ? [ABSENT] : kvs).map((kv) => signOf(kv, comparison));
  const { result } = comparison;
  const holds = (sign: number): boolean =>
    result === "=" ? sign === 0 : result === "!=" ? sign !== 0 : result === "<" ? sign < 0 : sign > 0;
  return signs.some((sign) => sign !== null && !holds(sign)) ? false : signs.includes(null) ? null : true;
}

function signOf(kv: KeyState, comparison: TxnCompare): number | null {
  switch (comparison.target) {
    case "value":
      return kv.value === UNKNOWN ? null : order(String(kv.value), comparison.operand);
    case "lease":
      return kv.lease === null ? null : order(leaseId(kv.lease), leaseId(comparison.operand));
    default: {
      const field = numberField(kv, comparison.target);
      return field === UNKNOWN ? null : order(field, comparison.operand);
    }
  }
}

/** A lease id as the signed number that etcd compares. An id that is not hex counts as 1. */
function leaseId(hex: string): bigint {
  return /^[0-9a-f]*$/i.test(hex) ? BigInt.asIntN(64, BigInt(`0x0${hex}`)) : 1n;
}
