/** Streams a run's history to disk while the run is in progress. */
import { join } from "node:path";
import { HistoryCursor } from "../../history/cursor.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { RUN_FILES, unredactedMode } from "../../stored/run-files.ts";
import { HistoryWriter } from "../../stored/writer.ts";

/**
 * Interval between writes of completed records. A killed run loses at most this much, plus the operations in flight.
 */
const FLUSH_INTERVAL_MS = 1000;

/**
 * Streams the history to its file. The creator must call `end`. A write error is passed to `onError` immediately, and
 * also makes `end` reject.
 */
export class HistoryLog {
  readonly #cursor: HistoryCursor;
  readonly #writer: HistoryWriter;
  readonly #timer: NodeJS.Timeout;
  #writing: Promise<void> | null = null;

  constructor(folder: string, header: HistoryHeader, recorder: Recorder, onError: (error: Error) => void) {
    this.#cursor = new HistoryCursor(recorder, header);
    this.#writer = new HistoryWriter(join(folder, RUN_FILES.history), header, unredactedMode(folder));
    void this.#writer.written.then((error) => {
      if (error !== null) onError(error);
    });
    this.#timer = setInterval(() => this.flush().catch(() => undefined), FLUSH_INTERVAL_MS);
  }

  /**
   * Writes the remaining records and closes the file. Call it after all operations have ended. Rejects with any write
   * error, including an earlier one.
   */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    await this.#writing;
    await this.#writer.writeFrom(this.#cursor);
    await this.#writer.end();
  }

  /** Writes the completed records now, unless a write is in progress. Resolves when the write has ended. */
  flush(): Promise<void> {
    // A rejected promise stays in `#writing`, so that `end` reports the error.
    this.#writing ??= this.#writer.writeFrom(this.#cursor).then(() => {
      this.#writer.flush();
      this.#writing = null;
    });
    return this.#writing;
  }
}
