/** The gRPC client's side of one HTTP/2 connection. */
import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import type { Clock } from "../env/clock.ts";
import type { ByteStream } from "../env/streams.ts";
import {
  type CallOptions,
  type ClientCall,
  type ClientCallOwner,
  ClientRpc,
  type ClientStream,
  type ClientStreamHandler,
  type UnaryDone,
} from "./client-call.ts";
import { Deadlines } from "./deadlines.ts";
import { ErrorCode } from "./frames.ts";
import { type ResponseHead, readResponseHead } from "./heads.ts";
import { Http2Connection } from "./http2.ts";
import type { Http2Owner } from "./http2-owner.ts";
import type { MessageLimits } from "./messages.ts";
import { MESSAGE_PREFIX_BYTES } from "./output.ts";
import { STREAM_WINDOW_BYTES } from "./receive-windows.ts";
import { RequestBlocks } from "./request-blocks.ts";
import { completeUnary, type ResponseSink, Responses } from "./responses.ts";
import { codeOfReset, GrpcError, StatusCode, StreamResetError } from "./status.ts";

export type { CallOptions, ClientCall, ClientStream, ClientStreamHandler, UnaryDone } from "./client-call.ts";

export interface ConnectionOptions {
  readonly clock: Clock;
  /** The `:authority` of every request. Default: the stream's `remote`. */
  readonly authority?: string;
  /** The `:scheme` of every request: "https" over TLS. Default: "http". */
  readonly scheme?: "http" | "https";
  readonly messageLimits?: MessageLimits | undefined;
  /** Whether the caller may keep a response's byte fields, which then hold no other message in memory. Default: no. */
  readonly keepsResponses?: boolean | undefined;
  /** Maximum number of calls waiting for the connection or for a free stream. Further calls fail. Default: 10,000. */
  readonly maxWaitingCalls?: number;
  /** Unsent bytes above which a stream's `send` returns false. Default: 1 MiB. */
  readonly streamQueueBytes?: number | undefined;
  /** How long the socket stays open after `close`, until the server closes its side. Default: the stream's own. */
  readonly lingerMs?: number | undefined;
}

const PINGS_MAX = 64;
/** How the response of a server without HTTP/2 support starts. */
const HTTP1_PREFIX = Buffer.from("HTTP/1");

/**
 * A client connection that is never redialled. Calls may start immediately, but are sent only after the server's
 * SETTINGS arrive. A call on a connection that never came up is therefore known not to have reached the server.
 */
export class GrpcConnection implements Http2Owner<ClientRpc, ResponseHead>, ClientCallOwner, ResponseSink {
  readonly #http2: Http2Connection<ClientRpc, ResponseHead>;
  readonly #options: ConnectionOptions;
  readonly #deadlines: Deadlines;
  readonly #blocks: RequestBlocks;
  readonly #responses: Responses;
  readonly #pings: ((error: Error | null) => void)[] = [];
  readonly #onReady: (() => void)[] = [];
  readonly #onClosed: ((error: Error | null) => void)[] = [];
  /** Calls whose streams could not be opened yet, oldest first. */
  #waiting = new Set<ClientRpc>();
  #state: "connecting" | "ready" | "closed" = "connecting";
  #draining = false;
  #hasReceived = false;

  constructor(stream: ByteStream, options: ConnectionOptions) {
    this.#options = options;
    this.#deadlines = new Deadlines(options.clock);
    this.#http2 = new Http2Connection<ClientRpc, ResponseHead>(stream, this, {
      clock: options.clock,
      role: "client",
      maxConcurrentStreams: 0,
      lingerMs: options.lingerMs,
      streamQueueBytes: options.streamQueueBytes ?? 1024 * 1024,
      streamWindowBytes: STREAM_WINDOW_BYTES,
    });
    const http2 = this.#http2;
    this.#blocks = new RequestBlocks(http2.encoder, options.scheme ?? "http", options.authority ?? stream.remote);
    this.#responses = new Responses(this, options.messageLimits?.maxReceiveBytes, options.keepsResponses);
    stream.handle({
      data: (bytes) => {
        this.#hasReceived = true;
        const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
        if (this.#state === "connecting" && buffer.subarray(0, HTTP1_PREFIX.length).equals(HTTP1_PREFIX))
          http2.close(new Error("the server responded with HTTP/1; gRPC requires HTTP/2"));
        else http2.data(buffer);
      },
      drained: () => http2.drained(),
      closed: (error) => http2.disconnected(error),
    });
    http2.start();
  }

  get state(): "connecting" | "ready" | "closed" {
    return this.#state;
  }

  /** True after GOAWAY, or when stream ids are exhausted: new calls fail, running calls may finish. */
  get draining(): boolean {
    return this.#draining;
  }

  /** Number of open and waiting calls. */
  get activeCalls(): number {
    return this.#http2.streams.size + this.#waiting.size;
  }

  /** Returns whether any byte has arrived from the server since this method was last called. */
  takeReceived(): boolean {
    const hasReceived = this.#hasReceived;
    this.#hasReceived = false;
    return hasReceived;
  }

  onReady(fn: () => void): void {
    this.#onReady.push(fn);
  }

  /** Calls `fn` once when the connection has closed and all calls have ended. `error` is null for a graceful close. */
  onClosed(fn: (error: Error | null) => void): void {
    this.#onClosed.push(fn);
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
    done: UnaryDone<Response>,
  ): ClientCall {
    const call = new ClientRpc(this, method as Method<unknown, unknown>, options, done as UnaryDone<unknown>, null);
    call.requestEnded = true;
    const bytes = method.request.encode(request);
    const maxBytes = this.#options.messageLimits?.maxSendBytes;
    if (maxBytes !== undefined && bytes.length > maxBytes) {
      const text = `trying to send message larger than max (${bytes.length} vs. ${maxBytes})`;
      this.#failLater(call, new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text, false));
    } else if (this.#begin(call)) this.#http2.sender.send(call, bytes, true);
    else call.buffered = [bytes];
    return call;
  }

  stream<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    handler: ClientStreamHandler<Response>,
  ): ClientStream<Request> {
    const call = new ClientRpc(
      this,
      method as Method<unknown, unknown>,
      options,
      null,
      handler as ClientStreamHandler<unknown>,
    );
    this.#begin(call);
    return call as ClientStream<unknown> as ClientStream<Request>;
  }

  /** Sends a PING. `done` is called on its ACK or when the connection closes. There is no timeout. */
  ping(done: (error: Error | null) => void): void {
    if (this.#state === "closed" || this.#pings.length >= PINGS_MAX) {
      queueMicrotask(() =>
        done(new GrpcError(StatusCode.UNAVAILABLE, "cannot send PING: closed or too many pending", false)),
      );
      return;
    }
    this.#pings.push(done);
    this.#http2.output.ping(false, Buffer.alloc(8));
  }

  /** Buffers frames until `uncork`, which must follow in the same turn. */
  cork(): void {
    this.#http2.output.cork();
  }

  /** Writes buffered frames now instead of at the end of this event-loop turn. */
  uncork(): void {
    this.#http2.output.uncork();
  }

  /** Closes the connection and fails every call with UNAVAILABLE. */
  close(): void {
    if (this.#state === "closed") return;
    this.#http2.goaway(ErrorCode.NO_ERROR);
    this.#http2.close(null);
  }

  /** Opens the call's stream or queues the call. Returns false if the stream was not opened. */
  #begin(call: ClientRpc): boolean {
    const timeoutMs = call.options.timeoutMs;
    if (this.#state === "closed" || this.#draining) {
      this.#failLater(call, new GrpcError(StatusCode.UNAVAILABLE, "the connection is closed", false));
      return false;
    }
    if (timeoutMs !== undefined) this.#deadlines.add(call, timeoutMs);
    if (this.#state === "ready" && this.#waiting.size === 0 && this.#hasFreeStream()) {
      this.#open(call);
      return !call.finished && call.opened;
    }
    if (this.#waiting.size >= (this.#options.maxWaitingCalls ?? 10_000)) {
      this.#failLater(call, new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "too many pending calls", false));
      return false;
    }
    this.#waiting.add(call);
    return false;
  }

  /** Fails the call asynchronously, so that its callback runs after the caller has received the handle. */
  #failLater(call: ClientRpc, error: GrpcError): void {
    queueMicrotask(() => this.finish(call, error));
  }

  #hasFreeStream(): boolean {
    return this.#http2.streams.size < this.#http2.peer.maxConcurrentStreams;
  }

  #open(call: ClientRpc): void {
    const id = this.#http2.streams.ids.next();
    if (id === 0) {
      // Stream ids are exhausted: drain the connection as after a GOAWAY.
      this.#draining = true;
      this.#failLater(call, new GrpcError(StatusCode.UNAVAILABLE, "HTTP/2 stream ids exhausted", false));
      return;
    }
    call.id = id;
    this.#http2.streams.attach(call);
    this.#http2.headers(call, this.#blocks.block(call), false);
  }

  #openWaiting(): void {
    for (const call of this.#waiting) {
      if (this.#state !== "ready" || !this.#hasFreeStream()) return;
      this.#waiting.delete(call);
      this.#open(call);
      if (call.opened) this.#sendBuffered(call);
    }
  }

  /** Sends the requests that were buffered before the stream was opened. */
  #sendBuffered(call: ClientRpc): void {
    const early = call.buffered ?? [];
    const blocked = call.blocked;
    call.buffered = null;
    call.queuedBytes = 0;
    call.blocked = false;
    for (let i = 0; i < early.length; i++) {
      this.#http2.sender.send(call, early[i]!, call.requestEnded && i === early.length - 1);
    }
    if (early.length === 0 && call.requestEnded) this.#http2.sender.end(call, "data");
    if (!blocked || call.finished) return;
    // `send` returned false earlier, so the caller expects `drained`: now, or once the queue is empty.
    if (call.queue === null) this.drained(call);
    else call.blocked = true;
  }

  sendRequest(call: ClientRpc, bytes: Uint8Array, last: boolean): boolean {
    if (call.opened) return call.detached ? true : this.#http2.sender.send(call, bytes, last);
    call.buffered ??= [];
    call.buffered.push(bytes);
    call.queuedBytes += bytes.length + MESSAGE_PREFIX_BYTES;
    call.blocked = call.queuedBytes > (this.#options.streamQueueBytes ?? 1024 * 1024);
    return !call.blocked;
  }

  endRequest(call: ClientRpc): void {
    if (call.opened && !call.detached) this.#http2.sender.end(call, "data");
  }

  interpret(fields: readonly string[], tooLarge: boolean): ResponseHead {
    return readResponseHead(fields, tooLarge);
  }

  /** Refuses every stream that a server tries to open. */
  open(): null {
    return null;
  }

  head(call: ClientRpc, head: ResponseHead): void {
    this.#responses.head(call, head);
  }

  data(call: ClientRpc, bytes: Buffer, start: number, end: number): void {
    this.#responses.data(call, bytes, start, end);
  }

  received(call: ClientRpc, bytes: Uint8Array): void {
    this.#responses.received(call, bytes);
  }

  /** Completes a call exactly once, and resets its stream if that is still open. */
  finish(call: ClientRpc, error: GrpcError | null): void {
    if (call.finished) return;
    call.finished = true;
    this.#deadlines.remove(call);
    if (!call.opened) this.#waiting.delete(call);
    else if (!call.detached && !(call.remoteClosed && call.localClosed))
      this.#http2.streams.reset(call, ErrorCode.CANCEL);
    if (call.done !== null) completeUnary(call, call.done, error);
    else call.handler?.closed(error);
  }

  reset(call: ClientRpc, code: number, byPeer: boolean): void {
    // A server on grpc-go cancels the stream at its deadline, and that can arrive before the local timer has fired.
    if (byPeer && code === ErrorCode.CANCEL && this.#deadlines.isDue(call)) {
      call.expired();
      return;
    }
    const reached = code !== ErrorCode.REFUSED_STREAM;
    const error = byPeer
      ? new StreamResetError(codeOfReset(code), `the server reset the stream (code ${code})`, reached)
      : new GrpcError(StatusCode.INTERNAL, `HTTP/2 stream error (code ${code})`);
    this.finish(call, error);
  }

  /** Called when END_STREAM has been sent. The response may still be outstanding. */
  sent(call: ClientRpc): void {
    this.#http2.streams.localEnd(call);
  }

  trailers(): Uint8Array {
    assert(false, "requests end without trailers");
  }

  drained(call: ClientRpc): void {
    call.handler?.drained?.();
  }

  resumeCredit(call: ClientRpc): void {
    if (call.opened && !call.detached) this.#http2.resumeCredit(call);
    else call.creditPaused = false;
  }

  queueShrank(): void {}

  settingsReceived(): void {
    if (this.#state === "connecting") {
      this.#state = "ready";
      for (const fn of this.#onReady) fn();
    }
    this.#openWaiting();
  }

  goaway(lastStreamId: number, code: number): void {
    this.#draining = true;
    const error = new GrpcError(StatusCode.UNAVAILABLE, `the server sent GOAWAY (code ${code})`, false);
    for (const call of [...this.#waiting]) this.finish(call, error);
    for (const call of [...this.#http2.streams.values()]) if (call.id > lastStreamId) this.finish(call, error);
    this.#closeIfDrained();
  }

  /**
   * Called when a stream is detached. Defers its work, so that the call's own callback runs before the connection
   * closes or opens the next stream.
   */
  released(): void {
    if (this.#draining) queueMicrotask(() => this.#closeIfDrained());
    else if (this.#waiting.size > 0) queueMicrotask(() => this.#openWaiting());
  }

  #closeIfDrained(): void {
    if (this.#draining && this.#http2.streams.size === 0 && this.#state !== "closed") this.#http2.close(null);
  }

  pong(): void {
    this.#pings.shift()?.(null);
  }

  closed(error: Error | null): void {
    this.#state = "closed";
    const text = error === null ? "the connection was closed" : `connection failed: ${error.message}`;
    for (const call of [...this.#http2.streams.values()]) {
      call.detached = true;
      this.finish(call, new GrpcError(StatusCode.UNAVAILABLE, text, true));
    }
    this.#http2.streams.clear();
    for (const call of [...this.#waiting]) this.finish(call, new GrpcError(StatusCode.UNAVAILABLE, text, false));
    for (const done of this.#pings.splice(0)) done(error ?? new GrpcError(StatusCode.UNAVAILABLE, text, false));
    this.#deadlines.close();
    for (const fn of this.#onClosed) fn(error);
  }
}
