/** Streams a long run's history to disk, one file for each epoch, and frees what it has written. */
import { HistoryCursor } from "../../history/cursor.ts";
import type { Recorder } from "../../history/recorder.ts";
import type { EpochSpan } from "../../model/epochs.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { createEpoch } from "../../stored/epochs/files.ts";
import { unredactedMode } from "../../stored/run-files.ts";
import { HistoryWriter } from "../../stored/writer.ts";

interface EpochLogOptions {
  readonly folder: string;
  readonly header: HistoryHeader;
  readonly recorder: Recorder;
  readonly everyNs: number;
  /** Called before the records of an epoch are freed. */
  readonly beforeRelease: () => void;
  /** Called when the file of an epoch other than the last is complete. */
  readonly onEpoch: (span: EpochSpan) => void;
}

/**
 * An epoch has the requests that started in it, so its file stays open until the last of them has ended. The load goes
 * on meanwhile. The creator must call `flush` regularly, and `end` once.
 */
export class EpochLog {
  readonly #options: EpochLogOptions;
  readonly #cursor: HistoryCursor;
  #epoch = 1;
  #isEnding = false;
  #writer: HistoryWriter;
  #writing: Promise<void> | null = null;

  /** Throws system errors. */
  constructor(options: EpochLogOptions) {
    this.#options = options;
    this.#cursor = new HistoryCursor(options.recorder, options.header);
    this.#writer = this.#newWriter();
  }

  /** Ends the current epoch at `nowNs` if it is large enough or, with `isTimed`, long enough. */
  endEpochIfDue(nowNs: number, isTimed = true): void {
    const { recorder, everyNs } = this.#options;
    const isLong = isTimed && Math.floor(nowNs / everyNs) > Math.floor(recorder.epochStartNs / everyNs);
    if (this.#isEnding || (!isLong && !recorder.usage.fillsEpoch)) return;
    this.#isEnding = true;
    this.#cursor.endEpochAt(nowNs);
    recorder.usage.reset();
  }

  /** Writes the completed records, unless a write is in progress. After a write error, it always rejects. */
  flush(): Promise<void> {
    this.#writing ??= this.#write().then(() => {
      this.#writing = null;
    });
    return this.#writing;
  }

  /** Completes the last epoch, after all requests have ended. Rejects with any write error. */
  async end(nowNs: number): Promise<EpochSpan> {
    await this.#writing;
    await this.#write();
    await this.#writer.end();
    return { epoch: this.#epoch, fromNs: this.#options.recorder.epochStartNs, untilNs: nowNs, isLast: true };
  }

  async #write(): Promise<void> {
    await this.#writer.writeFrom(this.#cursor);
    if (this.#cursor.isAtEpochEnd) {
      await this.#nextEpoch();
      await this.#writer.writeFrom(this.#cursor);
    }
    this.#writer.flush();
  }

  async #nextEpoch(): Promise<void> {
    const { recorder, beforeRelease, onEpoch } = this.#options;
    const end = this.#cursor.nextEpoch();
    const span = { epoch: this.#epoch++, fromNs: recorder.epochStartNs, untilNs: end.untilNs, isLast: false };
    beforeRelease();
    recorder.release(end);
    await this.#writer.end();
    this.#writer = this.#newWriter();
    this.#isEnding = false;
    onEpoch(span);
  }

  #newWriter(): HistoryWriter {
    const { folder, header } = this.#options;
    return new HistoryWriter(createEpoch(folder, this.#epoch), header, unredactedMode(folder));
  }
}
