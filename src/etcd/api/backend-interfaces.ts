/**
 * The interfaces through which the gRPC services reach the member, and helpers that convert their results for gRPC
 * handlers. The implementations are injected, so this folder does not know how requests are executed.
 */

import type { Pieces } from "../../base/codec.ts";
import { getOrAdd } from "../../base/get-or-add.ts";
import type { MemberId, Revision } from "../../base/ids.ts";
import type { ServerCall } from "../../grpc/server.ts";
import { GrpcError } from "../../grpc/status.ts";
import type {
  AlarmRequest,
  AlarmResponse,
  CompactionRequest,
  CompactionResponse,
  DefragmentResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  HashKVRequest,
  HashKVResponse,
  HashResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
  WatchResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";
import type { BufferAccount, Caller, ClusterMember, MemberStatus, ReadQueue } from "../model.ts";

type Result<Response> = Response | EtcdError;
/**
 * A response or an etcd error, returned directly or as a promise. The promise may resolve to a function that builds the
 * result once the connection can send it.
 */
export type PendingResult<Response> = Result<Response> | Promise<Result<Response> | (() => Result<Response>)>;

type Call = Pick<ServerCall, "metadata" | "commonName">;

/** Identifies and authorizes the caller of an RPC. */
export interface Authorizer {
  /** Returns the caller's identity, which is anonymous if auth is disabled or the credentials are not recognized. */
  of(call: Call): Caller;
  /**
   * Returns the error that rejects the call, or null to allow it.
   * `role` is "user" to require any authenticated user, "root" to require the root role, or null if permission is
   * checked later, per key. With `isLinearizable` the check uses the cluster's latest auth state, which needs a quorum.
   */
  authorize(
    call: Call,
    role: "user" | "root" | null,
    isLinearizable?: boolean,
  ): EtcdError | null | Promise<EtcdError | null>;
  /** Verifies the call's token, which `of` does not recognize before. `authorize` does so too, and reports errors. */
  verifyToken(call: Call): Promise<void> | EtcdError | null;
  /** Returns the error that rejects the watch, or null to allow it. */
  authorizeWatch(call: Call, request: WatchCreateRequest): EtcdError | null;
}

export interface RequestBackend {
  range(request: RangeRequest, caller: Caller, queue?: ReadQueue): PendingResult<RangeResponse>;
  put(request: PutRequest, caller: Caller): PendingResult<PutResponse>;
  deleteRange(request: DeleteRangeRequest, caller: Caller): PendingResult<DeleteRangeResponse>;
  txn(request: TxnRequest, caller: Caller, queue?: ReadQueue): PendingResult<TxnResponse>;
  rangeStream(
    request: RangeRequest,
    caller: Caller,
    queue?: ReadQueue,
    account?: BufferAccount,
  ): Promise<Result<ChunkSource>>;
  compact(request: CompactionRequest): Promise<Result<CompactionResponse>>;
  alarm(request: AlarmRequest): Promise<Result<AlarmResponse>>;
  hashKv(request: HashKVRequest): Promise<Result<HashKVResponse>>;
  hash(): Promise<Result<HashResponse>>;
  defragment(): Promise<Result<DefragmentResponse>>;
  /**
   * Returns the store as a snapshot file that etcd's tools can restore. Rejects if that fails, or soon after `isWanted`
   * turns false.
   */
  snapshot(isWanted: () => boolean): Promise<Result<SnapshotSource>>;
  setDowngrade(target: string | null): Promise<EtcdError | null>;
  members(options: { readonly linearizable: boolean }): Promise<Result<readonly ClusterMember[]>>;
}

/** A snapshot file that is generated while it is read. The caller must close it. */
export interface SnapshotSource {
  readonly bytes: number;
  /** The oldest etcd version that can start from this snapshot. */
  readonly version: string;
  /** Yields the whole file in pieces of any size, which are never modified afterwards. May be called only once. */
  read(): AsyncIterable<Uint8Array>;
  close(): void;
}

/** A streamed range response whose chunks are built on demand, one at a time. */
export interface ChunkSource {
  /** Yields to the event loop. Await it before requesting the next chunk. */
  turn(): Promise<void>;
  /** Returns the next chunk, or null if it is not ready: call again after `turn`. */
  next(): Result<RangeChunk> | null;
  close(): void;
}

export interface RangeChunk {
  /** An encoded RangeResponse. */
  readonly response: Pieces;
  readonly isLast: boolean;
}

export interface MemberBackend {
  readonly status: MemberStatus;
  readonly isServing: boolean;
  readonly isLearner: boolean;
  readonly makeHeader: (revision: Revision) => ResponseHeader;
  readonly watches: WatchBackend;
  whenServing(): EtcdError | null | Promise<EtcdError | null>;
  moveLeader(target: MemberId): Promise<EtcdError | null>;
}

export interface WatchBackend {
  readonly streamCount: number;
  readonly watcherCount: number;
  /** Opens a watch stream. A response's fields and its encoded `pieces` each hold all of it. */
  openStream(sink: {
    send(response: WatchResponse & Pieces): boolean;
    queuedBytes?(): number;
    readonly account?: BufferAccount;
  }): WatchStreamBackend;
}

export interface WatchStreamBackend {
  readonly blocked: boolean;
  /** Responds to a create request with a cancellation that carries `reason`. */
  refuse(reason: string): void;
  create(request: WatchCreateRequest): void;
  cancel(id: bigint): void;
  progress(): void;
  drained(): void;
  close(): void;
}

const statuses = new Map<EtcdError, GrpcError>();

/**
 * Converts an etcd error to a gRPC status. Cached per error, because capturing a stack trace is costly and useless
 * here.
 */
export function grpcErrorOf(error: EtcdError): GrpcError {
  return getOrAdd(statuses, error, () => new GrpcError(error.code, error.message));
}

/** Converts a result for a unary handler: returns the response or throws `GrpcError`, synchronously where possible. */
export function unwrapResult<Response extends object>(
  result: PendingResult<Response>,
): Response | Promise<Response | (() => Response)> {
  return result instanceof Promise ? result.then(unwrapDeferred) : unwrap(result);
}

/** Like `unwrap`, but also accepts a function that builds the result later. */
function unwrapDeferred<Response extends object>(
  result: Result<Response> | (() => Result<Response>),
): Response | (() => Response) {
  return typeof result === "function" ? () => unwrap((result as () => Result<Response>)()) : unwrap(result);
}

/** Returns the response, or throws the etcd error as a `GrpcError`. */
export function unwrap<Response extends object>(result: Result<Response>): Response {
  if (isEtcdError(result)) throw grpcErrorOf(result);
  return result;
}
