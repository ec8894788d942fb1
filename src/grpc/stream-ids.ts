/** Allocates and validates HTTP/2 stream ids. */
import { ConnectionError, ErrorCode } from "./frames.ts";
import { WINDOW_MAX_BYTES } from "./settings.ts";

/** Number of recently reset streams whose late frames are still ignored. */
const RECENT_RESETS_MAX = 1_024;
/** Stream ids have 31 bits, like window sizes. */
const STREAM_ID_MAX = WINDOW_MAX_BYTES;

/**
 * Tracks which stream ids were used, to tell whether a frame on a stream that is not open is merely late or a protocol
 * error (RFC 9113, section 5.1). Only clients open streams, since push is disabled.
 */
export class StreamIds {
  readonly #role: "client" | "server";
  readonly #recentResets = new Set<number>();
  #lastPeerStream = 0;
  #next = 1;
  #goawaySent = false;

  constructor(role: "client" | "server") {
    this.#role = role;
  }

  /** The highest stream id from the peer that we have accepted or refused with a reset. */
  get lastPeerStream(): number {
    return this.#lastPeerStream;
  }

  /** Allocates the id for a new stream. Returns 0 when ids are exhausted. */
  next(): number {
    if (this.#next > STREAM_ID_MAX) return 0;
    const id = this.#next;
    this.#next += 2;
    return id;
  }

  /**
   * Handles HEADERS on an unknown stream. Returns true if it opens a new stream, false if it is to be ignored (a late
   * frame, or after GOAWAY). Throws `ConnectionError` for an invalid id.
   */
  opens(streamId: number): boolean {
    if (this.#role === "client" || streamId <= this.#lastPeerStream) {
      this.checkClosed(streamId, "HEADERS on a closed stream");
      return false;
    }
    if (streamId % 2 === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "client stream ids must be odd");
    if (this.#goawaySent) return false;
    this.#lastPeerStream = streamId;
    return true;
  }

  /**
   * Checks a frame on a stream that is not open. Throws `ConnectionError` unless it may have been in flight when we
   * reset the stream or sent GOAWAY.
   */
  checkClosed(streamId: number, message: string): void {
    this.checkNotIdle(streamId);
    // A client may cancel more calls than `#recentResets` holds, and late responses to them are harmless.
    if (this.#role === "client" || this.#recentResets.has(streamId)) return;
    if (this.#goawaySent && streamId > this.#lastPeerStream) return;
    throw new ConnectionError(ErrorCode.STREAM_CLOSED, message);
  }

  checkNotIdle(streamId: number): void {
    const ours = streamId % 2 === 1 && this.#role === "client";
    const idle = ours ? streamId >= this.#next : streamId > this.#lastPeerStream;
    // Streams that we ignored after GOAWAY are not idle from the peer's point of view.
    if (idle && !(this.#goawaySent && streamId % 2 === 1)) {
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "a frame on an idle stream");
    }
  }

  /** Records that we reset this stream, so that frames already in flight are not treated as errors. */
  rememberReset(streamId: number): void {
    this.#recentResets.add(streamId);
    if (this.#recentResets.size > RECENT_RESETS_MAX) {
      for (const oldest of this.#recentResets) {
        this.#recentResets.delete(oldest);
        break;
      }
    }
  }

  /** Starts ignoring the peer's new streams, for GOAWAY. Returns false if already stopped. */
  stop(): boolean {
    if (this.#goawaySent) return false;
    this.#goawaySent = true;
    return true;
  }
}
