/** Writes a history to a gzip file while the run is in progress. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { constants, createGzip, type Gzip, gzipSync } from "node:zlib";
import type { HistoryCursor } from "../history/cursor.ts";
import { Lines } from "../history/lines.ts";
import type { HistoryHeader, HistoryRecord } from "../model/history.ts";

/** Batch size for the compressor: about 400 operations, which take under half a millisecond to serialize. */
const BATCH_BYTES = 128 * 1024;
/**
 * The gzip level. Compression dominates the cost of writing: level 6 would take 50% longer for a file that is 20%
 * smaller.
 */
const COMPRESSION_LEVEL = 1;

/**
 * Streams `history.jsonl.gz`: the header line, then one line per record. A write error such as a full disk is reported
 * by `written` and `end`, and later records are discarded.
 */
export class HistoryWriter {
  readonly #gzip: Gzip = createGzip({ level: COMPRESSION_LEVEL, chunkSize: BATCH_BYTES });
  readonly #lines = new Lines();
  /** Resolves with null when the file is complete, or with the first write error. Never rejects. */
  readonly written: Promise<Error | null>;

  constructor(file: string, header: HistoryHeader) {
    const output = createWriteStream(file);
    // A gzip member of its own (RFC 1952, section 2.2), which is readable however early the process is killed.
    output.write(gzipSync(`${JSON.stringify(header)}\n`));
    this.written = pipeline(this.#gzip, output).then(
      () => null,
      (error: Error) => error,
    );
  }

  /**
   * Resolves when the compressor has accepted the records. Yields to the event loop between batches. Writes must not
   * overlap.
   */
  async write(records: Iterable<HistoryRecord>): Promise<void> {
    for (const record of records) {
      this.#lines.record(record);
      if (this.#lines.length >= BATCH_BYTES) await this.#compress();
    }
    await this.#compress();
  }

  /** Like `write(cursor.take())`, but faster. */
  async writeFrom(cursor: HistoryCursor): Promise<void> {
    while (this.#fillBatch(cursor)) await this.#compress();
    await this.#compress();
  }

  /** Flushes the compressor, so that the records written so far are readable even if this process is killed. */
  flush(): void {
    if (this.#gzip.writable) this.#gzip.flush(constants.Z_SYNC_FLUSH);
  }

  /** Finishes the file. Rejects with the write error, if any. */
  async end(): Promise<void> {
    if (this.#gzip.writable) this.#gzip.end();
    const error = await this.written;
    if (error !== null) throw error;
  }

  /** Returns whether the batch is full. */
  #fillBatch(cursor: HistoryCursor): boolean {
    while (this.#lines.length < BATCH_BYTES) if (!cursor.appendTo(this.#lines)) return false;
    return true;
  }

  async #compress(): Promise<void> {
    const batch = this.#lines.take();
    if (batch.length === 0 || !this.#gzip.writable) return;
    const taken = new Promise<void>((resolve) => this.#gzip.write(batch, () => resolve()));
    await Promise.race([taken, this.written]);
  }
}
