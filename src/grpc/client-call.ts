/** The client side of a single gRPC call: its public interfaces and its per-call state. */
import type { Method } from "../base/codec.ts";
import type { ResponseHead } from "./heads.ts";
import { Http2Stream } from "./http2-stream.ts";
import type { MessageReader, MessageSink } from "./messages.ts";
import { GrpcError, StatusCode } from "./status.ts";

export interface CallOptions {
  /** Timeout after which the call fails with DEADLINE_EXCEEDED. Sent to the server as `grpc-timeout`. */
  readonly timeoutMs?: number;
  /** Request metadata. Names must be lower case, values printable ASCII. */
  readonly metadata?: ReadonlyMap<string, string>;
}

export interface ClientCall {
  /** Ends the call with CANCELLED and resets its stream. Does nothing if the call has already ended. */
  cancel(): void;
}

export interface ClientStream<Request> extends ClientCall {
  /** Returns false if the send queue is over its limit: wait for `drained`. Messages sent after the end are dropped. */
  send(request: Request): boolean;
  /** Like `send`, for an already encoded request. */
  sendEncoded(request: Uint8Array): boolean;
  /** Half-closes the stream: no more requests follow. */
  end(): void;
  readonly queuedBytes: number;
  /** Applies backpressure until `resume`. The server can still send up to one stream window. */
  pause(): void;
  resume(): void;
}

export interface ClientStreamHandler<Response> {
  message(response: Response): void;
  /** Called when the send queue is empty again after `send` returned false. */
  drained?(): void;
  /** Called exactly once, as the last callback. `error` is null for status OK. */
  closed(error: GrpcError | null): void;
}

export type UnaryDone<Response> = (error: GrpcError | null, response: Response | null) => void;

/** What a call needs from its connection. */
export interface ClientCallOwner {
  sendRequest(call: ClientRpc, bytes: Uint8Array, last: boolean): boolean;
  endRequest(call: ClientRpc): void;
  finish(call: ClientRpc, error: GrpcError | null): void;
  received(call: ClientRpc, bytes: Uint8Array): void;
  resumeCredit(call: ClientRpc): void;
}

/** One client call: both the HTTP/2 stream and the handle given to the caller. */
export class ClientRpc extends Http2Stream implements ClientStream<unknown>, MessageSink {
  readonly owner: ClientCallOwner;
  readonly method: Method<unknown, unknown>;
  readonly options: CallOptions;
  /** Completion callback of a unary call. Streaming calls have `handler` instead. */
  readonly done: UnaryDone<unknown> | null;
  readonly handler: ClientStreamHandler<unknown> | null;
  /** Request messages buffered until the stream is opened. */
  buffered: Uint8Array[] | null = null;
  requestEnded = false;
  finished = false;
  head: ResponseHead | null = null;
  response: Uint8Array | null = null;
  reader: MessageReader | null = null;

  constructor(
    owner: ClientCallOwner,
    method: Method<unknown, unknown>,
    options: CallOptions,
    done: UnaryDone<unknown> | null,
    handler: ClientStreamHandler<unknown> | null,
  ) {
    super(0, 0, 0);
    this.owner = owner;
    this.method = method;
    this.options = options;
    this.done = done;
    this.handler = handler;
  }

  /** True once HEADERS were written, after which the request may have reached the server's handler. */
  get opened(): boolean {
    return this.id > 0;
  }

  send(request: unknown): boolean {
    if (this.finished || this.requestEnded) return true;
    return this.owner.sendRequest(this, this.method.request.encode(request), false);
  }

  sendEncoded(request: Uint8Array): boolean {
    return this.finished || this.requestEnded ? true : this.owner.sendRequest(this, request, false);
  }

  end(): void {
    if (this.finished || this.requestEnded) return;
    this.requestEnded = true;
    this.owner.endRequest(this);
  }

  cancel(): void {
    if (this.finished) return;
    this.owner.finish(this, new GrpcError(StatusCode.CANCELLED, "cancelled by the caller", this.opened));
  }

  pause(): void {
    this.creditPaused = true;
  }

  resume(): void {
    this.owner.resumeCredit(this);
  }

  message(bytes: Uint8Array): void {
    this.owner.received(this, bytes);
  }

  expired(): void {
    if (this.finished) return;
    this.owner.finish(this, new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded", this.opened));
  }
}
