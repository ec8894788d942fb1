/**
 * Copies of the whole store, for followers. Each takes as much of the disk as the store: it is there only while
 * somebody reads it. One is made at a time; whoever asks meanwhile shares the next.
 */
import { assert } from "../../base/assert.ts";
import type { SnapshotSource } from "../../env/transport.ts";
import { encodeBase } from "../backend/base-codec.ts";
import type { LogBase } from "../model.ts";
import type { StoreCopy } from "../wal/snapshot-files.ts";

/** One reader's hold on a copy: the last that closes frees it. */
export interface CopyReader extends SnapshotSource {
  readonly base: LogBase;
  /** One more reader. */
  share(): CopyReader;
}

export class SnapshotCopies {
  readonly #make: () => Promise<StoreCopy>;
  /** The last that was asked for, made or not; null when it could not be. */
  #newest: Promise<SharedCopy | null> = Promise.resolve(null);
  /** What those share who ask now; null when nobody has. */
  #next: Promise<SharedCopy> | null = null;

  constructor(make: () => Promise<StoreCopy>) {
    this.#make = make;
  }

  /** The store as of a moment after the call. Rejects when it cannot be copied. */
  fresh(): Promise<CopyReader> {
    this.#next ??= this.#begin();
    // All who share it are its readers before the first of them can close it.
    return this.#next.then((copy) => copy.share());
  }

  /** The newest that somebody reads, when it suits; otherwise a newer one. */
  async reuseOrFresh(isSuitable: (base: LogBase) => boolean): Promise<CopyReader> {
    const newest = await this.#newest;
    return newest?.hasReaders && isSuitable(newest.base) ? newest.share() : this.fresh();
  }

  /** Resolves when none is being made. */
  async whenIdle(): Promise<void> {
    await this.#newest;
  }

  #begin(): Promise<SharedCopy> {
    const next = this.#newest.then(async () => {
      this.#next = null;
      return new SharedCopy(await this.#make());
    });
    this.#newest = next.catch(() => null);
    return next;
  }
}

class SharedCopy {
  readonly #copy: StoreCopy;
  #readers = 0;

  constructor(copy: StoreCopy) {
    this.#copy = copy;
  }

  get base(): LogBase {
    return this.#copy.base;
  }

  get hasReaders(): boolean {
    return this.#readers > 0;
  }

  share(): CopyReader {
    this.#readers++;
    const { base, bytes } = this.#copy;
    return {
      base,
      header: encodeBase(base),
      bytes,
      read: (offset, length) => this.#copy.read(offset, length),
      share: () => this.share(),
      close: async () => {
        assert(this.#readers > 0, "each reader closes once");
        this.#readers--;
        if (this.#readers === 0) await this.#copy.close();
      },
    };
  }
}
