/** Maintenance.Snapshot: streams a backup of the store to a client. */
import { createHash } from "node:crypto";
import { AssertionError } from "../../base/assert.ts";
import { sum } from "../../base/sum.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { ServerStream } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { type SnapshotRequest, SnapshotResponse } from "../../proto/gen/etcdserverpb.ts";
import { fieldPrefix } from "../../proto/wire.ts";
import { isEtcdError } from "../errors.ts";
import { type Authorizer, grpcErrorOf, type RequestBackend, type SnapshotSource } from "./backend-interfaces.ts";

type Stream = ServerStream<SnapshotRequest, SnapshotResponse>;

/** Payload size of one response. An empty store fits in one, as in etcd. */
const CHUNK_BYTES = 64 * 1024;
/** The protobuf tag of SnapshotResponse's `blob`. */
const BLOB_TAG = 0x1a;
/** Maximum concurrent snapshots. Each reads the whole store and keeps freed pages from being reused meanwhile. */
const STREAMS_MAX = 4;
/**
 * A snapshot stream is aborted after this many stall checks in which its client read nothing. Checks are counted
 * instead of elapsed time, so that a pause of this process is not blamed on the client.
 */
const STALLED_CHECKS_MAX = 6;
const STALL_CHECK_MS = 10_000;

const TOO_MANY = new GrpcError(
  StatusCode.RESOURCE_EXHAUSTED,
  `etcdserver: too many concurrent snapshots (limit: ${STREAMS_MAX}); try again later`,
);
const STALLED = new GrpcError(
  StatusCode.ABORTED,
  `etcdserver: snapshot aborted: the client read nothing for ${(STALLED_CHECKS_MAX * STALL_CHECK_MS) / 1000} s`,
);

/** Serves snapshot streams, limiting their number and aborting those whose client has stalled. */
export class SnapshotStreams {
  readonly #requests: RequestBackend;
  readonly #callers: Authorizer;
  readonly #clock: Clock;
  readonly #sending = new Set<Stream>();

  constructor(requests: RequestBackend, callers: Authorizer, clock: Clock) {
    this.#requests = requests;
    this.#callers = callers;
    this.#clock = clock;
  }

  accept(stream: Stream): void {
    const backpressure = new Backpressure(stream, this.#clock);
    stream.receive({
      message: () => {
        if (this.#sending.size >= STREAMS_MAX) {
          stream.end(TOO_MANY);
          return;
        }
        this.#sending.add(stream);
        // A backup queues little, and cannot be resumed.
        stream.hasOwnStallTimeout = true;
        stream.guard(this.#send(stream, backpressure).finally(() => this.#sending.delete(stream)));
      },
      ended() {},
      cancelled: () => backpressure.release(),
      drained: () => backpressure.release(),
    });
  }

  async #send(stream: Stream, backpressure: Backpressure): Promise<void> {
    try {
      const denied = await this.#callers.authorize(stream, "root");
      const file = denied ?? (await this.#requests.snapshot(() => !stream.cancelled));
      if (isEtcdError(file)) stream.end(grpcErrorOf(file));
      else await this.#sendIfPermitted(stream, file, backpressure).finally(() => file.close());
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      // The store is being replaced or its disk is failing. That fails this snapshot but does not harm the member.
      const message = error instanceof Error ? error.message : String(error);
      stream.end(error instanceof GrpcError ? error : new GrpcError(StatusCode.UNKNOWN, message));
    }
  }

  /** Authorizes the caller again, because the file may hold a newer state than the first check saw. */
  async #sendIfPermitted(stream: Stream, file: SnapshotSource, backpressure: Backpressure): Promise<void> {
    const denied = await this.#callers.authorize(stream, "root");
    if (denied !== null) throw grpcErrorOf(denied);
    await sendFile(stream, file, backpressure);
  }
}

/** Sends the file in chunks with backpressure, followed by a final message that holds its SHA-256. */
async function sendFile(stream: Stream, file: SnapshotSource, backpressure: Backpressure): Promise<void> {
  const { version } = file;
  const sha256 = createHash("sha256");
  let remainingBytes = file.bytes;
  const last = SnapshotResponse.encode(SnapshotResponse.create({ version }));
  for await (const { parts, bytes } of chunksOf(file.read())) {
    if (stream.cancelled) return;
    for (const part of parts) sha256.update(part);
    remainingBytes -= bytes;
    const first = SnapshotResponse.encode(SnapshotResponse.create({ remainingBytes }));
    const pieces = [first, fieldPrefix(BLOB_TAG, bytes), ...parts, last];
    const length = sum(pieces.map((piece) => piece.length));
    if (!stream.sendEncoded({ pieces, length, done: null })) await backpressure.wait();
  }
  stream.send(SnapshotResponse.create({ blob: sha256.digest(), version }));
  stream.end();
}

/** One response's part of the file. */
interface Chunk {
  readonly parts: Uint8Array[];
  bytes: number;
}

/** Divides the pieces into chunks of `CHUNK_BYTES`, without copying them. */
async function* chunksOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Chunk> {
  let chunk: Chunk = { parts: [], bytes: 0 };
  for await (const piece of pieces) {
    for (let taken = 0; taken < piece.length;) {
      const part = piece.subarray(taken, taken + CHUNK_BYTES - chunk.bytes);
      chunk.parts.push(part);
      chunk.bytes += part.length;
      taken += part.length;
      if (chunk.bytes < CHUNK_BYTES) continue;
      yield chunk;
      chunk = { parts: [], bytes: 0 };
    }
  }
  if (chunk.bytes > 0) yield chunk;
}

/** Waits for a stream's send queue to drain, and detects a stalled client. */
class Backpressure {
  readonly #stream: Stream;
  readonly #clock: Clock;
  #waiting: { readonly resolve: () => void; readonly reject: (error: GrpcError) => void } | null = null;
  #timer: Timer | null = null;

  constructor(stream: Stream, clock: Clock) {
    this.#stream = stream;
    this.#clock = clock;
  }

  /**
   * Call after `send` returned false. Resolves when the queue has drained or the call is cancelled. Rejects if the
   * client stalls.
   */
  wait(): Promise<void> {
    if (this.#stream.cancelled) return Promise.resolve();
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#watch(this.#stream.queuedBytes, 0);
    });
  }

  release(): void {
    this.#timer?.cancel();
    this.#waiting?.resolve();
    this.#waiting = null;
  }

  #watch(queuedBytes: number, stalledChecks: number): void {
    this.#timer = this.#clock.after(STALL_CHECK_MS, () => {
      const left = this.#stream.queuedBytes;
      const stalled = left < queuedBytes ? 0 : stalledChecks + 1;
      if (stalled < STALLED_CHECKS_MAX) this.#watch(left, stalled);
      else this.#waiting?.reject(STALLED);
    });
  }
}
