/** Reduces the response of a `range` operation to a digest and the key most likely to reveal an anomaly. */
import type { RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { addToDigest, type DigestFields } from "../model/calls.ts";
import type { Keys } from "./keys.ts";
import type { Values } from "./values.ts";

/** What the history keeps of a range response. */
interface RangeSummary {
  /** The key that represents the response. */
  readonly key: number;
  /** Null if the response did not contain the key. */
  readonly kv: KeyValue | null;
  /** The digest of all keys before `stray`. */
  readonly digest: number;
  /** The sums of their fields, with which the checker can tell which key has made the digest wrong. */
  readonly sums: DigestFields;
  /** The first key that is out of order or out of range, or null if there is none. */
  readonly stray: KeyValue | null;
}

/**
 * Recording thousands of keys per response would make the history too large, so each range is recorded as a digest and
 * a read of one key. The key is chosen when the response arrives: the one that lacks the oldest known change, since
 * newer changes may have been concurrent with the read. If no key lacks a change, the response may still be torn by
 * a concurrent write, so the key with the most recently sent write is chosen.
 */
export class Ranges {
  readonly #keys: Keys;
  readonly #values: Values;
  #perRange: number;
  /** The revision of each key's latest observed change; negated if it was a deletion. */
  readonly #changes: Float64Array;
  /** The operation id of the latest write sent to each key. */
  readonly #sent: Float64Array;

  /** `tables` holds two numbers for each key, initially 0. */
  constructor(keys: Keys, values: Values, perRange: number, tables: Float64Array = new Float64Array(2 * keys.count)) {
    this.#keys = keys;
    this.#values = values;
    this.#perRange = Math.min(perRange, keys.count);
    this.#changes = tables.subarray(0, keys.count);
    this.#sent = tables.subarray(keys.count);
  }

  /** Sets the number of keys in a range. No range may be in flight. */
  resize(perRange: number): void {
    this.#perRange = Math.min(perRange, this.#keys.count);
  }

  /**
   * The first key of the range for an operation on `key`, shifted down if necessary so that all ranges have the same
   * size.
   */
  from(key: number): number {
    return Math.min(key, this.#keys.count - this.#perRange);
  }

  /** The index after the last key of the range that starts at `from`. */
  end(from: number): number {
    return from + this.#perRange;
  }

  /** The `range_end` of the range that starts at `from`. */
  endBytes(from: number): Uint8Array {
    const end = this.end(from);
    return end === this.#keys.count ? this.#keys.rangeEnd() : this.#keys.bytes(end);
  }

  /** Notes that a write was sent. `write` is its operation id; ids increase. */
  sent(key: number, write: number): void {
    this.#sent[key] = write;
  }

  /** Notes an observed change. Returns whether it is the key's latest. */
  changed(key: number, revision: number, isDeletion: boolean): boolean {
    if (revision <= Math.abs(this.#changes[key] as number)) return false;
    this.#changes[key] = isDeletion ? -revision : revision;
    return true;
  }

  /** The revision of the latest observed change of `count` keys starting at `first`, or 0 if there is none. */
  newestChange(first: number, count: number): number {
    return this.#changes.subarray(first, first + count).reduce((newest, each) => Math.max(newest, Math.abs(each)), 0);
  }

  /** With `isBare`, the digest leaves out the create revisions and versions, which kube-apiserver does not read. */
  summaryOf(from: number, { kvs, header }: RangeResponse, isBare = false): RangeSummary {
    let oldest = Number.POSITIVE_INFINITY;
    let latest = -1;
    let chosen = from;
    let chosenKv: KeyValue | null = null;
    let digest = 0;
    const sums: [number, number, number, number] = [0, 0, 0, 0];
    let next = 0;
    for (let key = from; key < from + this.#perRange; key++) {
      const kv = kvs[next] ?? null;
      const shown = kv !== null && this.#keys.indexOf(kv.key) === key ? kv : null;
      let missed = this.#missed(key, shown);
      if (shown !== null) {
        next++;
        const value = this.#values.read(shown.value);
        const create = isBare ? 0 : shown.createRevision;
        const version = isBare ? 0 : shown.version;
        digest = addToDigest(digest, value, create, shown.modRevision, version);
        sums[0] = (sums[0] + value) | 0;
        sums[1] = (sums[1] + create) | 0;
        sums[2] = (sums[2] + shown.modRevision) | 0;
        sums[3] = (sums[3] + version) | 0;
        // A foreign value or a revision above the header's is certainly wrong, so it outranks every missing change.
        if (value < 0 || shown.modRevision > (header?.revision ?? 0)) missed = 0;
      }
      const sent = this.#sent[key] as number;
      if (missed < oldest || (oldest === Number.POSITIVE_INFINITY && sent > latest)) {
        chosen = key;
        chosenKv = shown;
      }
      oldest = Math.min(oldest, missed);
      latest = Math.max(latest, sent);
    }
    return { key: chosen, kv: chosenKv, digest, sums, stray: kvs[next] ?? null };
  }

  /** The revision of an observed change that the response lacks, or infinity if it lacks none. */
  #missed(key: number, shown: KeyValue | null): number {
    const known = this.#changes[key] as number;
    const isMissed = shown === null ? known > 0 : Math.abs(known) > shown.modRevision;
    return isMissed ? Math.abs(known) : Number.POSITIVE_INFINITY;
  }
}
