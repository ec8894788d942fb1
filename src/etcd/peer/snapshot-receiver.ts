/**
 * Receives snapshot streams, one at a time. A new stream aborts the previous one, whose sender has given up or lost
 * leadership. Flow control bounds the buffered data, since the stream is paused while the sink is busy. A snapshot is
 * finished only if its length and checksum match what the sender announced.
 */
import { crc32c } from "../../base/crc32c.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import type { SnapshotSink } from "../../env/transport.ts";
import type { ServerStream } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import type { SnapshotAnswer, SnapshotPart, SnapshotStart } from "../../proto/gen/peerpb.ts";

export type SnapshotStream = ServerStream<SnapshotPart, SnapshotAnswer>;

export interface SnapshotReceiverOptions {
  readonly clock: Clock;
  readonly trace: Trace;
  /** Returns why the sender is rejected, or null to accept it. */
  readonly whyRejected: (start: SnapshotStart) => string | null;
  /** Opens a sink for the snapshot. Resolves with null if the member does not want it. */
  readonly open: (from: MemberId, header: Uint8Array, bytes: number) => Promise<SnapshotSink | null>;
  /** Called at the end of each transfer, with whether the snapshot was accepted. */
  readonly ended: (from: MemberId, taken: boolean) => void;
}

/** A transfer is aborted after this long without data from the sender. */
const IDLE_TIMEOUT_MS = 60_000;

/** Aborts a transfer. The message is sent to the peer as the reason. */
class SnapshotRejected extends Error {
  override readonly name = "SnapshotRefused";
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #current: Incoming | null = null;
  /** Resolves when no sink is open. */
  #idle: Promise<void> = Promise.resolve();

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  accept(stream: SnapshotStream): void {
    const incoming = new Incoming(stream, this.#options);
    stream.receive({
      message: ({ part }) => incoming.take(part),
      ended: () => incoming.break("the stream ended before the snapshot did"),
      cancelled: () => incoming.break("the stream broke"),
    });
    void incoming.started.then((start) => {
      if (start === null) return;
      this.#current?.break("superseded by another snapshot");
      this.#current = incoming;
      this.#idle = this.#idle.then(() => incoming.run(start));
    });
  }

  /** Aborts the current transfer, and resolves once its partial data is discarded. */
  async close(): Promise<void> {
    this.#current?.break("this member is stopping");
    await this.#idle;
  }
}

class Incoming {
  readonly #start = Promise.withResolvers<SnapshotStart | null>();
  /** Resolves with the stream's first part, or with null if it was rejected or broke before that. */
  readonly started: Promise<SnapshotStart | null> = this.#start.promise;
  readonly #stream: SnapshotStream;
  readonly #options: SnapshotReceiverOptions;
  #begun = false;
  #chunks: Uint8Array[] = [];
  #checksum: number | null = null;
  #broken: string | null = null;
  #wake: (() => void) | null = null;
  #timer: Timer | null = null;

  constructor(stream: SnapshotStream, options: SnapshotReceiverOptions) {
    this.#stream = stream;
    this.#options = options;
    this.#startIdleTimer();
  }

  take(part: SnapshotPart["part"]): void {
    if (this.#broken !== null || this.#checksum !== null) return;
    this.#timer?.cancel();
    if (part === null) this.break("unknown kind of snapshot part");
    else if (this.#begun !== (part.kind !== "start")) this.break("the snapshot's parts are out of order");
    else if (part.kind === "start") this.#begin(part.value);
    else if (part.kind === "end") this.#checksum = part.value.checksum;
    else {
      this.#chunks.push(part.value);
      this.#stream.pause();
    }
    this.#notify();
  }

  #begin(start: SnapshotStart): void {
    const reason = this.#options.whyRejected(start);
    if (reason === null) {
      this.#begun = true;
      this.#start.resolve(start);
    } else {
      this.break(reason);
    }
  }

  break(reason: string): void {
    // A fully received snapshot is finished even if the sender has disconnected.
    if (this.#broken !== null || this.#checksum !== null) return;
    this.#broken = reason;
    this.#timer?.cancel();
    this.#start.resolve(null);
    if (!this.#begun) this.#reject(reason);
    this.#notify();
  }

  /** Receives the snapshot into a sink and reports the result. Never rejects. */
  async run(start: SnapshotStart): Promise<void> {
    const from = start.hello?.from as MemberId;
    this.#options.ended(from, await this.#receive(from, start));
  }

  /** Returns whether the snapshot was accepted. */
  async #receive(from: MemberId, start: SnapshotStart): Promise<boolean> {
    const fields = { "remote-snapshot-sender-id": hex(from), bytes: start.bytes };
    const { trace } = this.#options;
    let sink: SnapshotSink | null = null;
    try {
      if (this.#broken !== null) throw new SnapshotRejected(this.#broken);
      sink = await this.#options.open(from, start.header.slice(), start.bytes);
      if (sink === null) throw new SnapshotRejected("the snapshot is not wanted");
      await this.#fill(sink, start.bytes);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      trace.warn("failed to receive database snapshot", { ...fields, error: reason });
      await sink?.discard().catch(() => {});
      this.#reject(reason);
      return false;
    }
    return this.#finish(sink, fields);
  }

  async #fill(sink: SnapshotSink, announcedBytes: number): Promise<void> {
    let bytes = 0;
    let checksum = 0;
    for (;;) {
      const chunk = await this.#next();
      if (chunk === null) break;
      bytes += chunk.length;
      if (bytes > announcedBytes) throw new SnapshotRejected("the snapshot is longer than announced");
      checksum = crc32c(chunk, checksum);
      await sink.write(chunk);
    }
    if (bytes !== announcedBytes) throw new SnapshotRejected("the snapshot is shorter than announced");
    if (checksum !== this.#checksum) throw new SnapshotRejected("the snapshot's checksum is wrong");
  }

  async #finish(sink: SnapshotSink, fields: Record<string, unknown>): Promise<boolean> {
    try {
      const taken = await sink.finish();
      this.#options.trace.info("received database snapshot", { ...fields, taken });
      this.#stream.send({ taken });
      this.#stream.end();
      return taken;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#options.trace.warn("failed to receive database snapshot", { ...fields, error: reason });
      this.#reject(reason);
      return false;
    }
  }

  /** Returns the next chunk, or null after the last. */
  async #next(): Promise<Uint8Array | null> {
    for (;;) {
      if (this.#broken !== null) throw new SnapshotRejected(this.#broken);
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) return chunk;
      if (this.#checksum !== null) return null;
      this.#stream.resume();
      this.#startIdleTimer();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #startIdleTimer(): void {
    this.#timer = this.#options.clock.after(IDLE_TIMEOUT_MS, () => this.break("timed out waiting for snapshot data"));
  }

  #notify(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }

  #reject(reason: string): void {
    this.#stream.end(new GrpcError(StatusCode.FAILED_PRECONDITION, reason));
  }
}
