/**
 * The snapshot files beside the store's own, and the steps by which one that was received becomes the store:
 *
 *   db                        the store (its backend's file)
 *   making.tmp                a copy of the store that is not whole yet
 *   receiving.tmp             the leader's snapshot, on its way
 *   <index>-<term>.received   the same, all there; not the store yet
 *   <index>-<term>.snap       a copy that an earlier version made and kept
 *
 *   copy      write making.tmp -> open -> remove the name: the system frees the file when it is closed, or its process has ended
 *   receive   write receiving.tmp -> sync -> verify -> rename -> sync of the directory -> record in the log, synced -> rename to db -> sync
 *
 * Whoever starts again finishes the last steps when the log has the record, and removes every other file. What ends in .tmp nobody
 * will ever miss.
 */
import { assert } from "../../base/assert.ts";
import { crc32c } from "../../base/crc32c.ts";
import type { Disk, DiskFile } from "../../env/disk.ts";
import type { LogBase } from "../model.ts";
import type { SnapshotRecord } from "./record.ts";
import { WalDamageError } from "./segment.ts";

/** The store as of one moment, for whoever has it open: nothing of it is left behind. */
export interface StoreCopy {
  readonly base: LogBase;
  readonly bytes: number;
  /** Fewer only at the end. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Once. */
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
/** As much as one commit of the store may take. */
const SPARE_BYTES = 16 * MEBIBYTE;

/** Index and term in a snapshot file's name; null when it is no such file. */
export function parseSnapshotName(name: string): { index: number; term: number; kind: "snap" | "received" } | null {
  const [, index = "", term = "", kind] = SNAPSHOT_NAME.exec(name) ?? [];
  if (kind !== "snap" && kind !== "received") return null;
  return { index: Number.parseInt(index, 16), term: Number.parseInt(term, 16), kind };
}

/** Whether nobody will miss this file, whatever the log says. */
export function isDispensable(name: string): boolean {
  return DISPENSABLE.test(name);
}

/** `recorded`: what the log says. Rejects with `WalError` when a file that the log vouches for is damaged. */
export async function openSnapshotFiles(
  disk: Disk,
  directory: string,
  recorded: SnapshotRecord | null,
): Promise<SnapshotFiles> {
  await disk.makeDirectory(directory);
  await disk.syncDirectory(".");
  const files = new SnapshotFiles(disk, directory);
  const wanted = recorded?.file == null ? null : files.receivedName(recorded.base);
  for (const name of await disk.list(directory)) {
    const path = `${directory}/${name}`;
    if (path === wanted && recorded?.file != null) {
      await checkFile(disk, path, recorded.file);
      await files.install(recorded.base);
    } else if (isDispensable(name) || RECEIVED.test(name)) await disk.remove(path);
  }
  // A killed process may leave a rename that was never synced: before the store is opened, it must be the store for good.
  await disk.syncDirectory(directory);
  return files;
}

export class SnapshotFiles {
  /** What the store's backend opens. */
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

  /** `write` makes the file of this name, of about so many bytes, and says of which state it is. Rejects, and leaves nothing, when it fails. */
  async copy(estimatedBytes: number, write: (name: string) => Promise<LogBase>): Promise<StoreCopy> {
    await this.checkRoom("a copy of the store", estimatedBytes);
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

  /** Begins to receive the leader's snapshot, of so many bytes: one at a time. `verify` is given the whole file, and may reject it. */
  async receive(base: LogBase, bytes: number, verify?: (name: string) => Promise<void>): Promise<ReceivedSnapshot> {
    await this.checkRoom("the leader's snapshot", bytes);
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

  /** Rejects when there is none: a disk that a copy has filled ends the member, whose log and store must be able to go on beside it. */
  async checkRoom(what: string, bytes: number): Promise<void> {
    const free = await this.#disk.freeBytes();
    const needed = bytes + SPARE_BYTES;
    if (free >= needed) return;
    const figures = `${what} needs ${Math.ceil(needed / MEBIBYTE)} MiB free, and ${Math.floor(free / MEBIBYTE)} are`;
    throw Object.assign(new Error(`no space left on device: ${figures}`), { code: "ENOSPC" });
  }

  async #removeIfThere(path: string): Promise<void> {
    const names = await this.#disk.list(this.#directory);
    if (names.some((name) => `${this.#directory}/${name}` === path)) await this.#disk.remove(path);
  }

  /** Puts what was received in the store's place: after the log's record is synced, and while no backend is open. */
  async install(base: LogBase): Promise<void> {
    await this.#disk.rename(this.receivedName(base), this.storeName);
    await this.#disk.syncDirectory(this.#directory);
  }
}

/** What becomes of a received file's name. */
interface ReceivedNames {
  /** It is all there: durably so when this resolves. */
  readonly complete: () => Promise<void>;
  readonly remove: () => Promise<void>;
}

/** A snapshot on its way from the leader. */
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

  /** The next bytes; one at a time. */
  async write(bytes: Uint8Array): Promise<void> {
    assert(!this.#ended, "a snapshot that has ended takes nothing");
    const at = this.#bytes;
    this.#bytes += bytes.length;
    this.#checksum = crc32c(bytes, this.#checksum);
    await this.#file.write(bytes, at);
  }

  /** All is there and durable: what the log is to record. Rejects, and leaves nothing, when the disk fails or the file is damaged. */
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

  /** Nobody wants it: the stream broke, or this member is as far already. */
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
      throw new WalDamageError(`${name}: damaged: its checksum is not what the log records`);
  } finally {
    await file.close();
  }
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, "0");
}
