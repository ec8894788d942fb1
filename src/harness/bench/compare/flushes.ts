/**
 * Detects from outside whether a server syncs before it acknowledges: with one put at a time, a disk cache must be
 * flushed between each request and its response. Linux counts flushes per disk, not per process
 * (Documentation/admin-guide/iostats.rst, field 16). Other processes inflate the total, so the count proves syncs only
 * if pauses as long as a put pass without a flush.
 */

import { closeSync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sum } from "../../../base/sum.ts";

const DISK_STATS = "/proc/diskstats";
/** The index of the flush count in a line, which starts with the major number, minor number and device name. */
const FLUSHES_COLUMN = 18;

const TRIED_SYNCS = 10;
export const PUTS = 300;
/** The number of puts without a flush that is tolerated as chance. */
export const MISSING_MAX = 2;
/** The first pauses may still have the flushes of slower members. */
const PAUSES_MIN = 10;

/** The number of flushes of all disks since boot, or null if the system does not report it. */
export function flushesDone(statistics: string = readStatistics()): number | null {
  const counts = statistics
    .trim()
    .split("\n")
    .map((line) => Number(line.trim().split(/\s+/)[FLUSHES_COLUMN]));
  const known = counts.filter((count) => Number.isFinite(count));
  return known.length === 0 ? null : sum(known);
}

/** Whether the disk under `folder` counts flushes. A disk without a write cache does not, and neither does tmpfs. */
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

/**
 * Sends sequential puts. Returns 1 if at most `MISSING_MAX` of them lacked a disk flush; otherwise stops, and returns
 * the share that had one. Returns null if the time was up after so few puts that chance would excuse them all, or
 * if other processes flush so often that a server without syncs would have passed too.
 */
export async function flushedShare(
  put: () => Promise<unknown>,
  done: () => number,
  isTimeUp: () => boolean = () => false,
): Promise<number | null> {
  const startMs = performance.now();
  let flushed = 0;
  let puts = 0;
  while (puts < PUTS && !isTimeUp()) {
    const before = done();
    await put();
    puts++;
    if (done() > before) flushed++;
    if (puts - flushed > MISSING_MAX) return flushed / puts;
  }
  if (flushed === 0) return null;
  const putMs = (performance.now() - startMs) / puts;
  return (await hasQuietPauses(Math.max(puts, PAUSES_MIN), putMs, done)) ? 1 : null;
}

/** Whether more than `MISSING_MAX` of up to `count` pauses pass without a flush. */
async function hasQuietPauses(count: number, pauseMs: number, done: () => number): Promise<boolean> {
  let quiet = 0;
  for (let i = 0; i < count && quiet <= MISSING_MAX; i++) {
    const before = done();
    await sleep(pauseMs);
    if (done() === before) quiet++;
  }
  return quiet > MISSING_MAX;
}

function readStatistics(): string {
  try {
    return readFileSync(DISK_STATS, "utf8");
  } catch {
    return "";
  }
}
