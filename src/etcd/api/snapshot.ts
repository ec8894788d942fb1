import { createHash } from "node:crypto";
import { AssertionError } from "../../base/assert.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { ServerStream } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { type SnapshotRequest, SnapshotResponse } from "../../proto/gen/etcdserverpb.ts";
import { isEtcdError } from "../errors.ts";
import { grpcErrorOf, type ServedCallers, type ServedFile, type ServedRequests } from "./backend-interfaces.ts";

type Stream = ServerStream<SnapshotRequest, SnapshotResponse>;

/** Of a message. A store without keys goes in one, as etcd's does. */
const CHUNK_BYTES = 64 * 1024;
/** Each reads the whole store, and keeps the disk from what it gives free meanwhile. */
const STREAMS_MAX = 4;
/** So long a client may take nothing: in beats, since time in which this process did not run is no evidence against it. */
const STILL_MAX_BEATS = 6;
const BEAT_MS = 10_000;

const TOO_MANY = new GrpcError(
  StatusCode.RESOURCE_EXHAUSTED,
  `etcdserver: ${STREAMS_MAX} snapshots are being read from this member: try again when one has ended`,
);
const STANDS_STILL = new GrpcError(
  StatusCode.ABORTED,
  `etcdserver: the snapshot was given up: the client took nothing of it for ${(STILL_MAX_BEATS * BEAT_MS) / 1000} s`,
);

/** Maintenance.Snapshot: a few streams at a time, and none that nobody reads. */
export class SnapshotStreams {
  readonly #requests: ServedRequests;
  readonly #callers: ServedCallers;
  readonly #clock: Clock;
  readonly #sending = new Set<Stream>();

  constructor(requests: ServedRequests, callers: ServedCallers, clock: Clock) {
    this.#requests = requests;
    this.#callers = callers;
    this.#clock = clock;
  }

  accept(stream: Stream): void {
    const room = new Room(stream, this.#clock);
    stream.receive({
      message: () => {
        if (this.#sending.size >= STREAMS_MAX) {
          stream.end(TOO_MANY);
          return;
        }
        this.#sending.add(stream);
        stream.guard(this.#send(stream, room).finally(() => this.#sending.delete(stream)));
      },
      ended() {},
      cancelled: () => room.made(),
      drained: () => room.made(),
    });
  }

  async #send(stream: Stream, room: Room): Promise<void> {
    try {
      const refusal = await this.#callers.authorize(stream, "root");
      const file = refusal ?? (await this.#requests.snapshot(() => !stream.cancelled));
      if (isEtcdError(file)) stream.end(grpcErrorOf(file));
      else await this.#sendIfPermitted(stream, file, room).finally(() => file.close());
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      // The store is being replaced, or its disk fails: this snapshot cannot be had, and the member has lost nothing by it.
      const message = error instanceof Error ? error.message : String(error);
      stream.end(error instanceof GrpcError ? error : new GrpcError(StatusCode.UNKNOWN, message));
    }
  }

  /** The file may hold a newer state than the one that the caller was first checked against. */
  async #sendIfPermitted(stream: Stream, file: ServedFile, room: Room): Promise<void> {
    const refusal = await this.#callers.authorize(stream, "root");
    if (refusal !== null) throw grpcErrorOf(refusal);
    await sendFile(stream, file, room);
  }
}

/** A file in chunks, each made when the client has room for it, and last the SHA-256 of all of them in a message of its own. */
async function sendFile(stream: Stream, file: ServedFile, room: Room): Promise<void> {
  const { version } = file;
  const sha256 = createHash("sha256");
  let remainingBytes = file.bytes;
  for await (const blob of chunksOf(file.read())) {
    if (stream.cancelled) return;
    sha256.update(blob);
    remainingBytes -= blob.length;
    const hasRoom = stream.send(SnapshotResponse.create({ remainingBytes, blob, version }));
    if (!hasRoom) await room.wait();
  }
  stream.send(SnapshotResponse.create({ blob: sha256.digest(), version }));
  stream.end();
}

async function* chunksOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  let filled = 0;
  for await (const piece of pieces) {
    for (let taken = 0; taken < piece.length; ) {
      const part = piece.subarray(taken, taken + CHUNK_BYTES - filled);
      chunk.set(part, filled);
      taken += part.length;
      filled += part.length;
      if (filled < CHUNK_BYTES) continue;
      yield chunk;
      chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
      filled = 0;
    }
  }
  if (filled > 0) yield chunk.subarray(0, filled);
}

/** What a stream's queue has for the next message. */
class Room {
  readonly #stream: Stream;
  readonly #clock: Clock;
  #waiting: { readonly resolve: () => void; readonly reject: (error: GrpcError) => void } | null = null;
  #timer: Timer | null = null;

  constructor(stream: Stream, clock: Clock) {
    this.#stream = stream;
    this.#clock = clock;
  }

  /** After `send` has returned false. Resolves when there is room, or nobody listens any more; rejects when the client stands still. */
  wait(): Promise<void> {
    if (this.#stream.cancelled) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#watch(this.#stream.queuedBytes, 0);
    });
  }

  made(): void {
    this.#timer?.cancel();
    this.#waiting?.resolve();
    this.#waiting = null;
  }

  #watch(queuedBytes: number, stillBeats: number): void {
    this.#timer = this.#clock.after(BEAT_MS, () => {
      const left = this.#stream.queuedBytes;
      const still = left < queuedBytes ? 0 : stillBeats + 1;
      if (still < STILL_MAX_BEATS) this.#watch(left, still);
      else this.#waiting?.reject(STANDS_STILL);
    });
  }
}
