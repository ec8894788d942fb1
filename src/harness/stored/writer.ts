/** Writes a history to a gzip file while the run is in progress. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { constants, createGzip, type Gzip, gzipSync } from "node:zlib";
import type { HistoryCursor } from "../history/cursor.ts";
import { Lines } from "../history/lines.ts";
import { ListEncoder } from "../history/list-differences.ts";
import type { HistoryHeader, HistoryRecord } from "../model/history.ts";

/** Batch size for the compressor: about 400 operations, which take under half a millisecond to serialize. */
const BATCH_BYTES = 128 * 1024;
/** The unchanged keys of a list take time but hardly any bytes, so a batch also ends after this many. */
const BATCH_LISTED_KEYS = 2000;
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
  readonly #lists = new ListEncoder();
  readonly #lines: Lines;
  /** Resolves with null when the file is complete, or with the first write error. Never rejects. */
  readonly written: Promise<Error | null>;

  constructor(file: string, header: HistoryHeader, mode?: number) {
    this.#lines = new Lines(header.version === 3 ? this.#lists : null);
    const output = createWriteStream(file, { mode });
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
    const iterator = records[Symbol.iterator]();
    await this.#writeAll(() => {
      const next = iterator.next();
      if (next.done !== true) this.#lines.record(next.value);
      return next.done !== true;
    });
  }

  /** Like `write(cursor.take())`, but faster. */
  async writeFrom(cursor: HistoryCursor): Promise<void> {
    await this.#writeAll(() => cursor.appendTo(this.#lines));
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

  /** `appendNext` appends a record to the lines, or returns false if there is none. */
  async #writeAll(appendNext: () => boolean): Promise<void> {
    while (this.#fillBatch(appendNext)) await this.#compress();
    await this.#compress();
  }

  /** Returns whether the batch is full. */
  #fillBatch(appendNext: () => boolean): boolean {
    const keysMax = this.#lists.keys + BATCH_LISTED_KEYS;
    while (this.#lines.length < BATCH_BYTES && this.#lists.keys < keysMax)
      if (!this.#lines.continueList() && !appendNext()) return false;
    return true;
  }

  async #compress(): Promise<void> {
    const batch = this.#lines.take();
    if (batch.length === 0 || !this.#gzip.writable) return;
    const taken = new Promise<void>((resolve) => this.#gzip.write(batch, () => resolve()));
    await Promise.race([taken, this.written]);
  }
}
