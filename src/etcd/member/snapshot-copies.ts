/**
 * Reference-counted copies of the store, sent to followers as snapshots. Each takes as much disk space as the store, so
 * it exists only while it has readers. One copy is made at a time; requests that arrive meanwhile share the next.
 */
import { assert } from "../../base/assert.ts";
import type { SnapshotSource } from "../../env/transport.ts";
import { encodeBase } from "../backend/base-codec.ts";
import type { LogBase } from "../model.ts";
import type { StoreCopy } from "../wal/snapshot-files.ts";

/** One reader's reference to a copy. Closing the last reference deletes the copy. */
export interface CopyReader extends SnapshotSource {
  readonly base: LogBase;
  /** Returns another reference to the same copy. */
  share(): CopyReader;
}

export class SnapshotCopies {
  readonly #make: () => Promise<StoreCopy>;
  /** The most recently requested copy, finished or not. Resolves with null if it failed. */
  #newest: Promise<SharedCopy | null> = Promise.resolve(null);
  /** The copy that is queued but not started, which new requests share. Null if there is none. */
  #next: Promise<SharedCopy> | null = null;

  constructor(make: () => Promise<StoreCopy>) {
    this.#make = make;
  }

  /** Returns a copy made after this call. Rejects if the store cannot be copied. */
  fresh(): Promise<CopyReader> {
    this.#next ??= this.#begin();
    // Every request that shares the copy takes its reference before the first of them can close it.
    return this.#next.then((copy) => copy.share());
  }

  /** Returns the newest copy if it still has readers and is suitable, otherwise a fresh one. */
  async reuseOrFresh(isSuitable: (base: LogBase) => boolean): Promise<CopyReader> {
    const newest = await this.#newest;
    return newest?.hasReaders && isSuitable(newest.base) ? newest.share() : this.fresh();
  }

  /** Resolves when no copy is being made. */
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
