/** A sequential multi-version key-value store, from which the simulated histories are generated. */
import { partitionPoint } from "../../../src/base/partition-point.ts";
import type {
  CompactionRecord,
  ListRecord,
  ObservedKeyValue,
  OperationRequest,
  OperationResponse,
} from "../../../src/harness/model/history.ts";

export interface Change {
  readonly atNs: number;
  readonly revision: number;
  readonly key: string;
  /** Null for a delete. */
  readonly kv: ObservedKeyValue | null;
  readonly before: ObservedKeyValue | null;
  /** Whether the key existed and the same transaction deleted it before the put. */
  readonly anew: boolean;
}

const COMPACTED = "out of range: etcdserver: mvcc: required revision has been compacted";
const FUTURE = "out of range: etcdserver: mvcc: required revision is a future revision";

/** etcd's documented key-value semantics, keeping every version of the history's keys. */
export class SimulatedStore {
  readonly initialRevision: number;
  readonly changes: Change[] = [];
  readonly compactions: { readonly atNs: number; readonly revision: number }[] = [];
  readonly #byKey = new Map<string, Change[]>();
  readonly #othersWrote: () => number;
  #revision: number;

  /** `othersWrote` returns the number of revisions that other clients have created since its last call. */
  constructor(initialRevision: number, othersWrote: () => number) {
    this.initialRevision = initialRevision;
    this.#revision = initialRevision;
    this.#othersWrote = othersWrote;
  }

  get revision(): number {
    return this.#revision;
  }

  get compacted(): number {
    return this.compactions.at(-1)?.revision ?? 0;
  }

  /** The key's state at a revision. */
  at(key: string, revision: number = this.revision): ObservedKeyValue | null {
    const changes = this.#byKey.get(key) ?? [];
    return changes[partitionPoint(changes, (change) => change.revision <= revision) - 1]?.kv ?? null;
  }

  revisionAt(atNs: number): number {
    return (
      this.changes[partitionPoint(this.changes, (change) => change.atNs <= atNs) - 1]?.revision ?? this.initialRevision
    );
  }

  /** Applies a request. A write whose comparison fails becomes a get, as in a recorded history. */
  execute(
    atNs: number,
    request: OperationRequest,
  ): { readonly request: OperationRequest; readonly response: OperationResponse } {
    this.#revision += this.#othersWrote();
    const { key, condition } = request;
    const before = this.at(key);
    if (condition !== undefined) {
      const held = condition.target === "version" ? before?.version : before?.modRevision;
      if ((held ?? 0) !== condition.equals) request = { kind: "get", key, serializable: false, condition };
    }
    if (request.kind === "put") {
      const modRevision = this.revision + 1;
      const kept = request.form === "rewrite" ? null : before;
      const createRevision = kept?.createRevision ?? modRevision;
      const version = (kept?.version ?? 0) + 1;
      const kv = { value: request.value, createRevision, modRevision, version };
      this.#change(atNs, key, kv, request.form === "rewrite" && before !== null);
    } else if (request.kind === "delete" && before !== null) this.#change(atNs, key, null);
    const { revision } = this;
    if (request.kind === "get") return { request, response: { kind: "get", revision, kv: before } };
    if (request.kind === "put") return { request, response: { kind: "put", revision } };
    return { request, response: { kind: "delete", revision, deleted: before === null ? 0 : 1 } };
  }

  range({ from, to, limit, revision, countOnly, stream }: ListRecord["request"]): ListRecord["outcome"] {
    if (revision > this.revision) return { kind: "failed", reason: FUTURE };
    if (revision > 0 && revision < this.compacted) return { kind: "failed", reason: COMPACTED };
    const at = revision === 0 ? this.revision : revision;
    const all = [...this.#byKey.keys()].sort().flatMap((key) => {
      const kv = key >= from && key < to ? this.at(key, at) : null;
      return kv === null ? [] : [{ key, ...kv }];
    });
    const kvs = countOnly ? [] : all.slice(0, limit === 0 ? all.length : limit);
    const more = !countOnly && kvs.length < all.length;
    return { kind: "ok", revision: stream ? at : this.revision, count: all.length, more, kvs };
  }

  compact(atNs: number, revision: number): CompactionRecord["outcome"] {
    if (revision <= this.compacted) return { kind: "failed", reason: COMPACTED };
    if (revision > this.revision) return { kind: "failed", reason: FUTURE };
    this.compactions.push({ atNs, revision });
    return { kind: "ok" };
  }

  #change(atNs: number, key: string, kv: ObservedKeyValue | null, anew = false): void {
    const change = { atNs, revision: ++this.#revision, key, kv, anew, before: this.at(key, this.#revision - 1) };
    this.changes.push(change);
    const ofKey = this.#byKey.get(key);
    if (ofKey === undefined) this.#byKey.set(key, [change]);
    else ofKey.push(change);
  }
}
