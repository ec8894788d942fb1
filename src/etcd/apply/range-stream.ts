/**
 * RangeStream (etcd 3.7): one range in chunks, each read when there is room for it, all at the revision of the first. What nobody
 * fetches takes no memory: nothing is held between two chunks but where the next one begins. A compaction may overtake a slow
 * reader: then the next chunk is refused, as in etcd. So is one that is asked for while a snapshot takes the place of the state,
 * with an error after which clients ask again. Keys that are only counted are counted in slices, with pauses between them.
 *
 * What is to be sorted by something else than its keys has to be there as a whole before its first chunk can be: sorted-streams.ts.
 */
import type { Revision } from "../../base/ids.ts";
import type { RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { COUNT_SLICE_KEYS } from "../model.ts";
import { keyName, keyRange } from "../mvcc/key.ts";
import type { StoreView } from "../mvcc/store.ts";
import { EncodedRange } from "./encoded-range.ts";
import type { MakeHeader } from "./header.ts";
import { checkRevision } from "./range.ts";

export interface RangeChunk {
  /** Header, `more` and `count` only in the last. */
  readonly response: EncodedRange;
  readonly isLast: boolean;
}

export interface RangeChunks {
  /** Lets others go first: to be awaited before a chunk is asked for when it follows another at once. */
  turn(): Promise<void>;
  /**
   * The next chunk, or why there is none; null: keys are still being counted, ask again. Not to be called after the last
   * chunk or an error.
   */
  next(): RangeChunk | EtcdError | null;
  /** Releases what is held for the stream, however it ended. */
  close(): void;
}

export interface RangeStreamOptions {
  /** What a chunk comes near to. */
  readonly chunkBytes: number;
  /** Lets others go first. */
  readonly pause: () => Promise<void>;
}

const FIRST_CHUNK_KEYS = 10;
const NO_BYTES = new Uint8Array(0);

export class RangeStream implements RangeChunks {
  readonly #view: StoreView;
  readonly #request: RangeRequest;
  readonly #makeHeader: MakeHeader;
  readonly #options: RangeStreamOptions;
  readonly #revision: Revision;
  /** What all chunks read. */
  readonly #at: Revision;
  #from: string;
  #limit = FIRST_CHUNK_KEYS;
  #sent = 0;
  /** The keys beyond the limit, as far as they are counted; `from` null: all are. */
  #rest: { from: string | null; count: number } | null = null;

  /** The request has passed `validateRangeStream`, the view is as new as it must be. */
  constructor(view: StoreView, request: RangeRequest, makeHeader: MakeHeader, options: RangeStreamOptions) {
    this.#view = view;
    this.#request = request;
    this.#makeHeader = makeHeader;
    this.#options = options;
    this.#revision = view.revision;
    this.#at = request.revision > 0 ? (request.revision as Revision) : view.revision;
    this.#from = keyName(request.key);
  }

  turn(): Promise<void> {
    return this.#options.pause();
  }

  close(): void {}

  next(): RangeChunk | EtcdError | null {
    const refusal = this.#refusal();
    if (refusal !== null) return refusal;
    const { key, rangeEnd, keysOnly, countOnly, limit } = this.#request;
    const { to } = keyRange(key, rangeEnd);
    if (countOnly || this.#rest !== null) {
      const count = this.#countRest(this.#from, to);
      if (count === null) return null;
      if (countOnly) return this.#last(NO_BYTES, false, count);
    }
    const left = limit > 0 ? limit - this.#sent : Number.POSITIVE_INFINITY;
    const wanted = Math.min(this.#limit, left);
    const { chunkBytes } = this.#options;
    const options = { at: this.#at, limit: wanted, keysOnly, maxBytes: 2 * chunkBytes };
    const { kvs, keys, next } = this.#view.encoded({ from: this.#from, to }, options);
    if (next === null) return this.#last(kvs, false, this.#sent + keys);
    if (keys === left) {
      // If counting takes more slices, this chunk is dropped and read again then: a waiting stream holds nothing.
      const rest = this.#countRest(next, to);
      return rest === null ? null : this.#last(kvs, true, limit + rest);
    }
    this.#sent += keys;
    this.#from = next;
    this.#limit = nextLimit(wanted, kvs.length, chunkBytes);
    return { response: new EncodedRange(null, false, 0, [kvs]), isLast: false };
  }

  #refusal(): EtcdError | null {
    if (this.#view.contents === null) return ETCD_ERRORS.timeout;
    return checkRevision(this.#view, this.#at, this.#view.revision);
  }

  /** Counts one more slice of the keys that are not sent, from `start` at the first call. Null while there are more. */
  #countRest(start: string, to: string | null): number | null {
    this.#rest ??= { from: start, count: 0 };
    const rest = this.#rest;
    if (rest.from !== null) {
      const { count, next } = this.#view.countSome({ from: rest.from, to }, this.#at, COUNT_SLICE_KEYS);
      rest.count += count;
      rest.from = next;
    }
    return rest.from === null ? rest.count : null;
  }

  #last(kvs: Uint8Array, more: boolean, count: number): RangeChunk {
    return { response: new EncodedRange(this.#makeHeader(this.#revision), more, count, [kvs]), isLast: true };
  }
}

/** As many keys as come near to `bytes`: twice or half as many as before, unless those were near already. */
function nextLimit(limit: number, size: number, bytes: number): number {
  if (size < bytes / 2) return limit * 2;
  return size > bytes * 2 ? Math.max(1, limit >> 1) : limit;
}
