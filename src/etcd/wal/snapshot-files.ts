/**
 * The files in the snapshot directory, and the steps by which a received snapshot becomes the store:
 *
 *   db                        the store's database
 *   making.tmp                a copy of the store in progress
 *   receiving.tmp             the leader's snapshot in transit
 *   <index>-<term>.received   the leader's snapshot, complete but not installed
 *   <index>-<term>.snap       a copy left by an earlier release
 *
 * To copy: write making.tmp, open it, unlink it. The system frees it when it is closed or the process ends.
 * To receive: write receiving.tmp, sync, verify, rename, sync the directory, record it in the WAL, rename to db, sync.
 *
 * On restart, a received snapshot that the WAL records is installed, and all other leftovers are removed.
 */
import { assert } from "../../base/assert.ts";
import { crc32c } from "../../base/crc32c.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import type { LogBase } from "../model.ts";
import type { SnapshotRecord } from "./record.ts";
import { WalDamageError } from "./segment.ts";

/** A point-in-time copy of the store in an unlinked file, which disappears when it is closed. */
export interface StoreCopy {
  readonly base: LogBase;
  readonly bytes: number;
  /** Returns fewer bytes than requested only at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Closes the copy, which frees its disk space. Call it exactly once. */
  close(): Promise<void>;
}

const STORE = "db";
const MAKING = "making.tmp";
const RECEIVING = "receiving.tmp";
const DISPENSABLE = /\.(snap|tmp)$/;
const RECEIVED = /\.received$/;
const SNAPSHOT_NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.(snap|received)$/;
const MEBIBYTE = 1024 ** 2;
const CHUNK_BYTES = MEBIBYTE;
/** Free space to leave for the member itself: the size of one store commit. */
const SPARE_BYTES = 16 * MEBIBYTE;

/** Parses the index and term in a snapshot file's name. Returns null for any other name. */
export function parseSnapshotName(name: string): { index: number; term: number; kind: "snap" | "received" } | null {
  const [, index = "", term = "", kind] = SNAPSHOT_NAME.exec(name) ?? [];
  if (kind !== "snap" && kind !== "received") return null;
  return { index: Number.parseInt(index, 16), term: Number.parseInt(term, 16), kind };
}

/** Whether the file can always be deleted, whatever the WAL records. */
export function isDispensable(name: string): boolean {
  return DISPENSABLE.test(name);
}

/**
 * Installs the received snapshot that the WAL has `recorded`, if it is still pending, and removes leftovers. Rejects
 * with `WalError` if that snapshot is corrupt.
 */
export async function openSnapshotFiles(
  disk: Disk,
  directory: string,
  recorded: SnapshotRecord | null,
): Promise<SnapshotFiles> {
  await disk.makeDirectory(directory);
  await disk.syncDirectory(".");
  const files = new SnapshotFiles(disk, directory);
  const pending = recorded?.file == null ? null : files.receivedName(recorded.base);
  for (const name of await disk.list(directory)) {
    const path = `${directory}/${name}`;
    if (path === pending && recorded?.file != null) {
      await checkFile(disk, path, recorded.file);
      await files.install(recorded.base);
    } else if (isDispensable(name) || RECEIVED.test(name)) await disk.remove(path);
  }
  // A killed process may have left an unsynced rename. Make it durable before the store is opened.
  await disk.syncDirectory(directory);
  return files;
}

export class SnapshotFiles {
  /** The path of the store's database file. */
  readonly storeName: string;
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.storeName = `${directory}/${STORE}`;
  }

  receivedName({ index, term }: LogBase): string {
    return `${this.#directory}/${hex16(index)}-${hex16(term)}.received`;
  }

  /**
   * Makes a copy of the store. `write` creates the named file and returns its log position. A failure leaves no file
   * behind.
   */
  async copy(estimatedBytes: number, write: (name: string) => Promise<LogBase>): Promise<StoreCopy> {
    await this.checkFreeSpace("a copy of the store", estimatedBytes);
    const name = `${this.#directory}/${MAKING}`;
    await this.#removeIfThere(name);
    let file: DiskFile | null = null;
    try {
      const base = await write(name);
      const opened = await this.#disk.open(name, { create: false });
      file = opened;
      const bytes = await opened.size();
      await this.#disk.remove(name);
      return { base, bytes, read: (offset, length) => opened.read(offset, length), close: () => opened.close() };
    } catch (error) {
      await file?.close().catch(() => {});
      await this.#removeIfThere(name).catch(() => {});
      throw error;
    }
  }

  /**
   * Starts receiving the leader's snapshot of size `bytes`; only one at a time. `verify` may reject the complete file.
   */
  async receive(base: LogBase, bytes: number, verify?: (name: string) => Promise<void>): Promise<ReceivedSnapshot> {
    await this.checkFreeSpace("the leader's snapshot", bytes);
    const name = `${this.#directory}/${RECEIVING}`;
    await this.#removeIfThere(name);
    const file = await this.#disk.open(name, { create: true });
    const received = this.receivedName(base);
    return new ReceivedSnapshot(base, file, {
      complete: async () => {
        await verify?.(name);
        await this.#disk.rename(name, received);
        await this.#disk.syncDirectory(this.#directory);
      },
      remove: async () => {
        for (const left of [name, received]) await this.#removeIfThere(left);
      },
    });
  }

  /** Rejects with ENOSPC unless `bytes` fit with space to spare: a full disk would stop the member's WAL and store. */
  async checkFreeSpace(what: string, bytes: number): Promise<void> {
    const free = await this.#disk.freeBytes();
    const needed = bytes + SPARE_BYTES;
    if (free >= needed) return;
    const details = `${what} needs ${Math.ceil(needed / MEBIBYTE)} MiB, but only ${Math.floor(free / MEBIBYTE)} MiB are free`;
    throw Object.assign(new Error(`no space left on device: ${details}`), { code: "ENOSPC" });
  }

  async #removeIfThere(path: string): Promise<void> {
    const names = await this.#disk.list(this.#directory);
    if (names.some((name) => `${this.#directory}/${name}` === path)) await this.#disk.remove(path);
  }

  /** Renames the received snapshot to be the store. The WAL record must be synced, and the backend closed. */
  async install(base: LogBase): Promise<void> {
    await this.#disk.rename(this.receivedName(base), this.storeName);
    await this.#disk.syncDirectory(this.#directory);
  }
}

/** The directory operations for a snapshot that is being received. */
interface ReceivedNames {
  /** Verifies the file and durably renames it to its `.received` name. */
  readonly complete: () => Promise<void>;
  readonly remove: () => Promise<void>;
}

/** Writes a snapshot to disk as it arrives from the leader. */
export class ReceivedSnapshot {
  readonly #base: LogBase;
  readonly #file: DiskFile;
  readonly #names: ReceivedNames;
  #bytes = 0;
  #checksum = 0;
  #ended = false;

  constructor(base: LogBase, file: DiskFile, names: ReceivedNames) {
    this.#base = base;
    this.#file = file;
    this.#names = names;
  }

  /** Appends the next chunk. Await each call before the next. */
  async write(bytes: Uint8Array): Promise<void> {
    assert(!this.#ended, "a finished snapshot is not written to");
    const at = this.#bytes;
    this.#bytes += bytes.length;
    this.#checksum = crc32c(bytes, this.#checksum);
    await this.#file.write(bytes, at);
  }

  /** Syncs and verifies the file, and returns the record for the WAL. On failure it removes the file and rejects. */
  async finish(): Promise<SnapshotRecord> {
    this.#ended = true;
    try {
      await this.#file.sync().finally(() => this.#file.close());
      await this.#names.complete();
    } catch (error) {
      await this.#names.remove().catch(() => {});
      throw error;
    }
    return { kind: "received", base: this.#base, file: { bytes: this.#bytes, checksum: this.#checksum } };
  }

  /** Removes the file, because the transfer failed or the member no longer needs the snapshot. */
  async discard(): Promise<void> {
    const isOpen = !this.#ended;
    this.#ended = true;
    if (isOpen) await this.#file.close().catch(() => {});
    await this.#names.remove();
  }
}

async function checkFile(disk: Disk, name: string, recorded: { bytes: number; checksum: number }): Promise<void> {
  const file = await disk.open(name, { create: false });
  try {
    let checksum = 0;
    let at = 0;
    for (;;) {
      const bytes = await file.read(at, CHUNK_BYTES);
      checksum = crc32c(bytes, checksum);
      at += bytes.length;
      if (bytes.length < CHUNK_BYTES) break;
    }
    if (at !== recorded.bytes) throw new WalDamageError(`${name}: damaged: ${at} bytes of ${recorded.bytes}`);
    if (checksum !== recorded.checksum)
      throw new WalDamageError(`${name}: damaged: its checksum does not match the WAL's record`);
  } finally {
    await file.close();
  }
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}
