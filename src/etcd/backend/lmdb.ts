/**
 * The backend on disk: one LMDB file with one tree in it (lmdb/layout.ts). Reads are synchronous, from the memory map. A commit is one
 * transaction, written by LMDB's own thread, and durable when LMDB says `flushed`. Its syncs do not overlap commits: pages are synced
 * before the meta page that makes them the database, so that any start finds the last commit.
 *
 * Nothing unverified leaves it. Opening verifies the whole file against its manifest and keeps a checksum per record in memory; every
 * read is verified against those, and every copy as a whole. After damage was found it neither reads nor commits.
 *
 * The file is opened by one process (the data directory's lock) and within it once.
 */
import { open as openFile, rename, rm, stat } from "node:fs/promises";
import { assert } from "../../base/assert.ts";
import type { LogBase } from "../model.ts";
import {
  type Backend,
  BackendError,
  type BackendView,
  type Bucket,
  type BucketReader,
  type Change,
  type Committed,
  DamageError,
  type KeyValue,
  type Range,
  VIEW_IS_OVER,
} from "./backend.ts";
import { encodeBase } from "./base-codec.ts";
import { type Checksums, checksumsAfter, noChecksums } from "./lmdb/checksums.ts";
import { CommitReader } from "./lmdb/commit-reader.ts";
import { type Database, openDatabase, type Stats, statsOf, throwCommitFailure } from "./lmdb/database.ts";
import { BASE_NAME, LAST_NUMBER, MANIFEST_NAME, type Name, NO_BYTES, nameOf } from "./lmdb/layout.ts";
import { type VerifiedFile, verifyFile, verifyTotals } from "./lmdb/verify.ts";
import { differenceOf, encodeManifest, type Totals } from "./manifest.ts";
import { type BackendDecisions, SOUND } from "./mutation-points.ts";

export interface LmdbOptions {
  readonly decisions?: BackendDecisions | undefined;
  /** Damage was found in the open store. Called once, before the error is thrown, so that no caller can swallow it. */
  readonly damaged?: (error: DamageError) => void;
  /** A release without checksums wrote the file last: they were computed from its records as they are, and committed. */
  readonly migrated?: () => void;
}

type Visit = Parameters<BucketReader["scan"]>[2];

/**
 * LMDB leaves a full page behind as it is only when told that the key comes behind all others. Otherwise it takes the last entry along
 * to the next page: of values of 1 kB a third of each page would be free, of larger ones half of it.
 */
const APPENDED = { append: true } as const;
/** For less it is not worth a promise, which the package makes of each such put. */
const APPENDED_FROM_BYTES = 512;

/**
 * Opens `path`, making it when it is absent or empty; its directory exists. Rejects with `DamageError` when it is damaged, and then
 * leaves it as it is; with `BackendError` when it cannot be used otherwise.
 */
export async function openLmdbBackend(path: string, options: LmdbOptions = {}): Promise<Backend> {
  const isNew = await isAbsentOrEmpty(path);
  // What a killed process wrote and did not sync counts as durable from here on.
  if (!isNew) await sync(path);
  const file: VerifiedFile = isNew
    ? { base: null, checksums: noChecksums(), manifest: "current" }
    : await verifyFile(path);
  // What a killed process or a replaced file left of readers, locks and half a copy concerns nobody.
  for (const left of [lockOf(path), compactOf(path), lockOf(compactOf(path))]) await rm(left, { force: true });
  const database = await openToWrite(path, file, options);
  if (file.manifest === "outdated") options.migrated?.();
  return new LmdbBackend(database, path, file, options);
}

/** Reads a file that nobody has open, such as a snapshot's; more may lie behind its last page. Rejects as `openLmdbBackend`. */
export async function readLmdbFile<Found>(
  path: string,
  read: (reader: BucketReader) => Promise<Found>,
): Promise<Found> {
  if ((await stat(path)).size === 0) throw new BackendError(`${path}: empty`);
  const file = await verifyFile(path);
  const backend = new LmdbBackend(openDatabase(path, true), path, file, {});
  try {
    return await read(backend);
  } finally {
    await backend.close();
    await rm(lockOf(path), { force: true });
  }
}

/** Verifies a file without opening it, and returns the commit that it holds: null for none. Rejects as `openLmdbBackend`. */
export async function verifyLmdbFile(path: string): Promise<LogBase | null> {
  return (await verifyTotals(path)).base;
}

async function isAbsentOrEmpty(path: string): Promise<boolean> {
  try {
    return (await stat(path)).size === 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return true;
    throw error;
  }
}

/**
 * Opens a verified file, and if necessary makes one commit that changes no record but the manifest. That is the whole migration from
 * format 1, so a crash leaves one format or the other.
 *
 * The same commit lets the file take commits of any size. LMDB keeps the numbers of free pages in a tree of their own: each commit adds
 * the list of those that it freed. In a copy without free pages this tree is empty, and a first list of more than some 250 numbers,
 * which needs pages of its own, ends the process (LMDB 3.5.6): mdb_freelist_save has made the tree's root, with nothing in it yet;
 * mdb_page_alloc looks there for older lists whose pages it could take, and reads an entry that does not exist. A small commit leaves a
 * short list in the tree, which is never empty again. Earlier versions put such copies in the database's place as they were.
 */
async function openToWrite(
  path: string,
  { base, checksums, manifest }: VerifiedFile,
  { decisions = SOUND }: LmdbOptions,
): Promise<Database> {
  const database = openDatabase(path, false);
  const stats = statsOf(database);
  const isDue = decisions.needsFreeList(stats.freeLists) || (stats.freeLists > 0 && manifest !== "current");
  if (base === null || !isDue) return database;
  try {
    await database.batch(() => putHead(database, encodeBase(base), checksums, stats)).catch(throwCommitFailure);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

/** Within a batch: the records that every commit writes. `before`: as of the commit before. */
function putHead(database: Database, base: Uint8Array, { baseChecksum, tallies }: Totals, before: Stats): void {
  void database.put(BASE_NAME, base);
  void database.put(MANIFEST_NAME, encodeManifest({ transaction: before.transaction + 1, baseChecksum, tallies }));
}

class LmdbBackend implements Backend {
  readonly #path: string;
  readonly #options: LmdbOptions;
  /** These three are of the last visible commit. */
  #reader: CommitReader;
  #base: LogBase | null;
  #stats: Stats;
  #durable: Promise<void> = Promise.resolve();
  /** Of the bucket of changes: no key behind it was ever there. */
  #last: Uint8Array;
  /** Each with the database that it reads. */
  readonly #views = new Map<BackendView, Database>();
  /** `close` was called; and later, it has ended the read transaction. */
  #isClosed = false;
  #isReleased = false;
  #damage: DamageError | null = null;
  /** Those that `defragment` has replaced. */
  #closed: Promise<unknown> = Promise.resolve();
  /** Copies are made one at a time. */
  #copied: Promise<unknown> = Promise.resolve();

  constructor(database: Database, path: string, { base, checksums }: VerifiedFile, options: LmdbOptions) {
    this.#path = path;
    this.#options = options;
    this.#reader = new CommitReader(database, checksums, this.#damaged);
    this.#base = base;
    this.#stats = statsOf(database);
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

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    return this.#usable().range(bucket, range);
  }

  scan(bucket: Bucket, range: Range, visit: Visit): Uint8Array | null {
    return this.#usable().scan(bucket, range, visit);
  }

  #usable(): CommitReader {
    if (this.#damage !== null) throw this.#damage;
    if (this.#isReleased) throw new BackendError(VIEW_IS_OVER);
    return this.#reader;
  }

  readonly #damaged = (what: string): DamageError => {
    if (this.#damage !== null) return this.#damage;
    this.#damage = new DamageError(this.#path, what);
    this.#options.damaged?.(this.#damage);
    return this.#damage;
  };

  /** From now on the last commit of `database` is read. */
  #show(database: Database, checksums: Checksums): void {
    this.#reader.release();
    this.#reader = new CommitReader(database, checksums, this.#damaged);
    this.#stats = statsOf(database);
  }

  view(): BackendView {
    if (this.#isClosed) throw new BackendError(VIEW_IS_OVER);
    const base = this.#base;
    assert(base !== null, "what is viewed was committed");
    const reader = this.#usable().share();
    const open = (): CommitReader => {
      if (!this.#views.has(view)) throw new BackendError(VIEW_IS_OVER);
      return reader;
    };
    const view: BackendView = {
      base,
      range: (bucket, range) => open().range(bucket, range),
      scan: (bucket, range, visit) => open().scan(bucket, range, visit),
      close: () => {
        if (!this.#views.delete(view)) return;
        reader.release();
        this.#closeUnused(reader.database);
      },
    };
    this.#views.set(view, reader.database);
    return view;
  }

  /** One that was replaced, as soon as nobody reads it. */
  #closeUnused(database: Database): void {
    const isRead = database === this.#reader.database || [...this.#views.values()].includes(database);
    if (!isRead) this.#closed = Promise.all([this.#closed, database.close()]);
  }

  commit(changes: readonly Change[], base: LogBase): Committed {
    // After damage the changes may be those of an entry that was applied only in part.
    const { database, checksums: checksumsBefore } = this.#usable();
    const encodedBase = encodeBase(base);
    const checksums = checksumsAfter(checksumsBefore, changes, encodedBase);
    const written = database.batch(() => {
      for (const change of changes) this.#write(database, change);
      putHead(database, encodedBase, checksums, this.#stats);
    });
    const visible = written.then(() => {
      this.#base = base;
      this.#show(database, checksums);
    }, throwCommitFailure);
    const { flushed } = written as typeof written & { readonly flushed: Promise<unknown> };
    const before = this.#durable;
    this.#durable = visible.then(async () => {
      await flushed;
      await before;
    });
    // Whoever asks is told; that nobody asked is no reason to end the process.
    this.#durable.catch(() => {});
    return { visible, durable: this.#durable };
  }

  #write(database: Database, { bucket, key, value }: Change): void {
    const name = nameOf(bucket, key);
    const isLast = bucket === "key" && Buffer.compare(key, this.#last) > 0;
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
      const asked = this.#base;
      assert(asked !== null, "what is copied was committed");
      await this.#usable().database.backup(path, false);
      // Commits have gone on since it was asked for: the copy itself knows what it holds.
      const { base } = await this.#verifyCopy(path);
      if (base === null || base.index < asked.index) throw this.#damaged("a copy of it lacks the last commits");
      return base;
    });
  }

  /** Damage in a copy that was just made is damage in the store. */
  async #verifyCopy(path: string): Promise<{ readonly base: LogBase | null; readonly totals: Totals }> {
    const copy = await verifyTotals(path).catch((error: unknown) => {
      throw error instanceof BackendError
        ? this.#damaged(`a copy of it failed verification (${error.message})`)
        : error;
    });
    if (copy.manifest === "outdated") throw this.#damaged("checksum mismatch in a copy of it");
    return copy;
  }

  /**
   * A copy without free pages, verified, synced and open, is renamed to be the database; from then on it is read, and the old file is
   * closed. A crash finds one file or the other, both of the last commit.
   */
  defragment(): Promise<void> {
    return this.#oneAtATime(async () => {
      const path = compactOf(this.#path);
      const { database: before, checksums } = this.#usable();
      let compact: Database | null = null;
      try {
        // The file in use may have had this name, and so has this lock.
        await rm(lockOf(path), { force: true });
        await before.backup(path, true);
        const { base, totals } = await this.#verifyCopy(path);
        const difference = differenceOf(totals, checksums);
        if (difference !== null) throw this.#damaged(difference);
        compact = await openToWrite(path, { base, checksums, manifest: "matching" }, this.#options);
        await sync(path);
        await rename(path, this.#path);
      } catch (error) {
        await compact?.close();
        for (const left of [path, lockOf(path)]) await rm(left, { force: true });
        throw error instanceof BackendError && error !== this.#damage ? new Error(error.message) : error;
      }
      this.#show(compact, checksums);
      await sync(directoryOf(this.#path) || ".").catch((error: unknown) => {
        throw new BackendError(`${this.#path}: ${error instanceof Error ? error.message : String(error)}`);
      });
      this.#closeUnused(before);
      await this.#closed;
    });
  }

  #oneAtATime<Result>(make: () => Promise<Result>): Promise<Result> {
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
    await this.#reader.database.close();
  }
}

/** Of the bucket of changes. */
function lastKeyIn(database: Database): Uint8Array {
  const [start, end] = [LAST_NUMBER + 1, LAST_NUMBER].map((number): Name => [number, NO_BYTES]) as [Name, Name];
  const [name] = database.getKeys({ start, end, reverse: true, limit: 1 });
  return name?.[1] ?? NO_BYTES;
}

/** Unsynced, or not yet in the database's place. */
function compactOf(path: string): string {
  return `${path}.tmp`;
}

/** With the slash that ends it. */
function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/") + 1);
}

async function sync(path: string): Promise<void> {
  const file = await openFile(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

function lockOf(path: string): string {
  return `${path}-lock`;
}
