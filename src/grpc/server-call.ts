import type { Method, Pieces } from "../base/codec.ts";
import type { BodyBuffer } from "./body-buffer.ts";
import type { CallCounts } from "./call-counts.ts";
import type { RequestHead } from "./heads.ts";
import { Http2Stream } from "./http2-stream.ts";
import type { MessageReader, MessageSink } from "./messages.ts";
import { GrpcError, StatusCode } from "./status.ts";

/** What a handler may know about the call it answers. */
export interface ServerCall {
  /** Lower-case names; a repeated one is joined with ", ". */
  readonly metadata: ReadonlyMap<string, string>;
  /** What the client allowed when it called. */
  readonly timeoutMs: number | null;
  /** "host:port" of the other end. */
  readonly remote: string;
  /** Of the client's certificate, if it had to have one. */
  readonly commonName: string | null;
  /** Nobody waits for the answer any more: cancelled, past its deadline, or disconnected. */
  readonly cancelled: boolean;
  /** Calls `action` when it is, at once if so. The function returned takes that back. */
  whenCancelled(action: () => void): () => void;
}

/**
 * The answer, now or later. What comes later may be a function that makes it: it is called when the connection has room for one
 * more, so that answers which a slow client does not fetch take no memory. It throws `GrpcError` to fail the call.
 */
export type UnaryHandler<Request, Response> = (
  request: Request,
  call: ServerCall,
) => Response | Promise<Response | (() => Response)>;

/** What the other end of a stream does. After `cancelled` nothing follows; after `ended` only `cancelled` and `drained` may. */
export interface ServerStreamHandler<Request> {
  message(request: Request): void;
  /** The client will send no more. */
  ended(): void;
  cancelled(): void;
  /** The queue is empty again after `send` has returned false. */
  drained?(): void;
}

/** A server-streaming or bidirectional call. */
export interface ServerStream<Request, Response> extends ServerCall {
  /** Set once, before the method's handler returns. */
  receive(handler: ServerStreamHandler<Request>): void;
  /** False: above the stream's queue limit, wait for `drained`. What is sent after the end is dropped. */
  send(message: Response): boolean;
  /** An already encoded response. Its pieces may be shared between streams. */
  sendEncoded(message: Pieces): boolean;
  /** Calls `action` when the connection's queue is within its limit, at once if it is; never after the stream's end. */
  whenRoom(action: () => void): void;
  readonly queuedBytes: number;
  /** Of the client's messages, with their prefixes. */
  readonly receivedBytes: number;
  /** Stops and resumes the client: what it may still send is bounded by the stream's window. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then the status: OK without an error. */
  end(error?: GrpcError): void;
  /** Ends it for whoever handles it, too, who hears that it is cancelled. */
  abort(error: GrpcError): void;
  /** Takes over asynchronous work that nobody awaits: its rejection fails this call, like a handler's exception. */
  guard(work: Promise<unknown>): void;
  /** It has ended, whoever ended it. */
  readonly finished: boolean;
}

export type Route =
  | {
      readonly kind: "unary";
      readonly method: Method<unknown, unknown>;
      readonly counts: CallCounts;
      readonly handler: UnaryHandler<unknown, unknown>;
    }
  | {
      readonly kind: "stream";
      readonly method: Method<unknown, unknown>;
      readonly counts: CallCounts;
      readonly handler: (stream: ServerStream<unknown, unknown>) => void;
    };

/** The connection a call belongs to, as the call needs it. */
export interface CallOwner {
  readonly remote: string;
  readonly commonName: string | null;
  sendResponse(call: ServerRpc, bytes: Uint8Array): boolean;
  sendPieces(call: ServerRpc, message: Pieces): boolean;
  finish(call: ServerRpc, error: GrpcError | null): void;
  received(call: ServerRpc, bytes: Uint8Array): void;
  resumeCredit(call: ServerRpc): void;
  whenRoom(call: ServerRpc, action: () => void): void;
  abort(call: ServerRpc, error: GrpcError): void;
  cancel(call: ServerRpc): void;
  fail(call: ServerRpc, error: unknown): void;
}

const NO_METADATA: ReadonlyMap<string, string> = new Map();

/** One call on a server: the HTTP/2 stream, and the face its handler sees. */
export class ServerRpc extends Http2Stream implements ServerStream<unknown, unknown>, MessageSink {
  readonly owner: CallOwner;
  head: RequestHead | null = null;
  route: Route | null = null;
  cancelled = false;
  /** The response's head has been written. */
  headSent = false;
  /** The handler has answered, or will never be asked to. */
  finished = false;
  /** What the trailers will say. */
  error: GrpcError | null = null;
  handler: ServerStreamHandler<unknown> | null = null;
  /** The one request of a unary or server-streaming call. */
  request: Uint8Array | null = null;
  reader: MessageReader | null = null;
  /** Body bytes so far, held against content-length. */
  bodyBytes = 0;
  /** By the monotonic clock, where somebody wants to know how long calls take. */
  startedMs = 0;
  /** When its handler had no answer yet; 0: it had, or nobody wants to know. */
  waitsSinceMs = 0;
  /** Of an incomplete request, as counted by the connection. */
  heldBytes = 0;
  /** Of a plain HTTP request. */
  body: BodyBuffer | null = null;
  /** To be told when nobody waits any more. */
  waiters: Set<() => void> | null = null;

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

  get commonName(): string | null {
    return this.owner.commonName;
  }

  get receivedBytes(): number {
    return this.bodyBytes;
  }

  whenCancelled(action: () => void): () => void {
    if (this.cancelled) action();
    else {
      this.waiters ??= new Set();
      this.waiters.add(action);
    }
    return () => this.waiters?.delete(action);
  }

  receive(handler: ServerStreamHandler<unknown>): void {
    this.handler = handler;
  }

  send(message: unknown): boolean {
    if (this.finished || this.route === null) return true;
    try {
      return this.owner.sendResponse(this, this.route.method.response.encode(message));
    } catch (error) {
      // The sender may be the member's loop, which must not end over one response.
      this.owner.fail(this, error);
      return true;
    }
  }

  sendEncoded(message: Pieces): boolean {
    return this.finished ? true : this.owner.sendPieces(this, message);
  }

  whenRoom(action: () => void): void {
    this.owner.whenRoom(this, action);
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
