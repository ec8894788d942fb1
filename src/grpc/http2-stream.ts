/** Per-stream HTTP/2 state. */
import type { Queue } from "../base/queue.ts";
import { Expiring } from "./deadlines.ts";

/**
 * One HTTP/2 stream: its id, state, flow-control windows and send queue. Client and server calls extend this class, so
 * that each call allocates a single object.
 */
export abstract class Http2Stream extends Expiring {
  /** The stream id, or 0 until the stream is opened. */
  id: number;
  /** Send window in bytes. Can be negative after the peer lowers SETTINGS_INITIAL_WINDOW_SIZE. */
  sendWindow: number;
  /** Receive window in bytes. */
  receiveWindow: number;
  /** Bytes received but not yet returned to the peer by WINDOW_UPDATE. */
  uncredited = 0;
  /** While true, no WINDOW_UPDATE is sent, so the peer stops once its window is exhausted. */
  creditPaused = false;
  /** The peer has sent END_STREAM. */
  remoteClosed = false;
  /** We have sent END_STREAM. */
  localClosed = false;
  /** If true, the rest of the request is read and discarded after the response, instead of resetting the stream. */
  lingers = false;
  /** The stream was removed from its connection and neither sends nor receives. */
  detached = false;
  /** True if sent items are length-prefixed gRPC messages, false for plain body bytes. */
  framed = true;
  /** Buffers waiting to be sent, including message prefixes. Null when empty. */
  queue: Queue<Uint8Array> | null = null;
  /** Bytes of the first queued buffer that were already sent. */
  sentBytes = 0;
  queuedBytes = 0;
  /** Grows whenever queued data of this stream is sent. */
  lastSend = 0;
  /** Called for each queued buffer once it has been copied to the output, so that it can be reused. */
  pieceDone: ((piece: Uint8Array) => void) | null = null;
  /** How the stream ends after its queue: not yet, with END_STREAM on the last DATA frame, or with trailers. */
  ending: "open" | "data" | "trailers" = "open";
  /** `send` returned false, and `drained` has not been called yet. */
  blocked = false;

  constructor(id: number, sendWindow: number, receiveWindow: number) {
    super();
    this.id = id;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }

  /** Called when a buffer enters the queue. A server's calls count it against their memory budget. */
  hold(_buffer: Uint8Array): void {}

  /** Called when a queued buffer has been sent. */
  release(_buffer: Uint8Array): void {}
}
