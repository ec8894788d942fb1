import type { GrpcServer, ServerStream } from "../../grpc/server.ts";
import { StatusCode } from "../../grpc/status.ts";
import type { WatchRequest, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { grpcErrorOf, type ServedCallers, type ServedMember, type ServedWatchStream } from "./backend-interfaces.ts";

type Stream = ServerStream<WatchRequest, WatchResponse>;

/**
 * etcdserverpb.Watch: one gRPC stream is one watch stream of the hub. A client that does not read its responses is not read
 * either, and its watchers fall behind without costing memory.
 */
export class WatchService {
  readonly #member: ServedMember;
  readonly #callers: ServedCallers;
  readonly #open = new Set<Stream>();

  constructor(server: GrpcServer, member: ServedMember, callers: ServedCallers) {
    this.#member = member;
    this.#callers = callers;
    server.streaming(Watch.Watch, (stream) => this.#accept(stream));
  }

  /** Ends every stream: clients look for another member. */
  close(): void {
    for (const stream of this.#open) stream.abort(grpcErrorOf(ETCD_ERRORS.stopped));
  }

  #accept(stream: Stream): void {
    let watches: ServedWatchStream | null = null;
    // Requests that came before this member serves: no more than the stream's window holds, because it is paused.
    let early: WatchRequest[] = [];
    let over = false;
    const close = (): void => {
      over = true;
      this.#open.delete(stream);
      watches?.close();
    };
    this.#open.add(stream);
    const begin = (refusal: EtcdError | null): void => {
      if (over) return;
      if (refusal !== null) {
        stream.abort(grpcErrorOf(refusal));
        return;
      }
      watches = this.#member.watches.openStream({
        send: ({ own, shared }) =>
          stream.sendEncoded({ pieces: [own, shared], length: own.length + shared.length, done: null }),
      });
      const waiting = early;
      early = [];
      for (const request of waiting) this.#handle(stream, watches, request);
      if (!watches.blocked) stream.resume();
    };
    stream.receive({
      message: (request) => {
        if (watches === null) early.push(request);
        else this.#handle(stream, watches, request);
        if (watches?.blocked) stream.pause();
      },
      drained: () => {
        watches?.drained();
        if (watches?.blocked === false) stream.resume();
      },
      // Whoever has asked for all it wants is still sent what it asked for, as in etcd.
      ended() {},
      cancelled: close,
    });
    const serving = this.#member.whenServing();
    // A login that has not come here yet; all else about the caller is a matter of each watch.
    const known = this.#callers.authorize(stream, null);
    if (serving instanceof Promise || known instanceof Promise) {
      stream.pause();
      stream.guard(Promise.all([serving, known]).then(([refusal]) => begin(refusal)));
    } else begin(serving);
  }

  /** A request of a kind newer than this server is ignored, as in etcd. */
  #handle(stream: Stream, watches: ServedWatchStream, { requestUnion: request }: WatchRequest): void {
    if (request?.kind === "createRequest") {
      const refusal = this.#callers.authorizeWatch(stream, request.value);
      if (refusal === null) watches.create(request.value);
      else watches.refuse(goText(refusal));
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

/** A status as Go prints it: clients read the reason for a refused watch out of this. */
function goText({ code, message }: EtcdError): string {
  return `rpc error: code = ${CODE_NAMES[code] ?? code} desc = ${message}`;
}
