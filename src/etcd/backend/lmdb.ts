/**
 * The on-disk backend: one LMDB file with a single tree (lmdb/layout.ts). Reads are synchronous, from the memory map. A
 * commit is one transaction, written by LMDB's own thread and durable once LMDB reports `flushed`. Overlapping sync is
 * off: data pages are synced before the meta page that refers to them, so a restart always finds the last commit.
 *
 * All data is verified before it is returned. Opening checks the whole file against its manifest and keeps a checksum
 * per record in memory. Every read is checked against those, and every copy is checked as a whole. Once corruption is
 * detected, reads and commits fail.
 *
 * The file is opened once, by the one process that holds the data directory's lock.
 *
 * A member with a damaged store exits instead of raising the CORRUPT alarm, which would stop writes on the intact
 * members too. The backend reports damage before it throws, and commits nothing afterwards, so damage never becomes a
 * request's result.
 */
import { rename, rm, stat } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { assert } from "../../base/assert.ts";
import { compareBytes } from "../../base/bytes.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import type { LogBase, SliceLimits } from "../model.ts";
import {
  type Backend,
  BackendError,
  type BackendView,
  type Bucket,
  type BucketReader,
  type Change,
  type Changes,
  CLOSED_MESSAGE,
  type Committed,
  DamageError,
  type KeyValue,
  type Range,
  type ValueCopier,
  type ValueTarget,
  type VisitBatch,
} from "./backend.ts";
import { encodeBase } from "./base-codec.ts";
import { type Checksums, ChecksumUpdate, noChecksums } from "./lmdb/checksums.ts";
import { CommitReader } from "./lmdb/commit-reader.ts";
import {
  APPENDED,
  type Database,
  inLongTransaction,
  openDatabase,
  PAGE_BYTES,
  type Stats,
  statsOf,
  throwCommitFailure,
} from "./lmdb/database.ts";
import { FileMap } from "./lmdb/file-map.ts";
import { compactPathOf, directoryOf, isAbsentOrEmpty, lockPathOf, sync } from "./lmdb/files.ts";
import { KEY_BUCKET_NUMBER, NO_BYTES, type RecordKey, recordKeyOf } from "./lmdb/layout.ts";
import { changePageSize, openToWrite, putHead, type WriteOptions } from "./lmdb/migrate.ts";
import { type VerifiedFile, verifyFile, verifyTotals } from "./lmdb/verify.ts";
import { differenceOf } from "./manifest.ts";

export interface LmdbOptions extends WriteOptions {
  readonly knobs?: Knobs;
  /**
   * Reports corruption in the open store. Called once, before the error is thrown, so that no caller can swallow it.
   */
  readonly damaged?: (error: DamageError) => void;
  /** Reports a migration: a release without checksums wrote the file last, so they were computed and committed now. */
  readonly migrated?: () => void;
  /** Reports a migration: the file had pages of `bytesBefore`, and was rewritten. */
  readonly pageSizeChanged?: (bytesBefore: number) => void;
  /** The page size of the open file. Only tests set it, to write the files that earlier releases did. */
  readonly pageBytes?: number;
  /**
   * Receives each record of the `key` bucket, in order, while the file is verified. Its bytes are valid only during the
   * call, and are known to be intact only once opening has succeeded.
   */
  readonly visitKeys?: Visit;
}

type Visit = Parameters<BucketReader["scan"]>[2];

/**
 * Minimum value size for LMDB's append mode. Below it, the saved space is not worth the promise that `lmdb` creates per
 * append.
 */
const APPENDED_FROM_BYTES = 512;

/**
 * Opens the database at `path`, creating it if it is missing or empty; the directory must exist. Rejects with
 * `DamageError` for a corrupt file, which it leaves untouched, and with `BackendError` if it is otherwise unusable.
 */
export async function openLmdbBackend(path: string, { visitKeys, ...options }: LmdbOptions = {}): Promise<Backend> {
  const isNew = await isAbsentOrEmpty(path);
  // A killed process may have left unsynced writes. Sync them, because from here on they count as durable.
  if (!isNew) await sync(path);
  const { pageBytes = PAGE_BYTES } = options;
  const found: VerifiedFile = isNew
    ? { base: null, checksums: noChecksums(), pageBytes, manifest: "current" }
    : await verifyFile(path, visitKeys);
  // Remove stale lock files and any unfinished defragmentation copy.
  for (const left of [lockPathOf(path), compactPathOf(path), lockPathOf(compactPathOf(path))])
    await rm(left, { force: true });
  const file = found.pageBytes === pageBytes ? found : await changePageSize(path, found, pageBytes);
  if (file !== found) options.pageSizeChanged?.(found.pageBytes);
  const database = await openToWrite(path, file, options);
  if (found.manifest === "outdated") options.migrated?.();
  return new LmdbBackend(database, path, file, options);
}

/**
 * Reads a database file that is not open elsewhere, such as a snapshot. Bytes after the last page are ignored. Rejects
 * like `openLmdbBackend`.
 */
export async function readLmdbFile<Found>(
  path: string,
  read: (reader: BucketReader) => Promise<Found>,
): Promise<Found> {
  if ((await stat(path)).size === 0) throw new BackendError(`${path}: empty`);
  const file = await verifyFile(path);
  const backend = new LmdbBackend(openDatabase(path, { readOnly: true }), path, file, {});
  try {
    return await read(backend);
  } finally {
    await backend.close();
    await rm(lockPathOf(path), { force: true });
  }
}

/**
 * Verifies a file without opening it in LMDB. Resolves with the log position of its last commit, or null if it has
 * none. Rejects like `openLmdbBackend`.
 */
export async function verifyLmdbFile(path: string): Promise<LogBase | null> {
  return (await verifyTotals(path)).base;
}

class LmdbBackend implements Backend {
  readonly #path: string;
  readonly #options: LmdbOptions;
  readonly #knobs: Knobs;
  /** The reader, log position and stats of the last visible commit. */
  #reader: CommitReader;
  #base: LogBase | null;
  #stats: Stats;
  #durable: Promise<void> = Promise.resolve();
  /** The highest key seen in the `key` bucket. Greater keys can be appended. */
  #last: Uint8Array;
  /** Open views, each with the file that it reads. */
  readonly #views = new Map<BackendView, FileMap>();
  /** `#isClosed` is set when `close` is called, `#isReleased` once it has ended the read transaction. */
  #isClosed = false;
  #isReleased = false;
  #damage: DamageError | null = null;
  /** Resolves when the databases that `defragment` replaced are closed. */
  #closed: Promise<unknown> = Promise.resolve();
  /** Tail of the queue that runs copies and defragmentations one at a time. */
  #copied: Promise<unknown> = Promise.resolve();

  constructor(database: Database, path: string, { base, checksums }: VerifiedFile, options: LmdbOptions) {
    this.#path = path;
    this.#options = options;
    this.#knobs = options.knobs ?? KNOBS;
    this.#stats = statsOf(database);
    this.#reader = new CommitReader(new FileMap(database, path), this.#stats, checksums, this.#damaged);
    this.#base = base;
    this.#last = lastKeyIn(database);
  }

  get base(): LogBase | null {
    return this.#base;
  }

  get sizeBytes(): number {
    return this.#stats.sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#stats.sizeInUseBytes;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#usable().get(bucket, key);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#usable().peek(bucket, key);
  }

  copyValues(bucket: Bucket, target: ValueTarget, read: (copier: ValueCopier) => void): void {
    this.#usable().copyValues(bucket, target, read);
  }

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    return this.#usable().range(bucket, range);
  }

  scan(bucket: Bucket, range: Range, visit: Visit): Uint8Array | null {
    return this.#usable().scan(bucket, range, visit);
  }

  scanBatches(bucket: Bucket, range: Range, visit: VisitBatch): Uint8Array | null {
    return this.#usable().scanBatches(bucket, range, visit);
  }

  #usable(): CommitReader {
    if (this.#damage !== null) throw this.#damage;
    if (this.#isReleased) throw new BackendError(CLOSED_MESSAGE);
    return this.#reader;
  }

  readonly #damaged = (what: string): DamageError => {
    if (this.#damage !== null) return this.#damage;
    this.#damage = new DamageError(this.#path, what);
    this.#options.damaged?.(this.#damage);
    return this.#damage;
  };

  /** Switches reads to the last commit of `file`. */
  #switchReader(file: FileMap, checksums: Checksums): void {
    const before = this.#reader;
    this.#stats = statsOf(file.database);
    this.#reader = new CommitReader(file, this.#stats, checksums, this.#damaged, before);
    before.release();
  }

  view(): BackendView {
    if (this.#isClosed) throw new BackendError(CLOSED_MESSAGE);
    const base = this.#base;
    assert(base !== null, "a view requires a commit");
    const reader = this.#usable().share();
    const open = (): CommitReader => {
      if (!this.#views.has(view)) throw new BackendError(CLOSED_MESSAGE);
      return reader;
    };
    const view: BackendView = {
      base,
      range: (bucket, range) => open().range(bucket, range),
      scan: (bucket, range, visit) => open().scan(bucket, range, visit),
      scanBatches: (bucket, range, visit) => open().scanBatches(bucket, range, visit),
      close: () => {
        if (!this.#views.delete(view)) return;
        reader.release();
        this.#closeUnused(reader.file);
      },
    };
    this.#views.set(view, reader.file);
    return view;
  }

  /** Closes a database that `defragment` replaced, unless a view still reads it. */
  #closeUnused(file: FileMap): void {
    const isRead = file === this.#reader.file || [...this.#views.values()].includes(file);
    if (!isRead) this.#closed = Promise.all([this.#closed, file.close()]);
  }

  commit(changes: Changes, base: LogBase): Committed {
    // `#usable` throws once corruption was detected, because the changes may then come from a partially applied entry.
    const { file, checksums: checksumsBefore } = this.#usable();
    const { database } = file;
    const update = new ChecksumUpdate(checksumsBefore);
    const { written, flushed } =
      changes.length > this.#knobs.commitChanges
        ? { written: this.#writeInSlices(database, changes, update, encodeBase(base)), flushed: null }
        : this.#writeBatch(database, changes, update, encodeBase(base));
    const visible = written.then((checksums) => {
      this.#base = base;
      this.#switchReader(file, checksums);
    }, throwCommitFailure);
    const before = this.#durable;
    this.#durable = visible.then(async () => {
      await (flushed ?? database.flushed);
      await before;
    });
    // Callers that await the promise see the failure; an unawaited one must not crash the process.
    this.#durable.catch(() => {});
    return { visible, durable: this.#durable };
  }

  /** Hands all changes to LMDB's thread at once. */
  #writeBatch(
    database: Database,
    changes: Changes,
    update: ChecksumUpdate,
    base: Uint8Array,
  ): { readonly written: Promise<Checksums>; readonly flushed: Promise<unknown> } {
    for (const change of changes) update.add(change);
    const checksums = update.finish(base);
    const batch = database.batch(() => {
      for (const change of changes) this.#write(database, change);
      putHead(database, base, checksums, this.#stats);
    });
    const { flushed } = batch as typeof batch & { readonly flushed: Promise<unknown> };
    return { written: batch.then(() => checksums), flushed };
  }

  /** Builds one transaction over many turns, while reads continue at the last commit. LMDB's thread writes it out. */
  async #writeInSlices(
    database: Database,
    changes: Changes,
    update: ChecksumUpdate,
    base: Uint8Array,
  ): Promise<Checksums> {
    await eachInSlices(changes, this.#knobs.slice, (change) => {
      // Fail on an overlong key now: inside the transaction, that would commit the changes before it.
      recordKeyOf(change.bucket, change.key);
      update.add(change);
    });
    const checksums = update.finish(base);
    await inLongTransaction(database, async () => {
      await eachInSlices(changes, this.#knobs.slice, (change) => this.#write(database, change));
      putHead(database, base, checksums, this.#stats);
    });
    return checksums;
  }

  #write(database: Database, { bucket, key, value }: Change): void {
    const name = recordKeyOf(bucket, key);
    const isLast = bucket === "key" && compareBytes(key, this.#last) > 0;
    if (isLast) this.#last = key;
    if (value === null) void database.remove(name);
    else if (isLast && value.length >= APPENDED_FROM_BYTES)
      database.put(name, value, APPENDED).then(this.#appended, () => {});
    else void database.put(name, value);
  }

  /** LMDB skips an append whose key is not the last. A failed commit is reported by its batch. */
  readonly #appended = (isWritten: boolean): void => {
    if (!isWritten) this.#damaged("bucket key ends with a record that was never written");
  };

  copyTo(name: string): Promise<LogBase> {
    return this.#oneAtATime(async () => {
      const path = directoryOf(this.#path) + name.slice(name.lastIndexOf("/") + 1);
      const minimum = this.#base;
      assert(minimum !== null, "a copy requires a commit");
      await this.#usable().file.database.backup(path, false);
      // Commits continue during the copy, so read the log position from the copy itself.
      const { base } = await this.#verifyCopy(path);
      if (base === null || base.index < minimum.index) throw this.#damaged("a copy of it lacks the last commits");
      return base;
    });
  }

  /** Verifies a fresh copy. Corruption in the copy means that the store itself is corrupt. */
  async #verifyCopy(path: string): ReturnType<typeof verifyTotals> {
    const copy = await verifyTotals(path).catch((error: unknown) => {
      throw error instanceof BackendError
        ? this.#damaged(`a copy of it failed verification (${error.message})`)
        : error;
    });
    if (copy.manifest === "outdated") throw this.#damaged("checksum mismatch in a copy of it");
    return copy;
  }

  /**
   * Writes a compacted copy, verifies, opens and syncs it, and renames it over the database. Reads then switch to the
   * copy and the old file is closed. A crash leaves one file or the other, both at the last commit.
   */
  defragment(): Promise<void> {
    return this.#oneAtATime(async () => {
      const path = compactPathOf(this.#path);
      const { file: before, checksums } = this.#usable();
      let opened: Database | null = null;
      let compact: FileMap | null = null;
      try {
        // The database in use may come from an earlier defragmentation, in which case its lock file has this name.
        await rm(lockPathOf(path), { force: true });
        await before.database.backup(path, true);
        const { totals, ...copy } = await this.#verifyCopy(path);
        const difference = differenceOf(totals, checksums);
        if (difference !== null) throw this.#damaged(difference);
        opened = await openToWrite(path, { ...copy, checksums, manifest: "matching" }, this.#options);
        compact = new FileMap(opened, path);
        await sync(path);
        this.#options.mutationPoints?.beforeRename?.();
        await rename(path, this.#path);
      } catch (error) {
        await (compact ?? opened)?.close();
        for (const left of [path, lockPathOf(path)]) await rm(left, { force: true });
        throw error instanceof BackendError && error !== this.#damage ? new Error(error.message) : error;
      }
      this.#switchReader(compact, checksums);
      await sync(directoryOf(this.#path) || ".").catch((error: unknown) => {
        throw new BackendError(`${this.#path}: ${error instanceof Error ? error.message : String(error)}`);
      });
      this.#closeUnused(before);
      await this.#closed;
    });
  }

  #oneAtATime<Result>(make: () => Promise<Result>): Promise<Result> {
    // `close` waits only for earlier copies. Nothing has failed, and a `BackendError` would stop the member.
    if (this.#isClosed) return Promise.reject(new Error(CLOSED_MESSAGE));
    const made = this.#copied.then(make);
    this.#copied = made.catch(() => {});
    return made;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#copied;
    await this.#durable;
    for (const view of this.#views.keys()) view.close();
    await this.#closed;
    if (!this.#isReleased) this.#reader.release();
    this.#isReleased = true;
    await this.#reader.file.close();
  }
}

async function eachInSlices(changes: Changes, slice: SliceLimits, visit: (change: Change) => void): Promise<void> {
  let [keys, bytes] = [0, 0];
  for (const change of changes) {
    if (keys >= slice.keys || bytes >= slice.bytes) {
      await nextTurn();
      [keys, bytes] = [0, 0];
    }
    visit(change);
    keys++;
    bytes += change.value?.length ?? 0;
  }
}

/** Returns the last key of the `key` bucket, or an empty key if the bucket is empty. */
function lastKeyIn(database: Database): Uint8Array {
  const [start, end] = [KEY_BUCKET_NUMBER + 1, KEY_BUCKET_NUMBER].map((number): RecordKey => [number, NO_BYTES]) as [
    RecordKey,
    RecordKey,
  ];
  const [name] = database.getKeys({ start, end, reverse: true, limit: 1 });
  return name?.[1] ?? NO_BYTES;
}
