/** `client.kv`: etcd's KV service. */
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../proto/gen/etcdserverpb.ts";
import { KV } from "../proto/gen/rpc.ts";
import type { Input } from "./request.ts";
import type { Caller, CallOptions } from "./retry.ts";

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
