/** Outbound HTTP/2 flow control and scheduling between streams. */

import type { Pieces } from "../base/codec.ts";
import { owned, ownedPieces } from "../base/owned-bytes.ts";
import { Queue } from "../base/queue.ts";
import { ConnectionError, ErrorCode } from "./frames.ts";
import type { Http2Stream } from "./http2-stream.ts";
import { MESSAGE_PREFIX_BYTES, messagePrefix, type Output } from "./output.ts";
import { type PeerSettings, WINDOW_MAX_BYTES } from "./settings.ts";

/**
 * While more than this is buffered for the socket, DATA stays in the stream queues. The value exceeds every byte
 * stream's high-water mark, so a `drained` event always follows.
 */
const OUTPUT_HIGH_BYTES = 512 * 1024;
/** Bytes that one stream may send per round-robin turn. */
const QUANTUM_BYTES = 64 * 1024;

export interface SenderOwner<S> {
  /** Encodes the stream's trailers. Called just before sending, because HPACK blocks must be encoded in send order. */
  trailers(stream: S): Uint8Array;
  /** Called when the queue of a `blocked` stream is empty again. */
  drained(stream: S): void;
  /** Called when the total of queued bytes may have dropped. Runs in the middle of a send, so must not send itself. */
  queueShrank(): void;
  /** Called when END_STREAM has been sent. */
  sent(stream: S): void;
}

/**
 * Sends messages within the peer's flow-control windows (RFC 9113, section 5.2), round-robin between streams that have
 * queued data. A message that fits is written immediately, without queueing.
 */
export class Sender<S extends Http2Stream> {
  readonly #output: Output;
  readonly #settings: PeerSettings;
  readonly #owner: SenderOwner<S>;
  readonly #streamQueueBytes: number;
  /** Streams that have queued data and may have window left, in round-robin order. */
  readonly #ready = new Set<S>();
  /** The number of frames sent from queues. */
  #sends = 0;
  connectionWindow = 65_535;
  /** Total queued bytes of all streams. */
  queuedBytes = 0;

  constructor(output: Output, settings: PeerSettings, owner: SenderOwner<S>, streamQueueBytes: number) {
    this.#output = output;
    this.#settings = settings;
    this.#owner = owner;
    this.#streamQueueBytes = streamQueueBytes;
  }

  /** True while too much output is buffered for the socket to add more DATA. */
  get congested(): boolean {
    return this.#output.queuedBytes > OUTPUT_HIGH_BYTES;
  }

  /**
   * Sends or queues one item, with END_STREAM if `last`. Returns false from when the stream's queue exceeds its limit
   * until `drained` is called.
   */
  send(stream: S, item: Uint8Array, last: boolean): boolean {
    if (this.#tryReserveWindow(stream, item.length)) {
      this.#output.message(stream.id, item, last);
      if (last) this.#owner.sent(stream);
      return true;
    }
    for (const piece of ownedPieces(stream.framed ? [messagePrefix(item.length), item] : [item]))
      this.#enqueue(stream, piece);
    return this.#queued(stream, last);
  }

  /** Like `send`, for one message made of several buffers. Large ones are never concatenated. */
  sendPieces(stream: S, { pieces, length, done }: Pieces): boolean {
    if (this.#tryReserveWindow(stream, length)) {
      this.#output.pieces(stream.id, pieces, length);
      if (done !== null) for (const piece of pieces) done(piece);
      return true;
    }
    if (done !== null) stream.pieceDone = done;
    const framed = [messagePrefix(length), ...pieces];
    // `done` recognizes its buffers by their identity, so they are not joined.
    for (const piece of done === null ? ownedPieces(framed) : framed.map(owned)) this.#enqueue(stream, piece);
    return this.#queued(stream, false);
  }

  /** Returns whether a message of this length can be sent immediately. If so, deducts it from both windows. */
  #tryReserveWindow(stream: S, length: number): boolean {
    const bytes = length + MESSAGE_PREFIX_BYTES;
    if (
      stream.queue !== null ||
      !stream.framed ||
      bytes > this.connectionWindow ||
      bytes > stream.sendWindow ||
      bytes > this.#settings.maxFrameBytes ||
      this.congested
    )
      return false;
    this.connectionWindow -= bytes;
    stream.sendWindow -= bytes;
    return true;
  }

  /** Ends the stream with trailers or an END_STREAM flag once its queue is empty. */
  end(stream: S, ending: "data" | "trailers"): void {
    stream.ending = ending;
    if (stream.queue === null) this.#finish(stream);
  }

  /** Applies a WINDOW_UPDATE for the connection. Throws `ConnectionError` on overflow. */
  grow(increment: number): void {
    this.connectionWindow += increment;
    if (this.connectionWindow > WINDOW_MAX_BYTES) {
      throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "connection flow-control window overflow");
    }
    this.pump();
  }

  /** Applies a WINDOW_UPDATE for one stream. Returns false if the window overflows. */
  growStream(stream: S, increment: number): boolean {
    stream.sendWindow += increment;
    if (stream.sendWindow > WINDOW_MAX_BYTES) return false;
    if (stream.queue !== null) this.#ready.add(stream);
    this.pump();
    return true;
  }

  /**
   * Applies a change of SETTINGS_INITIAL_WINDOW_SIZE to open streams, whose windows may become negative (RFC 9113,
   * section 6.9.2).
   */
  adjust(streams: Iterable<S>, growth: number): void {
    for (const stream of streams) {
      stream.sendWindow += growth;
      if (stream.sendWindow > WINDOW_MAX_BYTES) {
        throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "stream flow-control window overflow");
      }
      if (growth > 0 && stream.queue !== null) this.#ready.add(stream);
    }
  }

  /**
   * Returns a number that changes while the peer reads this stream. A stream with window left only waits for its turn,
   * so it makes progress as long as the connection does.
   */
  progressOf(stream: S): number {
    return stream.sendWindow > 0 ? this.#sends : stream.lastSend;
  }

  /** Discards the queue of a detached stream, and frees its buffers without waiting for the garbage collector. */
  forget(stream: S): void {
    for (let piece = stream.queue?.shift(); piece !== undefined; piece = stream.queue?.shift())
      stream.pieceDone?.(piece);
    if (this.#ready.size > 0) this.#ready.delete(stream);
    this.queuedBytes -= stream.queuedBytes;
    stream.queuedBytes = 0;
    stream.queue = null;
    this.#owner.queueShrank();
  }

  /** Sends as much queued data as the windows and the socket allow. */
  pump(): void {
    if (this.#ready.size === 0) return;
    this.#takeTurns();
    this.#owner.queueShrank();
  }

  #takeTurns(): void {
    // Set iteration revisits a stream that is re-added. Each turn makes progress or drops the stream, so the loop ends.
    for (const stream of this.#ready) {
      if (this.congested) return;
      this.#ready.delete(stream);
      if (this.#turn(stream)) this.#ready.add(stream);
      if (this.connectionWindow <= 0 && stream.queue !== null) return;
    }
  }

  #enqueue(stream: S, bytes: Uint8Array): void {
    if (stream.queue === null) {
      stream.queue = new Queue();
      stream.sentBytes = 0;
    }
    stream.queue.push(bytes);
    stream.hold(bytes);
    stream.queuedBytes += bytes.length;
    this.queuedBytes += bytes.length;
  }

  #queued(stream: S, last: boolean): boolean {
    if (last) stream.ending = "data";
    this.#ready.add(stream);
    this.pump();
    // The stream stays blocked until its queue is empty, because a blocked writer waits only for `drained`.
    if (stream.queuedBytes > this.#streamQueueBytes) stream.blocked = true;
    return !stream.blocked;
  }

  /** Sends up to one quantum. Returns true if the stream should stay in the round-robin queue. */
  #turn(stream: S): boolean {
    let quantum = QUANTUM_BYTES;
    while (stream.queue !== null && quantum > 0) {
      const sent = this.#sendFrame(stream, stream.queue);
      if (sent < 0) return this.connectionWindow <= 0 && stream.sendWindow > 0;
      quantum -= Math.max(sent, 1);
    }
    if (stream.queue !== null) return true;
    if (stream.ending !== "open") {
      this.#finish(stream);
    } else if (stream.blocked) {
      stream.blocked = false;
      this.#owner.drained(stream);
    }
    return false;
  }

  /** Ends a stream whose queue is empty, unless its last DATA frame already carried END_STREAM. */
  #finish(stream: S): void {
    if (stream.localClosed || stream.detached) return;
    if (stream.ending === "trailers") {
      const block = this.#owner.trailers(stream);
      this.#output.headers(stream.id, block, true, this.#settings.maxFrameBytes);
    } else {
      this.#output.dataHead(stream.id, 0, true);
    }
    this.#owner.sent(stream);
  }

  /** Sends one DATA frame from the queue and returns its size, or -1 if a window is exhausted. */
  #sendFrame(stream: S, queue: Queue<Uint8Array>): number {
    const capacity = Math.min(this.connectionWindow, stream.sendWindow, this.#settings.maxFrameBytes);
    if (capacity <= 0 && stream.queuedBytes > 0) return -1;
    const size = Math.max(0, Math.min(capacity, stream.queuedBytes));
    const last = size === stream.queuedBytes && stream.ending === "data";
    this.#output.dataHead(stream.id, size, last);
    this.#appendQueued(stream, queue, size);
    stream.lastSend = ++this.#sends;
    this.connectionWindow -= size;
    stream.sendWindow -= size;
    stream.queuedBytes -= size;
    this.queuedBytes -= size;
    if (queue.length === 0) stream.queue = null;
    if (last) this.#owner.sent(stream);
    return size;
  }

  /** Moves `size` bytes from the queue to the output, releasing each buffer once it is fully copied. */
  #appendQueued(stream: S, queue: Queue<Uint8Array>, size: number): void {
    let left = size;
    for (let piece = queue.first; piece !== undefined; piece = queue.first) {
      const start = stream.sentBytes;
      const end = Math.min(piece.length, start + left);
      this.#output.append(piece, start, end);
      left -= end - start;
      if (end < piece.length) {
        stream.sentBytes = end;
        return;
      }
      queue.shift();
      stream.sentBytes = 0;
      stream.release(piece);
      stream.pieceDone?.(piece);
    }
  }
}
