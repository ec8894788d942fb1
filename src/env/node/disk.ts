/** The real `Disk`, and the lock that keeps a second process out of a data directory. */
import { execFile } from "node:child_process";
import { constants, write } from "node:fs";
import { type FileHandle, link, open, readdir, readFile, rename, rm, statfs, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import type { Disk, DiskFile } from "../disk.ts";
import { makeDirectories } from "./directories.ts";

/** A data directory is accessible to its owner only. */
const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;
/** O_DSYNC is used only on Linux; on other systems it is missing or weaker than an explicit sync. */
const SYNCED_FLAG = process.platform === "linux" ? constants.O_DSYNC : 0;

export function nodeDisk(root: string): Disk {
  return {
    async makeDirectory(name) {
      await makeDurably(join(root, name));
    },
    async list(directory) {
      try {
        return (await readdir(join(root, directory))).sort();
      } catch (error) {
        if (codeOf(error) === "ENOENT") return [];
        throw error;
      }
    },
    async open(name, { create, synced = false }) {
      const flag = synced ? SYNCED_FLAG : 0;
      return new NodeFile(await openFile(join(root, name), create, flag), synced && flag === 0);
    },
    async read(name) {
      return readFile(join(root, name));
    },
    async rename(from, to) {
      await rename(join(root, from), join(root, to));
    },
    async remove(name) {
      await rm(join(root, name));
    },
    async syncDirectory(directory) {
      await fsyncDirectory(join(root, directory));
    },
    async freeBytes() {
      const { blocks, bavail, bsize } = await statfs(root);
      return blocks === 0 ? Number.POSITIVE_INFINITY : bavail * bsize;
    },
  };
}

/** Creates a directory and syncs the parent of each new one. Otherwise a crash could lose it with all its contents. */
async function makeDurably(path: string): Promise<void> {
  for (const made of makeDirectories(path, DIRECTORY_MODE)) await fsyncDirectory(dirname(resolve(made)));
}

async function fsyncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Never truncates an existing file. */
function openFile(path: string, create: boolean, flag: number): Promise<FileHandle> {
  return open(path, constants.O_RDWR | (create ? constants.O_CREAT : 0) | flag, FILE_MODE);
}

class NodeFile implements DiskFile {
  readonly #handle: FileHandle;
  readonly #syncsWrites: boolean;
  readonly #writes = new Set<Promise<void>>();
  #isClosed = false;

  /** `syncsWrites`: sync after every write, to emulate O_DSYNC. */
  constructor(handle: FileHandle, syncsWrites: boolean) {
    this.#handle = handle;
    this.#syncsWrites = syncsWrites;
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }

  async read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length; ) {
      const { bytesRead } = await this.#handle.read(bytes, at, length - at, offset + at);
      if (bytesRead === 0) return bytes.subarray(0, at);
      at += bytesRead;
    }
    return bytes;
  }

  /** Uses the descriptor, because `FileHandle.write` adds several promise jobs to each batch of the WAL. */
  write(bytes: Uint8Array, offset: number): Promise<void> {
    if (this.#isClosed) return Promise.reject(Object.assign(new Error("file closed"), { code: "EBADF" }));
    const written = new Promise<void>((resolve, reject) => {
      const end = (error: Error | null): void => {
        this.#writes.delete(written);
        if (error === null) resolve();
        else reject(error);
      };
      // After a partial write, only the next attempt reports the cause (such as ENOSPC).
      const writeFrom = (at: number): void =>
        write(this.#handle.fd, bytes, at, bytes.length - at, offset + at, (error, count) => {
          if (error !== null || at + count === bytes.length) end(error);
          else if (count === 0) end(new Error(`short write: ${at} of ${bytes.length} bytes`));
          else writeFrom(at + count);
        });
      writeFrom(0);
    });
    this.#writes.add(written);
    return this.#syncsWrites ? written.then(() => this.sync()) : written;
  }

  sync(): Promise<void> {
    return this.#handle.datasync();
  }

  truncate(size: number): Promise<void> {
    return this.#handle.truncate(size);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // Otherwise a write could reach another file that has taken over the descriptor's number.
    await Promise.allSettled(this.#writes);
    await this.#handle.close();
  }
}

/** Another process holds the directory's lock. */
export class DirectoryInUse extends Error {
  override readonly name = "DirectoryInUse";
}

export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * Locks the directory for this process, creating it if necessary. Throws `DirectoryInUse`. The lock is the file lock.N
 * with the highest N. It holds the owner's PID and start time, so a stale lock is taken over even if its PID was
 * reused.
 *
 * Acquiring means hard-linking lock.N+1, which only one process can do. The highest file is never removed, only
 * superseded, so a process with an outdated view either finds its number taken or sees a higher one afterwards.
 *
 * Node has no `flock`, and a PID means nothing in another PID namespace, so the lock does not keep out a server there.
 * Treating such a lock as held would keep a killed member's container from restarting.
 */
export async function lockDirectory(path: string): Promise<DirectoryLock> {
  await makeDurably(path);
  const highest = await highestLock(path);
  if (highest > 0) await throwIfHeld(path, highest);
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
  return {
    async release() {
      // Empty the lock file but keep it, so that a process with an outdated directory listing cannot reuse its number.
      if ((await readIfExists(lockFile(path, number))) === mine) await writeFile(lockFile(path, number), "");
    },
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

function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}
