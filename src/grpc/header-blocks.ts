/** Reassembles and decodes HTTP/2 header blocks. */
import { ConnectionError, ErrorCode, Flag, uint31At } from "./frames.ts";
import { HpackDecoder, HpackError } from "./hpack.ts";

export const HEADER_TABLE_BYTES = 4_096;
export const HEADER_LIST_MAX_BYTES: number = 16 * 1024;
/** Maximum compressed size of a header block, over HEADERS and all CONTINUATION frames. */
const HEADER_BLOCK_MAX_BYTES = 64 * 1024;
const CONTINUATIONS_MAX = 16;
const PRIORITY_BYTES = 5;

export interface BlockSink<Head> {
  /** Receives one decoded header block. */
  block(streamId: number, endStream: boolean, head: Head): void;
}

/**
 * Joins HEADERS and CONTINUATION frames into decoded field sections (RFC 9113, section 4.3), limiting both their
 * compressed and their decoded size.
 */
export class HeaderBlocks<Head> {
  readonly #decoder: HpackDecoder<Head>;
  readonly #sink: BlockSink<Head>;
  /** The incomplete header block, while CONTINUATION frames are outstanding. */
  #open: { readonly stream: number; readonly endStream: boolean; readonly parts: Buffer[]; bytes: number } | null =
    null;

  constructor(interpret: (fields: readonly string[], tooLarge: boolean) => Head, sink: BlockSink<Head>) {
    this.#decoder = new HpackDecoder<Head>({
      tableMaxBytes: HEADER_TABLE_BYTES,
      listMaxBytes: HEADER_LIST_MAX_BYTES,
      interpret,
    });
    this.#sink = sink;
  }

  /** Id of the stream with an incomplete header block, or 0. Only CONTINUATION on that stream may arrive next. */
  get openStream(): number {
    return this.#open === null ? 0 : this.#open.stream;
  }

  headers(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    let padding = 0;
    if ((flags & Flag.PADDED) !== 0) padding = start < end ? bytes[start++]! : end;
    if ((flags & Flag.PRIORITY) !== 0) {
      if (end - start < PRIORITY_BYTES) {
        throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "HEADERS too short for its priority");
      }
      checkDependency(streamId, bytes, start);
      start += PRIORITY_BYTES;
    }
    if (start + padding > end) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "padding exceeds the frame");
    end -= padding;
    const endStream = (flags & Flag.END_STREAM) !== 0;
    if ((flags & Flag.END_HEADERS) !== 0) {
      this.#complete(streamId, endStream, bytes, start, end);
      return;
    }
    const part = bytes.subarray(start, end);
    this.#open = { stream: streamId, endStream, parts: [part], bytes: part.length };
  }

  continuation(flags: number, bytes: Buffer, start: number, end: number): void {
    const open = this.#open;
    if (open === null) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "CONTINUATION without HEADERS");
    open.parts.push(bytes.subarray(start, end));
    open.bytes += end - start;
    if (open.bytes > HEADER_BLOCK_MAX_BYTES || open.parts.length > CONTINUATIONS_MAX) {
      throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "header block too large");
    }
    if ((flags & Flag.END_HEADERS) === 0) return;
    this.#open = null;
    this.#complete(open.stream, open.endStream, Buffer.concat(open.parts), 0, open.bytes);
  }

  /** Decodes every block, even one that will be ignored, to keep the HPACK dynamic table in sync. */
  #complete(streamId: number, endStream: boolean, bytes: Buffer, start: number, end: number): void {
    let head: Head;
    try {
      head = this.#decoder.decode(bytes, start, end);
    } catch (error) {
      if (!(error instanceof HpackError)) throw error;
      throw new ConnectionError(ErrorCode.COMPRESSION_ERROR, error.message);
    }
    this.#sink.block(streamId, endStream, head);
  }
}

/** Validates a PRIORITY frame. Priorities themselves are ignored. */
export function checkPriority(streamId: number, bytes: Buffer, start: number, end: number): void {
  if (streamId === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "PRIORITY on stream 0");
  if (end - start !== PRIORITY_BYTES) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "PRIORITY must be 5 bytes");
  checkDependency(streamId, bytes, start);
}

/** Priorities are ignored, but a stream that depends on itself is still an error (RFC 7540, section 5.3.1). */
function checkDependency(streamId: number, bytes: Buffer, offset: number): void {
  if (uint31At(bytes, offset) === streamId) {
    throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "a stream depends on itself");
  }
}
