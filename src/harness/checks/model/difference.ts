/** Compares every field of a recorded response with the response of the reference model. */
import type { Call, CallResult, RangeCall, RecordedKeyValue, TxnCall } from "../../model/calls.ts";
import type { Deviation } from "../../model/store-traits.ts";
import { type Expected, isFiltered, sortField } from "./execute.ts";
import {
  inRange,
  type Key,
  type KeyChange,
  type KeyState,
  leaseOf,
  type ModelStore,
  stateOf,
  UNKNOWN,
} from "./store.ts";

export type Difference =
  /** The response shows `key` as `got` (null: absent), which is not its state at `revision`. */
  | { readonly kind: "state"; readonly key: Key; readonly revision: number; readonly got: KeyState | null }
  /** A transaction took the wrong branch. */
  | { readonly kind: "branch"; readonly txn: TxnCall; readonly succeeded: boolean }
  /** Any other field. `isMalformed` means that it is wrong whatever the store contains. */
  | {
      readonly kind: "field";
      readonly field: string;
      /** If `field` is one item of a list, such as "key 3": its name without the position. */
      readonly item?: string;
      readonly got: string;
      readonly expected: string;
      readonly isMalformed: boolean;
      /** Set if it is a `count` that is not the number of keys in the same response, which has them all. */
      readonly contradictsItself?: boolean;
      /** The deviation that covers this difference. */
      readonly deviation?: Deviation | undefined;
    };

/** Whether a response's key-value pair equals the model's. Null stands for an absent key. */
export function isSameState(expected: KeyState | null, got: KeyState | null): boolean {
  if (expected === null || got === null) return expected === got;
  return (
    (expected.modRevision === got.modRevision || expected.modRevision === UNKNOWN || got.modRevision === UNKNOWN) &&
    (expected.value === got.value || expected.value === UNKNOWN || got.value === UNKNOWN) &&
    (expected.version === got.version || expected.version === UNKNOWN || got.version === UNKNOWN) &&
    (expected.createRevision === got.createRevision ||
      expected.createRevision === UNKNOWN ||
      got.createRevision === UNKNOWN) &&
    (expected.lease === got.lease || expected.lease === null || got.lease === null)
  );
}

/** The deviation that covers the difference between two states of a key, if there is one. */
export function deviationOfState(expected: KeyState | null, got: KeyState | null): Deviation | undefined {
  if (expected === null || got === null || got.version !== 0 || expected.version === 0) return undefined;
  return isSameState(expected, { ...got, version: UNKNOWN }) ? "no-key-version" : undefined;
}

/** What a range response reveals of a key. With `keysOnly`, etcd 3.7 omits the lease as well as the value. */
export function shownState(kv: RecordedKeyValue, keysOnly: boolean | undefined): KeyState {
  return keysOnly ? { ...stateOf(kv), value: UNKNOWN, lease: leaseOf(kv.lease) || null } : stateOf(kv);
}

export function wrongField(
  field: string,
  got: unknown,
  expected: unknown,
  isMalformed = true,
): Extract<Difference, { kind: "field" }> {
  return { kind: "field", field, got: String(got), expected: String(expected), isMalformed };
}

/** Finds the first difference between a response and the model's, for a request executed at `revision`. */
export class ResponseComparison {
  readonly #store: ModelStore;
  readonly #revision: number;
  readonly #matched: (change: KeyChange) => void;
  #laterHeader: Difference | null = null;

  /** `matched` is called for each state that the response shows correctly. */
  constructor(store: ModelStore, revision: number, matched: (change: KeyChange) => void) {
    this.#store = store;
    this.#revision = revision;
    this.#matched = matched;
  }

  /** What `later-txn-headers` covers. `difference` passes over it, so that it cannot hide a worse one. */
  get laterHeader(): Difference | null {
    return this.#laterHeader;
  }

  difference(call: Call, expected: Expected, got: CallResult, isNested = false): Difference | null {
    const content = this.#content(call, expected, got);
    // etcd leaves the header of a nested transaction empty.
    if (content !== null || (isNested && (!got.revision || got.kind === "txn"))) return content;
    if (got.revision === expected.revision) return null;
    const header = wrongField("header.revision", got.revision, expected.revision);
    const isLaterRead = isNested && got.kind === "range" && (got.revision ?? 0) > expected.revision;
    if (!isLaterRead) return header;
    this.#laterHeader ??= { ...header, deviation: "later-txn-headers" };
    return null;
  }

  #content(call: Call, expected: Expected, got: CallResult): Difference | null {
    if (call.kind === "range" && expected.kind === "range" && got.kind === "range")
      return this.#range(call, expected, got);
    if (call.kind === "put" && expected.kind === "put" && got.kind === "put") {
      const kvs = got.prevKv === undefined ? [] : [got.prevKv];
      return this.#previous(call, expected.previous === null ? [] : [expected.previous], kvs);
    }
    if (call.kind === "delete" && expected.kind === "delete" && got.kind === "delete") {
      const { length } = expected.previous;
      const previous = this.#previous(call, expected.previous, got.prevKvs ?? []);
      return previous ?? (got.deleted === length ? null : wrongField("deleted", got.deleted, length, false));
    }
    if (call.kind !== "txn" || expected.kind !== "txn" || got.kind !== "txn")
      return wrongField("response type", got.kind, call.kind);
    if (expected.succeeded === !got.succeeded) return { kind: "branch", txn: call, succeeded: got.succeeded };
    const branch = got.succeeded ? call.success : call.failure;
    if (got.responses.length !== branch.length)
      return wrongField("number of responses", got.responses.length, branch.length);
    for (const [i, part] of branch.entries()) {
      const difference = this.difference(part, expected.responses[i] as Expected, got.responses[i] as CallResult, true);
      if (difference !== null) return difference;
    }
    return null;
  }

  #previous(
    call: Extract<Call, { kind: "put" | "delete" }>,
    expected: readonly KeyChange[],
    got: readonly RecordedKeyValue[],
  ): Difference | null {
    if (!call.prevKv)
      return got.length === 0 ? null : wrongField("prev_kv", "present", "none, since it was not requested");
    return this.#kvs({ ...call, kind: "range" }, this.#revision, expected, expected.length, got);
  }

  #range(
    call: RangeCall,
    { at, kvs, count }: Extract<Expected, { kind: "range" }>,
    got: Extract<CallResult, { kind: "range" }>,
  ): Difference | null {
    const { limit = 0 } = call;
    const length = limit > 0 ? Math.min(limit, kvs.length) : kvs.length;
    const maximum = call.countOnly ? 0 : limit || got.kvs.length;
    if (got.kvs.length > maximum) {
      const wanted = new Set(kvs.slice(0, length).map(({ key }) => key.name));
      // A key that the response has twice is no longer wanted the second time.
      const extra = got.kvs.find(({ key }) => !wanted.delete(key)) as RecordedKeyValue;
      return wrongField("number of keys", `${got.kvs.length}, with ${extra.key},`, `at most ${maximum}`);
    }
    const difference = this.#kvs(call, at, kvs, length, got.kvs);
    if (difference !== null) return difference;
    if (got.count !== count) {
      const contradictsItself = !got.more && !call.countOnly && !isFiltered(call) && got.count !== got.kvs.length;
      return { ...wrongField("count", got.count, count, got.count < got.kvs.length), contradictsItself };
    }
    return got.more === length < kvs.length ? null : wrongField("more", got.more, !got.more, limit === 0);
  }

  /** Compares the returned keys with the first `length` of `expected`. */
  #kvs(
    call: RangeCall,
    revision: number,
    expected: readonly KeyChange[],
    length: number,
    got: readonly RecordedKeyValue[],
  ): Difference | null {
    const returned: KeyChange[] = [];
    let byName: Map<string, KeyChange> | null = null;
    for (let i = 0; i < got.length; i++) {
      const kv = got[i] as RecordedKeyValue;
      const next = expected[i];
      // Nearly every key of a long list is the expected one, which needs no lookup.
      if (next?.key.name === kv.key && !call.keysOnly && isSameState(next, stateOf(kv))) {
        this.#matched(next);
        returned.push(next);
        continue;
      }
      if (!inRange(kv.key, call)) return wrongField("key", kv.key, "a key in the requested range");
      if (call.keysOnly && kv.value !== "") return wrongField("value", kv.value, "none with keys_only");
      if (expected[i]?.key.name !== kv.key) byName ??= new Map(expected.map((change) => [change.key.name, change]));
      const change = (byName === null ? expected[i] : byName.get(kv.key)) ?? null;
      const [key, state] = [this.#store.key(kv.key), shownState(kv, call.keysOnly)];
      if (change === null && isSameState(key.at(revision), state))
        return wrongField("key", kv.key, "only keys that match the request", false);
      // The prev_kv of a delete may be a put of the same request, which is one revision later.
      const shownAt = Math.max(revision, change?.modRevision ?? 0);
      if (change === null || !isSameState(change, state)) return { kind: "state", key, revision: shownAt, got: state };
      this.#matched(change);
      returned.push(change);
    }
    if (byName === null && got.length === length) return null;
    const distinct = new Set<KeyChange>();
    for (const change of returned) {
      if (distinct.has(change)) return wrongField("keys", `${change.key.name} twice`, "each key once");
      distinct.add(change);
    }
    for (const [i, change] of expected.slice(0, length).entries()) {
      const other = returned[i];
      if (other !== undefined && sortField(other, call) === sortField(change, call)) continue;
      const omitted = expected.slice(i, length).find((each) => !distinct.has(each));
      if (omitted !== undefined) return { kind: "state", key: omitted.key, revision, got: null };
      return { ...wrongField(`key ${i + 1}`, other?.key.name, change.key.name, false), item: "key" };
    }
    return null;
  }
}
