/** Reduces the response of a `range` operation to the one key that is most likely to reveal an anomaly. */
import type { RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { Keys } from "./keys.ts";
import type { Values } from "./values.ts";

/** The key that represents a range response in the history. */
export interface RangeSample {
  readonly key: number;
  /** Null if the response did not contain the key. */
  readonly kv: KeyValue | null;
  /** Why the response is malformed regardless of the store's state, or null if it is well-formed. */
  readonly malformed: string | null;
}

/**
 * Recording thousands of keys per response would make the history too large, so each range is recorded and checked as a
 * read of one key. The key is chosen when the response arrives: the one that lacks the oldest known change, since newer
 * changes may have been concurrent with the read. If no key lacks a change, the response may still be torn by a
 * concurrent write, so the key with the most recently sent write is chosen.
 */
export class Ranges {
  readonly #keys: Keys;
  readonly #values: Values;
  readonly #perRange: number;
  /** The revision of each key's latest observed change; negated if it was a deletion. */
  readonly #changes: Float64Array;
  /** The operation id of the latest write sent to each key. */
  readonly #sent: Float64Array;

  constructor(keys: Keys, values: Values, perRange: number) {
    this.#keys = keys;
    this.#values = values;
    this.#perRange = Math.min(perRange, keys.count);
    this.#changes = new Float64Array(keys.count);
    this.#sent = new Float64Array(keys.count);
  }

  /**
   * The first key of the range for an operation on `key`, shifted down if necessary so that all ranges have the same
   * size.
   */
  from(key: number): number {
    return Math.min(key, this.#keys.count - this.#perRange);
  }

  /** The `range_end` of the range that starts at `from`. */
  endBytes(from: number): Uint8Array {
    const end = from + this.#perRange;
    return end === this.#keys.count ? this.#keys.rangeEnd() : this.#keys.bytes(end);
  }

  /** Notes that a write was sent. `write` is its operation id; ids increase. */
  sent(key: number, write: number): void {
    this.#sent[key] = write;
  }

  changed(key: number, revision: number, isDeletion: boolean): void {
    if (revision > Math.abs(this.#changes[key] as number)) this.#changes[key] = isDeletion ? -revision : revision;
  }

  /** The revision of the latest observed change of `count` keys starting at `first`, or 0 if there is none. */
  newestChange(first: number, count: number): number {
    return this.#changes.subarray(first, first + count).reduce((newest, each) => Math.max(newest, Math.abs(each)), 0);
  }

  sampleOf(from: number, { kvs, count, more, header }: RangeResponse): RangeSample {
    let oldest = Number.POSITIVE_INFINITY;
    let latest = -1;
    let chosen: RangeSample = { key: from, kv: null, malformed: null };
    let next = 0;
    for (let key = from; key < from + this.#perRange; key++) {
      const kv = kvs[next] ?? null;
      const shown = kv !== null && this.#keys.indexOf(kv.key) === key ? kv : null;
      if (shown !== null) next++;
      if (shown !== null && (shown.modRevision > (header?.revision ?? 0) || this.#values.read(shown.value) < 0))
        return { key, kv: shown, malformed: null };
      const missed = this.#missed(key, shown);
      const sent = this.#sent[key] as number;
      if (missed < oldest || (oldest === Number.POSITIVE_INFINITY && sent > latest))
        chosen = { key, kv: shown, malformed: null };
      oldest = Math.min(oldest, missed);
      latest = Math.max(latest, sent);
    }
    const unexpected = kvs[next];
    if (unexpected !== undefined) return { key: from, kv: unexpected, malformed: "a key out of order or out of range" };
    if (count !== kvs.length || more)
      return {
        key: from,
        kv: kvs[0] ?? null,
        malformed: `${kvs.length} keys of ${count} and ${more ? "" : "no "}more`,
      };
    return chosen;
  }

  /** The revision of an observed change that the response lacks, or infinity if it lacks none. */
  #missed(key: number, shown: KeyValue | null): number {
    const known = this.#changes[key] as number;
    const isMissed = shown === null ? known > 0 : Math.abs(known) > shown.modRevision;
    return isMissed ? Math.abs(known) : Number.POSITIVE_INFINITY;
  }
}
