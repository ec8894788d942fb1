/** Frees the disk space that stopped members have preallocated, such as 64 MB for each of etcd's WAL segments. */
import { constants } from "node:fs";
import { type FileHandle, lstat, open, readdir } from "node:fs/promises";
import { join } from "node:path";

const CHUNK_BYTES = 256 * 1024;
/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512;

/**
 * Turns the zeros at the end of each file under `path` into a hole. Sizes and contents stay the same, so a server
 * starts on them as before. It works in place and therefore on a full disk, but no process may be using the files.
 * Follows no link, and skips what it cannot open. Never rejects.
 */
export async function makeSparse(path: string): Promise<void> {
  try {
    const stats = await lstat(path);
    if (stats.isDirectory()) for (const name of await readdir(path)) await makeSparse(join(path, name));
    // A file that is mostly holes already may be a disk image, with gigabytes of zeros to read.
    const isDense = stats.blocks * BLOCK_BYTES > stats.size / 2;
    if (!stats.isFile() || stats.nlink > 1 || stats.size <= CHUNK_BYTES || !isDense) return;
    const file = await open(path, constants.O_RDWR | constants.O_NOFOLLOW);
    try {
      const usedBytes = await startOfZeros(file, stats.size);
      if (usedBytes === stats.size) return;
      await file.truncate(usedBytes);
      await file.truncate(stats.size);
      await file.utimes(stats.atime, stats.mtime);
    } finally {
      await file.close();
    }
  } catch {
    // Saving space must not keep a run from its verdict.
  }
}

/** The offset from which the file has only zeros, to within a chunk. */
async function startOfZeros(file: FileHandle, size: number): Promise<number> {
  const zeros = Buffer.alloc(CHUNK_BYTES);
  const chunk = Buffer.alloc(CHUNK_BYTES);
  let offset = size;
  while (offset >= CHUNK_BYTES) {
    const { bytesRead } = await file.read(chunk, 0, CHUNK_BYTES, offset - CHUNK_BYTES);
    if (bytesRead < CHUNK_BYTES || !chunk.equals(zeros)) break;
    offset -= CHUNK_BYTES;
  }
  return offset;
}
