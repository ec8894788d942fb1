/**
 * RangeStreams that are not in key order. Such a result must be read in full before its first chunk, and stays in
 * memory until the client has read it.
 */

import { assert } from "../../base/assert.ts";
import { owned } from "../../base/owned-bytes.ts";
import type { RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import type { BufferAccount } from "../model.ts";
import { EncodedRange } from "./encoded-range.ts";
import type { RangeChunk, RangeChunks } from "./range-stream.ts";

/**
 * Makes one chunk of each piece of key-values. The final piece (header, `more`, `count`) is re-encoded into the last
 * chunk. `account` counts the pieces that have not been taken yet.
 */
export function sortedChunks(result: RangeResponse, turn: () => Promise<void>, account?: BufferAccount): RangeChunks {
  assert(result instanceof EncodedRange, "a sorted range is encoded");
  const { header, more, count } = result;
  const unsent = result.pieces.slice(0, -1).map(owned).reverse();
  for (const piece of unsent) account?.hold(piece);
  return {
    turn,
    next: (): RangeChunk => {
      const kvs = unsent.splice(-1);
      for (const piece of kvs) account?.release(piece);
      if (unsent.length > 0) return { response: new EncodedRange(null, false, 0, kvs), isLast: false };
      return { response: new EncodedRange(header, more, count, kvs), isLast: true };
    },
    close: () => {
      for (const piece of unsent.splice(0)) account?.release(piece);
    },
  };
}
