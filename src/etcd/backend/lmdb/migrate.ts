/** Brings a verified file into the form that this release writes: its page size, its manifest and its free list. */
import { rename, rm } from "node:fs/promises";
import { BackendError } from "../backend.ts";
import { encodeBase } from "../base-codec.ts";
import { encodeManifest, type Totals } from "../manifest.ts";
import { type BackendMutationPoints, CORRECT_BACKEND } from "../mutation-points.ts";
import {
  APPENDED,
  type Database,
  inLongTransaction,
  openDatabase,
  type Stats,
  statsOf,
  throwCommitFailure,
} from "./database.ts";
import { compactPathOf, directoryOf, lockPathOf, sync } from "./files.ts";
import { BASE_KEY, MANIFEST_KEY } from "./layout.ts";
import { readRecords } from "./pages.ts";
import { type VerifiedFile, verifyTotals } from "./verify.ts";

export interface WriteOptions {
  readonly mutationPoints?: BackendMutationPoints | undefined;
  /** Commits count as durable without a sync (--unsafe-no-fsync). */
  readonly skipsSync?: boolean;
}

/**
 * Replaces a file with a verified copy that has pages of `pageBytes`, because LMDB cannot change the page size of a
 * file. A crash leaves one file or the other. Rejects with `BackendError` or the system's error, and then leaves the
 * file as it was.
 */
export async function changePageSize(path: string, file: VerifiedFile, pageBytes: number): Promise<VerifiedFile> {
  const copy = compactPathOf(path);
  try {
    await copyRecords(path, file, openDatabase(copy, { pageBytes }));
    // The copy's manifest is that of the verified records, so this also detects a record that was lost on the way.
    const { base, manifest } = await verifyTotals(copy);
    if (manifest !== "current" || base?.index !== file.base?.index) throw new BackendError(`${copy}: incomplete`);
    await sync(copy);
    await rename(copy, path);
    await sync(directoryOf(path) || ".");
    return { ...file, pageBytes, manifest };
  } finally {
    for (const left of [copy, lockPathOf(copy)]) await rm(left, { force: true });
  }
}

async function copyRecords(path: string, { base, checksums }: VerifiedFile, target: Database): Promise<void> {
  try {
    if (base === null) return;
    const before = statsOf(target);
    await inLongTransaction(target, async () => {
      putHead(target, encodeBase(base), checksums, before);
      await readRecords(path, (number, key, value) => {
        if (number !== BASE_KEY[0]) void target.put([number, key], value, APPENDED);
      });
    }).catch(throwCommitFailure);
  } finally {
    await target.close();
  }
}

/**
 * Opens a verified file and, if necessary, makes one commit that changes only the manifest. That commit is the whole
 * migration from format 1, so a crash leaves one format or the other.
 *
 * The same commit works around a crash in lmdb 3.5.6. LMDB keeps free page numbers in a separate tree, to which each
 * commit adds a list. In a compacted copy that tree is empty, and a first list of more than about 250 pages, which
 * needs overflow pages, kills the process: mdb_freelist_save creates an empty root, then mdb_page_alloc searches it for
 * reusable pages and reads an entry that does not exist. A small commit leaves a short list in the tree, which is never
 * empty again. Earlier releases installed compacted copies without this commit.
 */
export async function openToWrite(
  path: string,
  { base, checksums, manifest, pageBytes }: VerifiedFile,
  { mutationPoints = CORRECT_BACKEND, skipsSync = false }: WriteOptions,
): Promise<Database> {
  const database = openDatabase(path, { pageBytes, skipsSync });
  const stats = statsOf(database);
  const needsCommit = mutationPoints.needsFreeList(stats.freeLists) || (stats.freeLists > 0 && manifest !== "current");
  if (base === null || !needsCommit) return database;
  try {
    await database.batch(() => putHead(database, encodeBase(base), checksums, stats)).catch(throwCommitFailure);
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}

/**
 * Writes the log position and the manifest, as every commit does. Call it inside a batch, with the previous commit's
 * stats as `before`.
 */
export function putHead(database: Database, base: Uint8Array, { baseChecksum, tallies }: Totals, before: Stats): void {
  void database.put(BASE_KEY, base);
  void database.put(MANIFEST_KEY, encodeManifest({ transaction: before.transaction + 1, baseChecksum, tallies }));
}
