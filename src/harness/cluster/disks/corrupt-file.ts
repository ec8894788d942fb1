/** Damages one file in a stopped member's data directory. etcd-ts and Go etcd lay that directory out alike. */
import { type FileHandle, open, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Prng } from "../../../base/prng.ts";
import type { Corruption, CorruptionSite } from "../disk-faults.ts";

const PAGE_BYTES = 4096;
const CHUNK_BYTES = 1024 * 1024;
const DATABASE = "member/snap/db";

/**
 * Applies the damage at a random byte that is not zero, so that it always changes the file and never lands in
 * preallocated space, and syncs it. Rejects if the file is missing or holds only zeros.
 */
export async function corruptFile(dataDir: string, { file, damage }: Corruption, prng: Prng): Promise<CorruptionSite> {
  const path = await pathOf(dataDir, file);
  const handle = await open(join(dataDir, path), "r+");
  try {
    const used = await usedBytes(handle);
    if (used === 0) throw new Error(`${path} holds no data`);
    const { offset, byte } = await nextNonZero(handle, Math.floor(prng.float() * used));
    const page = offset - (offset % PAGE_BYTES);
    if (damage === "truncate") await handle.truncate(offset);
    else if (damage === "bit-flip") await handle.write(Buffer.of(byte ^ (1 << prng.below(8))), 0, 1, offset);
    else await handle.write(Buffer.alloc(PAGE_BYTES), 0, Math.min(PAGE_BYTES, used - page), page);
    await handle.sync();
    return { path, offset: damage === "zero-page" ? page : offset };
  } finally {
    await handle.close();
  }
}

async function pathOf(dataDir: string, file: Corruption["file"]): Promise<string> {
  if (file === "database") return DATABASE;
  const [folder, suffix] = file === "wal" ? ["member/wal", ".wal"] : ["member/snap", ".snap"];
  // Names begin with fixed-width hexadecimal counters, so the newest sorts last.
  const newest = (await readdir(join(dataDir, folder)))
    .filter((name) => name.endsWith(suffix))
    .sort()
    .at(-1);
  if (newest !== undefined) return join(folder, newest);
  if (file === "wal") throw new Error(`${folder} holds no segment`);
  return DATABASE;
}

/** The file's length without its trailing zeros. */
async function usedBytes(handle: FileHandle): Promise<number> {
  const [chunk, zeros] = [Buffer.alloc(CHUNK_BYTES), Buffer.alloc(CHUNK_BYTES)];
  for (let end = (await handle.stat()).size; end > 0; end -= CHUNK_BYTES) {
    const start = Math.max(0, end - CHUNK_BYTES);
    const bytes = chunk.subarray(0, (await handle.read(chunk, 0, end - start, start)).bytesRead);
    if (!bytes.equals(zeros.subarray(0, bytes.length))) return start + bytes.findLastIndex((byte) => byte !== 0) + 1;
  }
  return 0;
}

async function nextNonZero(handle: FileHandle, from: number): Promise<{ offset: number; byte: number }> {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  for (let start = from; ; start += CHUNK_BYTES) {
    const { bytesRead } = await handle.read(chunk, 0, CHUNK_BYTES, start);
    if (bytesRead === 0) throw new Error("the file changed while it was read");
    const index = chunk.subarray(0, bytesRead).findIndex((byte) => byte !== 0);
    if (index >= 0) return { offset: start + index, byte: chunk[index] as number };
  }
}
