/** The etcdserverpb.KV gRPC service. */
import type { Method, Pieces } from "../../base/codec.ts";
import type { GrpcServer, ServerStream } from "../../grpc/server.ts";
import type { RangeRequest, RangeStreamResponse } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import { fieldPrefix } from "../../proto/wire.ts";
import { type EtcdError, isEtcdError } from "../errors.ts";
import {
  type Authorizer,
  type ChunkSource,
  grpcErrorOf,
  type RangeChunk,
  type RequestBackend,
  unwrap,
  unwrapResult,
} from "./backend-interfaces.ts";
import { LargeReads } from "./large-reads.ts";

/** Adds support for pre-encoded responses. Encoding or concatenating a large one here would block the event loop. */
function withPieces<Request, Response extends object>(method: Method<Request, Response>): Method<Request, Response> {
  const pieces = (response: Response): Pieces | null => ("pieces" in response ? (response as Response & Pieces) : null);
  return { ...method, response: { ...method.response, pieces } };
}

/** The protobuf tag of the only field of a RangeStreamResponse. */
const RANGE_RESPONSE_TAG = 0x0a;

/** Registers the KV methods. Serializable reads respond synchronously. */
export function serveKv(server: GrpcServer, requests: RequestBackend, callers: Authorizer): void {
  const reads = new LargeReads(server.memory);
  server.unary(withPieces(KV.Range), (request, call) =>
    unwrapResult(requests.range(request, callers.of(call), (read) => reads.run(call, read))),
  );
  server.unary(KV.Put, (request, call) => unwrapResult(requests.put(request, callers.of(call))));
  server.unary(withPieces(KV.DeleteRange), (request, call) =>
    unwrapResult(requests.deleteRange(request, callers.of(call))),
  );
  server.unary(withPieces(KV.Txn), (request, call) =>
    unwrapResult(requests.txn(request, callers.of(call), (read) => reads.run(call, read))),
  );
  server.unary(KV.Compact, async (request) => unwrap(await requests.compact(request)));
  server.streaming(KV.RangeStream, (stream) => streamRange(stream, requests, callers, reads));
}

/** Serves RangeStream: reads one request, then sends chunks as fast as the client accepts them. */
function streamRange(
  stream: ServerStream<RangeRequest, RangeStreamResponse>,
  requests: RequestBackend,
  callers: Authorizer,
  reads: LargeReads,
): void {
  let chunks: ChunkSource | null = null;
  const close = (): void => {
    chunks?.close();
    chunks = null;
  };
  /** Sends a chunk or an error. Returns true if the next chunk can follow immediately. */
  const send = (chunk: RangeChunk | EtcdError): boolean => {
    if (isEtcdError(chunk)) {
      close();
      stream.end(grpcErrorOf(chunk));
      return false;
    }
    const { pieces, length, done } = chunk.response;
    const prefix = fieldPrefix(RANGE_RESPONSE_TAG, length);
    const isWritable = stream.sendEncoded({ pieces: [prefix, ...pieces], length: prefix.length + length, done });
    if (!chunk.isLast) return isWritable;
    close();
    stream.end();
    return false;
  };
  const sendNext = (): void => {
    const chunk = chunks?.next();
    if (chunk !== undefined && (chunk === null || send(chunk))) sendMore();
  };
  // Sending waits for the connection's send queue too: the per-stream limit does not bound memory when there are
  // thousands of streams.
  const sendMore = (): void => {
    if (chunks !== null) stream.guard(chunks.turn().then(() => stream.whenWritable(sendNext)));
  };
  const begin = async (request: RangeRequest): Promise<void> => {
    const found =
      (await callers.authorize(stream, null)) ??
      (await requests.rangeStream(request, callers.of(stream), (read) => reads.run(stream, read), stream));
    if (isEtcdError(found)) return stream.end(grpcErrorOf(found));
    chunks = found;
    if (stream.cancelled) close();
    else sendMore();
  };
  stream.receive({
    message: (request) => stream.guard(begin(request)),
    ended() {},
    cancelled: close,
    drained: sendMore,
  });
}
