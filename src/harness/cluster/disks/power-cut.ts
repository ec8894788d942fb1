/**
 * What a loss of power does to ext4: from one moment to the next nothing more is written, neither cached pages nor the journal's open
 * transaction. Linux has an ioctl for it, EXT4_IOC_SHUTDOWN; Node has no ioctls, so the C library is asked.
 */
import { spawnSync } from "node:child_process";
import { closeSync, fstatSync, openSync, readdirSync, realpathSync, writeSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { getSystemErrorName } from "node:util";
import { deviceOf, loopBackingFile } from "../../host/device.ts";

/** The numbers below are Linux's on these processors. */
const PROCESSORS = ["x64", "arm64"];
const EXT4_IOC_SHUTDOWN = 0x8004587d;
const EXT4_GOING_FLAGS_NOLOGFLUSH = 2;
const SYS_CACHESTAT = 451;

const LOAD_RESUMES_MS = 20;

/**
 * A file of ours on each disk, zeros as far as it is synced. It is written over just before the cut, which a full disk allows, too, and must
 * be zeros again afterwards.
 */
export const CANARY = ".canary";

/** Why this machine cannot cut a file system's power; null when it can. */
export function whyNoPowerCut(): string | null {
  if (process.platform !== "linux" || !PROCESSORS.includes(process.arch)) return "it takes Linux on x64 or arm64";
  if (process.getuid?.() !== 0) return "members need loop devices for it, which only root can mount";
  const works = (program: string, flag: string): boolean =>
    spawnSync(program, [flag], { stdio: "ignore" }).status === 0;
  if (!works("losetup", "--find")) return "members need loop devices for it, and losetup finds none";
  if (!works("mkfs.ext4", "-V")) return "it takes mkfs.ext4: install e2fsprogs";
  try {
    createRequire(import.meta.url).resolve("koffi");
    return null;
  } catch {
    return "it takes the optional dependency koffi: install faultline without --omit=optional";
  }
}

/** Loads what a cut takes, so that the first one does not come late. */
export async function preparePowerCut(): Promise<void> {
  await loadLibc();
}

/** A mounted file system, and the file that it lies in. */
export interface Mounted {
  readonly folder: string;
  readonly image: string;
}

/**
 * Stops these file systems at one moment; they are of no use until they have been mounted again. `kill` sends SIGKILL to their writers at
 * once, and resolves when those have ended. The cut comes in between: no writer lives to see its disk fail, and a sync that is under way
 * gets no time to finish.
 *
 * Resolves with the bytes of cached pages that were lost, or null before Linux 6.5, which does not count them. Rejects with the system's
 * error, and before the kill unless each lies in its image: the same call would stop the machine's own disk.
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
    // After the cut nothing can be opened.
    const files = disks.flatMap(({ folder }) => openAllIn(folder, (path) => open(path, "r")));
    // All this has held up the load, which runs in this process: a cut right now would find members that have nothing left to write.
    await delay(LOAD_RESUMES_MS);
    for (const canary of canaries) writeSync(canary, "never synced");
    ended = kill();
    for (const canary of canaries) libc.shutDown(canary);
    const dirty = files.map((file) => libc.dirtyBytes(file));
    return dirty.every((bytes) => bytes !== null) ? dirty.reduce((sum, bytes) => sum + bytes, 0) : null;
  } finally {
    for (const file of opened) closeSync(file);
    await ended;
  }
}

/** The member's files. It still runs, so some may be gone by the time they are opened. */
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
        throw new Error(`the file system could not be shut down: ${getSystemErrorName(-koffi.errno())}`);
    },
    dirtyBytes(file) {
      // cachestat(2): a range of zeros is the whole file, and the second of the five counts is that of dirty pages.
      const counts = Buffer.alloc(40);
      const isCounted = syscall(SYS_CACHESTAT, file, Buffer.alloc(16), counts, 0) === 0;
      return isCounted ? Number(counts.readBigUInt64LE(8)) * pageBytes : null;
    },
  };
}
