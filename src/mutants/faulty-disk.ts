import type { Clock } from "../env/clock.ts";
import type { Disk, DiskFile } from "../env/disk.ts";

/** What a disk is told to be like, at any moment. */
export interface Told {
  /** Each sync, and each write that is one, takes so much longer. */
  readonly syncDelayMs: number;
  /** What is written and not synced is lost when the process is killed. It is in the process alone, which sees no difference. */
  readonly forgetful: boolean;
}

/** Of a file: more than that the system would have written by itself. */
const UNSYNCED_MAX_BYTES = 64 * 1024 * 1024;

/**
 * The same disk as `told` has it. What LMDB does with its own file goes past it. `forgets` hears at each write, while it is forgetful, how many
 * bytes a kill would lose.
 */
export function toldDisk(disk: Disk, told: () => Told, forgets: (bytes: number) => void, clock: Clock): Disk {
  let unsynced = 0;
  const count = (change: number): void => {
    unsynced += change;
    if (told().forgetful) forgets(unsynced);
  };
  return {
    ...disk,
    open: async (name, options) =>
      new ToldFile(await disk.open(name, options), { isSynced: options.synced === true, told, count, clock }),
  };
}

interface Manner {
  readonly isSynced: boolean;
  readonly told: () => Told;
  /** Bytes that are unsynced now, or no longer; 0: something was written that is synced. */
  readonly count: (change: number) => void;
  readonly clock: Clock;
}

class ToldFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #manner: Manner;
  /** In the order in which they were written. */
  #unsynced: { readonly offset: number; readonly bytes: Uint8Array }[] = [];
  #unsyncedBytes = 0;

  constructor(file: DiskFile, manner: Manner) {
    this.#file = file;
    this.#manner = manner;
  }

  async size(): Promise<number> {
    return Math.max(await this.#file.size(), ...this.#unsynced.map(({ offset, bytes }) => offset + bytes.length));
  }

  async read(offset: number, length: number): Promise<Uint8Array> {
    if (this.#unsynced.length === 0) return this.#file.read(offset, length);
    const end = Math.min(offset + length, await this.size());
    const read = new Uint8Array(Math.max(0, end - offset));
    read.set(await this.#file.read(offset, read.length));
    for (const { offset: at, bytes } of this.#unsynced) {
      const [from, to] = [Math.max(at, offset), Math.min(at + bytes.length, end)];
      if (from < to) read.set(bytes.subarray(from - at, to - at), from - offset);
    }
    return read;
  }

  async write(bytes: Uint8Array, offset: number): Promise<void> {
    const { isSynced, told, count } = this.#manner;
    if (!isSynced && told().forgetful && this.#unsyncedBytes + bytes.length <= UNSYNCED_MAX_BYTES) {
      this.#unsynced.push({ offset, bytes: bytes.slice() });
      this.#unsyncedBytes += bytes.length;
      count(bytes.length);
      return;
    }
    await this.#handOver();
    await this.#file.write(bytes, offset);
    if (isSynced) await this.#delay();
  }

  async sync(): Promise<void> {
    await this.#handOver();
    await this.#file.sync();
    await this.#delay();
  }

  async truncate(size: number): Promise<void> {
    await this.#handOver();
    await this.#file.truncate(size);
  }

  async close(): Promise<void> {
    await this.#handOver();
    await this.#file.close();
  }

  /** To the system, which keeps it when the process ends. */
  async #handOver(): Promise<void> {
    const writes = this.#unsynced;
    this.#manner.count(-this.#unsyncedBytes);
    this.#unsynced = [];
    this.#unsyncedBytes = 0;
    for (const { offset, bytes } of writes) await this.#file.write(bytes, offset);
  }

  async #delay(): Promise<void> {
    const { told, clock } = this.#manner;
    const { syncDelayMs } = told();
    if (syncDelayMs > 0) await new Promise<void>((resolve) => clock.after(syncDelayMs, resolve));
  }
}
