/**
 * Whether a server syncs what it acknowledges, seen from outside: with one put at a time, a disk's cache is flushed between each request and
 * its answer. Linux counts flushes for whole disks (Documentation/admin-guide/iostats.rst, field 16): others' are among them, so their sum
 * says little, but they do not come at every put.
 */
import { closeSync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";

const DISK_STATS = "/proc/diskstats";
/** Behind major number, minor number and name. */
const FLUSHES_COLUMN = 18;

const TRIED_SYNCS = 10;
const PUTS = 300;
/** So many answers without a flush are no accident. */
const MISSING_MAX = 2;

/** How many flushes the machine's disks have done since it started; null where the system does not say. */
export function flushesDone(statistics: string = readStatistics()): number | null {
  const counts = statistics
    .trim()
    .split("\n")
    .map((line) => Number(line.trim().split(/\s+/)[FLUSHES_COLUMN]));
  const known = counts.filter((count) => Number.isFinite(count));
  return known.length === 0 ? null : known.reduce((sum, count) => sum + count, 0);
}

/** Whether the disk under a folder counts flushes: one without a cache of its own has none, nor has one in memory. */
export function countsFlushes(folder: string): boolean {
  const path = join(folder, "flushes");
  const file = openSync(path, "w");
  try {
    for (let i = 0; i < TRIED_SYNCS; i++) {
      const before = flushesDone();
      writeSync(file, "faultline");
      fdatasyncSync(file);
      if (before === null || flushesDone() === before) return false;
    }
    return true;
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}

/** Puts again and again, each after the answer to the one before, and returns in what share of them the disks were flushed meanwhile. */
export async function flushedShare(
  put: () => Promise<unknown>,
  done: () => number,
  isTimeUp: () => boolean = () => false,
): Promise<number> {
  let flushed = 0;
  for (let puts = 1; puts <= PUTS && !isTimeUp(); puts++) {
    const before = done();
    await put();
    if (done() > before) flushed++;
    if (puts - flushed > MISSING_MAX) return flushed / puts;
  }
  return 1;
}

function readStatistics(): string {
  try {
    return readFileSync(DISK_STATS, "utf8");
  } catch {
    return "";
  }
}
