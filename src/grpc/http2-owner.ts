/** The options of an `Http2Connection` and the callbacks through which it drives the gRPC client or server. */
import type { Clock } from "../env/clock.ts";
import type { Http2Stream } from "./http2-stream.ts";
import type { SenderOwner } from "./sender.ts";

export interface Http2Options {
  readonly clock: Clock;
  readonly role: "client" | "server";
  /** Maximum number of concurrent streams opened by the peer. 0 for a client, since server push is disabled. */
  readonly maxConcurrentStreams: number;
  /** Queued bytes per stream above which `send` returns false. */
  readonly streamQueueBytes: number;
  /** The bytes that the peer may send on a stream before it needs more credit. */
  readonly streamWindowBytes: number;
  /** Minimum interval between the peer's PINGs. Default: only the general control-frame rate limit applies. */
  readonly minPingIntervalMs?: number | undefined;
  /**
   * While bytes keep arriving, send a PING whenever no PING or PING ACK was sent for this long. Default: send only
   * ACKs.
   */
  readonly pingWhileReceivingMs?: number | undefined;
  /** Passed to `ByteStream.end` when the connection closes. */
  readonly lingerMs?: number | undefined;
}

/** The layer above HTTP/2: the calls of a gRPC server or client. `Head` is its interpretation of a header block. */
export interface Http2Owner<S extends Http2Stream, Head> extends SenderOwner<S> {
  interpret(fields: readonly string[], tooLarge: boolean): Head;
  /** Called when the peer opens a stream (servers only). Returning null refuses the stream. */
  open(id: number, sendWindow: number, receiveWindow: number): S | null;
  /** Receives a complete header block. `stream.remoteClosed` is true if it ended the stream. */
  head(stream: S, head: Head): void;
  /** Receives body bytes [start, end), without padding. Called with an empty range when only END_STREAM arrives. */
  data(stream: S, bytes: Buffer, start: number, end: number): void;
  /** The stream was reset and is already detached. `byPeer` is false if we reset it for a protocol violation. */
  reset(stream: S, code: number, byPeer: boolean): void;
  /** Called after each SETTINGS frame from the peer has been applied. */
  settingsReceived(): void;
  /** Called on GOAWAY: the peer will not process streams above `lastStreamId`. */
  goaway(lastStreamId: number, code: number): void;
  pong(payload: Buffer): void;
  /** Called when a stream has been detached. Runs in the middle of frame processing, so real work must be deferred. */
  released(stream: S): void;
  /** The final callback, when the connection has closed. All streams are still attached. */
  closed(error: Error | null): void;
}
