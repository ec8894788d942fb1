/**
 * Serves ranges that are too large for one event loop turn. They are read and encoded in slices at one revision, with
 * pauses for other requests. The revision is pinned against compaction until the range is done. If a snapshot replaces
 * the store meanwhile, the range restarts.
 */
import { BlockMemory } from "../../base/block-memory.ts";
import type { Revision } from "../../base/ids.ts";
import { type RangeRequest, RangeResponse, type ResponseHeader, SortTarget } from "../../proto/gen/etcdserverpb.ts";
import type { EtcdError } from "../errors.ts";
import { COUNT_SLICE_KEYS, READ_SLICE, type StoredKeyValue } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import { NEWEST, type SliceOptions, type StoreView } from "../mvcc/view.ts";
import { canSkipDecoding, EncodedRange } from "./encoded-range.ts";
import type { MakeHeader } from "./header.ts";
import { applyLimit, checkRevision, passesFilters, readLimit } from "./range.ts";
import { TopK } from "./top-k.ts";

/** Ranges of up to this many keys are served in one turn. */
const SMALL_KEYS = 2000;

/** The result of reading one slice. */
interface SliceResult {
  readonly keys: number;
  /** The key at which the next slice starts, or null at the end. */
  readonly next: string | null;
  /** Work to await before the next slice. Resolves with false if the store was replaced. */
  readonly ready: Promise<boolean> | null;
}

/** Whether the range must be served in slices. Cheap: examines at most SMALL_KEYS keys. */
export function isLargeRange(view: StoreView, request: RangeRequest): boolean {
  if (request.rangeEnd.length === 0 || view.generation === null) return false;
  return view.countSlice(keyRange(request.key, request.rangeEnd), NEWEST, SMALL_KEYS).next !== null;
}

/** Like `serveRange`, in slices. The request must have passed `validateRange` and any read barrier. */
export async function serveLargeRange(
  view: StoreView,
  request: RangeRequest,
  makeHeader: MakeHeader,
  pause: () => Promise<void>,
): Promise<RangeResponse | EtcdError> {
  for (;;) {
    const { generation } = view;
    if (generation !== null) {
      const error = checkRevision(view, request.revision, view.revision);
      if (error !== null) return error;
      const at = request.revision > 0 ? (request.revision as Revision) : view.revision;
      const unpin = view.pin();
      const reading = new LargeRange(view, request, at, makeHeader(view.revision), async () => {
        await pause();
        return view.generation === generation;
      });
      const response = await reading.serve().finally(unpin);
      if (response !== null) return response;
    }
    await pause();
  }
}

/** One attempt to serve a large range. Every method resolves with null if a snapshot replaces the store meanwhile. */
class LargeRange {
  readonly #view: StoreView;
  readonly #request: RangeRequest;
  readonly #at: Revision;
  readonly #header: ResponseHeader;
  /** Yields to the event loop between slices. Resolves with false if a snapshot replaced the store meanwhile. */
  readonly #pause: () => Promise<boolean>;

  constructor(
    view: StoreView,
    request: RangeRequest,
    at: Revision,
    header: ResponseHeader,
    pause: () => Promise<boolean>,
  ) {
    this.#view = view;
    this.#request = request;
    this.#at = at;
    this.#header = header;
    this.#pause = pause;
  }

  async serve(): Promise<RangeResponse | null> {
    if (this.#request.countOnly) {
      const count = await this.#count(this.#range);
      return count === null ? null : { header: this.#header, kvs: [], more: false, count };
    }
    return await (canSkipDecoding(this.#request) ? this.#inOrder() : this.#sortedOrFiltered());
  }

  /** Serves a range in key order from the stored bytes, without decoding them. */
  async #inOrder(): Promise<RangeResponse | null> {
    const limit = this.#request.limit > 0 ? this.#request.limit : Number.POSITIVE_INFINITY;
    const { keysOnly } = this.#request;
    const parts: Uint8Array[] = [];
    const memory = new BlockMemory();
    const count = await this.#read(limit, keysOnly, (range, slice) => {
      const { kvs, keys, next } = this.#view.encoded(range, { ...slice, memory });
      parts.push(kvs);
      return { keys, next, ready: null };
    });
    return count === null ? null : new EncodedRange(this.#header, count > limit, count, parts, memory);
  }

  /**
   * Serves a filtered or sorted range. Every key-value is examined, but little more than the result is kept in memory.
   */
  async #sortedOrFiltered(): Promise<RangeResponse | null> {
    const { limit, sortTarget } = this.#request;
    // Keep one key-value more than the limit, to compute the response's `more` flag.
    const first = new TopK(this.#request, limit > 0 ? limit + 1 : Number.POSITIVE_INFINITY, this.#pause);
    // Sorting by value needs the values, even for a keys-only response.
    const keysOnly = this.#request.keysOnly && sortTarget !== SortTarget.VALUE;
    const count = await this.#read(readLimit(this.#request) || Number.POSITIVE_INFINITY, keysOnly, (range, slice) => {
      let keys = 0;
      const next = this.#view.scan(range, slice, (kv) => {
        keys++;
        if (passesFilters(kv, this.#request)) first.add(kv);
      });
      return { keys, next, ready: first.isFull ? first.arrange() : null };
    });
    if (count === null || !(await first.arrange())) return null;
    const cut = applyLimit(this.#request, { kvs: first.result(), count });
    const parts: Uint8Array[] = [];
    for (let at = 0; at < cut.kvs.length; ) {
      const part = sliceOf(cut.kvs, at);
      at += part.length;
      parts.push(encodePart(part));
      if (!(await this.#pause())) return null;
    }
    return new EncodedRange(this.#header, cut.more, cut.count, parts);
  }

  /** Reads up to `limit` key-values, one slice at a time. Resolves with the number of keys in the whole range. */
  async #read(
    limit: number,
    keysOnly: boolean,
    readSlice: (range: KeyRange, slice: SliceOptions) => SliceResult,
  ): Promise<number | null> {
    const { from: first, to } = this.#range;
    let from: string | null = first;
    let read = 0;
    while (from !== null && read < limit) {
      const slice = { ...READ_SLICE, at: this.#at, limit: Math.min(READ_SLICE.limit, limit - read), keysOnly };
      const { keys, next, ready }: SliceResult = readSlice({ from, to }, slice);
      if ((await ready) === false) return null;
      read += keys;
      from = next;
      if (from !== null && !(await this.#pause())) return null;
    }
    const rest = from === null ? 0 : await this.#count({ from, to });
    return rest === null ? null : read + rest;
  }

  async #count({ from: first, to }: KeyRange): Promise<number | null> {
    let total = 0;
    let from: string | null = first;
    while (from !== null) {
      const { count, next } = this.#view.countSlice({ from, to }, this.#at, COUNT_SLICE_KEYS);
      total += count;
      from = next;
      if (from !== null && !(await this.#pause())) return null;
    }
    return total;
  }

  get #range(): KeyRange {
    return keyRange(this.#request.key, this.#request.rangeEnd);
  }
}

function sliceOf(kvs: readonly StoredKeyValue[], start: number): readonly StoredKeyValue[] {
  let bytes = 0;
  let end = start;
  for (; end < kvs.length && end - start < READ_SLICE.limit && bytes < READ_SLICE.maxBytes; end++)
    bytes += (kvs[end] as StoredKeyValue).value.length;
  return kvs.slice(start, end);
}

function encodePart(kvs: readonly StoredKeyValue[]): Uint8Array {
  return RangeResponse.encode({ header: null, kvs, more: false, count: 0 });
}
