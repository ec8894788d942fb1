/**
 * Serves ranges that have too many keys or bytes for one event loop turn. They are read and encoded in slices at one
 * revision, with pauses for other requests.
 */
import { BlockMemory } from "../../base/block-memory.ts";
import type { Revision } from "../../base/ids.ts";
import {
  type RangeRequest,
  RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "../../proto/gen/etcdserverpb.ts";
import type { EtcdError } from "../errors.ts";
import { READ_SLICE, SLICE_LIMITS, type SliceLimits, type StoredKeyValue } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import type { Extent, SliceOptions, StoreView } from "../mvcc/view.ts";
import { canSkipDecoding, EncodedRange } from "./encoded-range.ts";
import type { MakeHeader } from "./header.ts";
import { applyLimit, checkRevision, isFiltered, passesFilters, readLimit } from "./range.ts";
import { type ReadStep, skipToLast, type Walk, walkRange } from "./sliced-read.ts";
import type { SliceMeter, Slices } from "./slices.ts";
import { TopK } from "./top-k.ts";

/** A read is served in one turn if it is within this many slices' keys and bytes. Copying bytes is the cheaper part. */
const SMALL_SLICES = { keys: 2, bytes: 8 } as const;

/** Whether a read of this extent must be served in slices. */
export function isLarge({ scannedKeys, bytes }: Extent, limits: SliceLimits): boolean {
  return scannedKeys > SMALL_SLICES.keys * limits.keys || bytes > SMALL_SLICES.bytes * limits.bytes;
}

/** Lowers `limits` as far as needed for every read of more than `bytes` to be large. */
export function largeAbove(bytes: number, limits: SliceLimits): SliceLimits {
  return { ...limits, bytes: Math.min(limits.bytes, bytes / SMALL_SLICES.bytes) };
}

/** Estimates what a range reads, from the index alone. It stops early once the range `isLarge`. */
export function extentOf(view: StoreView, request: RangeRequest, limits: SliceLimits): Extent {
  const { key, rangeEnd, revision, countOnly, keysOnly, sortTarget } = request;
  return view.extent(keyRange(key, rangeEnd), SMALL_SLICES.keys * limits.keys + 1, {
    at: revision > 0 ? (revision as Revision) : view.writeRevision,
    limit: countOnly ? 0 : readLimit(request) || Number.POSITIVE_INFINITY,
    keysOnly: keysOnly && sortTarget !== SortTarget.VALUE,
  });
}

/** Returns the estimated extent of a range that must be served in slices, and null for any other. */
export function largeExtentOf(
  view: StoreView,
  request: RangeRequest,
  limits: SliceLimits = SLICE_LIMITS,
): Extent | null {
  if (request.rangeEnd.length === 0 || view.generation === null) return null;
  const extent = extentOf(view, request, limits);
  return isLarge(extent, limits) ? extent : null;
}

/** Like `serveRange`, for `readInSlices`. The request must have passed `validateRange` and any read barrier. */
export function* serveLargeRange(
  view: StoreView,
  request: RangeRequest,
  makeHeader: MakeHeader,
  meter: SliceMeter,
): Slices<RangeResponse | EtcdError> {
  const error = checkRevision(view, request.revision, view.revision);
  if (error !== null) return error;
  const at = request.revision > 0 ? (request.revision as Revision) : view.revision;
  return yield* readLargeRange({ view, at, meter, budget: null }, request, makeHeader(view.revision));
}

/** Reads a range at `walk.at`. The response is incomplete if the walk's budget is exceeded afterwards. */
export function* readLargeRange(walk: Walk, request: RangeRequest, header: ResponseHeader): Slices<RangeResponse> {
  const range = keyRange(request.key, request.rangeEnd);
  if (request.countOnly) return { header, kvs: [], more: false, count: yield* walkRange(walk, range, null) };
  return yield* (canSkipDecoding(request) ? inOrder : sortedOrFiltered)(walk, range, request, header);
}

/** Serves a range in key order from the stored bytes. */
function* inOrder(walk: Walk, range: KeyRange, request: RangeRequest, header: ResponseHeader): Slices<RangeResponse> {
  const { view, budget } = walk;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const parts: Uint8Array[] = [];
  // An arena is freed in the order of one response's pieces, and a transaction's response has other pieces in between.
  const memory = budget === null ? new BlockMemory() : null;
  const fixed = { keysOnly: request.keysOnly, ...(memory !== null && { memory }) };
  const read = (part: KeyRange, options: SliceOptions): ReadStep => {
    const { kvs, keys, next } = view.encoded(part, { ...options, ...fixed });
    parts.push(kvs);
    if (budget !== null) for (const kv of RangeResponse.decode(kvs).kvs) budget.keep(kv);
    return { keys, bytes: kvs.length, next };
  };
  let count: number | null = null;
  try {
    count = yield* walkRange(walk, range, { limit, decodes: budget !== null, read });
  } finally {
    // The memory of a read that is dropped must not wait for the garbage collector.
    if (count === null) for (const part of parts) memory?.done(part);
  }
  return new EncodedRange(header, count > limit, count, parts, memory);
}

/** Serves a filtered or sorted range. Every candidate is examined, but little more than the result is kept. */
function* sortedOrFiltered(
  walk: Walk,
  range: KeyRange,
  request: RangeRequest,
  header: ResponseHeader,
): Slices<RangeResponse> {
  const { view, meter, budget } = walk;
  // Keep one key-value more than the limit, to compute the response's `more` flag.
  const first = new TopK(request, request.limit > 0 ? request.limit + 1 : Number.POSITIVE_INFINITY, meter);
  // Sorting by value needs the values, even for a keys-only response.
  const keysOnly = request.keysOnly && request.sortTarget !== SortTarget.VALUE;
  const read = (part: KeyRange, options: SliceOptions): ReadStep => {
    let [keys, bytes] = [0, 0];
    const next = view.scan(part, { ...options, keysOnly }, (kv) => {
      const size = kv.key.length + kv.value.length;
      keys++;
      bytes += size;
      budget?.keep(kv);
      if (passesFilters(kv, request)) first.add(kv);
      else meter.discard(size);
    });
    return { keys, bytes, next };
  };
  const limit = readLimit(request) || Number.POSITIVE_INFINITY;
  const between = (): Slices<void> | null => (first.isFull ? first.arrange() : null);
  // A budget is charged for every value, because all members and releases must agree on whether it is exceeded.
  const { skipped, rest } =
    budget === null && wantsLastKeys(request)
      ? yield* skipToLast(walk, range, request.limit + 1)
      : { skipped: 0, rest: range };
  const count = skipped + (yield* walkRange(walk, rest, { limit, decodes: true, read, between }));
  if (budget?.isExceeded) return { header, kvs: [], more: false, count };
  yield* first.arrange();
  const { kvs, more } = applyLimit(request, { kvs: first.result(), count });
  const parts: Uint8Array[] = [];
  for (let start = 0; start < kvs.length;) {
    if (meter.isFull) yield;
    const part = partOf(kvs, start, meter.left.keys);
    const encoded = RangeResponse.encode({ header: null, kvs: part, more: false, count: 0 });
    parts.push(encoded);
    meter.spend(part.length, encoded.length);
    start += part.length;
  }
  return new EncodedRange(header, more, count, parts);
}

function wantsLastKeys(request: RangeRequest): boolean {
  const { sortTarget, sortOrder, limit } = request;
  return sortTarget === SortTarget.KEY && sortOrder === SortOrder.DESCEND && limit > 0 && !isFiltered(request);
}

/** The key-values of one piece, which is small enough to be a chunk of a RangeStream. */
function partOf(kvs: readonly StoredKeyValue[], start: number, keysMax: number): readonly StoredKeyValue[] {
  const last = Math.min(kvs.length, start + Math.min(keysMax, READ_SLICE.limit));
  let end = start;
  for (let bytes = 0; end < last && bytes < READ_SLICE.maxBytes; end++) {
    const { key, value } = kvs[end] as StoredKeyValue;
    bytes += key.length + value.length;
  }
  return kvs.slice(start, end);
}
