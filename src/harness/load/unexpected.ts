/**
 * Finds the fields of a response that its record would drop, and that differ from what the request implies. A correct
 * store never causes any, whatever its state. Under the profile `kubernetes`, only what kube-apiserver reads counts.
 */

import { compareBytes } from "../../base/bytes.ts";
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  ResponseOp,
  TxnResponse,
  WatchResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import type { UnexpectedField } from "../model/history.ts";
import type { Deviation, Profile } from "../model/store-traits.ts";
import type { Keys } from "./keys.ts";

type ResultKind = NonNullable<ResponseOp["response"]>["kind"];

const RESULT_NAMES: Readonly<Record<ResultKind, string>> = {
  responseRange: "range",
  responsePut: "put",
  responseDeleteRange: "delete",
  responseTxn: "txn",
};
/** The watch id of a progress notification for all watches of a stream, and of a refusal to create one. */
export const NO_WATCH_ID = -1n;
const KEY_SHOWN_BYTES = 64;
const ITEMS_SHOWN = 4;
const decoder = new TextDecoder();

/** Collects the unexpected fields of the responses to the operation mix, one response at a time. */
export class UnexpectedFields {
  readonly #keys: Keys;
  readonly #isKubernetes: boolean;
  readonly #allowsLaterReads: boolean;
  #fields: UnexpectedField[] | null = null;

  constructor(keys: Keys, profile?: Profile, deviations: readonly Deviation[] = []) {
    this.#allowsLaterReads = deviations.includes("later-txn-headers");
    this.#isKubernetes = profile === "kubernetes";
    this.#keys = keys;
  }

  /** Returns the fields found since the previous call, or null if there are none. */
  take(): readonly UnexpectedField[] | null {
    const fields = this.#fields;
    this.#fields = null;
    return fields;
  }

  /** Checks the response to a read of the single key with index `key`. */
  get(key: number, response: RangeResponse): void {
    this.#onlyKey(key, response);
    if (!this.#isKubernetes) this.#count(response);
    this.#noMore(response);
  }

  /** Checks the response to a read of many keys. `stray` is its first key that is out of order or out of range. */
  range(response: RangeResponse, stray: KeyValue | null): void {
    if (stray !== null) this.#add("kvs", keysText([stray]), "the keys of the range in ascending order");
    // kube-apiserver takes a count above the number of keys to mean that more follow, and ignores a lower one.
    if (!this.#isKubernetes || response.count > response.kvs.length) this.#count(response);
    this.#noMore(response);
  }

  put({ prevKv }: PutResponse): void {
    if (prevKv !== null) this.#add("prev_kv", keysText([prevKv]), "none");
  }

  delete({ prevKvs }: DeleteRangeResponse): void {
    if (prevKvs.length > 0) this.#add("prev_kvs", keysText(prevKvs), "none");
  }

  /** Checks a transaction on the key with index `key`, which must have taken the branch with the results `kinds`. */
  txn(key: number, response: TxnResponse, succeeded: boolean, kinds: readonly ResultKind[]): void {
    const { header, responses } = response;
    const revision = header?.revision ?? 0;
    if (response.succeeded !== succeeded) this.#add("succeeded", response.succeeded, succeeded);
    if (responses.length !== kinds.length || kinds.some((kind, i) => responses[i]?.response?.kind !== kind)) {
      this.#add("responses", kindsText(responses.map((each) => each.response?.kind)), kindsText(kinds));
      return;
    }
    for (const [i, { response: result }] of responses.entries()) {
      if (result === null) continue;
      if (this.#isKubernetes) {
        // Up to 1.31, kube-apiserver takes an object's resource version from the header of the put or the delete.
        if (result.kind === "responseRange") this.#onlyKey(key, result.value);
        else this.#innerHeader(result.value.header, revision);
        continue;
      }
      if (result.kind === "responseRange") this.get(key, result.value);
      else if (result.kind === "responsePut") this.put(result.value);
      else if (result.kind === "responseDeleteRange") this.delete(result.value);
      // A result has the new revision only from the transaction's first change on.
      const isBeforeChange =
        result.kind === "responseDeleteRange" && result.value.deleted === 0 && i < kinds.length - 1;
      this.#innerHeader(result.value.header, isBeforeChange ? revision - 1 : revision, result.kind === "responseRange");
    }
  }

  #innerHeader(header: ResponseHeader | null, revision: number, isRead = false): void {
    if (header?.revision === revision) return;
    const isLaterRead = isRead && header !== null && header.revision > revision;
    // Such a store may send one in every transaction, which would fill the history.
    if (isLaterRead && this.#allowsLaterReads) return;
    this.#add("responses.header.revision", header?.revision ?? "none", revision, isLaterRead);
  }

  #onlyKey(key: number, { kvs }: RangeResponse): void {
    if (kvs.length > 1 || (kvs[0] !== undefined && this.#keys.indexOf(kvs[0].key) !== key))
      this.#add("kvs", keysText(kvs), `${this.#keys.text(key)} or none`);
  }

  #count({ kvs, count }: RangeResponse): void {
    if (count !== kvs.length) this.#add("count", count, kvs.length);
  }

  #noMore({ more }: RangeResponse): void {
    if (more) this.#add("more", more, false);
  }

  #add(field: string, got: string | number | boolean, expected: string | number | boolean, isLaterRead = false): void {
    this.#fields ??= [];
    this.#fields.push({ field, got: String(got), expected: String(expected), ...(isLaterRead && { isLaterRead }) });
  }
}

/** A watch id as the history stores it. Members count from 0, so the bits that a number cannot hold are unused. */
export function watchNumber(watchId: bigint): number {
  return Number(BigInt.asIntN(53, watchId));
}

/** What a client knows about the watch that a response is meant for. */
interface ExpectedWatch {
  /** Null until the member has confirmed the watch. */
  readonly watchId: bigint | null;
  readonly prevKv: boolean;
  /** Default: etcd. */
  readonly profile?: Profile | undefined;
}

/** Describes what no correct store sends in this response to a watch; null if there is nothing of the kind. */
export function watchAnomaly(response: WatchResponse, { watchId, prevKv, profile }: ExpectedWatch): string | null {
  const { header, created, canceled, events } = response;
  const isProgress = !created && !canceled && events.length === 0;
  const isStrict = profile !== "kubernetes";
  if (header === null) return "a response without a header";
  if (response.fragment) return "a fragment, which was not requested";
  if (isEndIgnored(response)) return "a confirmation that ends the watch without a reason, which Go's client ignores";
  if (created && events.length > 0) return "events in the confirmation of the watch, which Go's client drops";
  if (isStrict && response.compactRevision !== 0 && !canceled) return "a compact_revision without a cancellation";
  if (isProgress && response.watchId === NO_WATCH_ID) return null;
  if (watchId === null && !created) return "a response before the watch was created";
  if (watchId !== null && created) return "a second confirmation of the watch";
  if (watchId !== null && response.watchId !== watchId) return `watch id ${response.watchId} instead of ${watchId}`;
  for (const { type, kv, prevKv: previous } of events) {
    if (kv === null) return "an event without a key";
    if (type !== EventType.PUT && type !== EventType.DELETE) return `an event of type ${type}`;
    if (!isStrict) continue;
    if (kv.modRevision > header.revision) return `an event of rev ${kv.modRevision}, above the header's revision`;
    if (type === EventType.DELETE && kv.value.length > 0) return `a delete event with a value for ${keysText([kv])}`;
    if (previous === null) continue;
    if (!prevKv) return `a prev_kv for ${keysText([kv])}, which was not requested`;
    if (compareBytes(previous.key, kv.key) !== 0) return `${keysText([previous])} as prev_kv of ${keysText([kv])}`;
  }
  return null;
}

/**
 * Whether a response confirms a watch and ends it in a way that Go's client overlooks, so that its user waits for ever.
 * The client takes a confirmation for a refusal only if it has no watch id, or is cancelled with a reason.
 */
export function isEndIgnored({ created, canceled, cancelReason, compactRevision, watchId }: WatchResponse): boolean {
  const isRefusal = watchId === NO_WATCH_ID || (canceled && cancelReason !== "");
  return created && (canceled || compactRevision !== 0) && !isRefusal;
}

function keysText(kvs: readonly KeyValue[]): string {
  return listText(kvs, ({ key }) => decoder.decode(key.subarray(0, KEY_SHOWN_BYTES)));
}

function kindsText(kinds: readonly (ResultKind | undefined)[]): string {
  return listText(kinds, (kind) => (kind === undefined ? "empty" : RESULT_NAMES[kind]));
}

function listText<Item>(items: readonly Item[], textOf: (item: Item) => string): string {
  const rest = items.length > ITEMS_SHOWN ? ` and ${items.length - ITEMS_SHOWN} more` : "";
  return items.length === 0 ? "none" : items.slice(0, ITEMS_SHOWN).map(textOf).join(", ") + rest;
}
