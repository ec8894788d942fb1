/**
 * RangeStreams that are not in key order. Such a result must be read in full before its first chunk, and stays in
 * memory, outside any connection's queue, until the client has read it. So a member builds one at a time, and rejects
 * new ones while the unread results exceed a limit.
 */
import { assert } from "../../base/assert.ts";
import type { RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import { EncodedRange } from "./encoded-range.ts";
import type { RangeChunk, RangeChunks } from "./range-stream.ts";

const HELD_MAX_BYTES = 64 * 1024 ** 2;

export class SortedStreams {
  readonly #pause: () => Promise<void>;
  #heldBytes = 0;
  #building: Promise<unknown> = Promise.resolve();

  constructor(pause: () => Promise<void>) {
    this.#pause = pause;
  }

  /** Resolves with the chunks of `read`'s response, with its error, or with `tooManyRequests`. */
  open(read: () => Promise<RangeResponse | EtcdError>): Promise<RangeChunks | EtcdError> {
    const opened = this.#building.then(async () => {
      if (this.#heldBytes > HELD_MAX_BYTES) return ETCD_ERRORS.tooManyRequests;
      const result = await read();
      if (isEtcdError(result)) return result;
      assert(result instanceof EncodedRange, "a sorted range is encoded");
      return this.#hold(result);
    });
    // The promise chain that serializes the reads must not retain their results. A rejection reaches the caller through
    // `opened`.
    const ignore = (): void => {};
    this.#building = opened.then(ignore, ignore);
    return opened;
  }

  /**
   * Sends one chunk per piece of key-values. The final piece (header, `more`, `count`) is re-encoded into the last
   * chunk.
   */
  #hold({ header, more, count, pieces, length }: EncodedRange): RangeChunks {
    let unsent = pieces.slice(0, -1).reverse();
    let heldBytes = length;
    this.#heldBytes += length;
    return {
      turn: this.#pause,
      next: (): RangeChunk => {
        const kvs = unsent.splice(-1);
        if (unsent.length > 0) return { response: new EncodedRange(null, false, 0, kvs), isLast: false };
        return { response: new EncodedRange(header, more, count, kvs), isLast: true };
      },
      close: () => {
        this.#heldBytes -= heldBytes;
        heldBytes = 0;
        unsent = [];
      },
    };
  }
}
