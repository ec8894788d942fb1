/** The etcdserverpb.Watch gRPC service. */
import type { GrpcServer, ServerStream } from "../../grpc/server.ts";
import { StatusCode } from "../../grpc/status.ts";
import type { WatchRequest, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { type Authorizer, grpcErrorOf, type MemberBackend, type WatchStreamBackend } from "./backend-interfaces.ts";

type Stream = ServerStream<WatchRequest, WatchResponse>;

/**
 * Connects each gRPC stream to one stream of the watch hub. While a client does not read its responses, its requests
 * are not read either, and its watchers fall behind without using more memory.
 */
export class WatchApi {
  readonly #member: MemberBackend;
  readonly #callers: Authorizer;
  readonly #open = new Set<Stream>();

  constructor(server: GrpcServer, member: MemberBackend, callers: Authorizer) {
    this.#member = member;
    this.#callers = callers;
    server.streaming(Watch.Watch, (stream) => this.#accept(stream));
  }

  /** Ends every stream with "server stopped", so that clients fail over to another member. */
  close(): void {
    for (const stream of this.#open) stream.abort(grpcErrorOf(ETCD_ERRORS.stopped));
  }

  #accept(stream: Stream): void {
    let watches: WatchStreamBackend | null = null;
    // Requests received before this member is serving. The stream is paused meanwhile, so its HTTP/2 flow-control
    // window bounds them.
    let buffered: WatchRequest[] = [];
    let over = false;
    const close = (): void => {
      over = true;
      this.#open.delete(stream);
      watches?.close();
    };
    this.#open.add(stream);
    const begin = (error: EtcdError | null): void => {
      if (over) return;
      if (error !== null) {
        stream.abort(grpcErrorOf(error));
        return;
      }
      watches = this.#member.watches.openStream({
        send: (response) => stream.sendEncoded(response),
        queuedBytes: () => stream.queuedBytes,
        account: stream,
      });
      const waiting = buffered;
      buffered = [];
      for (const request of waiting) this.#handle(stream, watches, request);
      if (!watches.blocked) stream.resume();
    };
    stream.receive({
      message: (request) => {
        if (watches === null) buffered.push(request);
        else this.#handle(stream, watches, request);
        if (watches?.blocked) stream.pause();
      },
      drained: () => {
        watches?.drained();
        if (watches?.blocked === false) stream.resume();
      },
      // A client that half-closes the stream keeps receiving events, as in etcd.
      ended() {},
      cancelled: close,
    });
    const serving = this.#member.whenServing();
    // Wait until this member has applied the caller's login. Permissions are checked for each watch.
    const authenticated = this.#callers.authorize(stream, null);
    if (serving instanceof Promise || authenticated instanceof Promise) {
      stream.pause();
      stream.guard(Promise.all([serving, authenticated]).then(([error]) => begin(error)));
    } else begin(serving);
  }

  /** Handles one request. Unknown request types are ignored, as in etcd. */
  #handle(stream: Stream, watches: WatchStreamBackend, { requestUnion: request }: WatchRequest): void {
    if (request?.kind === "createRequest") {
      const error = this.#callers.authorizeWatch(stream, request.value);
      if (error === null) watches.create(request.value);
      else watches.refuse(goText(error));
    }
    if (request?.kind === "cancelRequest") watches.cancel(request.value.watchId);
    if (request?.kind === "progressRequest") watches.progress();
  }
}

const CODE_NAMES: Readonly<Record<number, string>> = {
  [StatusCode.INVALID_ARGUMENT]: "InvalidArgument",
  [StatusCode.PERMISSION_DENIED]: "PermissionDenied",
  [StatusCode.UNAUTHENTICATED]: "Unauthenticated",
};

/** Formats a status as grpc-go does, because clients parse this text from a rejected watch's cancel reason. */
function goText({ code, message }: EtcdError): string {
  return `rpc error: code = ${CODE_NAMES[code] ?? code} desc = ${message}`;
}
