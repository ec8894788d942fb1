/** The gRPC server's side of one HTTP/2 connection: maps header blocks and DATA to calls, and responses to frames. */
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
 * Decompressed bytes after which the connection yields to the event loop. gzip expands up to a thousandfold, so a
 * single socket read could otherwise starve other connections.
 */
const INFLATED_PER_TURN_BYTES = 256 * 1024;
/** Minimum size charged per compressed message, to cover the cost of setting up a decompressor. */
const INFLATED_MIN_BYTES = 4 * 1024;

/** Decompresses gzip. Returns null if the result would exceed `maxBytes`, and throws on invalid input. */
export type Gunzip = (bytes: Uint8Array, maxBytes: number) => Uint8Array | null;

export interface ServerConnectionOptions extends CallRunnerOptions {
  readonly http1: Http1Handler | null;
  readonly maxBodyBytes: number;
  readonly gunzip: Gunzip | null;
  readonly streamQueueBytes: number;
  readonly streamWindowBytes: number;
  readonly minPingIntervalMs: number | undefined;
  readonly pingWhileReceivingMs: number | undefined;
}

export class ServerConnection extends CallRunner implements Http2Owner<ServerRpc, RequestHead> {
  readonly http2: Http2Connection<ServerRpc, RequestHead>;
  readonly #options: ServerConnectionOptions;
  readonly #blocks: ResponseBlocks;
  readonly #plain: PlainCalls;
  readonly #later: (step: () => void) => void;
  #draining = false;
  /** Total bytes of incomplete requests over all calls. */
  #heldBytes = 0;
  /** Bytes decompressed since the connection last yielded. */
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
      streamWindowBytes: options.streamWindowBytes,
      minPingIntervalMs: options.minPingIntervalMs,
      pingWhileReceivingMs: options.pingWhileReceivingMs,
    });
    this.#plain = new PlainCalls(this.http2, stream, options);
    this.#blocks = new ResponseBlocks(this.http2.encoder);
    this.http2.start();
  }

  /** True once the client has opened a stream, even one that was refused. */
  get hadCalls(): boolean {
    return this.http2.streams.ids.lastPeerStream > 0;
  }

  /** Refuses new calls and closes when the running ones are done. */
  drain(): void {
    this.#draining = true;
    this.http2.goaway(ErrorCode.NO_ERROR);
    this.#closeIfDrained();
  }

  interpret(fields: readonly string[], tooLarge: boolean): RequestHead {
    return readRequestHead(fields, tooLarge);
  }

  open(id: number, sendWindow: number, receiveWindow: number): ServerRpc | null {
    if (!this.hasCapacity) return null;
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
      this.#plain.respond(call, { status: 431, body: "header fields too large" });
    } else if (head.grpc) {
      if (head.method === "POST") this.start(call, head);
      else this.#plain.respond(call, { status: 405, body: "gRPC calls must use POST" });
    } else if (this.#options.http1 === null) {
      this.#plain.respond(call, { status: 415, body: "content-type must be application/grpc" });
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
      else if (call.lingers) this.#releaseHeld(call);
    } else if (
      call.reader === null &&
      route.kind === "unary" &&
      call.request === null &&
      length >= 0 &&
      length <= this.#options.maxRequestBytes &&
      bytes[start] === 0 &&
      bytes.readUInt32BE(start + 1) === length
    ) {
      // Fast path: the whole request is in one frame.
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
    // A unary request stays buffered until END_STREAM, which a client may delay indefinitely.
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
      // Decompression may fail only at the very end, so a failure is charged as a maximum-size message.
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
      this.http2.resumeReading();
    });
  }

  /** Charges an incomplete request to the connection-wide limit, and fails the call if that is exceeded. */
  #hold(call: ServerRpc, heldBytes: number): void {
    if (call.detached) return;
    this.#heldBytes += heldBytes - call.heldBytes;
    call.heldBytes = heldBytes;
    if (this.#heldBytes <= this.#options.connectionQueueBytes) return;
    const text = "too many incomplete requests";
    if (call.route === null) this.#plain.respond(call, { status: 429, body: text });
    else this.finish(call, new GrpcError(StatusCode.RESOURCE_EXHAUSTED, text));
    this.cancel(call);
  }

  #requestEnded(call: ServerRpc): void {
    // Skip the content-length check: a client that has seen the 413 may end its upload early.
    if (call.lingers) return;
    const head = call.head as RequestHead;
    if (head.contentLength >= 0 && head.contentLength !== call.bodyBytes) {
      this.#malformed(call);
      return;
    }
    if (call.finished) return;
    if (call.heldBytes > 0) this.#releaseHeld(call);
    if (call.route === null) this.#plain.run(call, head);
    else if (!call.reader?.partial) this.requestsEnded(call);
    else this.abort(call, new GrpcError(StatusCode.INTERNAL, "the request ends inside a message"));
  }

  #releaseHeld(call: ServerRpc): void {
    this.#heldBytes -= call.heldBytes;
    call.heldBytes = 0;
  }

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

  protected get queuedBytes(): number {
    return this.http2.sender.queuedBytes;
  }

  protected progressOf(call: ServerRpc): number {
    return this.http2.sender.progressOf(call);
  }

  /**
   * Clients report this code as INTERNAL. They then resume a watch, and take the outcome of a write as unknown. The
   * more fitting ENHANCE_YOUR_CALM becomes RESOURCE_EXHAUSTED, at which etcd's Go client gives up its watches.
   */
  protected evict(call: ServerRpc): void {
    this.http2.streams.reset(call, ErrorCode.INTERNAL_ERROR);
    this.cancel(call);
  }

  resumeCredit(call: ServerRpc): void {
    if (!call.detached) this.http2.resumeCredit(call);
  }

  #malformed(call: ServerRpc): void {
    this.http2.streams.reset(call, ErrorCode.PROTOCOL_ERROR);
    this.cancel(call);
  }

  reset(call: ServerRpc, _code: number, _byPeer: boolean): void {
    this.cancel(call);
  }

  settingsReceived(): void {}

  /** Ignored: a client's GOAWAY affects only server-initiated streams, and there are none. */
  goaway(): void {}

  pong(): void {}

  closed(error: Error | null): void {
    if (error !== null) this.#options.trace.debug("connection failed", { remote: this.remote, error: error.message });
    for (const call of this.http2.streams.values()) {
      call.detached = true;
      call.closed();
      this.http2.sender.forget(call);
      this.cancel(call);
    }
    this.http2.streams.clear();
    this.deferred.close();
  }

  released(call: ServerRpc): void {
    call.closed();
    this.#releaseHeld(call);
    if (this.#draining) queueMicrotask(() => this.#closeIfDrained());
  }

  #closeIfDrained(): void {
    if (this.#draining && this.http2.streams.size === 0) this.http2.close(null);
  }
}
