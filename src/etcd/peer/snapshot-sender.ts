/**
 * Streams a snapshot to a peer over a dedicated connection dialled by the sender (docs/internals/decisions.md, D7), so
 * that Raft messages never queue behind it. Chunks are read as the peer consumes them. The transfer is aborted if the
 * peer neither reads nor sends for a few election timeouts, or reads nothing for much longer. Raft then requests
 * another snapshot.
 */
import { crc32c } from "../../base/crc32c.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { SnapshotSource } from "../../env/transport.ts";
import { type ClientStream, GrpcConnection } from "../../grpc/connection.ts";
import type { SnapshotPart } from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { type HelloSender, makeHello } from "./hello.ts";
import type { PeerLimits, PeerTiming } from "./sender.ts";

export interface SnapshotSenderOptions extends PeerTiming, HelloSender {
  readonly knobs?: Knobs;
  readonly limits?: PeerLimits;
  readonly peer: MemberId;
  readonly address: StreamAddress;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  readonly trace: Trace;
}

/**
 * Election timeouts of peer inactivity before the transfer is aborted. One is too few on a slow link with a full
 * flow-control window in flight.
 */
const SILENT_MAX_ELECTIONS = 3;
/** Timeout for a live peer that reads nothing. It is long because the peer's last step is to sync the whole file. */
const STALL_TIMEOUT_MS = 120_000;

/** Thrown to unwind the send loop when the stream has ended. */
class StreamEnded extends Error {
  override readonly name = "StreamOver";
}

export class SnapshotSender {
  readonly peer: MemberId;
  readonly #options: SnapshotSenderOptions;
  readonly #source: SnapshotSource;
  readonly #connection: GrpcConnection;
  readonly #stream: ClientStream<SnapshotPart>;
  #timer: Timer | null = null;
  #sentBytes = 0;
  #seenBytes = 0;
  /** Heartbeat intervals since any activity of the peer. `#stalledIntervals` counts those since it last read data. */
  #silentIntervals = 0;
  #stalledIntervals = 0;
  #taken = false;
  /** Why the stream ended, or null while it is open. */
  #endReason: string | null = null;
  #resume: (() => void) | null = null;

  constructor(options: SnapshotSenderOptions, source: SnapshotSource) {
    this.peer = options.peer;
    this.#options = options;
    this.#source = source;
    const { network, clock, address, limits } = options;
    this.#connection = new GrpcConnection(network.connect(address), {
      clock,
      streamQueueBytes: limits?.streamQueueBytes,
    });
    this.#stream = this.#connection.stream(
      Peer.Snapshot,
      {},
      {
        message: ({ taken }) => {
          this.#taken = taken;
        },
        drained: () => this.#wake(),
        closed: (error) => this.#end(error?.message ?? "the peer has answered"),
      },
    );
    this.#checkLiveness();
  }

  /** Sends the snapshot, and resolves with whether the peer accepted it. Call once; never rejects. */
  async run(): Promise<boolean> {
    const { trace, peer } = this.#options;
    try {
      await this.#send();
    } catch (error) {
      this.#end(error instanceof Error ? error.message : String(error));
    }
    this.#timer?.cancel();
    this.#connection.close();
    await this.#source.close().catch(() => {});
    if (!this.#taken)
      trace.warn("a snapshot's stream ended early", { "remote-peer-id": hex(peer), error: this.#endReason });
    return this.#taken;
  }

  close(): void {
    this.#end("cancelled");
  }

  async #send(): Promise<void> {
    const { peer } = this.#options;
    const { header, bytes } = this.#source;
    await this.#sendPart({ kind: "start", value: { hello: makeHello(this.#options, peer), header, bytes } });
    let checksum = 0;
    for (let at = 0; at < bytes;) {
      const chunk = await this.#source.read(
        at,
        Math.min((this.#options.knobs ?? KNOBS).snapshotChunkBytes, bytes - at),
      );
      if (chunk.length === 0) throw new StreamEnded("the snapshot file was truncated");
      at += chunk.length;
      checksum = crc32c(chunk, checksum);
      await this.#sendPart({ kind: "bytes", value: chunk });
    }
    await this.#sendPart({ kind: "end", value: { checksum } });
    this.#stream.end();
    while (this.#endReason === null) await this.#woken();
  }

  /** Sends one part, and resolves when the stream can take the next. */
  async #sendPart(part: NonNullable<SnapshotPart["part"]>): Promise<void> {
    if (this.#endReason !== null) throw new StreamEnded(this.#endReason);
    if (part.kind === "bytes") this.#sentBytes += part.value.length;
    if (!this.#stream.send({ part })) await this.#woken();
    if (this.#endReason !== null) throw new StreamEnded(this.#endReason);
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  #wake(): void {
    const resume = this.#resume;
    this.#resume = null;
    resume?.();
  }

  #end(reason: string): void {
    if (this.#endReason !== null) return;
    this.#endReason = reason;
    this.#timer?.cancel();
    this.#stream.cancel();
    this.#wake();
  }

  /**
   * Aborts an inactive or stalled transfer. Intervals are counted rather than timed, so that a local pause is not
   * blamed on the peer.
   */
  #checkLiveness(): void {
    const { clock, heartbeatMs, electionMs } = this.#options;
    this.#timer = clock.after(heartbeatMs, () => {
      const bytes = this.#sentBytes - this.#stream.queuedBytes;
      const isMoving = bytes > this.#seenBytes;
      this.#seenBytes = Math.max(this.#seenBytes, bytes);
      this.#silentIntervals = this.#connection.takeReceived() || isMoving ? 0 : this.#silentIntervals + 1;
      this.#stalledIntervals = isMoving ? 0 : this.#stalledIntervals + 1;
      if (this.#silentIntervals * heartbeatMs > SILENT_MAX_ELECTIONS * electionMs)
        this.#end("the peer is unresponsive");
      else if (this.#stalledIntervals * heartbeatMs > STALL_TIMEOUT_MS) this.#end("the stream has stalled");
      else this.#checkLiveness();
    });
    if (this.#connection.state === "ready") this.#connection.ping(() => {});
  }
}
