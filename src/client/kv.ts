/** `client.kv`: etcd's KV service. */
import {
  type CompactionRequest,
  type CompactionResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type TxnRequest,
  type TxnResponse,
} from "../proto/gen/etcdserverpb.ts";
import { KV } from "../proto/gen/rpc.ts";
import { streamRange } from "./range-stream.ts";
import { type Input, toMessage, toTimeoutMs } from "./request.ts";
import { type Caller, type CallOptions, STREAM_OPTIONS, type StreamOptions } from "./retry.ts";

/**
 * Reads and writes keys. Every method rejects with GrpcError, or with TypeError for an invalid argument. Reads are
 * retried on other members; a write is retried only if it cannot have been applied.
 */
export class KvClient {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Gets `key`, or all keys in [`key`, `rangeEnd`). Linearizable unless `serializable` is set. */
  range(request: Input<RangeRequest>, options?: CallOptions): Promise<RangeResponse> {
    return this.#caller.call(KV.Range, request, "read", options);
  }

  /**
   * Like `range`, but passes the keys to `take` in chunks, all of one revision. Only the last chunk has `header`,
   * `more` and `count`. The timeout is for the whole range. Needs etcd 3.7, and supports neither sorting nor revision
   * filters.
   */
  async rangeStream(
    request: Input<RangeRequest>,
    take: (chunk: RangeResponse) => void,
    options: StreamOptions = {},
  ): Promise<void> {
    STREAM_OPTIONS.check(options, KV.RangeStream.path);
    const settings = this.#caller.options;
    const message = toMessage(RangeRequest, request, KV.RangeStream.path);
    return streamRange(settings, message, take, toTimeoutMs(options.timeoutMs ?? settings.timeoutMs));
  }

  put(request: Input<PutRequest>, options?: CallOptions): Promise<PutResponse> {
    return this.#caller.call(KV.Put, request, "write", options);
  }

  /** Deletes `key`, or all keys in [`key`, `rangeEnd`). */
  deleteRange(request: Input<DeleteRangeRequest>, options?: CallOptions): Promise<DeleteRangeResponse> {
    return this.#caller.call(KV.DeleteRange, request, "write", options);
  }

  /**
   * Atomically runs `success` if all of `compare` hold, and otherwise `failure`. Build them with
   * `faultline/client/txn`. A read-only transaction is retried like a read.
   */
  txn(request: Input<TxnRequest>, options?: CallOptions): Promise<TxnResponse> {
    return this.#caller.call(KV.Txn, request, (txn) => (readsOnly(txn) ? "read" : "write"), options);
  }

  /** Discards the history before `revision`. */
  compact(request: Input<CompactionRequest>, options?: CallOptions): Promise<CompactionResponse> {
    return this.#caller.call(KV.Compact, request, "write", options);
  }
}

function readsOnly(txn: TxnRequest): boolean {
  return [...txn.success, ...txn.failure].every(({ request }) => {
    if (request?.kind === "requestTxn") return readsOnly(request.value);
    return request === null || request.kind === "requestRange";
  });
}
