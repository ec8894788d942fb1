/**
 * The fast path for ranges in key order: the response is assembled from the stored bytes, without decoding them. It
 * serves all ranges except single keys, sorted or filtered ranges, and ranges inside transactions.
 *
 * Ranges are read on the event loop. Only it can read the key index and the socket, so reader threads could take over
 * at most half of the work.
 */
import { BlockMemory } from "../../base/block-memory.ts";
import type { Pieces } from "../../base/codec.ts";
import type { Revision } from "../../base/ids.ts";
import {
  type RangeRequest,
  RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
} from "../../proto/gen/etcdserverpb.ts";
import type { EtcdError } from "../errors.ts";
import { keyRange } from "../mvcc/key.ts";
import type { StoreView } from "../mvcc/view.ts";
import type { MakeHeader } from "./header.ts";
import { checkRevision, isFiltered } from "./range.ts";

/** An already encoded RangeResponse, in pieces that are sent without being concatenated. */
export class EncodedRange implements RangeResponse, Pieces {
  readonly header: ResponseHeader | null;
  readonly more: boolean;
  readonly count: number;
  /** The encoded message: the key-values, followed by one piece with all other fields. */
  readonly pieces: readonly Uint8Array[];
  readonly length: number;
  readonly done: Pieces["done"];

  /** `kvs` are pieces of the encoded `kvs` field. `memory` is the pool that they were allocated from, if any. */
  constructor(
    header: ResponseHeader | null,
    more: boolean,
    count: number,
    kvs: readonly Uint8Array[],
    memory: BlockMemory | null = null,
  ) {
    this.header = header;
    this.more = more;
    this.count = count;
    this.pieces = [...kvs, RangeResponse.encode({ header, kvs: [], more, count })];
    this.length = this.pieces.reduce((sum, piece) => sum + piece.length, 0);
    this.done = memory === null ? null : (piece) => memory.done(piece);
  }

  /** Decodes the key-values for in-process callers, on every access. Sending the response releases them. */
  get kvs(): RangeResponse["kvs"] {
    return RangeResponse.decode(Buffer.concat(this.pieces)).kvs;
  }
}

/** Whether the request can take the fast path: a multi-key range in key order, without filters. */
export function canSkipDecoding(request: RangeRequest): boolean {
  const { rangeEnd, countOnly, sortOrder, sortTarget } = request;
  const isInKeyOrder = sortOrder === SortOrder.NONE && sortTarget === SortTarget.KEY;
  return rangeEnd.length > 0 && !countOnly && isInKeyOrder && !isFiltered(request);
}

/** Like `serveRange`, for a request that satisfies `canSkipDecoding`. */
export function encodeRange(view: StoreView, request: RangeRequest, makeHeader: MakeHeader): RangeResponse | EtcdError {
  const error = checkRevision(view, request.revision, view.revision);
  if (error !== null) return error;
  const at = request.revision <= 0 ? view.revision : (request.revision as Revision);
  const range = keyRange(request.key, request.rangeEnd);
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const memory = new BlockMemory();
  const options = { at, limit, keysOnly: request.keysOnly, maxBytes: Number.POSITIVE_INFINITY, memory };
  const { kvs, keys, next } = view.encoded(range, options);
  const rest = next === null ? 0 : view.count({ ...range, from: next }, at);
  return new EncodedRange(makeHeader(view.revision), next !== null, keys + rest, [kvs], memory);
}
