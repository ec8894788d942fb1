/**
 * RangeStream (etcd 3.7): one range in chunks, all at the revision of the first. A chunk is read only when the client
 * can take it, and only the next key is kept between chunks, so a slow client costs no memory. If a compaction
 * overtakes the reader, the next chunk fails, as in etcd. While a snapshot is being installed, it fails with an error
 * that clients retry. Keys that are only counted are counted in slices.
 *
 * Ranges in any order other than by key must be read in full first: see sorted-streams.ts.
 */
import type { Revision } from "../../base/ids.ts";
import type { RangeRequest } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { keyName, keyRange } from "../mvcc/key.ts";
import type { StoreView } from "../mvcc/view.ts";
import { EncodedRange } from "./encoded-range.ts";
import type { MakeHeader } from "./header.ts";
import { checkRevision } from "./range.ts";

export interface RangeChunk {
  /** The chunk's key-values. Only the last chunk also has the header, `more` and `count`. */
  readonly response: EncodedRange;
  readonly isLast: boolean;
}

export interface RangeChunks {
  /** Yields to the event loop. Await it between consecutive calls of `next`. */
  turn(): Promise<void>;
  /**
   * Returns the next chunk or an error. Null means that keys are still being counted: call it again. Do not call it
   * after the last chunk or an error.
   */
  next(): RangeChunk | EtcdError | null;
  /** Releases the stream's memory. Call it however the stream ended. */
  close(): void;
}

export interface RangeStreamOptions {
  /** The target size of a chunk. */
  readonly chunkBytes: number;
  /** Keys that are counted per slice. */
  readonly countedKeys: number;
  /** Yields to the event loop. */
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
  /** The revision at which all chunks are read. */
  readonly #at: Revision;
  #from: string;
  #limit = FIRST_CHUNK_KEYS;
  #sent = 0;
  /** The running count of the keys beyond the limit. `from` is null once all are counted. */
  #rest: { from: string | null; count: number } | null = null;

  /** The request must have passed `validateRangeStream` and any read barrier. */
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
    const error = this.#checkReadable();
    if (error !== null) return error;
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
      // If counting needs more slices, this chunk is dropped and read again later, so that a waiting stream holds no
      // data.
      const rest = this.#countRest(next, to);
      return rest === null ? null : this.#last(kvs, true, limit + rest);
    }
    this.#sent += keys;
    this.#from = next;
    this.#limit = nextLimit(wanted, kvs.length, chunkBytes);
    return { response: new EncodedRange(null, false, 0, [kvs]), isLast: false };
  }

  #checkReadable(): EtcdError | null {
    if (this.#view.generation === null) return ETCD_ERRORS.timeout;
    return checkRevision(this.#view, this.#at, this.#view.revision);
  }

  /**
   * Counts one more slice of the unsent keys, from `start` on the first call. Returns the total, or null if more
   * remain.
   */
  #countRest(start: string, to: string | null): number | null {
    this.#rest ??= { from: start, count: 0 };
    const rest = this.#rest;
    if (rest.from !== null) {
      const { count, next } = this.#view.countSlice({ from: rest.from, to }, this.#at, this.#options.countedKeys);
      rest.count += count;
      rest.from = next;
    }
    return rest.from === null ? rest.count : null;
  }

  #last(kvs: Uint8Array, more: boolean, count: number): RangeChunk {
    return { response: new EncodedRange(this.#makeHeader(this.#revision), more, count, [kvs]), isLast: true };
  }
}

/**
 * Doubles or halves the number of keys per chunk if the last chunk's `size` was not within a factor of 2 of `bytes`.
 */
function nextLimit(limit: number, size: number, bytes: number): number {
  if (size < bytes / 2) return limit * 2;
  return size > bytes * 2 ? Math.max(1, limit >> 1) : limit;
}
