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

/** Keys and values. Every method rejects with GrpcError, or with TypeError for a wrong argument. */
export class KvClient {
  readonly #caller: Caller;

  /** @internal */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  range(request: Input<RangeRequest>, options?: CallOptions): Promise<RangeResponse> {
    return this.#caller.call(KV.Range, request, "read", options);
  }

  put(request: Input<PutRequest>, options?: CallOptions): Promise<PutResponse> {
    return this.#caller.call(KV.Put, request, "write", options);
  }

  deleteRange(request: Input<DeleteRangeRequest>, options?: CallOptions): Promise<DeleteRangeResponse> {
    return this.#caller.call(KV.DeleteRange, request, "write", options);
  }

  /** Retried as a read when it can only read. */
  txn(request: Input<TxnRequest>, options?: CallOptions): Promise<TxnResponse> {
    return this.#caller.call(KV.Txn, request, (txn) => (readsOnly(txn) ? "read" : "write"), options);
  }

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
