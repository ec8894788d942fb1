/** A byte stream that tests drive synchronously, and helpers to build HTTP/2 frames for it. */
import type { ByteStream, StreamHandler } from "../../src/env/streams.ts";
import { SILENT, type Trace } from "../../src/env/trace.ts";
import { writeFrameHeader } from "../../src/grpc/frames.ts";
import { HpackEncoder } from "../../src/grpc/hpack.ts";

export class DirectStream implements ByteStream {
  readonly remote = "client:1";
  isPaused = false;
  isEnded = false;
  isDestroyed = false;
  /** While true, the peer is not reading, so written bytes stay queued. */
  isStalled = false;
  queuedBytes = 0;
  #handler: StreamHandler | null = null;
  #written: Uint8Array[] = [];

  handle(handler: StreamHandler): void {
    this.#handler = handler;
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isEnded) this.#written.push(bytes);
    if (this.isStalled) this.queuedBytes += bytes.length;
    return !this.isStalled;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }

  end(): void {
    this.isEnded = true;
  }

  destroy(): void {
    this.isEnded = true;
    this.isDestroyed = true;
  }

  /** Delivers bytes synchronously, even while paused, as a socket does with data it has already read. */
  receive(bytes: Uint8Array | string): void {
    if (bytes.length > 0) this.#handler?.data(typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes);
  }

  /** Simulates the peer resuming reading. */
  drain(): void {
    this.isStalled = false;
    this.queuedBytes = 0;
    this.#handler?.drained?.();
  }

  close(): void {
    this.#handler?.closed(null);
    this.#handler = null;
  }

  written(): Buffer {
    const all = Buffer.concat(this.#written);
    this.#written = [all];
    return all;
  }
}

export function frameOf(type: number, flags: number, streamId: number, payload: Uint8Array = Buffer.alloc(0)): Buffer {
  const header = Buffer.alloc(9);
  writeFrameHeader(header, 0, payload.length, type, flags, streamId);
  return Buffer.concat([header, payload]);
}

/** Encodes a header block without modifying the HPACK table. `fields` alternates names and values. */
export function blockOf(fields: readonly string[]): Buffer {
  const encoder = new HpackEncoder(4_096);
  for (let i = 0; i < fields.length; i += 2) encoder.field(fields[i] as string, fields[i + 1] as string, "plain");
  return encoder.finish();
}

/** Returns a logger that collects its error lines as "message: error". */
export function errorTrace(): { trace: Trace; errors: string[] } {
  const errors: string[] = [];
  return { trace: { ...SILENT, error: (text, fields) => void errors.push(`${text}: ${fields?.["error"]}`) }, errors };
}

export function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
