/** What the services need of the member behind them. It is handed in: nothing here knows how a request is carried out. */
import type { Pieces } from "../../base/codec.ts";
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
} from "../../proto/gen/etcdserverpb.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";
import type { Caller, ClusterMember, MemberStatus } from "../model.ts";

type Answer<Response> = Response | EtcdError;
/** A response or why there is none, there already or to be waited for; a later one may be a function that makes it. */
export type Soon<Response> = Answer<Response> | Promise<Answer<Response> | (() => Answer<Response>)>;

type Call = Pick<ServerCall, "metadata" | "commonName">;

/** Who calls. */
export interface ServedCallers {
  /** Nobody in particular where that is not known, or not asked. */
  of(call: Call): Caller;
  /**
   * Why a call is refused, whatever it asks for; null: it is not. `rank`: it is for those who have logged in, or who have the role `root`;
   * null: the keys that it touches tell. `isLinearizable`: against the cluster's newest users, which takes a quorum.
   */
  authorize(
    call: Call,
    rank: "user" | "root" | null,
    isLinearizable?: boolean,
  ): EtcdError | null | Promise<EtcdError | null>;
  /** Why a watch is not granted; null: it is. */
  authorizeWatch(call: Call, request: WatchCreateRequest): EtcdError | null;
}

export interface ServedRequests {
  range(request: RangeRequest, caller: Caller): Soon<RangeResponse>;
  put(request: PutRequest, caller: Caller): Soon<PutResponse>;
  deleteRange(request: DeleteRangeRequest, caller: Caller): Soon<DeleteRangeResponse>;
  txn(request: TxnRequest, caller: Caller): Soon<TxnResponse>;
  rangeStream(request: RangeRequest, caller: Caller): Promise<Answer<ServedChunks>>;
  compact(request: CompactionRequest): Promise<Answer<CompactionResponse>>;
  alarm(request: AlarmRequest): Promise<Answer<AlarmResponse>>;
  hashKv(request: HashKVRequest): Promise<Answer<HashKVResponse>>;
  hash(): Promise<Answer<HashResponse>>;
  defragment(): Promise<Answer<DefragmentResponse>>;
  /** The store as a file that etcd's tools restore. Rejects when it cannot be had, and soon when it is no longer wanted. */
  snapshot(isWanted: () => boolean): Promise<Answer<ServedFile>>;
  setDowngrade(target: string | null): Promise<EtcdError | null>;
  members(options: { readonly linearizable: boolean }): Promise<Answer<readonly ClusterMember[]>>;
}

/** Made while it is read; to be closed by who asked for it. */
export interface ServedFile {
  readonly bytes: number;
  /** The first of etcd's releases that starts from it. */
  readonly version: string;
  /** All of it, once, in pieces of any size. */
  read(): AsyncIterable<Uint8Array>;
  close(): void;
}

/** A response in parts, each made when it is asked for, and asked for when the one before is there. */
export interface ServedChunks {
  /** Lets others go first. */
  turn(): Promise<void>;
  /** Null: not ready, ask again after a turn. */
  next(): Answer<ServedChunk> | null;
  close(): void;
}

export interface ServedChunk {
  /** Encoded already. */
  readonly response: Pieces;
  readonly isLast: boolean;
}

export interface ServedMember {
  readonly status: MemberStatus;
  readonly isServing: boolean;
  readonly isLearner: boolean;
  readonly makeHeader: (revision: Revision) => ResponseHeader;
  readonly watches: ServedWatches;
  whenServing(): EtcdError | null | Promise<EtcdError | null>;
  moveLeader(target: MemberId): Promise<EtcdError | null>;
}

export interface ServedWatches {
  readonly streamCount: number;
  readonly watcherCount: number;
  /** Responses come encoded: what is the watch's own, and what many streams are sent alike. */
  openStream(sink: {
    send(response: { readonly own: Uint8Array; readonly shared: Uint8Array }): boolean;
  }): ServedWatchStream;
}

export interface ServedWatchStream {
  readonly blocked: boolean;
  /** Answers a request to watch that is not granted. */
  refuse(reason: string): void;
  create(request: WatchCreateRequest): void;
  cancel(id: bigint): void;
  progress(): void;
  drained(): void;
  close(): void;
}

const statuses = new Map<EtcdError, GrpcError>();

/** One error object for each entry of the catalogue: their stacks would say nothing, and cost. */
export function grpcErrorOf(error: EtcdError): GrpcError {
  let status = statuses.get(error);
  if (status === undefined) {
    status = new GrpcError(error.code, error.message);
    statuses.set(error, status);
  }
  return status;
}

/** For a unary handler: the response, or the error thrown; at once when it is there. */
export function settle<Response extends object>(
  answer: Soon<Response>,
): Response | Promise<Response | (() => Response)> {
  return answer instanceof Promise ? answer.then(unwrapLater) : unwrap(answer);
}

/** Like `unwrap`, also for an answer that is still to be made. */
export function unwrapLater<Response extends object>(
  answer: Answer<Response> | (() => Answer<Response>),
): Response | (() => Response) {
  return typeof answer === "function" ? () => unwrap((answer as () => Answer<Response>)()) : unwrap(answer);
}

/** The response, or the error thrown. */
export function unwrap<Response extends object>(answer: Answer<Response>): Response {
  if (isEtcdError(answer)) throw grpcErrorOf(answer);
  return answer;
}
