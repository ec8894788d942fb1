import type { Prng } from "../../base/prng.ts";
import type { ServerBuild } from "./targets/target.ts";

/** What can be the matter with the disk of a member. */
export type DiskFaultType = "full" | "slow" | "forgetful" | "power-loss" | "corrupt";

export const CORRUPTIBLE_FILES = ["database", "wal", "snapshot"] as const;
export const DAMAGES = ["bit-flip", "zero-page", "truncate"] as const;

export interface Corruption {
  readonly file: (typeof CORRUPTIBLE_FILES)[number];
  readonly damage: (typeof DAMAGES)[number];
}

/** Where damage was done: a path inside the data directory, and a byte offset. */
export interface CorruptionSite {
  readonly path: string;
  readonly offset: number;
}

/** What members' disks have to be from their start on, for something to be the matter with them later. */
export interface DiskNeeds {
  /** Each a small file system of its own, so that it can get full. */
  readonly megabytes?: number;
  /** The member's program can be told to be slow with its disk, and to forget what it did not sync. */
  readonly injectable?: boolean;
  /** Each a file system of its own on a device, so that it can lose what has not reached that device. */
  readonly powerLoss?: boolean;
}

/** The members' disks, as far as something can be done to them. Each step rejects where the cluster was launched without it. */
export interface MemberDisks {
  /** Leaves no room at all, and resolves with the bytes that it took. */
  fill(member: string): Promise<number>;
  /** Gives that room back. Does nothing to a disk that was not filled. */
  unfill(member: string): Promise<void>;
  freeBytes(member: string): Promise<number>;
  /** Each sync takes `delayMs` longer from now on; 0: as long as the disk itself takes. */
  slow(member: string, delayMs: number): Promise<void>;
  /** Whether a kill loses what the member has written to its log and not synced. */
  dropUnsyncedWrites(member: string, enabled: boolean): Promise<void>;
  /** How many bytes that was at the member's last write since it was told to forget; null: it has written nothing since. */
  unsyncedBytes(member: string): Promise<number | null>;
  /**
   * Kills the members, which stay down until `restart`, and their file systems lose all that was not synced. Resolves with how many bytes
   * that was, in whole pages; null: the system does not say. Rejects when a disk has kept what it should have lost.
   */
  cutPower(members: readonly string[]): Promise<number | null>;
  /** Damages a file of a member that is down, at a place that `prng` picks. */
  corrupt(member: string, corruption: Corruption, prng: Prng): Promise<CorruptionSite>;
}

/** Returns why the server itself rules this disk fault out, whatever the runtime; null if it does not. */
export function whyUnsupported({ capabilities }: ServerBuild, fault: DiskFaultType): string | null {
  if (!capabilities.includes("disk-faults")) return "this target does not support disk faults";
  if (capabilities.includes("disk-hooks")) return null;
  if (fault === "forgetful") return "only this package's etcd-ts can drop unsynced writes: use the power-loss fault";
  return fault === "slow" && !capabilities.includes("disk-throttling") ? "this target's syncs cannot be delayed" : null;
}
