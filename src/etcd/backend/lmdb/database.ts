/**
 * Adapts the `lmdb` package: open options, key and value encoders, and types that the package does not declare.
 *
 * Finding the memory map takes three undocumented functions of the package, which tree-cursor.integration.test.ts
 * guards in an upgrade.
 */
import * as lmdb from "lmdb";
import { copyOf } from "../../../base/shared-bytes.ts";
import { BackendError } from "../backend.ts";
import { META_PAGES } from "./format.ts";
import { BASE_KEY, type RecordKey } from "./layout.ts";

export type Database = lmdb.RootDatabase<Uint8Array, RecordKey> & Undeclared;

interface Undeclared {
  readonly dbAddress: number;
  put(name: RecordKey, value: Uint8Array, options: { readonly append: true }): Promise<boolean>;
}

/** Functions of the package's native addon. They are not a documented interface, so its version is pinned. */
interface Addon {
  /** Looks up the first `keyBytes` of the key that was encoded last, and returns a view of the value in the map. */
  getSharedByBinary(database: number, keyBytes: number): Buffer | undefined;
  getBufferAddress(buffer: Buffer): number;
  createBufferForAddress(address: number, bytes: number): Buffer;
}

const ADDON = (lmdb as unknown as { readonly nativeAddon: Addon }).nativeAddon;

/** Page counts of one B+tree. */
interface TreeStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

interface RawStats {
  readonly pageSize: number;
  readonly lastPageNumber: number;
  readonly lastTxnId: number;
  readonly mapSize: number;
  /** `root` is the tree of records, `free` the tree of free lists. */
  readonly root: TreeStats;
  readonly free: TreeStats & { readonly entryCount: number };
}

/** Database statistics as of the last commit. */
export interface Stats {
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  readonly freeLists: number;
  readonly transaction: number;
  /** Size of LMDB's memory map, which covers at least `sizeBytes`. */
  readonly mapBytes: number;
}

/**
 * Put options for LMDB's append mode, which applies to a new last key and is the only mode that leaves pages full.
 * Otherwise a page split moves the last entry to the new page, which wastes a third of each page with 1 kB values and
 * half with larger ones.
 */
export const APPENDED = { append: true } as const;

const KEYS = {
  writeKey([bucket, key]: RecordKey, target: Uint8Array, start: number): number {
    target[start] = bucket;
    target.set(key, start + 1);
    return start + 1 + key.length;
  },
  readKey(source: Uint8Array, start: number, end: number): RecordKey {
    return [source[start] as number, copyOf(source, start + 1, end)];
  },
};
/** The value encoder for `lmdb`. A decoded value is a view of LMDB's memory, valid until the next read. */
const VALUES = {
  encode: (value: Uint8Array): Uint8Array => value,
  decode: (source: Uint8Array, size: number): Uint8Array => new Uint8Array(source.buffer, source.byteOffset, size),
};

/**
 * The page size on every system. LMDB would take the system's, which is 16 KiB on Apple silicon. In larger pages it may
 * split a mix of small and middle-sized records so that one half does not fit, and fail a valid commit with
 * MDB_PAGE_FULL (OpenLDAP's ITS#9806, which lmdb 3.5.6 has not fixed).
 */
export const PAGE_BYTES = 4096;

interface DatabaseOptions {
  readonly readOnly?: boolean;
  /** The page size of a new file. */
  readonly pageBytes?: number;
  readonly skipsSync?: boolean;
}

/**
 * Opens a file in LMDB. It must be verified or absent, because LMDB crashes on a corrupt file. Throws `BackendError`.
 */
export function openDatabase(path: string, options: DatabaseOptions = {}): Database {
  const { readOnly = false, pageBytes = PAGE_BYTES, skipsSync = false } = options;
  try {
    return lmdb.open<Uint8Array, RecordKey>({
      path,
      noSubdir: true,
      readOnly,
      pageSize: pageBytes,
      encoder: VALUES,
      keyEncoder: KEYS,
      cache: false,
      noSync: skipsSync,
      overlappingSync: false,
      separateFlushed: true,
    }) as Database;
  } catch (error) {
    throw new BackendError(`${path}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/**
 * Runs `write` in one transaction that may span event loop turns, and resolves once LMDB's thread has committed it.
 * Writes inside it are synchronous. `write` must not throw for any reason but an LMDB error, which alone aborts it.
 */
export async function inLongTransaction(database: Database, write: () => Promise<void>): Promise<void> {
  process.prependListener("exit", exitAtOnce);
  await database.transaction(write).finally(() => process.off("exit", exitAtOnce));
}

/**
 * An orderly exit waits for LMDB's thread, which during a long transaction waits for the event loop. To the store, the
 * signal is a crash like any other. The first process of a container is immune to it, and aborts.
 */
function exitAtOnce(): void {
  process.kill(process.pid, "SIGKILL");
  process.abort();
}

export function statsOf(database: Database): Stats {
  const { pageSize, lastPageNumber, lastTxnId, mapSize, root, free } = database.getStats() as RawStats;
  const pages = [root, free].map((tree) => tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages);
  // LMDB's page counters are not verified, so clamp their sum: a corrupt counter must not prevent defragmentation.
  const inUse = Math.min(lastPageNumber + 1, META_PAGES + pages.reduce((sum, count) => sum + count));
  return {
    sizeBytes: (lastPageNumber + 1) * pageSize,
    sizeInUseBytes: inUse * pageSize,
    freeLists: free.entryCount,
    transaction: lastTxnId,
    mapBytes: mapSize,
  };
}

/** The address at which the last commit's log position lies in LMDB's current memory map; null if it has none. */
export function addressOfBase(database: Database): number | null {
  // Looking up an absent key leaves it in the package's key buffer. Its first byte is all of `BASE_KEY`.
  database.getBinaryFast([BASE_KEY[0], Uint8Array.of(0xff)]);
  const value = ADDON.getSharedByBinary(database.dbAddress, 1);
  return value === undefined ? null : ADDON.getBufferAddress(value);
}

/** Exposes memory without copying or owning it. Reading it after it was unmapped crashes the process. */
export function memoryAt(address: number, bytes: number): ArrayBufferLike {
  return ADDON.createBufferForAddress(address, bytes).buffer;
}

/**
 * Throws `BackendError` for a failed commit. `lmdb` attaches the cause as a promise, which may never settle and would
 * otherwise be an unhandled rejection. LMDB prints the cause itself.
 */
export function throwCommitFailure(error: unknown): never {
  (error as { commitError?: Promise<unknown> }).commitError?.catch(() => {});
  throw new BackendError("a commit of the store could not be written");
}
