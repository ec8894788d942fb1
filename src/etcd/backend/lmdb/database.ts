/** Adapts the `lmdb` package: open options, key and value encoders, and types that the package does not declare. */
import { open, type RootDatabase, type Transaction } from "lmdb";
import { copyOf } from "../../../base/shared-bytes.ts";
import { BackendError } from "../backend.ts";
import type { RecordKey } from "./layout.ts";
import { META_PAGES } from "./pages.ts";

export type Database = RootDatabase<Uint8Array, RecordKey> & Undeclared;

interface Undeclared {
  getBinaryFast(name: RecordKey, options: { readonly transaction: Transaction }): Uint8Array | undefined;
  put(name: RecordKey, value: Uint8Array, options: { readonly append: true }): Promise<boolean>;
}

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
}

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
 * Opens a file in LMDB. It must be verified or absent, because LMDB crashes on a corrupt file. Throws `BackendError`.
 */
export function openDatabase(path: string, readOnly: boolean): Database {
  try {
    return open<Uint8Array, RecordKey>({
      path,
      noSubdir: true,
      readOnly,
      encoder: VALUES,
      keyEncoder: KEYS,
      cache: false,
      overlappingSync: false,
      separateFlushed: true,
    }) as Database;
  } catch (error) {
    throw new BackendError(`${path}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

export function statsOf(database: Database): Stats {
  const { pageSize, lastPageNumber, lastTxnId, root, free } = database.getStats() as RawStats;
  const pages = [root, free].map((tree) => tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages);
  // LMDB's page counters are not verified, so clamp their sum: a corrupt counter must not prevent defragmentation.
  const inUse = Math.min(lastPageNumber + 1, META_PAGES + pages.reduce((sum, count) => sum + count));
  return {
    sizeBytes: (lastPageNumber + 1) * pageSize,
    sizeInUseBytes: inUse * pageSize,
    freeLists: free.entryCount,
    transaction: lastTxnId,
  };
}

/**
 * Throws `BackendError` for a failed commit. `lmdb` attaches the cause as a promise, which may never settle and would
 * otherwise be an unhandled rejection. LMDB prints the cause itself.
 */
export function throwCommitFailure(error: unknown): never {
  (error as { commitError?: Promise<unknown> }).commitError?.catch(() => {});
  throw new BackendError("a commit of the store could not be written");
}
