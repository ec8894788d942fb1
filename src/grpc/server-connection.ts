/** The gRPC server's half of one HTTP/2 connection: from header blocks and DATA to calls and back. */
import type { Pieces } from "../base/codec.ts";
import type { ByteStream } from "../env/streams.ts";
import { CallRunner, type CallRunnerOptions } from "./call-runner.ts";
import { ErrorCode } from "./frames.ts";
import { type RequestHead, readRequestHead } from "./heads.ts";
import type { Http1Handler } from "./http1.ts";
import { Http2Connection } from "./http2.ts";
import type { Http2Owner } from "./http2-owner.ts";
import { type Inflate, MessageReader } from "./messages.ts";
import { MESSAGE_PREFIX_BYTES } from "./output.ts";
import { PlainCalls } from "./plain.ts";
import { ResponseBlocks } from "./response-blocks.ts";
import { ServerRpc } from "./server-call.ts";
import { GrpcError, StatusCode } from "./status.ts";

/**
 * After so many decompressed bytes, other connections get a turn: gzip expands up to a thousandfold, so one read from
 * a socket could otherwise bring the work of a thousand.
 */
const INFLATED_PER_TURN_BYTES = 256 * 1024;
/** What a small compressed message counts for: setting up a decompressor costs more than its bytes. */
const INFLATED_MIN_BYTES = 4 * 1024;

/** Null when the result would exceed `maxBytes`. Throws for input that is not gzip. */
export type Gunzip = (bytes: Uint8Array, maxBytes: number) => Uint8Array | null;

export interface ServerConnectionOptions extends CallRunnerOptions {
  readonly http1: Http1Handler | null;
  readonly maxBodyBytes: number;
  readonly gunzip: Gunzip | null;
  readonly streamQueueBytes: number;
  readonly pingMinMs: number | undefined;
  readonly receiptEveryMs: number | undefined;
}

export class ServerConnection extends CallRunner implements Http2Owner<ServerRpc, RequestHead> {
  readonly http2: Http2Connection<ServerRpc, RequestHead>;
  readonly #options: ServerConnectionOptions;
  readonly #blocks: ResponseBlocks;
  readonly #plain: PlainCalls;
  readonly #later: (step: () => void) => void;
  #draining = false;
  /** Of incomplete requests, over all calls. */
  #heldBytes = 0;
  /** Since reading was last interrupted. */
  #inflatedBytes = 0;

  /** `later` runs a step of this connection in the next turn of the event loop. */
  constructor(stream: ByteStream, options: ServerConnectionOptions, later: (step: () => void) => void) {
    super(stream.remote, stream.commonName ?? null, options);
    this.#later = later;
    this.#options = options;
    this.http2 = new Http2Connection<ServerRpc, RequestHead>(stream, this, {
      clock: options.clock,
      role: "server",
      maxConcurrentStreams: options.maxConcurrentStreams,
      streamQueueBytes: options.streamQueueBytes,
      pingMinMs: options.pingMinMs,
      receiptEveryMs: options.receiptEveryMs,
    });
    this.#plain = new PlainCalls(this.http2, stream, options);
    this.#blocks = new ResponseBlocks(this.http2.encoder);
    this.http2.start();
  }

  /** The client has made a call, or tried to. */
  get hadCalls(): boolean {
    return this.http2.streams.ids.lastPeerStream > 0;
  }

  /** Refuses new calls and closes when the running ones are done. */
  drain(): void {
    this.#draining = true;
    this.http2.goaway(ErrorCode.NO_ERROR);
    this.#closeIfDrained();
  }

  // ------------------------------------------------------------------------------------------------- requests come in

  interpret(fields: readonly string[], tooLarge: boolean): RequestHead {
    return readRequestHead(fields, tooLarge);
  }

  open(id: number, sendWindow: number, receiveWindow: number): ServerRpc | null {
    if (!this.hasRoom) return null;
    return new ServerRpc(this, id, sendWindow, receiveWindow);
  }

  head(call: ServerRpc, head: RequestHead): void {
    if (call.head !== null) {
      // Trailers carry nothing that gRPC requests need, but they must end the stream.
      if (head.malformed || !head.trailers || !call.remoteClosed) this.#malformed(call);
      else this.#requestEnded(call);
      return;
    }
    call.head = head;
    if (head.malformed || head.trailers) {
      this.#malformed(call);
    } else if (head.tooLarge) {
      this.#plain.answer(call, { status: 431, body: "header fields too large" });
    } else if (head.grpc) {
      if (head.method === "POST") this.start(call, head);
      else this.#plain.answer(call, { status: 405, body: "gRPC calls are POST requests" });
    } else if (this.#options.http1 === null) {
      this.#plain.answer(call, { status: 415, body: "this server speaks application/grpc" });
    } else {
      this.#plain.begin(call, head);
    }
    if (call.remoteClosed && !call.detached) this.#requestEnded(call);
  }

  data(call: ServerRpc, bytes: Buffer, start: number, end: number): void {
    call.bodyBytes += end - start;
    const route = call.route;
    const length = end - start - MESSAGE_PREFIX_BYTES;
    if (route === null) {
      if (this.#plain.data(call, bytes, start, end)) this.#hold(call, call.bodyBytes);
      else if (call.lingers) this.#letGo(call);
    } else if (
      call.reader === null &&
      route.kind === "unary" &&
      call.request === null &&
      length >= 0 &&
      length <= this.#options.maxRequestBytes &&
      bytes[start] === 0 &&
      bytes.readUInt32BE(start + 1) === length
    ) {
      // The whole request in one frame: the usual case.
      call.request = bytes.subarray(start + MESSAGE_PREFIX_BYTES, end);
      if (!call.remoteClosed) this.#hold(call, length);
    } else if (start < end && !call.finished) {
      this.#gather(call, bytes, start, end);
    }
    if (call.remoteClosed && !call.detached) this.#requestEnded(call);
  }

  #gather(call: ServerRpc, bytes: Buffer, start: number, end: number): void {
    call.reader ??= new MessageReader(this.#options.maxRequestBytes, this.#inflateFor(call));
    const reader = call.reader;
    this.run(call, () => reader.push(bytes, start, end, call));
    // A unary request is held until its stream ends, which a client may put off for ever.
    this.#hold(call, reader.heldBytes + (call.remoteClosed ? 0 : (call.request?.length ?? 0)));
  }

  #inflateFor(call: ServerRpc): Inflate | null {
    const { gunzip } = this.#options;
    return gunzip !== null && call.head?.gzip === true ? (bytes) => this.#inflate(gunzip, bytes) : null;
  }

  #inflate(gunzip: Gunzip, compressed: Uint8Array): Uint8Array {
    const { maxRequestBytes } = this.#options;
    let bytes: Uint8Array | null = null;
    try {
      bytes = gunzip(compressed, maxRequestBytes);
    } catch (error) {
      throw new GrpcError(StatusCode.INTERNAL, `grpc: failed to decompress the message: ${(error as Error).message}`);
    } finally {
      // A failure may come at the very end, so it counts as the largest message.
      this.#countInflated(bytes?.length ?? maxRequestBytes);
    }
    if (bytes !== null) return bytes;
    const text = `grpc: received message after decompression larger than max ${maxRequestBytes}`;
    throw new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text);
  }

  #countInflated(bytes: number): void {
    const wasInterrupted = this.#inflatedBytes >= INFLATED_PER_TURN_BYTES;
    this.#inflatedBytes += Math.max(bytes, INFLATED_MIN_BYTES);
    if (wasInterrupted || this.#inflatedBytes < INFLATED_PER_TURN_BYTES) return;
    this.http2.interrupt();
    this.#later(() => {
      this.#inflatedBytes = 0;
      this.http2.readOn();
    });
  }

  /** Incomplete requests are bounded over all calls too, not only each for itself. */
  #hold(call: ServerRpc, heldBytes: number): void {
    if (call.detached) return;
    this.#heldBytes += heldBytes - call.heldBytes;
    call.heldBytes = heldBytes;
    if (this.#heldBytes <= this.#options.connectionQueueBytes) return;
    const text = "too many incomplete requests";
    if (call.route === null) this.#plain.answer(call, { status: 429, body: text });
    else this.finish(call, new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text));
    this.cancel(call);
  }

  #requestEnded(call: ServerRpc): void {
    // A client that has seen the refusal may end its upload early.
    if (call.lingers) return;
    const head = call.head as RequestHead;
    if (head.contentLength >= 0 && head.contentLength !== call.bodyBytes) {
      this.#malformed(call);
      return;
    }
    if (call.finished) return;
    if (call.heldBytes > 0) this.#letGo(call);
    if (call.route === null) this.#plain.run(call, head);
    else if (!call.reader?.partial) this.requestsEnded(call);
    else this.abort(call, new GrpcError(StatusCode.INTERNAL, "the request ends inside a message"));
  }

  #letGo(call: ServerRpc): void {
    this.#heldBytes -= call.heldBytes;
    call.heldBytes = 0;
  }

  // ------------------------------------------------------------------------------------------------ responses go out

  protected transmit(call: ServerRpc, bytes: Uint8Array): boolean {
    this.#sendHead(call);
    return this.http2.sender.send(call, bytes, false);
  }

  protected transmitPieces(call: ServerRpc, message: Pieces): boolean {
    this.#sendHead(call);
    return this.http2.sender.sendPieces(call, message);
  }

  #sendHead(call: ServerRpc): void {
    if (call.headSent) return;
    call.headSent = true;
    this.http2.headers(call, this.#blocks.head(), false);
  }

  protected transmitStatus(call: ServerRpc): void {
    this.http2.sender.end(call, "trailers");
  }

  protected overflowed(call: ServerRpc): void {
    this.http2.streams.reset(call, ErrorCode.ENHANCE_YOUR_CALM);
  }

  trailers(call: ServerRpc): Uint8Array {
    return this.#blocks.trailers(call.error, call.headSent);
  }

  sent(call: ServerRpc): void {
    this.http2.streams.localEnd(call);
  }

  get hasRoom(): boolean {
    return this.http2.sender.queuedBytes <= this.#options.connectionQueueBytes;
  }

  resumeCredit(call: ServerRpc): void {
    if (!call.detached) this.http2.resumeCredit(call);
  }

  // ------------------------------------------------------------------------------------------------------- endings

  #malformed(call: ServerRpc): void {
    this.http2.streams.reset(call, ErrorCode.PROTOCOL_ERROR);
    this.cancel(call);
  }

  reset(call: ServerRpc, _code: number, _byPeer: boolean): void {
    this.cancel(call);
  }

  settled(): void {}

  /** A client's GOAWAY concerns only streams that we would open. */
  goaway(): void {}

  pong(): void {}

  closed(error: Error | null): void {
    if (error !== null) this.#options.trace.debug("connection broke", { remote: this.remote, error: error.message });
    for (const call of this.http2.streams.values()) {
      call.detached = true;
      this.cancel(call);
    }
    this.http2.streams.clear();
    this.late.close();
  }

  released(call: ServerRpc): void {
    this.#letGo(call);
    if (this.#draining) queueMicrotask(() => this.#closeIfDrained());
  }

  #closeIfDrained(): void {
    if (this.#draining && this.http2.streams.size === 0) this.http2.close(null);
  }
}
