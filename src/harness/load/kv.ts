/** Sends the KV requests of the operation mix and records their responses. */

import type { Codec, Method } from "../../base/codec.ts";
import type { Prng } from "../../base/prng.ts";
import { compare, op } from "../../client/txn.ts";
import type { CallOptions } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import {
  DeleteRangeRequest,
  type DeleteRangeResponse,
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import type { OperationLog } from "../history/recorder.ts";
import { DEFAULT_PER_RANGE } from "../model/data-set.ts";
import type { Condition, ObservedKeyValue } from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import type { Deviation, Profile } from "../model/store-traits.ts";
import type { Keys } from "./keys.ts";
import type { Connection } from "./link.ts";
import { Ranges } from "./ranges.ts";
import { UnexpectedFields } from "./unexpected.ts";
import { foreignText, leaseName, otherValueText, type Values } from "./values.ts";

/**
 * Requests are encoded before they are handed over, because a put's value lives in a buffer that the next put reuses.
 */
const ENCODED: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };
const RANGE: Method<Uint8Array, RangeResponse> = { ...KV.Range, request: ENCODED };
const PUT: Method<Uint8Array, PutResponse> = { ...KV.Put, request: ENCODED };
const DELETE: Method<Uint8Array, DeleteRangeResponse> = { ...KV.DeleteRange, request: ENCODED };
const TXN: Method<Uint8Array, TxnResponse> = { ...KV.Txn, request: ENCODED };

export const GET_LINEARIZABLE: number = OPERATION_CLASSES.indexOf("get-linearizable");
export const PUT_KIND: number = OPERATION_CLASSES.indexOf("put");
export const UPDATE: number = OPERATION_CLASSES.indexOf("update");
export const RANGE_KIND: number = OPERATION_CLASSES.indexOf("range");
const REMOVE = OPERATION_CLASSES.indexOf("remove");
const BY_NUMBER = OPERATION_CLASSES.map((name) => OPERATIONS[name]);
const NO_DEADLINE = {};
/** As a `range_end`, a zero byte selects all keys from `key` on. */
const TO_THE_END = new Uint8Array(1);
/** The share of `look-back` operations that read the latest known revision. */
const NEWEST_SHARE = 0.25;

export type KvResponse = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse;

interface KvOptions {
  readonly perRange?: number | undefined;
  /** Default: etcd. */
  readonly profile?: Profile | undefined;
  readonly deviations?: readonly Deviation[] | undefined;
  /** Chooses the revisions that `look-back` operations read. */
  readonly prng: Prng;
  /**
   * What is known about each key. Worker threads share it, so that their transactions do not conflict more often than
   * one thread's. They need no lock: it only guides the choice of requests, and of the key that represents a range.
   */
  readonly keyStates?: SharedArrayBuffer;
  /** Called for each observed change that is later than those in `keyStates`. */
  readonly onChange?: (key: number, revision: number, isDeletion: boolean) => void;
}

export function newKeyStates(keys: number): SharedArrayBuffer {
  return new SharedArrayBuffer(4 * keys * Float64Array.BYTES_PER_ELEMENT);
}

/** Adds the lease of `kv`, if it has one, to the fields that are recorded for it. */
export function withLeaseOf<Fields extends object>(kv: KeyValue, fields: Fields): Fields & { readonly lease?: string } {
  return kv.lease === 0n ? fields : { ...fields, lease: leaseName(kv.lease) };
}

export interface CallHandle {
  cancel(): void;
}

/**
 * The operations of the mix: gets and ranges in both read modes, puts, deletes, and compare-and-swap
 * transactions against the last observed state of a key, as Kubernetes' API server writes.
 */
export class KvWorkload {
  /** The lease that conditional puts attach, or 0n for none. */
  lease: bigint = 0n;
  /** The number of conditional puts sent with the current `lease`. */
  leased = 0;
  /** See `KvOptions.keyStates`. */
  readonly keyStates: SharedArrayBuffer;
  /** The mod revision and version of each key, as the latest conditional transaction observed them. */
  readonly #seenRevisions: Float64Array;
  readonly #seenVersions: Float64Array;
  readonly #keys: Keys;
  /** The buffer for the key of the request that is being encoded. */
  readonly #keyBytes: Uint8Array;
  readonly #values: Values;
  readonly #recorder: OperationLog;
  readonly #ranges: Ranges;
  readonly #prng: Prng;
  readonly #onChange: NonNullable<KvOptions["onChange"]>;
  readonly #unexpected: UnexpectedFields;
  /** The recorder's code for the end of the key prefix. */
  readonly #prefixEnd: string;
  readonly #isKubernetes: boolean;
  #newestChange = 0;
  #newestInHalf = 0;
  /** The oldest revision that a `look-back` reads. */
  #firstRevision = 1;

  constructor(keys: Keys, values: Values, recorder: OperationLog, options: KvOptions) {
    const { perRange = DEFAULT_PER_RANGE, prng, keyStates = newKeyStates(keys.count), onChange = () => {} } = options;
    const tables = new Float64Array(keyStates);
    this.keyStates = keyStates;
    this.#onChange = onChange;
    this.#isKubernetes = options.profile === "kubernetes";
    this.#keys = keys;
    this.#keyBytes = keys.bytes(0);
    this.#values = values;
    this.#recorder = recorder;
    this.#prng = prng;
    this.#unexpected = new UnexpectedFields(keys, options.profile, options.deviations);
    this.#prefixEnd = new TextDecoder().decode(keys.rangeEnd());
    this.#ranges = new Ranges(keys, values, perRange, tables.subarray(2 * keys.count));
    this.#seenRevisions = tables.subarray(0, keys.count);
    this.#seenVersions = tables.subarray(keys.count, 2 * keys.count);
  }

  /** The highest revision at which any response showed a change of the run's keys, or 0 before the first. */
  get newestChange(): number {
    return this.#newestChange;
  }

  /** Like `newestChange`, for the second half of the keys. */
  get newestInHalf(): number {
    return this.#newestInHalf;
  }

  /** Like `newestChange`, for `count` keys starting at `first`. */
  newestChangeOf(first: number, count: number): number {
    return this.#ranges.newestChange(first, count);
  }

  /** Forgets all that was seen, for a cluster that has been restored at `revision`. */
  restartAt(revision: number): void {
    new Float64Array(this.keyStates).fill(0);
    this.lease = 0n;
    this.#newestChange = 0;
    this.#newestInHalf = 0;
    this.#firstRevision = revision;
  }

  /** Sets the number of keys that a `range` reads. None may be in flight. */
  resizeRanges(perRange: number): void {
    this.#ranges.resize(perRange);
  }

  /** The size of the key and the value that put `id` writes. */
  bytesOfPut(id: number): number {
    return this.#keys.keyBytes + this.#values.sizeOf(id);
  }

  /**
   * The class of operation to send when the mix asks for `kind`. kube-apiserver deletes only an object that it has
   * read, so under its profile a `remove` of a key that is not known to exist is just that read.
   */
  kindFor(kind: number, key: number): number {
    return this.#isKubernetes && kind === REMOVE && this.#seenRevisions[key] === 0 ? GET_LINEARIZABLE : kind;
  }

  /** Sends operation `id`. `done` is called at most once. The caller enforces the deadline. */
  send(
    connection: Connection,
    kind: number,
    key: number,
    id: number,
    done: (error: GrpcError | null, response: KvResponse | null) => void,
  ): CallHandle {
    const { request, serializable, conditional, form } = BY_NUMBER[kind] as (typeof BY_NUMBER)[number];
    if (request !== "get") this.#ranges.sent(key, id);
    if (form === "range") {
      const from = this.#ranges.from(key);
      const rangeEnd = this.#ranges.endBytes(from);
      const range = RangeRequest.create({ key: this.#keys.bytes(from), rangeEnd, serializable });
      return connection.unary(RANGE, RangeRequest.encode(range), NO_DEADLINE, done);
    }
    if (conditional) return this.transact(connection, { kind, key, id, target: "mod-revision" }, NO_DEADLINE, done);
    const keyBytes = this.#keys.overwrite(this.#keyBytes, key);
    if (form === "look-back") return this.#lookBack(connection, keyBytes, id, done);
    if (form === "rewrite") return this.#rewrite(connection, keyBytes, id, done);
    if (request === "get") {
      const range = RangeRequest.create({ key: keyBytes, serializable });
      return connection.unary(RANGE, RangeRequest.encode(range), NO_DEADLINE, done);
    }
    if (request === "put") {
      const put = PutRequest.create({ key: keyBytes, value: this.#values.write(id) });
      return connection.unary(PUT, PutRequest.encode(put), NO_DEADLINE, done);
    }
    const deletion = DeleteRangeRequest.create({ key: keyBytes });
    return connection.unary(DELETE, DeleteRangeRequest.encode(deletion), NO_DEADLINE, done);
  }

  /** Sends operation `id`: a put or delete on condition that the key is unchanged since it was last observed. */
  transact(
    connection: Connection,
    operation: {
      readonly kind: number;
      readonly key: number;
      readonly id: number;
      readonly target: Condition["target"];
    },
    options: CallOptions,
    done: (error: GrpcError | null, response: TxnResponse | null) => void,
  ): CallHandle {
    const { kind, key, id, target } = operation;
    const keyBytes = this.#keys.bytes(key);
    const ofVersion = target === "version";
    const seen = (ofVersion ? this.#seenVersions[key] : this.#seenRevisions[key]) as number;
    // Another thread may have removed the key since `kindFor`. No key has the mod revision 1.
    const equals = this.#isKubernetes && kind === REMOVE ? seen || 1 : seen;
    this.#recorder.condition(id, target, equals);
    const request = TxnRequest.create({
      compare: [compare(keyBytes, ofVersion ? { version: equals } : { modRevision: equals })],
      success: [this.#write(kind, keyBytes, id)],
      failure: [op.range({ key: keyBytes })],
    });
    return connection.unary(TXN, TxnRequest.encode(request), options, done);
  }

  /** Puts the key and reads it at a random past revision in one transaction. That revision may have been compacted. */
  #lookBack(
    connection: Connection,
    key: Uint8Array,
    id: number,
    done: (error: GrpcError | null, response: TxnResponse | null) => void,
  ): CallHandle {
    // A share of the transactions reads the latest revision: under aggressive compaction, no older read would ever
    // succeed.
    const first = this.#firstRevision;
    const offset = Math.floor((this.#prng.float() * (this.#newestChange - first + 1)) / (1 - NEWEST_SHARE));
    const revision = Math.max(first, Math.min(first + offset, this.#newestChange));
    this.#recorder.lookBack(id, revision);
    const success = [op.put({ key, value: this.#values.write(id) }), op.range({ key, revision })];
    return connection.unary(TXN, TxnRequest.encode(TxnRequest.create({ success })), NO_DEADLINE, done);
  }

  #rewrite(
    connection: Connection,
    key: Uint8Array,
    id: number,
    done: (error: GrpcError | null, response: TxnResponse | null) => void,
  ): CallHandle {
    const success = [op.deleteRange({ key, rangeEnd: TO_THE_END }), op.put({ key, value: this.#values.write(id) })];
    return connection.unary(TXN, TxnRequest.encode(TxnRequest.create({ success })), NO_DEADLINE, done);
  }

  #write(kind: number, key: Uint8Array, id: number): RequestOp {
    if (BY_NUMBER[kind]?.request !== "put") return op.deleteRange({ key });
    this.leased++;
    if (this.lease !== 0n) this.#recorder.setLease(id, leaseName(this.lease));
    return op.put({ key, value: this.#values.write(id), lease: this.lease });
  }

  /** Records the response to operation `id` on `key`. */
  record(kind: number, key: number, id: number, endNs: number, response: KvResponse): void {
    const { request, conditional, form } = BY_NUMBER[kind] as (typeof BY_NUMBER)[number];
    const revision = response.header?.revision ?? 0;
    const unexpected = this.#unexpected;
    if (form === "range") this.#recordRange(key, id, endNs, revision, response as RangeResponse);
    else if (form === "look-back") this.#recordLookBack(key, id, endNs, revision, response as TxnResponse);
    else if (form === "rewrite") this.#recordRewrite(key, id, endNs, revision, response as TxnResponse);
    else if (conditional) this.#recordTxn(key, id, endNs, request === "put", response as TxnResponse);
    else if (request === "get") {
      unexpected.get(key, response as RangeResponse);
      this.#recordRead(key, id, endNs, revision, (response as RangeResponse).kvs[0]);
    } else if (request === "delete") {
      unexpected.delete(response as DeleteRangeResponse);
      this.#recordDelete(key, id, endNs, revision, (response as DeleteRangeResponse).deleted);
    } else {
      unexpected.put(response as PutResponse);
      this.#recordPut(key, id, endNs, revision);
    }
    const fields = unexpected.take();
    if (fields !== null) this.#recorder.unexpected(id, fields);
    if (response.header !== null) this.#recorder.operationIdentity(id, response.header, endNs);
  }

  /** Records the branch whose result the response has. If it has neither's, `succeeded` decides. */
  #recordTxn(key: number, id: number, endNs: number, isPut: boolean, response: TxnResponse): void {
    const revision = response.header?.revision ?? 0;
    const result = response.responses[0]?.response ?? null;
    const written = isPut ? "responsePut" : "responseDeleteRange";
    const succeeded = result?.kind === written || (result?.kind !== "responseRange" && response.succeeded);
    this.#unexpected.txn(key, response, succeeded, [succeeded ? written : "responseRange"]);
    if (!succeeded) {
      const kv = result?.kind === "responseRange" ? result.value.kvs[0] : undefined;
      this.#seenRevisions[key] = kv?.modRevision ?? 0;
      this.#seenVersions[key] = kv?.version ?? 0;
      this.#recorder.failComparison(id);
      this.#recordRead(key, id, endNs, revision, kv);
    } else if (isPut) {
      this.#seenRevisions[key] = revision;
      this.#seenVersions[key] = (this.#seenVersions[key] as number) + 1;
      this.#recordPut(key, id, endNs, revision);
    } else {
      const existed = !this.#recorder.expectsNoKey(id);
      this.#seenRevisions[key] = 0;
      this.#seenVersions[key] = 0;
      // kube-apiserver does not read `deleted`: to it, the object is gone if the comparison succeeded.
      const isCounted = result?.kind === "responseDeleteRange" && !this.#isKubernetes;
      const deleted = isCounted ? result.value.deleted : Number(existed);
      this.#recordDelete(key, id, endNs, revision, deleted);
    }
  }

  #recordLookBack(key: number, id: number, endNs: number, revision: number, response: TxnResponse): void {
    this.#unexpected.txn(key, response, true, ["responsePut", "responseRange"]);
    const past = response.responses[1]?.response ?? null;
    if (past?.kind === "responseRange") {
      const [kv] = past.value.kvs;
      const observed = kv === undefined ? null : this.observed(kv, this.#valueOf(key, kv));
      this.#recorder.lookBackResult(id, endNs, revision, observed);
    }
    this.#recordPut(key, id, endNs, revision);
  }

  #recordRewrite(key: number, id: number, endNs: number, revision: number, response: TxnResponse): void {
    this.#unexpected.txn(key, response, true, ["responseDeleteRange", "responsePut"]);
    const result = response.responses[0]?.response;
    this.#recordPut(key, id, endNs, revision, result?.kind === "responseDeleteRange" ? result.value.deleted : -1);
  }

  #recordRange(firstKey: number, id: number, endNs: number, revision: number, response: RangeResponse): void {
    const from = this.#ranges.from(firstKey);
    const { key, kv, digest, sums, stray } = this.#ranges.summaryOf(from, response, this.#isKubernetes);
    const end = this.#ranges.end(from);
    this.#unexpected.range(response, stray);
    const to = end === this.#keys.count ? this.#recorder.foreign(this.#prefixEnd) : end;
    const count = this.#isKubernetes ? Math.max(response.count, response.kvs.length) : response.count;
    this.#recorder.range(id, from, to, count, digest);
    this.#recorder.rangeSums(id, sums);
    this.#recorder.setKey(id, key);
    this.#recordRead(key, id, endNs, revision, kv ?? undefined);
  }

  #recordPut(key: number, id: number, endNs: number, revision: number, replaced = -1): void {
    this.changed(key, revision, false);
    this.#recorder.completePut(id, endNs, revision, replaced);
  }

  #recordDelete(key: number, id: number, endNs: number, revision: number, deleted: number): void {
    if (deleted > 0) this.changed(key, revision, true);
    this.#recorder.completeDelete(id, endNs, revision, deleted);
  }

  #recordRead(key: number, id: number, endNs: number, revision: number, kv: KeyValue | undefined): void {
    if (kv === undefined) {
      this.#recorder.completeGet(id, endNs, revision, 0, 0, 0, 0, false);
      return;
    }
    const isOwnKey = this.#keys.indexOf(kv.key) === key;
    if (isOwnKey) this.changed(key, kv.modRevision, false);
    const value = isOwnKey ? this.valueCode(kv.value) : this.#valueOf(key, kv);
    this.#recorder.completeGet(id, endNs, revision, value, kv.createRevision, kv.modRevision, kv.version, true);
    if (kv.lease !== 0n) this.#recorder.setLease(id, leaseName(kv.lease));
  }

  /** The recorder's code for a returned value. If the response names another key, the value is recorded as foreign. */
  #valueOf(key: number, kv: KeyValue): number {
    if (this.#keys.indexOf(kv.key) === key) return this.valueCode(kv.value);
    return this.#recorder.foreign(`${foreignText(kv.key)} returned instead`);
  }

  /** A key-value pair as the history records it. `value` is its value's code. */
  observed(kv: KeyValue, value: number = this.valueCode(kv.value)): ObservedKeyValue {
    const { createRevision, modRevision, version } = kv;
    return withLeaseOf(kv, { value: this.#recorder.valueText(value), createRevision, modRevision, version });
  }

  /** Notes that a request outside the mix created a key, so that the first transaction on it does not conflict. */
  created(key: number, revision: number): void {
    this.#seenRevisions[key] = revision;
    this.#seenVersions[key] = 1;
    this.changed(key, revision, false);
  }

  /** Notes a change of a key that a response showed. */
  changed(key: number, revision: number, isDeletion: boolean): void {
    if (this.#ranges.changed(key, revision, isDeletion)) this.#onChange(key, revision, isDeletion);
    this.changedUnderPrefix(revision);
    if (key >= this.#keys.count >> 1 && revision > this.#newestInHalf) this.#newestInHalf = revision;
  }

  /** Notes a change of any key under the prefix, which the watchers of all keys must deliver. */
  changedUnderPrefix(revision: number): void {
    if (revision > this.#newestChange) this.#newestChange = revision;
  }

  /** The recorder's code for a value: the id of the put that wrote it, or a code for foreign data. */
  valueCode(value: Uint8Array): number {
    const id = this.#values.read(value);
    return id >= 0 ? id : this.#recorder.foreign(otherValueText(value));
  }

  /** The recorder's code for a key: its index, or a code for foreign data. */
  keyCode(key: Uint8Array): number {
    const index = this.#keys.indexOf(key);
    return index >= 0 ? index : this.#recorder.foreign(this.#keys.asLeaseKey(key) ?? foreignText(key));
  }
}
