/** The real `Disk`. */
import { constants, mkdirSync, write } from "node:fs";
import { type FileHandle, open, readdir, readFile, rename, rm, statfs } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import type { Disk, DiskFile } from "../disk.ts";

/** A data directory is accessible to its owner only. */
const DIRECTORY_MODE = 0o700;
export const FILE_MODE = 0o600;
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
export async function makeDurably(path: string): Promise<void> {
  const outermost = mkdirSync(path, { recursive: true, mode: DIRECTORY_MODE });
  if (outermost === undefined) return;
  for (let made = resolve(path); made.length >= resolve(outermost).length; made = dirname(made))
    await fsyncDirectory(dirname(made));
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
    for (let at = 0; at < length;) {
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

export function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}
