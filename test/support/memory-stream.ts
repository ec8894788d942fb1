/** An in-memory `ByteStream` pair, for connections that need no socket. */
import type { ByteStream, StreamHandler } from "../../src/env/streams.ts";

const HIGH_WATER_MARK_BYTES = 64 * 1024;

/**
 * One end of the pair. Bytes arrive in a later event loop turn, in chunks whose size `chunkSize` chooses, and only
 * while the other end is reading: a paused reader fills the writer's queue.
 */
export class MemoryStream implements ByteStream {
  readonly remote: string;
  #peer: MemoryStream | null = null;
  #handler: StreamHandler | null = null;
  readonly #chunkSize: (length: number) => number;
  #queue: Uint8Array[] = [];
  queuedBytes = 0;
  /** Number of `write` calls, for tests of batching. */
  writes = 0;
  #paused = false;
  #ending = false;
  #closed = false;
  #needsDrain = false;
  #scheduled = false;

  constructor(remote: string, chunkSize: (length: number) => number) {
    this.remote = remote;
    this.#chunkSize = chunkSize;
  }

  static pair(chunkSize: (length: number) => number = (length) => length): [MemoryStream, MemoryStream] {
    const left = new MemoryStream("memory:1", chunkSize);
    const right = new MemoryStream("memory:2", chunkSize);
    left.#peer = right;
    right.#peer = left;
    return [left, right];
  }

  handle(handler: StreamHandler): void {
    this.#handler = handler;
    setImmediate(() => {
      if (!this.#closed) handler.connected?.();
      this.#wakePeer();
    });
  }

  write(bytes: Uint8Array): boolean {
    if (this.#closed || this.#ending) return true;
    this.writes++;
    this.#queue.push(bytes);
    this.queuedBytes += bytes.length;
    this.#schedule();
    this.#needsDrain ||= this.queuedBytes > HIGH_WATER_MARK_BYTES;
    return this.queuedBytes <= HIGH_WATER_MARK_BYTES;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#wakePeer();
  }

  end(): void {
    this.#ending = true;
    this.#schedule();
  }

  destroy(): void {
    this.#queue = [];
    this.queuedBytes = 0;
    this.#close(null);
  }

  /** Simulates a network failure: both ends close with `error`. */
  break(error: Error): void {
    this.#closePeer(error);
    this.#close(error);
  }

  #wakePeer(): void {
    if (this.#peer !== null) this.#peer.#schedule();
  }

  #closePeer(error: Error | null): void {
    if (this.#peer !== null) this.#peer.#close(error);
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#deliver();
    });
  }

  #deliver(): void {
    const peer = this.#peer as MemoryStream;
    if (this.#closed || peer.#handler === null || peer.#paused) return;
    const bytes = this.#queue.shift();
    if (bytes !== undefined) {
      const length = Math.max(1, Math.min(bytes.length, this.#chunkSize(bytes.length)));
      if (length < bytes.length) this.#queue.unshift(bytes.subarray(length));
      this.queuedBytes -= length;
      // Deliver a copy, as a socket would, because the receiver owns the bytes.
      if (!peer.#closed && !peer.#ending) peer.#handler.data(Uint8Array.from(bytes.subarray(0, length)));
    }
    if (this.#queue.length > 0) {
      this.#schedule();
    } else if (this.#ending) {
      this.#close(null);
    } else if (this.#needsDrain) {
      this.#needsDrain = false;
      this.#handler?.drained?.();
    }
  }

  #close(error: Error | null): void {
    if (this.#closed) return;
    this.#closed = true;
    setImmediate(() => {
      this.#handler?.closed(error);
      this.#closePeer(error);
    });
  }
}
