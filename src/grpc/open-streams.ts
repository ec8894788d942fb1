/** The table of open streams of one HTTP/2 connection. */
import { FloodGuard } from "./flood.ts";
import { ConnectionError, ErrorCode } from "./frames.ts";
import type { Http2Options, Http2Owner } from "./http2-owner.ts";
import type { Http2Stream } from "./http2-stream.ts";
import type { Output } from "./output.ts";
import type { Sender } from "./sender.ts";
import type { PeerSettings } from "./settings.ts";
import { StreamIds } from "./stream-ids.ts";
import { StreamTable } from "./stream-table.ts";

const RESET_BURST = 20_000;
const RESETS_PER_SECOND = 2_000;

/** Manages the stream lifecycle: opening, half-closing, resetting and detaching. */
export class OpenStreams<S extends Http2Stream> {
  readonly ids: StreamIds;
  readonly #streams = new StreamTable<S>();
  readonly #options: Http2Options;
  readonly #owner: Http2Owner<S, unknown>;
  readonly #output: Output;
  readonly #sender: Sender<S>;
  readonly #peer: PeerSettings;
  readonly #resets: FloodGuard;

  constructor(
    options: Http2Options,
    owner: Http2Owner<S, unknown>,
    output: Output,
    sender: Sender<S>,
    peer: PeerSettings,
  ) {
    this.ids = new StreamIds(options.role);
    this.#options = options;
    this.#owner = owner;
    this.#output = output;
    this.#sender = sender;
    this.#peer = peer;
    this.#resets = new FloodGuard(options.clock, RESET_BURST, RESETS_PER_SECOND);
  }

  get size(): number {
    return this.#streams.size;
  }

  get(streamId: number): S | undefined {
    return this.#streams.get(streamId);
  }

  values(): Iterable<S> {
    return this.#streams.values();
  }

  /** Drops all streams without sending frames or notifying the owner. For use after the connection has closed. */
  clear(): void {
    this.#streams.clear();
  }

  /** Registers a locally opened stream. The caller must send HEADERS immediately. */
  attach(stream: S): void {
    stream.sendWindow = this.#peer.initialWindowBytes;
    stream.receiveWindow = this.#options.streamWindowBytes;
    this.#streams.add(stream);
  }

  /** Handles HEADERS on a stream that is not open. Returns the new stream, or null if it is ignored or refused. */
  openByPeer(streamId: number): S | null {
    if (!this.ids.opens(streamId)) return null;
    const stream =
      this.#streams.size < this.#options.maxConcurrentStreams
        ? this.#owner.open(streamId, this.#peer.initialWindowBytes, this.#options.streamWindowBytes)
        : null;
    if (stream === null) {
      this.countReset("too many refused streams");
      this.ids.rememberReset(streamId);
      this.#output.reset(streamId, ErrorCode.REFUSED_STREAM);
      return null;
    }
    this.#streams.add(stream);
    return stream;
  }

  /** Records that END_STREAM has been sent on this stream. */
  localEnd(stream: S): void {
    stream.localClosed = true;
    if (stream.remoteClosed) {
      this.detach(stream);
    } else if (this.#options.role === "server" && !stream.lingers) {
      // The response is complete, so tell the client to stop sending the request (RFC 9113, section 8.1).
      this.reset(stream, ErrorCode.NO_ERROR);
    }
  }

  detachIfDone(stream: S): void {
    if (stream.remoteClosed && stream.localClosed && !stream.detached) this.detach(stream);
  }

  /** Sends RST_STREAM and detaches the stream, without calling the owner's `reset`. */
  reset(stream: S, code: number): void {
    if (stream.detached) return;
    this.detach(stream);
    this.ids.rememberReset(stream.id);
    this.#output.reset(stream.id, code);
  }

  /** Handles a stream error caused by the peer: resets the stream and notifies the owner. */
  streamError(stream: S, code: number): void {
    this.countReset("too many stream errors");
    this.reset(stream, code);
    this.#owner.reset(stream, code, false);
  }

  /** Charges a reset that the peer sent or caused to the rate limit, against rapid-reset attacks. */
  countReset(message: string): void {
    if (!this.#resets.allow()) throw new ConnectionError(ErrorCode.ENHANCE_YOUR_CALM, message);
  }

  detach(stream: S): void {
    stream.detached = true;
    this.#streams.delete(stream.id);
    this.#sender.forget(stream);
    this.#owner.released(stream);
  }
}
