/**
 * Detects from the members' own metrics whether they sync before they acknowledge: with one put at a time, a majority
 * of them must sync the WAL for each put. Go etcd and etcd-ts do not count a sync that `--unsafe-no-fsync` skips. The
 * counts cannot expose a build that counts a sync without making it, so the disk's flushes are preferred.
 */

import { sum } from "../../../base/sum.ts";
import type { Scrape } from "../../cluster/scrape.ts";
import { MISSING_MAX, PUTS } from "./flushes.ts";

/** One reading of each member's metrics, which is null if the member did not respond. */
export type Scrapes = readonly (Pick<Scrape, "role" | "walFsync" | "startedSeconds"> | null)[];

/**
 * Sends sequential puts. Returns 1 if the members counted enough WAL syncs for all but `MISSING_MAX` of them, and
 * otherwise the share for which they did. Returns null if the counts cannot tell.
 */
export async function syncedShare(
  put: () => Promise<unknown>,
  scrape: () => Promise<Scrapes>,
  isTimeUp: () => boolean = () => false,
): Promise<number | null> {
  // After a first write there is a leader, which the members' metrics must show.
  await put();
  const before = await scrape();
  if (!before.every(hasWal)) return null;
  let puts = 0;
  for (; puts < PUTS && !isTimeUp(); puts++) await put();
  const after = await scrape();
  const counts = before.flatMap((first, i) => syncsBetween(first, after[i]) ?? []);
  if (counts.length < before.length || puts <= MISSING_MAX) return null;
  const voters = before.filter((one) => one?.role !== "learner").length;
  const synced = sum(counts) / (Math.floor(voters / 2) + 1);
  return puts - synced > MISSING_MAX ? synced / puts : 1;
}

/**
 * A program that merely links etcd's server, as etcd's gRPC proxy does, also exports the count of syncs, which stays 0.
 * It never reports a leader.
 */
function hasWal(scrape: Scrapes[number]): boolean {
  return scrape?.walFsync !== undefined && scrape.role !== undefined && scrape.role !== "leaderless";
}

/** Null if a reading is missing, or if a restart has reset the count. */
function syncsBetween(before: Scrapes[number], after: Scrapes[number] | undefined): number | null {
  if (before?.walFsync === undefined || after?.walFsync === undefined) return null;
  const count = after.walFsync.count - before.walFsync.count;
  return count < 0 || before.startedSeconds !== after.startedSeconds ? null : count;
}
