/**
 * The reference model: the committed log replayed on a naive store that keeps every version of every key in a list. The
 * members' responses and final states must match it.
 */
import { assert } from "../../base/assert.ts";
import type { Entry } from "../../etcd/model.ts";
import {
  type Compare,
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  InternalRaftRequest,
  type PutRequest,
  type RequestOp,
  type TxnRequest,
} from "../../proto/gen/etcdserverpb.ts";
import { ModelLeases } from "./reference-leases.ts";

export interface ModelKeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The key's version; 0 for a deletion. */
  readonly version: number;
  /** The ID of the attached lease; 0 for none. */
  readonly lease: bigint;
}

/** A key-value pair from a member's response or store. */
export interface ActualKeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
}

/** A compaction that took effect. */
export interface ModelCompaction {
  readonly index: number;
  readonly revision: number;
}

const FIRST_REVISION = 1;
/** The compacted revision of a store that was never compacted, as in etcd. */
export const NEVER_COMPACTED = -1;

export class ReferenceModel {
  readonly leases: ModelLeases;
  /** The compactions that took effect, in log order. */
  readonly compactions: ModelCompaction[] = [];
  /** All versions of each key, oldest first, including deletions. */
  readonly #versions = new Map<string, ModelKeyValue[]>();
  /** The changes made at each revision. */
  readonly #changes: ModelKeyValue[][] = [[], []];
  /** The revision after each log index. */
  readonly #revisions: number[];
  /** For each log index, that of the last entry which concerns anything but keys and leases. */
  readonly #metadataIndexes: number[];
  #uncommitted: ModelKeyValue[] = [];

  /** `baseIndex` is the index after which the log starts. */
  constructor(baseIndex: number) {
    this.#revisions = Array.from({ length: baseIndex + 1 }, () => FIRST_REVISION);
    this.#metadataIndexes = this.#revisions.map(() => baseIndex);
    this.leases = new ModelLeases();
  }

  /** The last replayed index. */
  get index(): number {
    return this.#revisions.length - 1;
  }

  get revision(): number {
    return this.#changes.length - 1;
  }

  revisionAt(index: number): number {
    return this.#revisions[index] as number;
  }

  /** The last entry up to `index` that may have changed the members, the alarms, the roles or the v2 keys. */
  metadataIndexAt(index: number): number {
    return this.#metadataIndexes[index] as number;
  }

  /** The compacted revision as of a log index. */
  compactedAt(index: number): number {
    return this.compactions.findLast((each) => each.index <= index)?.revision ?? NEVER_COMPACTED;
  }

  /** All versions of a key, oldest first, including deletions. */
  versionsOf(key: string): readonly ModelKeyValue[] {
    return this.#versions.get(key) ?? [];
  }

  /** Every key that was ever written, sorted. */
  get keys(): readonly string[] {
    return [...this.#versions.keys()].sort();
  }

  /** The index of the entry that created `revision`, which must be above 1. */
  indexOf(revision: number): number {
    let index = this.#revisions.length - 1;
    while (index > 0 && (this.#revisions[index - 1] as number) >= revision) index--;
    return index;
  }

  changesAt(revision: number): readonly ModelKeyValue[] {
    return this.#changes[revision] ?? [];
  }

  /** The key as of a revision; null if it did not exist. */
  get(key: string, revision: number): ModelKeyValue | null {
    const versions = this.#versions.get(key) ?? [];
    for (let at = versions.length - 1; at >= 0; at--) {
      const version = versions[at] as ModelKeyValue;
      if (version.modRevision <= revision) return version.version === 0 ? null : version;
    }
    return null;
  }

  /** The keys in [from, to) as of a revision, sorted. */
  range(from: string, to: string, revision: number): readonly ModelKeyValue[] {
    return this.keys.filter((key) => from <= key && key < to).flatMap((key) => this.get(key, revision) ?? []);
  }

  /** Returns the id of the entry's request; null if it has none. */
  replay(entry: Entry): bigint | null {
    assert(entry.index === this.index + 1, "the log is replayed in order", { index: entry.index });
    const command = entry.kind === "normal" && entry.data.length > 0 ? InternalRaftRequest.decode(entry.data) : null;
    const isMetadata = command === null ? entry.kind === "config" : !this.#run(entry, command);
    this.#metadataIndexes.push(isMetadata ? entry.index : this.metadataIndexAt(entry.index - 1));
    for (const { key, lease } of this.#uncommitted) this.leases.attach(entry.index, key, lease);
    if (this.#uncommitted.length > 0) {
      this.#changes.push(this.#uncommitted);
      this.#uncommitted = [];
    }
    this.#revisions.push(this.revision);
    return command?.header?.id ?? null;
  }

  /** Returns whether the command is about keys or leases. */
  #run(entry: Entry, command: InternalRaftRequest): boolean {
    const { put, deleteRange, txn, compaction, leaseGrant, leaseRevoke, leaseCheckpoint } = command;
    if (put !== null && this.#isValidPut(put)) this.#put(put);
    if (deleteRange !== null) this.#deleteRange(deleteRange);
    if (txn !== null) this.#txn(txn);
    if (compaction !== null) this.#compact(entry.index, compaction.revision);
    if (leaseGrant !== null) this.leases.grant(entry, leaseGrant.id, leaseGrant.ttl);
    if (leaseRevoke !== null) for (const key of this.leases.revoke(entry, leaseRevoke.id)) this.#delete(key);
    for (const { id, remainingTtl } of leaseCheckpoint?.checkpoints ?? [])
      this.leases.checkpoint(entry, id, remainingTtl);
    return (put ?? deleteRange ?? txn ?? compaction ?? leaseGrant ?? leaseRevoke ?? leaseCheckpoint) !== null;
  }

  #compact(index: number, revision: number): void {
    if (revision > this.compactedAt(index) && revision <= this.revision) this.compactions.push({ index, revision });
  }

  /** A transaction is atomic: if one operation is invalid, none is applied. */
  #txn(txn: TxnRequest): void {
    const holds = txn.compare.every((compare) => this.#holds(compare));
    const operations = holds ? txn.success : txn.failure;
    if (operations.every(({ request }) => this.#isValid(request)))
      for (const { request } of operations) this.#operation(request);
  }

  #isValid(request: RequestOp["request"]): boolean {
    if (request?.kind === "requestPut") return this.#isValidPut(request.value);
    if (request?.kind !== "requestRange" || request.value.revision === 0) return true;
    const { revision } = request.value;
    return revision <= this.revision && revision >= (this.compactions.at(-1)?.revision ?? NEVER_COMPACTED);
  }

  #isValidPut({ lease }: PutRequest): boolean {
    return lease === 0n || this.leases.ttlOf(lease) !== null;
  }

  #operation(request: RequestOp["request"]): void {
    if (request?.kind === "requestPut") this.#put(request.value);
    if (request?.kind === "requestDeleteRange") this.#deleteRange(request.value);
    assert(request?.kind !== "requestTxn", "clients of the simulator do not nest transactions");
  }

  /** Evaluates a comparison against the state before the transaction. */
  #holds({ result, target, targetUnion, key, rangeEnd }: Compare): boolean {
    const isKnown = target === CompareTarget.MOD && targetUnion?.kind === "modRevision";
    assert(isKnown, "clients of the simulator compare mod revisions");
    if (rangeEnd.length === 0) return (this.get(textOf(key), this.revision)?.modRevision ?? 0) === targetUnion.value;
    assert(result === CompareResult.LESS && targetUnion.value > 0, "a range is compared with a later revision");
    return this.range(textOf(key), textOf(rangeEnd), this.revision).every((kv) => kv.modRevision < targetUnion.value);
  }

  #put(request: PutRequest): void {
    const [key, value] = [textOf(request.key), textOf(request.value)];
    const before = this.get(key, this.revision + 1);
    const modRevision = this.revision + 1;
    this.#add({
      key,
      value,
      createRevision: before?.createRevision ?? modRevision,
      modRevision,
      version: (before?.version ?? 0) + 1,
      lease: request.lease,
    });
  }

  #deleteRange({ key, rangeEnd }: DeleteRangeRequest): void {
    if (rangeEnd.length === 0) this.#delete(textOf(key));
    else for (const each of this.range(textOf(key), textOf(rangeEnd), this.revision + 1)) this.#delete(each.key);
  }

  #delete(key: string): void {
    if (this.get(key, this.revision + 1) === null) return;
    this.#add({ key, value: "", createRevision: 0, modRevision: this.revision + 1, version: 0, lease: 0n });
  }

  #add(version: ModelKeyValue): void {
    const versions = this.#versions.get(version.key);
    if (versions === undefined) this.#versions.set(version.key, [version]);
    else versions.push(version);
    this.#uncommitted.push(version);
  }
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(bytes, 0, bytes.length);
}

export function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

/** Whether a member's key-value pair equals the model's in every field. */
export function isSame(actual: ActualKeyValue | null | undefined, expected: ModelKeyValue | null): boolean {
  if (actual === null || actual === undefined || expected === null) return (actual ?? null) === expected;
  return (
    actual.modRevision === expected.modRevision &&
    actual.createRevision === expected.createRevision &&
    actual.version === expected.version &&
    actual.lease === expected.lease &&
    textOf(actual.key) === expected.key &&
    textOf(actual.value) === expected.value
  );
}

/** Formats a key-value pair for a failure message, truncating the value. */
export function formatKeyValue(kv: ActualKeyValue | ModelKeyValue | null | undefined): string {
  if (kv === null || kv === undefined) return "nothing";
  const value = typeof kv.value === "string" ? kv.value : textOf(kv.value);
  return `${value.slice(0, 12)} (mod ${kv.modRevision}, create ${kv.createRevision}, version ${kv.version})`;
}
