/** Implements --wal-dir, which places the WAL outside the member folder, usually on another disk. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { Disk } from "../../env/disk.ts";
import { nodeDisk } from "../../env/node/disk.ts";
import type { Config } from "../config/config.ts";
import { MEMBER_FOLDER, STORE_FILE } from "./folders.ts";

export const LOG_FOLDER = "wal";
/** Matches paths in the WAL folder and in the temporary folder from which it is created. */
export const WAL_PATH: RegExp = /^wal(\.tmp)?(\/|$)/;

type Directories = Pick<Config, "dataDir" | "walDir">;

/**
 * Returns the directory that holds the WAL folder, or null if that is the member folder. --wal-dir may also name the
 * default location.
 */
export function otherLogDirectory({ dataDir, walDir }: Directories): string | null {
  const usual = [[], [LOG_FOLDER]].map((names) => resolve(dataDir, MEMBER_FOLDER, ...names));
  return walDir === null || usual.includes(resolve(walDir)) ? null : walDir;
}

export function hasLog(directories: Directories): boolean {
  return existsSync(join(otherLogDirectory(directories) ?? join(directories.dataDir, MEMBER_FOLDER), LOG_FOLDER));
}

/**
 * Returns an error message if the WAL is not where the flags say, otherwise null. Starting anyway would create a new
 * WAL and lose this member's vote and acknowledged entries.
 */
export function whyLogIsElsewhere(directories: Directories): string | null {
  const { dataDir } = directories;
  const other = otherLogDirectory(directories);
  const usual = join(dataDir, MEMBER_FOLDER, LOG_FOLDER);
  if (other !== null && existsSync(usual)) {
    const wanted = join(other, LOG_FOLDER);
    return hasLog(directories)
      ? `--wal-dir ${other}: found two WALs, ${usual} and ${wanted}: move the stale one away`
      : `--wal-dir ${other}: the WAL is in ${usual}: remove the flag, or move the WAL to ${wanted} first`;
  }
  if (hasLog(directories) || !existsSync(join(dataDir, MEMBER_FOLDER, STORE_FILE))) return null;
  return `no WAL for the data in ${dataDir}${other === null ? "" : ` found in ${other}`}: start with the previous --wal-dir`;
}

export async function memberDisk(directories: Directories): Promise<Disk> {
  const disk = nodeDisk(join(directories.dataDir, MEMBER_FOLDER));
  const other = otherLogDirectory(directories);
  if (other === null) return disk;
  // Without --wal-dir, the member folder is created together with the WAL.
  await disk.makeDirectory(".");
  return withLogOn(disk, nodeDisk(other));
}

function withLogOn(disk: Disk, logs: Disk): Disk {
  const of = (name: string): Disk => (WAL_PATH.test(name) ? logs : disk);
  return {
    makeDirectory: (name) => of(name).makeDirectory(name),
    list: (name) => of(name).list(name),
    open: (name, options) => of(name).open(name, options),
    read: (name) => of(name).read(name),
    rename: (from, to) => of(from).rename(from, to),
    remove: (name) => of(name).remove(name),
    async syncDirectory(name) {
      // The root directory has entries on both the data disk and the WAL disk, so sync it on both.
      if (name === ".") await logs.syncDirectory(name);
      await of(name).syncDirectory(name);
    },
    freeBytes: () => disk.freeBytes(),
  };
}
