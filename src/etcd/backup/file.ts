/** Opens a local backup file: the output of `snapshot save`, or a copy of a member's database. */
import { createReadStream } from "node:fs";
import { type FileHandle, open, realpath } from "node:fs/promises";
import { DirectoryInUse, lockDirectoryShared } from "../../env/node/directory-lock.ts";
import { readLmdbFile } from "../backend/lmdb.ts";
import { BoltError, BoltReader, type BoltSource, isBolt } from "../bolt/read.ts";
import { BackupError, type Contents, contentsOfStore, type Summary, summaryOf } from "./contents.ts";
import { hasSum, SUM_BYTES, TrailingSum } from "./sum.ts";

export interface OpenBackup {
  /** True for an etcd (bbolt) database, false for an LMDB one. */
  readonly isBolt: boolean;
  readonly contents: Contents;
  /** Size of the database, without the trailing SHA-256. */
  readonly bytes: number;
}

/** How to treat the trailing SHA-256: it must be present and match, must match if present, or is ignored. */
export type ChecksumRule = "required" | "if-present" | "ignored";

/** Read-ahead size: pages are requested one at a time, mostly in file order. */
const WINDOW_BYTES = 64 * 1024;
/** The end of the path of a member's own database. */
const IN_DATA_DIRECTORY = "/member/snap/db";

/** Verifies and opens a backup, and passes it to `read`. Rejects with `BackupError` or the system error. */
export async function readBackup<Found>(
  path: string,
  rule: ChecksumRule,
  read: (backup: OpenBackup) => Promise<Found>,
): Promise<Found> {
  const file = await open(path, "r");
  try {
    const stat = await file.stat();
    if (stat.isDirectory()) throw new BackupError("is a directory; the database of a data directory is member/snap/db");
    const { size } = stat;
    await checkSum(path, size, rule);
    const bolt = await BoltReader.open(sourceOf(file, size));
    if (bolt === null) return await readLmdbBackup(path, hasSum(size) ? size - SUM_BYTES : size, read);
    const found = await read({ isBolt: true, contents: bolt, bytes: bolt.bytes });
    if (await bolt.isUnchanged()) return found;
    throw new BackupError("changed while it was read: stop the etcd that uses it");
  } catch (error) {
    if (error instanceof BoltError || error instanceof BackupError) throw new BackupError(`${path}: ${error.message}`);
    throw error;
  } finally {
    await file.close();
  }
}

/** Whether the file is a bbolt database. False if it does not exist. */
export async function isBoltDatabase(path: string): Promise<boolean> {
  try {
    const file = await open(path, "r");
    return await isBolt(sourceOf(file, 0)).finally(() => file.close());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  }
}

/** Summarizes a backup for `snapshot status`. Rejects like `readBackup`. */
export function summaryOfFile(path: string): Promise<Summary & { readonly bytes: number }> {
  return readBackup(path, "if-present", async ({ contents, bytes }) => ({ ...(await summaryOf(contents)), bytes }));
}

/**
 * The database of a running member must not be read. It lacks the writes that are only in the WAL, and reading it would
 * remove the lock file that LMDB uses for the member.
 */
async function readLmdbBackup<Found>(
  path: string,
  bytes: number,
  read: (backup: OpenBackup) => Promise<Found>,
): Promise<Found> {
  const real = await realpath(path);
  const dataDir = real.endsWith(IN_DATA_DIRECTORY) ? real.slice(0, -IN_DATA_DIRECTORY.length) || "/" : null;
  const lock = await (dataDir === null ? null : lockDirectoryShared(dataDir))?.catch((error: unknown) => {
    throw error instanceof DirectoryInUse ? new BackupError(`${error.message}: stop it, or use snapshot save`) : error;
  });
  try {
    return await readLmdbFile(path, (reader) => read({ isBolt: false, contents: contentsOfStore(reader), bytes }));
  } finally {
    await lock?.release();
  }
}

async function checkSum(path: string, size: number, rule: ChecksumRule): Promise<void> {
  if (rule === "ignored") return;
  if (!hasSum(size)) {
    if (rule === "if-present") return;
    throw new BackupError(
      "no trailing SHA-256: the file is a copied database or is truncated; use --skip-hash-check to restore it anyway",
    );
  }
  const sum = new TrailingSum();
  for await (const bytes of createReadStream(path)) sum.add(bytes as Buffer);
  if (!sum.matches()) throw new BackupError("damaged: sha256 mismatch");
}

function sourceOf(file: FileHandle, size: number): BoltSource {
  let window: { readonly from: number; readonly bytes: Buffer } = { from: 0, bytes: Buffer.alloc(0) };
  return {
    bytes: size,
    async read(offset, length) {
      const isInside = offset >= window.from && offset + length <= window.from + window.bytes.length;
      if (!isInside) {
        // Allocate a new buffer each time: earlier results may still be in use.
        const bytes = Buffer.allocUnsafeSlow(Math.max(length, WINDOW_BYTES));
        let end = 0;
        for (let read = -1; read !== 0 && end < bytes.length; end += read)
          ({ bytesRead: read } = await file.read(bytes, end, bytes.length - end, offset + end));
        window = { from: offset, bytes: bytes.subarray(0, end) };
      }
      return window.bytes.subarray(offset - window.from, offset - window.from + length);
    },
  };
}
