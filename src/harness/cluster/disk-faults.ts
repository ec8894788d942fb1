/** The interface through which faults act on the members' disks, and which disk faults each runtime can inject. */
import type { Prng } from "../../base/prng.ts";
import type { Durations } from "../model/server.ts";
import type { ServerBuild } from "../targets/target.ts";

/**
 * The ways in which a fault can use a disk. A "lossy" disk drops unsynced writes when its member is killed. To
 * "inspect" one is to read the member's `dataDir` on this host.
 */
export type DiskFaultType = "full" | "slow" | "lossy" | "power-loss" | "corrupt" | "inspect";

export const CORRUPTIBLE_FILES = ["database", "wal", "snapshot"] as const;
export const DAMAGES = ["bit-flip", "zero-page", "truncate"] as const;

export interface Corruption {
  readonly file: (typeof CORRUPTIBLE_FILES)[number];
  readonly damage: (typeof DAMAGES)[number];
}

/** Where a file was corrupted: a path relative to the data directory, and a byte offset. */
export interface CorruptionSite {
  readonly path: string;
  readonly offset: number;
}

/** How the members' disks must be set up at launch for a later disk fault to work. */
export interface DiskNeeds {
  /** Gives each member its own file system of this size, so that it can be filled. */
  readonly megabytes?: number;
  /** Starts members with the disk hooks, which delay syncs or drop unsynced writes on request. */
  readonly injectable?: boolean;
  /** Gives each member a file system on a loop device, so that unsynced data can be lost. */
  readonly powerLoss?: boolean;
}

/** A member's WAL syncs: their number and total duration. */
export interface Syncs extends Pick<Durations, "count" | "sumSeconds"> {
  /** The bytes written to the WAL, which grow just before a sync begins. */
  readonly walBytes?: number | undefined;
}

/** The syncs that a member reports, as totals that go on growing across its restarts. */
export interface SyncFeedback {
  readonly atStart: Syncs;
  /** Resolves with null if the member does not respond, and when `signal` aborts. */
  read(signal: AbortSignal): Promise<Syncs | null>;
}

/** What the regulation of a member's I/O limit knows beyond the member's own metrics. */
export interface Regulation {
  /** The mean duration of the member's syncs before its first limit. */
  readonly usualSyncMs: number;
  /** For how long writes have now waited without any progress of the WAL. */
  readonly waitedMs: number;
}

/** The members' disks. A method rejects if the cluster was launched without the `DiskNeeds` that it requires. */
export interface MemberDisks {
  /** Fills the disk completely. Resolves with the number of bytes written. */
  fill(member: string): Promise<number>;
  /** Frees the space that `fill` took. Has no effect on a disk that was not filled. */
  unfill(member: string): Promise<void>;
  freeBytes(member: string): Promise<number>;
  /** Whether the member has written a file to its disk. Absent where the runtime decides where the data goes. */
  hasData?(member: string): Promise<boolean>;
  /**
   * Adds `delayMs` to every sync from now on, also of later processes. 0 removes the delay. A server without disk hooks
   * gets an I/O limit instead, which yields that delay only if it is regulated by `feedback`.
   */
  slow(member: string, delayMs: number, feedback?: SyncFeedback): Promise<void>;
  /** Whether the member's disk hooks have begun to delay a sync since the last delay was removed. */
  hasDelayedSync?(member: string): Promise<boolean>;
  /** The number of device writes that `slow` has delayed with an I/O limit. Null if it set none. */
  delayedWrites?(member: string): number | null;
  /** Null unless `slow` regulates an I/O limit. Throws if the limit could not be adjusted. */
  regulation?(member: string): Regulation | null;
  /** While enabled, a kill loses the member's unsynced WAL writes. */
  dropUnsyncedWrites(member: string, enabled: boolean): Promise<void>;
  /**
   * The bytes that a kill would have lost after the member's latest write. Null if it has not written since
   * `dropUnsyncedWrites` was enabled.
   */
  unsyncedBytes(member: string): Promise<number | null>;
  /**
   * Kills the members and discards all unsynced data on their file systems. They stay down until `restart`. Resolves
   * with the bytes lost, in whole pages, or with null if the kernel does not report that. Rejects if a disk kept an
   * unsynced write.
   */
  cutPower(members: readonly string[]): Promise<number | null>;
  /** Corrupts a file of a stopped member, at an offset chosen by `prng`. */
  corrupt(member: string, corruption: Corruption, prng: Prng): Promise<CorruptionSite>;
}

/** Returns why the server itself rules this disk fault out, whatever the runtime; null if it does not. */
export function whyUnsupported({ capabilities }: ServerBuild, fault: DiskFaultType): string | null {
  if (!capabilities.includes("disk-faults")) return "this target does not support disk faults";
  if (capabilities.includes("disk-hooks")) return null;
  if (fault === "lossy") return "only this package's etcd-ts can drop unsynced writes: use the power-loss fault";
  return fault === "slow" && !capabilities.includes("disk-throttling") ? "this target's syncs cannot be delayed" : null;
}

export const NO_POWER_LOSS_IN_CONTAINERS = "Docker volumes cannot lose power: run without --runtime docker";
export const NO_CORRUPTION_IN_CONTAINERS =
  "a stopped container's files are not accessible: run without --runtime docker";

/** Returns why containers of this build cannot have the disk fault, or null if they can. */
export function whyNotInContainers(build: ServerBuild, fault: DiskFaultType): string | null {
  if (fault === "power-loss") return NO_POWER_LOSS_IN_CONTAINERS;
  if (fault === "corrupt" || fault === "inspect") return NO_CORRUPTION_IN_CONTAINERS;
  if (fault === "full" || build.capabilities.includes("disk-hooks")) return whyUnsupported(build, fault);
  const instead = fault === "lossy" ? ", and use the power-loss fault" : "";
  return `in containers only etcd-ts supports it: run without --runtime docker${instead}`;
}

export const NO_POWER_LOSS_IN_PODS = "a pod's volume cannot lose power: use --runtime process";

/** Returns why pods of this build cannot have the disk fault, or null if they can. */
export function whyNotInPods(build: ServerBuild, fault: DiskFaultType): string | null {
  if (fault === "power-loss") return NO_POWER_LOSS_IN_PODS;
  if (fault === "inspect") return "a pod's files are not on this host: use --runtime process";
  const needsHooks = fault === "slow" || fault === "lossy";
  if (needsHooks && !build.capabilities.includes("disk-hooks"))
    return "in pods only etcd-ts supports it: use --runtime process";
  return whyUnsupported(build, fault);
}
