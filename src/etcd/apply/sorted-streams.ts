/**
 * RangeStreams that are sorted by something other than their keys. Such a result has to be read whole before its first
 * chunk, and stays in memory until its client has read it, outside any connection's queue. So a member builds one at a
 * time, and none while the unread ones exceed a limit.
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

  /** The chunks of what `read` resolves to, its error, or `tooManyRequests`. */
  open(read: () => Promise<RangeResponse | EtcdError>): Promise<RangeChunks | EtcdError> {
    const opened = this.#building.then(async () => {
      if (this.#heldBytes > HELD_MAX_BYTES) return ETCD_ERRORS.tooManyRequests;
      const result = await read();
      if (isEtcdError(result)) return result;
      assert(result instanceof EncodedRange, "a sorted range is encoded");
      return this.#hold(result);
    });
    // Only the order is kept here: the result must not be, and a rejection reaches the caller.
    const ignore = (): void => {};
    this.#building = opened.then(ignore, ignore);
    return opened;
  }

  /** One chunk for each piece; the last piece holds only the fields that go into the last chunk. */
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
