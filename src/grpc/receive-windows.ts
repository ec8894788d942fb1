/** Inbound HTTP/2 flow control (RFC 9113, section 5.2). `Sender` handles the outbound direction. */
import { ConnectionError, ErrorCode } from "./frames.ts";
import type { Http2Stream } from "./http2-stream.ts";
import type { Output } from "./output.ts";

export const STREAM_WINDOW_BYTES: number = 1024 * 1024;
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;

/**
 * Sends WINDOW_UPDATE in steps of a quarter window: always for the connection, and for a stream unless its reader has
 * paused it.
 */
export class ReceiveWindows {
  readonly #output: Output;
  readonly #streamStepBytes: number;
  #window = CONNECTION_WINDOW_BYTES;
  #uncredited = 0;

  constructor(output: Output, streamWindowBytes: number) {
    this.#output = output;
    this.#streamStepBytes = Math.ceil(streamWindowBytes / 4);
  }

  /** Enlarges the connection window from its initial 65,535 bytes, which SETTINGS cannot change. */
  open(): void {
    this.#output.windowUpdate(0, CONNECTION_WINDOW_BYTES - 65_535);
  }

  /** Charges `size` bytes of DATA to the connection window. Throws `ConnectionError` if the peer exceeded it. */
  received(size: number): void {
    this.#window -= size;
    if (this.#window < 0) {
      throw new ConnectionError(ErrorCode.FLOW_CONTROL_ERROR, "connection flow-control window exceeded");
    }
    this.#uncredited += size;
    if (this.#uncredited < CONNECTION_WINDOW_BYTES / 4) return;
    this.#output.windowUpdate(0, this.#uncredited);
    this.#window += this.#uncredited;
    this.#uncredited = 0;
  }

  /** Credits `size` bytes to the stream's window, and sends WINDOW_UPDATE once enough have accumulated. */
  credit(stream: Http2Stream, size: number): void {
    stream.uncredited += size;
    if (stream.creditPaused || stream.detached || stream.uncredited < this.#streamStepBytes) return;
    this.#output.windowUpdate(stream.id, stream.uncredited);
    stream.receiveWindow += stream.uncredited;
    stream.uncredited = 0;
  }
}
