/**
 * Simulates a power loss on ext4 with the EXT4_IOC_SHUTDOWN ioctl: from that instant nothing more is written, neither
 * dirty pages nor the journal's open transaction. Node has no ioctl, so libc is called through koffi.
 */

import { spawnSync } from "node:child_process";
import { closeSync, fstatSync, openSync, readdirSync, realpathSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { getSystemErrorName } from "node:util";
import { sum } from "../../../base/sum.ts";
import { deviceOf, loopBackingFile } from "../../host/device.ts";

/** The architectures for which the ioctl and syscall numbers below are valid. */
const PROCESSORS = ["x64", "arm64"];
const EXT4_IOC_SHUTDOWN = 0x8004587d;
const EXT4_GOING_FLAGS_NOLOGFLUSH = 2;
const SYS_CACHESTAT = 451;

const LOAD_RESUMES_MS = 20;

/**
 * A file of synced zeros on each disk. It is overwritten in place just before the cut, which works on a full disk too,
 * and must read as zeros afterwards: that proves that unsynced data was lost.
 */
export const CANARY = ".canary";

/** Returns why this host cannot simulate a power loss, or null if it can. */
export function whyNoPowerCut(): string | null {
  if (process.platform !== "linux" || !PROCESSORS.includes(process.arch)) return "it requires Linux on x64 or arm64";
  if (process.getuid?.() !== 0) return "it requires loop devices, which only root can mount";
  const works = (program: string, flag: string): boolean =>
    spawnSync(program, [flag], { stdio: "ignore" }).status === 0;
  if (!works("losetup", "--find")) return "it requires loop devices, and losetup finds none";
  if (!works("mkfs.ext4", "-V")) return "it requires mkfs.ext4: install e2fsprogs";
  try {
    createRequire(import.meta.url).resolve("koffi");
    return null;
  } catch {
    return "it requires the optional dependency koffi: install faultline without --omit=optional";
  }
}

/** Loads libc ahead of time, so that the first cut is not delayed. */
export async function preparePowerCut(): Promise<void> {
  await loadLibc();
}

/** A mount point, and the image file behind its loop device. */
interface Mounted {
  readonly folder: string;
  readonly image: string;
}

/**
 * Shuts these file systems down together; they are unusable until remounted. `kill` must send SIGKILL to their writers
 * synchronously, and resolve when they have exited. The cut follows the signal at once, so no writer sees an I/O error
 * and no sync in progress completes.
 *
 * Resolves with the bytes of dirty pages lost, or with null before Linux 6.5, which lacks cachestat. Rejects on a
 * system error. Also rejects, before the kill, unless each folder is on its image: the ioctl would otherwise shut down
 * the host's own file system.
 */
export async function cutPower(disks: readonly Mounted[], kill: () => Promise<unknown>): Promise<number | null> {
  const libc = await loadLibc();
  const opened: number[] = [];
  const open = (path: string, flags: string): number => {
    const file = openSync(path, flags);
    opened.push(file);
    return file;
  };
  let ended: Promise<unknown> | undefined;
  try {
    const canaries = disks.map(({ folder, image }) => {
      const canary = open(join(folder, CANARY), "r+");
      if (loopBackingFile(deviceOf(fstatSync(canary).dev)) === realpathSync(image)) return canary;
      throw new Error(`${folder} is not on ${image}`);
    });
    // Open the files now, because nothing can be opened after the cut.
    const files = disks.flatMap(({ folder }) => openAllIn(folder, (path) => open(path, "r")));
    // The calls above blocked the load, which runs in this process. Let it resume, or the members would have no
    // unsynced writes to lose.
    await delay(LOAD_RESUMES_MS);
    for (const canary of canaries) writeSync(canary, "never synced");
    ended = kill();
    for (const canary of canaries) libc.shutDown(canary);
    const dirty = files.map((file) => libc.dirtyBytes(file));
    return dirty.every((bytes) => bytes !== null) ? sum(dirty) : null;
  } finally {
    for (const file of opened) closeSync(file);
    await ended;
  }
}

/** Opens all of a member's files. The member is still running, so some may have been deleted meanwhile. */
function openAllIn(folder: string, open: (path: string) => number): readonly number[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    try {
      if (entry.isDirectory()) return openAllIn(path, open);
      return entry.isFile() && entry.name !== CANARY ? [open(path)] : [];
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
      throw error;
    }
  });
}

interface Libc {
  shutDown(file: number): void;
  dirtyBytes(file: number): number | null;
}

async function loadLibc(): Promise<Libc> {
  const { default: koffi } = await import("koffi");
  const libc = koffi.load(null);
  const ioctl = libc.func("int ioctl(int fd, unsigned long request, void *argument)");
  const syscall = libc.func("long syscall(long number, long fd, void *range, void *counts, long flags)");
  const pageBytes = libc.func("int getpagesize()")() as number;
  return {
    shutDown(file) {
      if (ioctl(file, EXT4_IOC_SHUTDOWN, Uint32Array.of(EXT4_GOING_FLAGS_NOLOGFLUSH)) !== 0)
        throw new Error(`cannot shut down the file system: ${getSystemErrorName(-koffi.errno())}`);
    },
    dirtyBytes(file) {
      // cachestat(2): a zeroed range means the whole file, and the second of the five counters is the dirty pages.
      const counts = Buffer.alloc(40);
      const isCounted = syscall(SYS_CACHESTAT, file, Buffer.alloc(16), counts, 0) === 0;
      return isCounted ? Number(counts.readBigUInt64LE(8)) * pageBytes : null;
    },
  };
}
