/** A `Disk` wrapper with faults that the harness switches at run time: slow syncs, and loss of unsynced writes. */
import type { Clock } from "../env/clock.ts";
import type { Disk, DiskFile } from "../env/disk.ts";

/** The current faults. The harness writes this as JSON for released builds too, so the field names are fixed. */
export interface DiskFaults {
  /** Extra latency of each sync, and of each write to a file opened with `synced`. */
  readonly syncDelayMs: number;
  /** Keeps unsynced writes in process memory, so that a kill drops them. The process still reads its own writes. */
  readonly forgetful: boolean;
}

/**
 * Maximum unsynced bytes held in memory per file. Beyond this the writes are flushed, as the kernel would write them
 * back.
 */
const UNSYNCED_MAX_BYTES = 64 * 1024 * 1024;

/** Receives the evidence that the faults have had an effect. */
interface FaultListener {
  /** While unsynced writes are being held back: the number of bytes that a kill would lose. */
  readonly onUnsynced: (bytes: number) => void;
  /** A sync's delay begins. The server's metrics show it only once it has ended. */
  readonly onDelay: (delayMs: number) => void;
}

/** Wraps `disk` with the faults that `faults` returns. LMDB accesses its file directly and is not affected. */
export function faultyDisk(disk: Disk, faults: () => DiskFaults, listener: FaultListener, clock: Clock): Disk {
  const { onUnsynced, onDelay } = listener;
  let unsynced = 0;
  const count = (change: number): void => {
    unsynced += change;
    if (faults().forgetful) onUnsynced(unsynced);
  };
  const delay = async (): Promise<void> => {
    const { syncDelayMs } = faults();
    if (syncDelayMs <= 0) return;
    onDelay(syncDelayMs);
    await new Promise<void>((resolve) => clock.after(syncDelayMs, resolve));
  };
  return {
    ...disk,
    open: async (name, options) =>
      new FaultyFile(await disk.open(name, options), { isSynced: options.synced === true, faults, count, delay }),
  };
}

interface FileContext {
  readonly isSynced: boolean;
  readonly faults: () => DiskFaults;
  /** Reports a change in the number of unsynced bytes; 0 for a write that went straight to the file. */
  readonly count: (change: number) => void;
  /** Waits for the extra latency of a sync. */
  readonly delay: () => Promise<void>;
}

class FaultyFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #context: FileContext;
  /** The writes held back in memory, oldest first. */
  #unsynced: { readonly offset: number; readonly bytes: Uint8Array }[] = [];
  #unsyncedBytes = 0;

  constructor(file: DiskFile, context: FileContext) {
    this.#file = file;
    this.#context = context;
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
    const { isSynced, faults, count } = this.#context;
    if (!isSynced && faults().forgetful && this.#unsyncedBytes + bytes.length <= UNSYNCED_MAX_BYTES) {
      this.#unsynced.push({ offset, bytes: bytes.slice() });
      this.#unsyncedBytes += bytes.length;
      count(bytes.length);
      return;
    }
    await this.#flush();
    await this.#file.write(bytes, offset);
    if (isSynced) await this.#context.delay();
  }

  async sync(): Promise<void> {
    await this.#flush();
    await this.#file.sync();
    await this.#context.delay();
  }

  async truncate(size: number): Promise<void> {
    await this.#flush();
    await this.#file.truncate(size);
  }

  async close(): Promise<void> {
    await this.#flush();
    await this.#file.close();
  }

  /** Passes the held-back writes to the kernel, where they survive a kill. */
  async #flush(): Promise<void> {
    const writes = this.#unsynced;
    this.#context.count(-this.#unsyncedBytes);
    this.#unsynced = [];
    this.#unsyncedBytes = 0;
    for (const { offset, bytes } of writes) await this.#file.write(bytes, offset);
  }
}
