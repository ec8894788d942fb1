/**
 * The in-memory backend, used by the simulator and as the reference model for the LMDB backend. It persists to an
 * append-only file of commits, one flush at a time; commits made during a flush go into the next one. When the file is
 * mostly garbage, it is rewritten atomically (write, sync, rename).
 */
import { assert } from "../../base/assert.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import type { LogBase } from "../model.ts";
import {
  type Backend,
  BackendError,
  type BackendView,
  type Bucket,
  type Change,
  type Changes,
  CLOSED_MESSAGE,
  type Committed,
  KEY_MAX_BYTES,
  type KeyValue,
  type Range,
} from "./backend.ts";
import type { MemoryBuckets } from "./buckets.ts";
import { decodeImage, emptyState, encodeCommit, encodeState, type State } from "./memory-image.ts";

interface Files {
  readonly name: string;
  readonly unfinished: string;
  readonly directory: string;
}

/** The open file and its length. Null means that the next flush writes a new file. */
type Opened = { readonly file: DiskFile; bytes: number } | null;

interface Flush {
  readonly done: Promise<void>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The file is rewritten once it exceeds WASTE_FACTOR times the live data plus WASTE_BYTES. */
const WASTE_FACTOR = 2;
const WASTE_BYTES = 4096;

/**
 * Opens the file `name`, or starts empty if it is missing; its directory must exist. Rejects with `BackendError` if the
 * file is corrupt.
 */
export async function openMemoryBackend(disk: Disk, name: string): Promise<Backend> {
  const directory = name.slice(0, Math.max(0, name.lastIndexOf("/"))) || ".";
  const names = (await disk.list(directory)).map((each) => (directory === "." ? each : `${directory}/${each}`));
  const unfinished = `${name}.tmp`;
  if (names.includes(unfinished)) await disk.remove(unfinished);
  const files = { name, unfinished, directory };
  // A killed process may have left an unsynced rename. Sync it, because what is found here counts as durable.
  await disk.syncDirectory(directory);
  if (!names.includes(name)) return new MemoryBackend(disk, files, emptyState(), null);
  const file = await disk.open(name, { create: false });
  // A killed process may also have left an unsynced commit.
  await file.sync();
  const image = await disk.read(name);
  const { state, isTorn } = decodeImage(image, name);
  if (!isTorn) return new MemoryBackend(disk, files, state, { file, bytes: image.length });
  await file.close();
  return new MemoryBackend(disk, files, state, null);
}

class MemoryBackend implements Backend {
  readonly #disk: Disk;
  readonly #files: Files;
  readonly #state: State;
  #opened: Opened;
  /** Committed changes that no flush has picked up yet. */
  #unflushed: Change[] = [];
  /** The flush in progress, and the one queued after it. */
  #flushing: Flush | null = null;
  #next: Flush | null = null;
  #isClosed = false;
  /** Why a flush has failed. Its changes are not in the file, so no later commit may be. */
  #failure: { readonly error: unknown } | null = null;

  constructor(disk: Disk, files: Files, state: State, opened: Opened) {
    this.#disk = disk;
    this.#files = files;
    this.#state = state;
    this.#opened = opened;
  }

  get base(): LogBase | null {
    return this.#state.base;
  }

  get sizeBytes(): number {
    return this.#state.buckets.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#state.buckets.sizeInUseBytes;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#state.buckets.get(bucket, key);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.get(bucket, key);
  }

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    return this.#state.buckets.range(bucket, range);
  }

  scan(bucket: Bucket, range: Range, visit: (key: Uint8Array, value: Uint8Array) => void): Uint8Array | null {
    return this.#state.buckets.scan(bucket, range, visit);
  }

  commit(changes: Changes, base: LogBase): Committed {
    for (const { bucket, key, value } of changes) {
      assert(key.length <= KEY_MAX_BYTES, "a key is at most KEY_MAX_BYTES long", { bytes: key.length });
      if (value === null) this.#state.buckets.delete(bucket, key);
      else this.#state.buckets.put(bucket, key, value);
    }
    for (const change of changes) this.#unflushed.push(change);
    this.#state.base = base;
    this.#next ??= makeFlush();
    const durable = this.#next.done;
    if (this.#flushing === null) void this.#flush();
    return { visible: Promise.resolve(), durable };
  }

  view(): BackendView {
    const { base, buckets } = this.#state;
    assert(base !== null, "a view requires a commit");
    const copy = buckets.copy();
    let isOpen = true;
    const opened = (): MemoryBuckets => {
      if (isOpen && !this.#isClosed) return copy;
      throw new BackendError(CLOSED_MESSAGE);
    };
    return {
      base,
      range: (bucket, range) => opened().range(bucket, range),
      scan: (bucket, range, visit) => opened().scan(bucket, range, visit),
      close() {
        isOpen = false;
      },
    };
  }

  async copyTo(name: string): Promise<LogBase> {
    const { base } = this.#state;
    assert(base !== null, "a copy requires a commit");
    await (await this.#write(name, encodeState(this.#state))).close();
    return base;
  }

  /** No-op: this backend has no free pages. */
  async defragment(): Promise<void> {}

  async close(): Promise<void> {
    this.#isClosed = true;
    while (this.#next !== null || this.#flushing !== null) await (this.#next ?? this.#flushing)?.done;
    await this.#opened?.file.close();
  }

  async #flush(): Promise<void> {
    while (this.#next !== null) {
      const flush = this.#next;
      this.#flushing = flush;
      this.#next = null;
      try {
        if (this.#failure !== null) throw this.#failure.error;
        await this.#flushOnce();
        flush.resolve();
      } catch (error) {
        this.#failure = { error };
        flush.reject(error);
      }
      this.#flushing = null;
    }
  }

  async #flushOnce(): Promise<void> {
    const { base, buckets } = this.#state;
    assert(base !== null, "a flush requires a commit");
    const changes = this.#unflushed;
    this.#unflushed = [];
    const opened = this.#opened;
    if (opened === null || opened.bytes > WASTE_FACTOR * buckets.sizeBytes + WASTE_BYTES) {
      await this.#replace(encodeState(this.#state));
      return;
    }
    const commit = encodeCommit(changes, base);
    await opened.file.write(commit, opened.bytes);
    await opened.file.sync();
    opened.bytes += commit.length;
  }

  async #replace(image: Uint8Array): Promise<void> {
    const { name, unfinished, directory } = this.#files;
    const file = await this.#write(unfinished, image);
    await this.#disk.rename(unfinished, name);
    await this.#disk.syncDirectory(directory);
    await this.#opened?.file.close();
    this.#opened = { file, bytes: image.length };
  }

  /** Creates a file with `bytes` and syncs it. */
  async #write(name: string, bytes: Uint8Array): Promise<DiskFile> {
    const file = await this.#disk.open(name, { create: true });
    try {
      await file.write(bytes, 0);
      await file.sync();
    } catch (error) {
      await file.close();
      throw error;
    }
    return file;
  }
}

function makeFlush(): Flush {
  const { promise: done, resolve, reject } = Promise.withResolvers<void>();
  // Callers that await the promise see the failure; an unawaited one must not crash the process.
  done.catch(() => {});
  return { done, resolve, reject };
}
