/**
 * Limits the memory of write responses that wait for a congested connection. Reads run only when their connection has
 * capacity, but a write's ranges and previous values are read when it is applied, however slow its client is.
 */
import type { Pieces } from "../../base/codec.ts";
import type { ServerCall } from "../../grpc/server.ts";
import type { DeleteRangeResponse, PutResponse, TxnResponse } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { ETCD_ERRORS } from "../errors.ts";
import { KV_OVERHEAD_BYTES } from "../model.ts";
import { grpcErrorOf, type PendingResult, unwrap, unwrapDeferred } from "./backend-interfaces.ts";

const WAITING_MAX_BYTES = 256 * 1024 ** 2;
/** Responses up to this size are not counted: the limit on writes in flight bounds them. */
const SMALL_BYTES = 16 * 1024;

type Call = Pick<ServerCall, "connection" | "whenCancelled">;

export class WriteResponses {
  /** Bytes of write responses waiting to be sent. Only connections with such responses have an entry. */
  readonly #waitingBytes = new Map<object, number>();

  /** Like `unwrapResult`, but rejects with `appliedWithFullConnection` if the call's connection is at the limit. */
  unwrap<Response extends object>(
    result: PendingResult<Response>,
    call: Call,
    bytesOf: (response: Response) => number,
  ): Response | Promise<Response | (() => Response)> {
    if (!(result instanceof Promise)) return unwrap(result);
    return result.then((resolved) => {
      const response = unwrapDeferred(resolved);
      if (typeof response === "function") return response;
      const bytes = "pieces" in response ? (response as Response & Pieces).length : bytesOf(response);
      return bytes <= SMALL_BYTES ? response : this.#hold(response, bytes, call);
    });
  }

  #hold<Response>(response: Response, bytes: number, call: Call): () => Response {
    const { connection } = call;
    if ((this.#waitingBytes.get(connection) ?? 0) >= WAITING_MAX_BYTES)
      throw grpcErrorOf(ETCD_ERRORS.appliedWithFullConnection);
    this.#count(connection, bytes);
    const forget = call.whenCancelled(() => this.#count(connection, -bytes));
    return () => {
      forget();
      this.#count(connection, -bytes);
      return response;
    };
  }

  #count(connection: object, bytes: number): void {
    const total = (this.#waitingBytes.get(connection) ?? 0) + bytes;
    if (total === 0) this.#waitingBytes.delete(connection);
    else this.#waitingBytes.set(connection, total);
  }
}

export function bytesOfPut({ prevKv }: PutResponse): number {
  return prevKv === null ? 0 : heldBytesOf(prevKv);
}

export function bytesOfDeleteRange({ prevKvs }: DeleteRangeResponse): number {
  return bytesOfAll(prevKvs);
}

export function bytesOfTxn({ responses }: TxnResponse): number {
  let bytes = 0;
  for (const { response } of responses) {
    if (response?.kind === "responseRange") bytes += bytesOfAll(response.value.kvs);
    else if (response?.kind === "responsePut") bytes += bytesOfPut(response.value);
    else if (response?.kind === "responseDeleteRange") bytes += bytesOfDeleteRange(response.value);
    else if (response?.kind === "responseTxn") bytes += bytesOfTxn(response.value);
  }
  return bytes;
}

function bytesOfAll(kvs: readonly KeyValue[]): number {
  return kvs.reduce((bytes, kv) => bytes + heldBytesOf(kv), 0);
}

function heldBytesOf({ key, value }: KeyValue): number {
  return KV_OVERHEAD_BYTES + key.length + value.length;
}
