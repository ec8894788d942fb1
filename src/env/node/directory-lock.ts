/**
 * The lock that keeps a second process out of a data directory. It has three parts:
 *
 * - `flock` on the directory excludes every process of this host, in any container, even if the files in the directory
 *   are deleted.
 * - `flock` on the file `server.lock` also excludes other hosts, because NFS and SMB share only the locks of files.
 * - The PID in the file `lock.N` excludes the processes of this PID namespace. It is the only part that works without
 *   koffi, and the only one that releases up to 0.9.0 take.
 */
import { execFile } from "node:child_process";
import { constants, existsSync } from "node:fs";
import { link, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { codeOf, FILE_MODE, makeDurably } from "./disk.ts";
import { type Flock, tryFlock } from "./flock.ts";

const FLOCK_FILE = "server.lock";
const { O_RDONLY, O_RDWR, O_CREAT } = constants;

/** Another process holds the directory's lock. */
export class DirectoryInUse extends Error {
  override readonly name = "DirectoryInUse";
}

export interface DirectoryLock {
  /** Why the lock does not exclude the processes of other containers and hosts, or null if it does. */
  readonly whyLocal: string | null;
  release(): Promise<void>;
}

/** Locks the directory for this process, creating it if necessary. Rejects with `DirectoryInUse`. */
export async function lockDirectory(path: string): Promise<DirectoryLock> {
  await makeDurably(path);
  return acquire(path, async (hold) => {
    await hold(tryFlock(path, O_RDONLY, "exclusive"));
    await hold(tryFlock(join(path, FLOCK_FILE), O_RDWR | O_CREAT, "exclusive"));
    return lockByPid(path);
  });
}

/**
 * Keeps `lockDirectory` from succeeding, but not other callers of this function. Writes nothing, so the directory may
 * be read-only, and an empty one stays empty. Rejects with `DirectoryInUse`.
 */
export function lockDirectoryShared(path: string): Promise<DirectoryLock> {
  return acquire(path, async (hold) => {
    await hold(tryFlock(path, O_RDONLY, "shared"));
    const file = join(path, FLOCK_FILE);
    if (existsSync(file)) await hold(tryFlock(file, O_RDONLY, "shared"));
    await throwIfHeld(path, await highestLock(path));
    return async () => {};
  });
}

type Release = () => Promise<void>;

/** Runs `take`, which passes each of its flocks to `hold`. They are released if it rejects. */
async function acquire(
  path: string,
  take: (hold: (flock: Flock) => Promise<void>) => Promise<Release>,
): Promise<DirectoryLock> {
  const flocks: Flock[] = [];
  const releaseFlocks = (): void => {
    for (const flock of flocks) if (flock.kind === "acquired") flock.release();
  };
  try {
    const release = await take(async (flock) => {
      flocks.push(flock);
      if (flock.kind !== "conflict") return;
      await throwIfHeld(path, await highestLock(path));
      throw new DirectoryInUse(`data directory ${path} is in use by another process, possibly in another container`);
    });
    // The last flock reaches furthest.
    const last = flocks.at(-1);
    return {
      whyLocal: last?.kind === "unavailable" ? last.reason : null,
      release: () => release().finally(releaseFlocks),
    };
  } catch (error) {
    releaseFlocks();
    throw error;
  }
}

/**
 * The PID lock is the file lock.N with the highest N. It holds the owner's PID and start time, so a stale lock is taken
 * over even if its PID was reused. The lock of another PID namespace looks stale, and must, or a killed member's
 * container could not restart.
 *
 * Acquiring means hard-linking lock.N+1, which only one process can do. The highest file is never removed, only
 * superseded, so a process with an outdated view either finds its number taken or sees a higher one afterwards.
 */
async function lockByPid(path: string): Promise<Release> {
  const highest = await highestLock(path);
  await throwIfHeld(path, highest);
  const number = highest + 1;
  const mine = `${process.pid} ${(await startTimeOf(process.pid)) ?? "unknown"}\n`;
  if (!(await linkLock(path, number, mine))) await throwInUse(path, number);
  const now = await highestLock(path);
  if (now !== number) {
    await rm(lockFile(path, number), { force: true });
    await throwInUse(path, now);
  }
  for (const older of await lockNumbers(path)) {
    if (older < number) await rm(lockFile(path, older), { force: true });
  }
  await removeUnlinked(path);
  return async () => {
    // Empty the lock file but keep it, so that a process with an outdated directory listing cannot reuse its number.
    if ((await readIfExists(lockFile(path, number))) === mine) await writeFile(lockFile(path, number), "");
  };
}

function lockFile(path: string, number: number): string {
  return join(path, `lock.${number}`);
}

async function lockNumbers(path: string): Promise<number[]> {
  const names = await readdir(path);
  return names.flatMap((name) => {
    const digits = /^lock\.([1-9][0-9]{0,14})$/.exec(name)?.[1];
    return digits === undefined ? [] : [Number(digits)];
  });
}

async function highestLock(path: string): Promise<number> {
  return Math.max(0, ...(await lockNumbers(path)));
}

/** link(2) publishes the name and the content atomically. Returns false if the name exists. */
async function linkLock(path: string, number: number, content: string): Promise<boolean> {
  const temporary = join(path, `lock-${process.pid}-${linked++}.tmp`);
  try {
    await writeFile(temporary, content, { mode: FILE_MODE });
    await link(temporary, lockFile(path, number));
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST") return false;
    throw error;
  } finally {
    await rm(temporary, { force: true });
  }
}

/** A counter that keeps this process's temporary file names unique. */
let linked = 0;

/** Removes temporary lock files left by processes that were killed before linking them. */
async function removeUnlinked(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    const pid = /^lock-([1-9][0-9]*)-[0-9]+\.tmp$/.exec(name)?.[1];
    if (pid !== undefined && (await startTimeOf(Number(pid))) === null) await rm(join(path, name), { force: true });
  }
}

async function throwIfHeld(path: string, number: number): Promise<void> {
  const held = await readIfExists(lockFile(path, number));
  if (held !== null && (await isHolderAlive(held))) await throwInUse(path, number);
}

async function throwInUse(path: string, number: number): Promise<never> {
  const [pid = ""] = ((await readIfExists(lockFile(path, number))) ?? "").split(" ");
  throw new DirectoryInUse(`data directory ${path} is in use by process ${pid === "" ? "unknown" : pid}`);
}

async function isHolderAlive(held: string): Promise<boolean> {
  const [pid = "", ...start] = held.trim().split(" ");
  const now = await startTimeOf(Number(pid));
  return now !== null && now === start.join(" ");
}

/** A process's start time as an opaque string for comparison, or null if there is no such process. */
async function startTimeOf(pid: number): Promise<string | null> {
  if (!Number.isSafeInteger(pid) || pid <= 0) return null;
  const stat = await readIfExists(`/proc/${pid}/stat`);
  // Field 22 is starttime. Count from the end of the command name, which may contain spaces and parentheses.
  if (stat !== null) return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? null;
  return new Promise((resolve) => {
    execFile("ps", ["-o", "lstart=", "-p", String(pid)], (error, stdout) => {
      resolve(error === null && stdout.trim() !== "" ? stdout.trim().replace(/\s+/g, " ") : null);
    });
  });
}

async function readIfExists(path: string): Promise<string | null> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if (codeOf(error) === "ENOENT") return null;
    throw error;
  }
}
