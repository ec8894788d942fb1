/** Serializes and batches the outgoing frames of one HTTP/2 connection. */
import type { Turns } from "../env/clock.ts";
import type { ByteStream } from "../env/streams.ts";
import { Flag, FRAME_HEADER_BYTES, FrameType, writeFrameHeader } from "./frames.ts";

const SLAB_MIN_BYTES = 4 * 1024;
const SLAB_MAX_BYTES = 64 * 1024;
const SLAB_KEPT_BYTES = 2 * SLAB_MAX_BYTES;
const BULK_SLAB_BYTES = 4 * SLAB_MAX_BYTES;
/** Size of a gRPC message's prefix: the compression flag and the length. */
export const MESSAGE_PREFIX_BYTES = 5;

/**
 * A connection that fills its slab borrows this one until its next write, and so sends a large message in a fifth of
 * the system calls. It is null while borrowed. There is only one, so that its size is not a cost of every connection.
 */
let bulkSlab: Buffer | null = Buffer.allocUnsafeSlow(BULK_SLAB_BYTES);

export interface OutputSource {
  /** Called after a flush if the byte stream can accept more. */
  writable(): void;
}

/**
 * Batches all frames of one event-loop turn into one `stream.write`: at `uncork` for responses to the bytes just read,
 * otherwise on the next tick.
 * If the stream copies what it is given, one slab is reused and flushed early when it fills up. Otherwise written bytes
 * are never modified: new frames are appended until the slab is full, and then a new slab is allocated.
 */
export class Output {
  readonly #stream: ByteStream;
  readonly #source: OutputSource;
  readonly #turns: Turns;
  #slab: Buffer = Buffer.allocUnsafeSlow(SLAB_MIN_BYTES);
  /** This connection's slab, which is empty, while `#slab` is the bulk slab. */
  #ownSlab: Buffer | null = null;
  #start = 0;
  #end = 0;
  #corked = false;
  #scheduled = false;
  #closed = false;
  #dataFrames = 0;

  constructor(stream: ByteStream, source: OutputSource, turns: Turns) {
    this.#stream = stream;
    this.#source = source;
    this.#turns = turns;
  }

  /** Unsent bytes, buffered here or in the byte stream. */
  get queuedBytes(): number {
    return this.#end - this.#start + this.#stream.queuedBytes;
  }

  /** Holds back scheduled flushes until `uncork`. */
  cork(): void {
    this.#corked = true;
  }

  uncork(): void {
    this.#corked = false;
    this.flush();
  }

  flush(): void {
    while (this.#start !== this.#end && !this.#closed) {
      if (this.#write()) this.#source.writable();
    }
  }

  /** Writes the buffered frames. Returns true if the stream can accept more. */
  #write(): boolean {
    const bytes = this.#slab.subarray(this.#start, this.#end);
    this.#start = this.#end;
    const more = this.#stream.write(bytes);
    this.#returnBulkSlab();
    if (this.#stream.copies === true && this.#stream.queuedBytes === 0) {
      this.#start = 0;
      this.#end = 0;
      // Release a slab that grew for one large message, instead of keeping it for the connection's lifetime.
      if (this.#slab.length > SLAB_KEPT_BYTES) this.#slab = Buffer.allocUnsafeSlow(SLAB_MAX_BYTES);
    }
    return more;
  }

  /** The slab must be empty, and the stream must hold no part of it. */
  #borrowBulkSlab(): void {
    if (bulkSlab === null) return;
    this.#ownSlab = this.#slab;
    this.#slab = bulkSlab;
    bulkSlab = null;
  }

  #returnBulkSlab(): void {
    if (this.#ownSlab === null) return;
    // A stream that has queued part of the slab keeps it.
    bulkSlab = this.#stream.queuedBytes === 0 ? this.#slab : Buffer.allocUnsafeSlow(BULK_SLAB_BYTES);
    this.#slab = this.#ownSlab;
    this.#ownSlab = null;
    this.#start = 0;
    this.#end = 0;
  }

  /** Discards the buffered frames and any that are written later. */
  close(): void {
    this.#closed = true;
    this.#start = this.#end;
    this.#returnBulkSlab();
  }

  /** Writes HEADERS, followed by CONTINUATION frames if the block does not fit into one frame. */
  headers(streamId: number, block: Uint8Array, endStream: boolean, maxFrameBytes: number): void {
    const endFlag = endStream ? Flag.END_STREAM : Flag.NONE;
    if (block.length <= maxFrameBytes) {
      this.#frame(FrameType.HEADERS, endFlag | Flag.END_HEADERS, streamId, block, 0, block.length);
      return;
    }
    this.#frame(FrameType.HEADERS, endFlag, streamId, block, 0, maxFrameBytes);
    for (let offset = maxFrameBytes; offset < block.length; offset += maxFrameBytes) {
      const end = Math.min(block.length, offset + maxFrameBytes);
      const flags = end === block.length ? Flag.END_HEADERS : Flag.NONE;
      this.#frame(FrameType.CONTINUATION, flags, streamId, block, offset, end);
    }
  }

  /** Returns the number of DATA frames written since the previous call. */
  takeDataFrames(): number {
    const count = this.#dataFrames;
    this.#dataFrames = 0;
    return count;
  }

  /** Writes a DATA frame header. The caller must `append` exactly `length` bytes before writing anything else. */
  dataHead(streamId: number, length: number, endStream: boolean): void {
    this.#dataFrames++;
    this.#reserve(FRAME_HEADER_BYTES + length);
    const flags = endStream ? Flag.END_STREAM : Flag.NONE;
    this.#end = writeFrameHeader(this.#slab, this.#end, length, FrameType.DATA, flags, streamId);
  }

  /** Appends bytes[start, end) to the current DATA frame. */
  append(bytes: Uint8Array, start: number, end: number): void {
    this.#end = copy(this.#slab, this.#end, bytes, start, end);
  }

  /** Writes one DATA frame that holds one complete gRPC message. */
  message(streamId: number, message: Uint8Array, endStream: boolean): void {
    this.dataHead(streamId, MESSAGE_PREFIX_BYTES + message.length, endStream);
    this.#end = writeMessagePrefix(this.#slab, this.#end, message.length);
    this.append(message, 0, message.length);
  }

  /** Like `message`, for a message split into `pieces` of `length` bytes in total. */
  pieces(streamId: number, pieces: readonly Uint8Array[], length: number): void {
    this.dataHead(streamId, MESSAGE_PREFIX_BYTES + length, false);
    this.#end = writeMessagePrefix(this.#slab, this.#end, length);
    for (const piece of pieces) this.append(piece, 0, piece.length);
  }

  reset(streamId: number, code: number): void {
    this.#uint32(FrameType.RST_STREAM, streamId, code);
  }

  windowUpdate(streamId: number, increment: number): void {
    this.#uint32(FrameType.WINDOW_UPDATE, streamId, increment);
  }

  ping(ack: boolean, payload: Uint8Array): void {
    this.#frame(FrameType.PING, ack ? Flag.ACK : Flag.NONE, 0, payload, 0, payload.length);
  }

  settings(payload: Uint8Array): void {
    this.#frame(FrameType.SETTINGS, Flag.NONE, 0, payload, 0, payload.length);
  }

  settingsAck(): void {
    this.#frame(FrameType.SETTINGS, Flag.ACK, 0, EMPTY, 0, 0);
  }

  /** `reason` is sent as the frame's debug data and should be ASCII. */
  goaway(lastStreamId: number, code: number, reason = ""): void {
    const payload = Buffer.concat([Buffer.alloc(8), Buffer.from(reason)]);
    payload.writeUInt32BE(lastStreamId, 0);
    payload.writeUInt32BE(code, 4);
    this.#frame(FrameType.GOAWAY, Flag.NONE, 0, payload, 0, payload.length);
  }

  /** Writes unframed bytes. Used for the connection preface. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#end = copy(this.#slab, this.#end, bytes, 0, bytes.length);
  }

  #uint32(type: number, streamId: number, value: number): void {
    this.#reserve(FRAME_HEADER_BYTES + 4);
    const offset = writeFrameHeader(this.#slab, this.#end, 4, type, Flag.NONE, streamId);
    this.#end = this.#slab.writeUInt32BE(value, offset);
  }

  #frame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): void {
    this.#reserve(FRAME_HEADER_BYTES + end - start);
    const offset = writeFrameHeader(this.#slab, this.#end, end - start, type, flags, streamId);
    this.#end = copy(this.#slab, offset, bytes, start, end);
  }

  /** Ensures that the slab has space for `bytes` more, and schedules a flush. */
  #reserve(bytes: number): void {
    if (!this.#corked && !this.#scheduled) this.#schedule();
    if (this.#end + bytes <= this.#slab.length) return;
    if (this.#end - this.#start + bytes > SLAB_MAX_BYTES && this.#spill(bytes)) return;
    const waiting = this.#end - this.#start;
    const size = Math.min(SLAB_MAX_BYTES, this.#slab.length * 2);
    const slab = Buffer.allocUnsafeSlow(Math.max(size, 2 * (waiting + bytes)));
    this.#slab.copy(slab, 0, this.#start, this.#end);
    this.#slab = slab;
    this.#start = 0;
    this.#end = waiting;
  }

  /**
   * Flushes early to reuse the slab, and returns whether `bytes` now fit. Does not call `writable`, because the source
   * is in the middle of a write.
   */
  #spill(bytes: number): boolean {
    if (this.#stream.copies !== true || this.#closed || this.#start === this.#end) return false;
    this.#write();
    if (this.#stream.queuedBytes === 0 && bytes <= BULK_SLAB_BYTES) this.#borrowBulkSlab();
    return this.#end + bytes <= this.#slab.length;
  }

  #schedule(): void {
    this.#scheduled = true;
    this.#turns.atEnd(flushScheduled, this);
  }

  /** Runs the flush that was scheduled for the end of the turn. */
  endTurn(): void {
    this.#scheduled = false;
    if (!this.#corked) this.flush();
  }
}

const EMPTY = new Uint8Array(0);
/** Up to this size, copying in a loop is faster than `TypedArray.set`. */
const COPY_LOOP_MAX_BYTES = 32;

function flushScheduled(output: Output): void {
  output.endTurn();
}

/** Returns the prefix for an uncompressed gRPC message of this length. */
export function messagePrefix(length: number): Uint8Array {
  const prefix = new Uint8Array(MESSAGE_PREFIX_BYTES);
  writeMessagePrefix(prefix, 0, length);
  return prefix;
}

function writeMessagePrefix(target: Uint8Array, offset: number, length: number): number {
  target[offset] = 0;
  target[offset + 1] = length >>> 24;
  target[offset + 2] = length >>> 16;
  target[offset + 3] = length >>> 8;
  target[offset + 4] = length;
  return offset + MESSAGE_PREFIX_BYTES;
}

/** Copies bytes[start, end) and returns the offset after the copy. */
function copy(target: Buffer, offset: number, bytes: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length > COPY_LOOP_MAX_BYTES) {
    target.set(length === bytes.length ? bytes : bytes.subarray(start, end), offset);
  } else {
    for (let i = 0; i < length; i++) target[offset + i] = bytes[start + i]!;
  }
  return offset + length;
}
