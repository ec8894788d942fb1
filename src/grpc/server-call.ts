/** The server side of a single gRPC call: the interfaces that handlers use, and its per-call state. */
import type { Method, Pieces } from "../base/codec.ts";
import type { BodyBuffer } from "./body-buffer.ts";
import type { RequestHead } from "./heads.ts";
import { Http2Stream } from "./http2-stream.ts";
import type { InterceptedCall, InterceptorChain } from "./interceptors.ts";
import type { MemoryAccount } from "./memory-account.ts";
import type { MessageReader, MessageSink } from "./messages.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** The context of a call, as passed to its handler. */
export interface ServerCall {
  /** Request metadata by lower-case name. Repeated fields are joined with ", ". */
  readonly metadata: ReadonlyMap<string, string>;
  /** The client's `grpc-timeout`, or null if it sent none. */
  readonly timeoutMs: number | null;
  /** "host:port" of the client. All clients of a Unix socket have the same. */
  readonly remote: string;
  /** Identifies the call's connection, for limits per connection. */
  readonly connection: object;
  /** Common name of the client's certificate, if the listener requires one. */
  readonly commonName: string | null;
  /** True once the call was cancelled, exceeded its deadline or lost its connection. */
  readonly cancelled: boolean;
  /** Calls `action` on cancellation, or immediately if already cancelled. Returns a function that unregisters it. */
  whenCancelled(action: () => void): () => void;
  /**
   * Calls `action` once the connection's send queue is within its limit, possibly immediately. Never calls it after the
   * call has ended.
   */
  whenWritable(action: () => void): void;
  /**
   * Calls `action` once the whole response has left the call's queue or was dropped, possibly immediately. That may be
   * in the middle of a send, so `action` must not send.
   */
  whenClosed(action: () => void): void;
}

/**
 * Returns the response or a promise of it, and throws `GrpcError` to fail the call. The promise may resolve to a
 * function that builds the response. That function runs only when the send queue has capacity, so responses that a slow
 * client has not read yet use no memory.
 */
export type UnaryHandler<Request, Response> = (
  request: Request,
  call: ServerCall,
) => Response | Promise<Response | (() => Response)>;

/** Events of a streaming call. Nothing follows `cancelled`, and only `cancelled` and `drained` may follow `ended`. */
export interface ServerStreamHandler<Request> {
  message(request: Request): void;
  /** Called when the client has half-closed the stream. */
  ended(): void;
  cancelled(): void;
  /** Called when the send queue is empty again after `send` returned false. */
  drained?(): void;
}

/** A server-streaming or bidirectional call. */
export interface ServerStream<Request, Response> extends ServerCall {
  /** Registers the event handler. Must be called once, before the method's handler returns. */
  receive(handler: ServerStreamHandler<Request>): void;
  /** Returns false if the send queue is over its limit: wait for `drained`. Messages sent after the end are dropped. */
  send(message: Response): boolean;
  /** Like `send`, for an already encoded response. Its buffers may be shared between streams. */
  sendEncoded(message: Pieces): boolean;
  readonly queuedBytes: number;
  /** Set by a handler that ends its stalled calls itself. The memory budget then evicts it only above its limit. */
  hasOwnStallTimeout: boolean;
  /** Counts a buffer that the handler will send later against the memory budget, until `release` or the call's end. */
  hold(buffer: Uint8Array): void;
  release(buffer: Uint8Array): void;
  /** Total bytes of the client's messages, including their prefixes. */
  readonly receivedBytes: number;
  /** Applies backpressure until `resume`. The client can still send up to one stream window. */
  pause(): void;
  resume(): void;
  /** Sends the queued messages and then the status, which is OK if `error` is omitted. */
  end(error?: GrpcError): void;
  /** Ends the call with `error` and also calls its handler's `cancelled`. */
  abort(error: GrpcError): void;
  /** Supervises a promise that is not awaited: a rejection fails this call like an exception in its handler. */
  guard(work: Promise<unknown>): void;
  /** True once either side has ended the call. */
  readonly finished: boolean;
}

export type Route =
  | {
      readonly kind: "unary";
      readonly method: Method<unknown, unknown>;
      readonly chain: InterceptorChain;
      readonly handler: UnaryHandler<unknown, unknown>;
    }
  | {
      readonly kind: "stream";
      readonly method: Method<unknown, unknown>;
      readonly chain: InterceptorChain;
      readonly handler: (stream: ServerStream<unknown, unknown>) => void;
    };

/** What a call needs from its connection. */
export interface CallOwner {
  readonly remote: string;
  readonly commonName: string | null;
  sendResponse(call: ServerRpc, bytes: Uint8Array, response: unknown): boolean;
  sendPieces(call: ServerRpc, message: Pieces, response: unknown): boolean;
  finish(call: ServerRpc, error: GrpcError | null): void;
  received(call: ServerRpc, bytes: Uint8Array): void;
  /** Returns null if the server has no memory budget. */
  openAccount(call: ServerRpc): MemoryAccount | null;
  resumeCredit(call: ServerRpc): void;
  whenWritable(call: ServerRpc, action: () => void): void;
  abort(call: ServerRpc, error: GrpcError): void;
  cancel(call: ServerRpc): void;
  fail(call: ServerRpc, error: unknown): void;
}

const NO_METADATA: ReadonlyMap<string, string> = new Map();

/** One server call: both the HTTP/2 stream and the context passed to its handler. */
export class ServerRpc extends Http2Stream implements ServerStream<unknown, unknown>, InterceptedCall, MessageSink {
  readonly owner: CallOwner;
  head: RequestHead | null = null;
  route: Route | null = null;
  cancelled = false;
  /** True once the response headers have been written. */
  headSent = false;
  /** True once the call has a status or was cancelled. */
  finished = false;
  /** The status to send in the trailers, or null for OK. */
  error: GrpcError | null = null;
  handler: ServerStreamHandler<unknown> | null = null;
  /** The single request message of a unary or server-streaming call. */
  request: Uint8Array | null = null;
  reader: MessageReader | null = null;
  /** Body bytes received so far, checked against content-length. */
  bodyBytes = 0;
  user = "";
  /** Monotonic time from which the call's duration counts, or null while it is not timed. */
  timedFromMs: number | null = null;
  /** What a stream has received while an interceptor is still deciding on it. Null at any other time. */
  backlog: Uint8Array[] | null = null;
  /** Bytes of this call's incomplete request that count against the connection's limit. */
  heldBytes = 0;
  /** Bytes that the handler has sent since `send` began to return false. */
  excessBytes = 0;
  /** Null until something is queued, which most calls never need. */
  account: MemoryAccount | null = null;
  /** The body of a plain HTTP request. */
  body: BodyBuffer | null = null;
  /** Callbacks registered with `whenCancelled`. */
  cancelListeners: Set<() => void> | null = null;
  #closeListeners: (() => void)[] | null = null;
  hasOwnStallTimeout = false;

  constructor(owner: CallOwner, id: number, sendWindow: number, receiveWindow: number) {
    super(id, sendWindow, receiveWindow);
    this.owner = owner;
  }

  get metadata(): ReadonlyMap<string, string> {
    return this.head === null ? NO_METADATA : this.head.metadata;
  }

  get timeoutMs(): number | null {
    return this.head === null ? null : this.head.timeoutMs;
  }

  get remote(): string {
    return this.owner.remote;
  }

  get connection(): object {
    return this.owner;
  }

  get commonName(): string | null {
    return this.owner.commonName;
  }

  get receivedBytes(): number {
    return this.bodyBytes;
  }

  whenCancelled(action: () => void): () => void {
    if (this.cancelled) action();
    else {
      this.cancelListeners ??= new Set();
      this.cancelListeners.add(action);
    }
    return () => this.cancelListeners?.delete(action);
  }

  receive(handler: ServerStreamHandler<unknown>): void {
    this.handler = handler;
  }

  send(message: unknown): boolean {
    if (this.finished || this.route === null) return true;
    try {
      return this.owner.sendResponse(this, this.route.method.response.encode(message), message);
    } catch (error) {
      // Fail only this call instead of throwing: `send` may run in the member's main loop, which must not crash.
      this.owner.fail(this, error);
      return true;
    }
  }

  sendEncoded(message: Pieces): boolean {
    return this.finished ? true : this.owner.sendPieces(this, message, null);
  }

  override hold(buffer: Uint8Array): void {
    if (this.detached) return;
    this.account ??= this.owner.openAccount(this);
    this.account?.hold(buffer);
  }

  override release(buffer: Uint8Array): void {
    this.account?.release(buffer);
  }

  whenWritable(action: () => void): void {
    this.owner.whenWritable(this, action);
  }

  whenClosed(action: () => void): void {
    if (this.detached) action();
    else this.#closeListeners = [...(this.#closeListeners ?? []), action];
  }

  /** Call this when the call has left its connection. */
  closed(): void {
    this.account?.close();
    if (this.#closeListeners !== null) for (const action of this.#closeListeners.splice(0)) action();
  }

  pause(): void {
    this.creditPaused = true;
  }

  resume(): void {
    this.owner.resumeCredit(this);
  }

  end(error?: GrpcError): void {
    if (!this.finished) this.owner.finish(this, error ?? null);
  }

  abort(error: GrpcError): void {
    this.owner.abort(this, error);
  }

  guard(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.owner.fail(this, error));
  }

  message(bytes: Uint8Array): void {
    this.owner.received(this, bytes);
  }

  expired(): void {
    this.abort(new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"));
  }
}
