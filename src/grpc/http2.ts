/** The HTTP/2 connection state machine (RFC 9113), shared by the gRPC client and server. */
import type { Timer } from "../env/clock.ts";
import type { ByteStream } from "../env/streams.ts";
import { FloodGuard } from "./flood.ts";
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameParser,
  type FrameSink,
  FrameType,
  PREFACE,
  uint31At,
} from "./frames.ts";
import {
  type BlockSink,
  checkPriority,
  HEADER_LIST_MAX_BYTES,
  HEADER_TABLE_BYTES,
  HeaderBlocks,
} from "./header-blocks.ts";
import { HpackEncoder } from "./hpack.ts";
import type { Http2Options, Http2Owner } from "./http2-owner.ts";
import type { Http2Stream } from "./http2-stream.ts";
import { OpenStreams } from "./open-streams.ts";
import { Output, type OutputSource } from "./output.ts";
import { PingPolicy } from "./ping-policy.ts";
import { ReceiveWindows } from "./receive-windows.ts";
import { Sender } from "./sender.ts";
import { applySettings, defaultSettings, encodeSettings, type PeerSettings, Setting } from "./settings.ts";
import { turnsOf } from "./turns.ts";

/** Largest frame we accept, the protocol's default. Larger frames would span socket reads and need copying. */
const FRAME_MAX_BYTES = 16_384;
/** Timeout for the peer to acknowledge our SETTINGS (RFC 9113, section 6.5.3). For a client it includes dialling. */
const SETTINGS_ACK_TIMEOUT_MS = 20_000;
const CONTROL_BURST = 1_000;
const CONTROL_PER_SECOND = 200;

/**
 * One HTTP/2 connection, which owns its byte stream. It parses frames, handles SETTINGS, PING and GOAWAY, and delegates
 * the rest to `HeaderBlocks`, `OpenStreams`, `ReceiveWindows` and `Sender`. Protocol violations get RST_STREAM or
 * GOAWAY as the RFC requires.
 */
export class Http2Connection<S extends Http2Stream, Head> implements FrameSink, BlockSink<Head>, OutputSource {
  readonly encoder: HpackEncoder = new HpackEncoder(HEADER_TABLE_BYTES);
  readonly peer: PeerSettings = defaultSettings();
  readonly output: Output;
  readonly sender: Sender<S>;
  readonly streams: OpenStreams<S>;
  readonly #stream: ByteStream;
  readonly #owner: Http2Owner<S, Head>;
  readonly #options: Http2Options;
  readonly #blocks: HeaderBlocks<Head>;
  readonly #windows: ReceiveWindows;
  readonly #parser: FrameParser;
  readonly #control: FloodGuard;
  readonly #pings: PingPolicy | null;
  #settingsSeen = false;
  /** Timer for SETTINGS_TIMEOUT, cancelled by the peer's ACK. */
  #ackTimer: Timer | null = null;
  #closed = false;
  #readPaused = false;
  /** Received bytes held until `resumeReading`. Null unless reading is interrupted. */
  #unread: Buffer | null = null;
  /** When we last sent a PING ACK or an unsolicited PING. */
  #lastPingAtMs: number;

  constructor(stream: ByteStream, owner: Http2Owner<S, Head>, options: Http2Options) {
    this.#stream = stream;
    this.#owner = owner;
    this.#options = options;
    this.output = new Output(stream, this, turnsOf(options.clock));
    this.sender = new Sender<S>(this.output, this.peer, owner, options.streamQueueBytes);
    this.streams = new OpenStreams<S>(options, owner, this.output, this.sender, this.peer);
    this.#parser = new FrameParser(FRAME_MAX_BYTES, this);
    this.#blocks = new HeaderBlocks<Head>((fields, tooLarge) => owner.interpret(fields, tooLarge), this);
    this.#windows = new ReceiveWindows(this.output, options.streamWindowBytes);
    this.#control = new FloodGuard(options.clock, CONTROL_BURST, CONTROL_PER_SECOND);
    this.#lastPingAtMs = options.clock.monotonicMs();
    this.#pings =
      options.minPingIntervalMs === undefined ? null : new PingPolicy(options.clock, options.minPingIntervalMs);
  }

  /** True once the peer's first SETTINGS frame has arrived. */
  get hasPeerSettings(): boolean {
    return this.#settingsSeen;
  }

  /** Sends the connection preface (clients only), our SETTINGS and the initial connection WINDOW_UPDATE. */
  start(): void {
    const server = this.#options.role === "server";
    if (!server) this.output.raw(PREFACE);
    this.output.settings(
      encodeSettings([
        server ? [Setting.MAX_CONCURRENT_STREAMS, this.#options.maxConcurrentStreams] : [Setting.ENABLE_PUSH, 0],
        [Setting.INITIAL_WINDOW_SIZE, this.#options.streamWindowBytes],
        [Setting.MAX_HEADER_LIST_SIZE, HEADER_LIST_MAX_BYTES],
      ]),
    );
    this.#windows.open();
    this.#ackTimer = this.#options.clock.after(SETTINGS_ACK_TIMEOUT_MS, () => {
      this.fail(new ConnectionError(ErrorCode.SETTINGS_TIMEOUT, "timed out waiting for SETTINGS ACK"));
    });
  }

  /** Processes bytes from the peer. The caller has already removed the client preface. */
  data(chunk: Buffer): void {
    if (this.#closed) return;
    if (this.#unread !== null) {
      this.#unread = Buffer.concat([this.#unread, chunk]);
      this.#stream.pause();
      return;
    }
    this.output.cork();
    try {
      const taken = this.#parser.push(chunk);
      if (this.#parser.isInterrupted) {
        this.#unread = chunk.subarray(taken);
        this.#stream.pause();
      }
      this.#pingIfDue();
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error);
    } finally {
      this.output.uncork();
    }
    // A server stops reading requests while its output is congested. A client always reads, or both could deadlock.
    if (this.#options.role === "server" && !this.#readPaused && this.sender.congested) {
      this.#readPaused = true;
      this.#stream.pause();
    }
  }

  /** Stops reading after the current frame, until `resumeReading`. */
  interrupt(): void {
    this.#parser.isInterrupted = true;
  }

  resumeReading(): void {
    const unread = this.#unread;
    if (unread === null) return;
    this.#parser.isInterrupted = false;
    this.#unread = null;
    this.data(unread);
    if (this.#unread === null && !this.#readPaused) this.#stream.resume();
  }

  #pingIfDue(): void {
    const { pingWhileReceivingMs, clock } = this.#options;
    if (pingWhileReceivingMs === undefined || this.#closed) return;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#lastPingAtMs < pingWhileReceivingMs) return;
    this.#lastPingAtMs = nowMs;
    this.output.ping(false, Buffer.alloc(8));
  }

  drained(): void {
    if (this.#closed) return;
    this.output.cork();
    this.sender.pump();
    this.output.uncork();
    if (this.#readPaused && !this.sender.congested) {
      this.#readPaused = false;
      if (this.#unread === null) this.#stream.resume();
    }
  }

  writable(): void {
    this.sender.pump();
  }

  /** Called when the byte stream has closed. */
  disconnected(error: Error | null): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#ackTimer?.cancel();
    this.output.close();
    this.#owner.closed(error);
  }

  headers(stream: S, block: Uint8Array, endStream: boolean): void {
    this.output.headers(stream.id, block, endStream, this.peer.maxFrameBytes);
    if (endStream) this.streams.localEnd(stream);
  }

  /** Resumes sending WINDOW_UPDATE for a paused stream. */
  resumeCredit(stream: S): void {
    stream.creditPaused = false;
    this.#windows.credit(stream, 0);
  }

  /** Sends GOAWAY once: new streams are ignored, open streams continue. */
  goaway(code: number): void {
    if (!this.#closed && this.streams.ids.stop()) this.output.goaway(this.streams.ids.lastPeerStream, code);
  }

  /** Handles a connection error: sends GOAWAY with its code, then closes. */
  fail(error: ConnectionError): void {
    if (this.#closed) return;
    this.output.goaway(this.streams.ids.lastPeerStream, error.code, error.message);
    this.close(error);
  }

  /** Flushes the output and closes. `error` is passed to the owner's `closed`. */
  close(error: Error | null): void {
    if (this.#closed) return;
    this.output.flush();
    this.#closed = true;
    this.#ackTimer?.cancel();
    this.output.close();
    this.#stream.end(this.#options.lingerMs);
    this.#owner.closed(error);
  }

  frame(type: number, flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (this.#closed) return;
    const open = this.#blocks.openStream;
    if (open !== 0 && (type !== FrameType.CONTINUATION || open !== streamId)) {
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "a header block was interrupted");
    }
    if (!this.#settingsSeen && (type !== FrameType.SETTINGS || (flags & Flag.ACK) !== 0)) {
      throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "the first frame must be SETTINGS");
    }
    switch (type) {
      case FrameType.DATA:
        this.#onData(flags, streamId, bytes, start, end);
        return;
      case FrameType.HEADERS:
        if (streamId === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "HEADERS on stream 0");
        this.#blocks.headers(flags, streamId, bytes, start, end);
        return;
      case FrameType.PRIORITY:
        checkPriority(streamId, bytes, start, end);
        this.#countControl();
        return;
      case FrameType.RST_STREAM:
        this.#onReset(streamId, bytes, start, end);
        return;
      case FrameType.SETTINGS:
        this.#onSettings(flags, streamId, bytes, start, end);
        return;
      case FrameType.PUSH_PROMISE:
        throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "server push is not supported");
      case FrameType.PING:
        this.#onPing(flags, streamId, bytes, start, end);
        return;
      case FrameType.GOAWAY:
        this.#onGoaway(streamId, bytes, start, end);
        return;
      case FrameType.WINDOW_UPDATE:
        this.#onWindowUpdate(streamId, bytes, start, end);
        return;
      case FrameType.CONTINUATION:
        this.#blocks.continuation(flags, bytes, start, end);
        return;
      default: // unknown types are ignored (RFC 9113, section 4.1)
        this.#countControl();
        return;
    }
  }

  #onData(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "DATA on stream 0");
    const size = end - start;
    this.#windows.received(size);
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      this.streams.ids.checkClosed(streamId, "DATA on a closed stream");
      return;
    }
    if (stream.remoteClosed) {
      this.streams.streamError(stream, ErrorCode.STREAM_CLOSED);
      return;
    }
    if ((flags & Flag.PADDED) !== 0) {
      const padding = size > 0 ? bytes[start++]! : 0;
      if (start + padding > end) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "padding exceeds the frame");
      end -= padding;
    }
    stream.receiveWindow -= size;
    if (stream.receiveWindow < 0) {
      this.streams.streamError(stream, ErrorCode.FLOW_CONTROL_ERROR);
      return;
    }
    if ((flags & Flag.END_STREAM) !== 0) {
      stream.remoteClosed = true;
    } else {
      if (start === end) this.#countControl();
      this.#windows.credit(stream, size);
    }
    if (start !== end) this.#control.earn(1);
    this.#owner.data(stream, bytes, start, end);
    this.streams.detachIfDone(stream);
  }

  block(streamId: number, endStream: boolean, head: Head): void {
    let stream = this.streams.get(streamId);
    if (stream === undefined) {
      const opened = this.streams.openByPeer(streamId);
      if (opened === null) return;
      stream = opened;
    } else if (stream.remoteClosed) {
      this.streams.streamError(stream, ErrorCode.STREAM_CLOSED);
      return;
    }
    stream.remoteClosed = endStream;
    this.#owner.head(stream, head);
    this.streams.detachIfDone(stream);
  }

  #onReset(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "RST_STREAM on stream 0");
    if (end - start !== 4) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "RST_STREAM must be 4 bytes");
    this.streams.ids.checkNotIdle(streamId);
    this.streams.countReset("too many RST_STREAM");
    const stream = this.streams.get(streamId);
    if (stream === undefined) return;
    this.streams.detach(stream);
    this.#owner.reset(stream, bytes.readUInt32BE(start), true);
  }

  #onSettings(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "SETTINGS on a stream");
    this.#countControl();
    if ((flags & Flag.ACK) !== 0) {
      if (start !== end) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "SETTINGS ACK must be empty");
      this.#ackTimer?.cancel();
      return;
    }
    const windowBefore = this.peer.initialWindowBytes;
    applySettings(this.peer, bytes, start, end);
    this.encoder.setPeerLimit(this.peer.headerTableBytes);
    const growth = this.peer.initialWindowBytes - windowBefore;
    if (growth !== 0) this.sender.adjust(this.streams.values(), growth);
    this.output.settingsAck();
    this.#settingsSeen = true;
    this.#owner.settingsReceived();
    this.sender.pump();
  }

  #onPing(flags: number, streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "PING on a stream");
    if (end - start !== 8) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "PING must be 8 bytes");
    const payload = bytes.subarray(start, end);
    if ((flags & Flag.ACK) !== 0) {
      this.#owner.pong(payload);
      return;
    }
    const hasSent = this.#countControl();
    if (this.#pings?.allow(hasSent, this.streams.size > 0) === false) {
      // gRPC clients recognize this debug data and increase their keepalive interval.
      this.fail(new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too_many_pings"));
      return;
    }
    this.#lastPingAtMs = this.#options.clock.monotonicMs();
    this.output.ping(true, payload);
  }

  #onGoaway(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "GOAWAY on a stream");
    if (end - start < 8) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "GOAWAY must be at least 8 bytes");
    this.#countControl();
    this.#owner.goaway(uint31At(bytes, start), bytes.readUInt32BE(start + 4));
  }

  #onWindowUpdate(streamId: number, bytes: Buffer, start: number, end: number): void {
    if (end - start !== 4) throw new ConnectionError(ErrorCode.FRAME_SIZE_ERROR, "WINDOW_UPDATE must be 4 bytes");
    const increment = uint31At(bytes, start);
    if (streamId === 0) {
      if (increment === 0) throw new ConnectionError(ErrorCode.PROTOCOL_ERROR, "WINDOW_UPDATE with an increment of 0");
      this.sender.grow(increment);
      return;
    }
    this.streams.ids.checkNotIdle(streamId);
    const stream = this.streams.get(streamId);
    if (stream === undefined) return;
    if (increment === 0) {
      this.streams.streamError(stream, ErrorCode.PROTOCOL_ERROR);
      return;
    }
    if (!this.sender.growStream(stream, increment)) this.streams.streamError(stream, ErrorCode.FLOW_CONTROL_ERROR);
  }

  /**
   * Charges a control frame to the rate limit, and returns whether DATA was sent since the previous one. DATA frames
   * earn tokens, because grpc-go sends about one PING per DATA frame to estimate the bandwidth-delay product.
   */
  #countControl(): boolean {
    const frames = this.output.takeDataFrames();
    this.#control.earn(frames);
    if (!this.#control.allow()) throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, "too many control frames");
    return frames > 0;
  }
}
