/**
 * A member's persistent state: the WAL (wal/), the store behind its write buffer (backend/), and snapshot files. They
 * are opened in an order that completes or discards whatever a crash interrupted.
 *
 *   start     open the WAL -> finish installing a snapshot that it records -> open the store; replay later entries
 *   compact   record the store's durable index as the new log base (docs/internals/decisions.md, D5);
 *             the WAL drops older entries
 *   install   sync the WAL record of a received snapshot -> its file becomes the store
 */
import type { Clock } from "../../env/clock.ts";
import type { Disk } from "../../env/disk.ts";
import { type Backend, DamageError, type KeyValue } from "../backend/backend.ts";
import { WriteBuffer } from "../backend/write-buffer.ts";
import type { Entry, HardState, Identity, LogBase } from "../model.ts";
import { IndexLoader } from "../mvcc/load.ts";
import type { SnapshotRecord, WalBatch } from "../wal/record.ts";
import { WalDamageError, WalError } from "../wal/segment.ts";
import { openSnapshotFiles, type ReceivedSnapshot, type SnapshotFiles, type StoreCopy } from "../wal/snapshot-files.ts";
import { type AppendDone, type OpenedWal, openWal, type Wal } from "../wal/wal.ts";

/** The storage interface that the member uses. `Storage` is the production implementation. */
export interface MemberStorage {
  /** The hard state read at startup. */
  readonly hardState: HardState;
  /** The log base at startup. Null for a joining member, which has no state yet. */
  readonly base: LogBase | null;
  readonly entries: readonly Entry[];
  /** The store's write buffer. `install` replaces it. */
  readonly buffer: WriteBuffer;
  /** Hands over the key index that was begun while the store was opened. Only the first call after that returns it. */
  takeLoader?(): IndexLoader | undefined;
  /** Appends to the WAL. `done` is called asynchronously and in order. After an error the WAL is unusable. */
  append(batch: WalBatch, done: AppendDone): void;
  compact(before: LogBase | null, done: AppendDone): LogBase | null;
  defragment(): Promise<void>;
  copyStore(): Promise<StoreCopy>;
  receiveSnapshot(base: LogBase, bytes: number): Promise<SnapshotReceiver>;
  install(record: SnapshotRecord): Promise<void>;
  close(): Promise<void>;
}

/** Receives a snapshot from the leader: call `write` for each chunk, then `finish` or `discard`. */
export interface SnapshotReceiver {
  write(bytes: Uint8Array): Promise<void>;
  finish(): Promise<SnapshotRecord>;
  discard(): Promise<void>;
}

/**
 * The state that each initial member starts with: the member list. It lies before the first log entry, so a member that
 * joins later always gets a snapshot first, with all members in it.
 */
export interface BootstrapState {
  readonly base: LogBase;
  readonly members: readonly KeyValue[];
}

export interface StorageOptions {
  readonly disk: Disk;
  readonly identity: Identity;
  /** The state to write if the log is empty. Null if this member joins an existing cluster or already has a log. */
  readonly bootstrap: BootstrapState | null;
  readonly clock: Clock;
  /**
   * Opens the store in the named file on `disk`. If that reads the whole file, it should pass every record of the `key`
   * bucket to `visitKeys`, in order.
   */
  readonly openBackend: (name: string, visitKeys: IndexLoader["add"]) => Promise<Backend>;
  /**
   * Verifies a received snapshot's file and returns the commit it holds, so that a damaged one never replaces the
   * store.
   */
  readonly verifySnapshot?: (name: string) => Promise<LogBase | null>;
  /** Called when the store fails and durability can no longer be guaranteed. */
  readonly failed: (error: Error) => void;
  /** Called with the time that each store commit took to become durable. */
  readonly committed?: (seconds: number) => void;
  readonly segmentMaxBytes?: number;
  readonly preallocateBytes?: number;
  /** Interval at which the write buffer commits applied entries to the store (docs/internals/decisions.md, D5). */
  readonly commitMs?: number;
  readonly maxOperations?: number;
  readonly maxBytes?: number;
}

/** The directory that holds the store, received snapshots, and copies of the store. */
export const SNAPSHOT_DIRECTORY = "snap";

/**
 * Opens or creates the storage. Rejects with `WalError` or `BackendError` for unusable data, or with the system's I/O
 * error.
 */
export async function openStorage(options: StorageOptions): Promise<Storage> {
  const opened = await openWal(options);
  let backend: Backend | null = null;
  try {
    const files = await openSnapshotFiles(options.disk, SNAPSHOT_DIRECTORY, opened.snapshot);
    const loader = new IndexLoader();
    backend = await options.openBackend(files.storeName, loader.add);
    return await verifyAndBootstrap(options, opened, files, backend, loader);
  } catch (error) {
    await Promise.allSettled([backend?.close(), opened.wal.close()]);
    throw error;
  }
}

/** Checks that the log continues the store, and writes the initial state where there is none. */
async function verifyAndBootstrap(
  options: StorageOptions,
  opened: OpenedWal,
  files: SnapshotFiles,
  backend: Backend,
  loader: IndexLoader,
): Promise<Storage> {
  const baseIndex = opened.snapshot?.base.index ?? 0;
  if ((backend.base?.index ?? 0) < baseIndex)
    throw new WalDamageError(
      `${files.storeName}: the store has entries up to ${backend.base?.index ?? 0} only, but the log is compacted up to ${baseIndex}`,
    );
  // At bootstrap the store is written before the log. Otherwise only synced entries are applied, so a store that is
  // ahead of the log means that the WAL is damaged.
  const bootstrapIndex = opened.snapshot === null ? (options.bootstrap?.base.index ?? 0) : 0;
  const lastIndex = Math.max(bootstrapIndex, baseIndex + opened.entries.length);
  if ((backend.base?.index ?? 0) > lastIndex)
    throw new WalDamageError(
      `wal: the end of the log is lost: its last entry is ${lastIndex}, and ${files.storeName} has entries up to ${backend.base?.index}`,
    );
  // If the WAL lost its tail, entries that the tail had overwritten reappear. Detect that by comparing the term of the
  // last applied entry.
  const applied = backend.base;
  const logged = applied === null ? undefined : opened.entries[applied.index - baseIndex - 1];
  if (logged !== undefined && logged.term !== applied?.term)
    throw new WalDamageError(
      `wal: the end of the log is lost: its entry ${logged.index} has term ${logged.term}, but the same entry in ${files.storeName} has term ${applied?.term}`,
    );
  const storage = new Storage(options, opened, files, backend, loader);
  if (storage.base === null && options.bootstrap !== null) {
    if (opened.entries.length > 0)
      throw new WalError("the log begins at index 1: it was written by an unsupported early version of this server");
    await storage.bootstrap(options.bootstrap);
  }
  return storage;
}

export class Storage implements MemberStorage {
  /** Whether a WAL existed at startup. */
  readonly existed: boolean;
  readonly repaired: OpenedWal["repaired"];
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly wal: Wal;
  #base: LogBase | null;
  readonly #options: StorageOptions;
  readonly #files: SnapshotFiles;
  #buffer: WriteBuffer;
  #loader: IndexLoader | undefined;
  #failure: Error | null = null;

  constructor(options: StorageOptions, opened: OpenedWal, files: SnapshotFiles, backend: Backend, loader: IndexLoader) {
    this.#options = options;
    this.existed = opened.existed;
    this.repaired = opened.repaired;
    this.hardState = opened.hardState;
    this.#base = opened.snapshot?.base ?? null;
    this.entries = opened.entries;
    this.wal = opened.wal;
    this.#files = files;
    this.#buffer = this.#makeBuffer(backend);
    this.#loader = loader;
  }

  get base(): LogBase | null {
    return this.#base;
  }

  get buffer(): WriteBuffer {
    return this.#buffer;
  }

  takeLoader(): IndexLoader | undefined {
    const loader = this.#loader;
    this.#loader = undefined;
    return loader;
  }

  /**
   * Writes the bootstrap state before the member starts: first the store, then the log base. After a crash in between
   * it runs again.
   */
  async bootstrap({ base, members }: BootstrapState): Promise<void> {
    for (const { key, value } of members) this.#buffer.put("members", key, value);
    if (this.#buffer.appliedIndex < base.index) this.#buffer.applied(base);
    await this.#buffer.flush();
    if (this.#failure !== null) throw this.#failure;
    const snapshot: SnapshotRecord = { kind: "made", base, file: null };
    await new Promise<void>((resolve, reject) => {
      this.append({ snapshot, hardState: null, entries: [] }, (error) => (error === null ? resolve() : reject(error)));
    });
    this.#base = base;
  }

  append(batch: WalBatch, done: AppendDone): void {
    this.wal.append(batch, done);
  }

  /**
   * Moves the log base to the store's durable index. Returns the new base, or null if it would not advance past
   * `before`.
   */
  compact(before: LogBase | null, done: (error: Error | null) => void): LogBase | null {
    const base = this.#buffer.durableBase;
    if (base === null || base.index <= (before?.index ?? 0)) return null;
    this.wal.append({ snapshot: { kind: "made", base, file: null }, hardState: null, entries: [] }, done);
    return base;
  }

  /** Rewrites the store without its free space. Rejects, changing nothing, if the disk cannot hold both files. */
  async defragment(): Promise<void> {
    await this.#files.checkFreeSpace("a copy of the store", this.#buffer.sizeInUseBytes);
    await this.#buffer.defragment();
  }

  /** Copies the store, with everything applied so far. */
  copyStore(): Promise<StoreCopy> {
    return this.#files.copy(this.#buffer.sizeBytes, (name) => this.#buffer.copyTo(name));
  }

  receiveSnapshot(base: LogBase, bytes: number): Promise<ReceivedSnapshot> {
    const { verifySnapshot } = this.#options;
    if (verifySnapshot === undefined) return this.#files.receive(base, bytes);
    return this.#files.receive(base, bytes, async (name) => {
      const held = await verifySnapshot(name);
      if (held?.index !== base.index || held.term !== base.term)
        throw new DamageError(
          name,
          `it holds entries up to ${held?.index ?? 0}, but the sender announced ${base.index}`,
        );
    });
  }

  /** Replaces the store with a received snapshot whose WAL record is synced. */
  async install({ base }: SnapshotRecord): Promise<void> {
    await this.#buffer.close();
    await this.#files.install(base);
    this.#loader = new IndexLoader();
    this.#buffer = this.#makeBuffer(await this.#options.openBackend(this.#files.storeName, this.#loader.add));
  }

  async close(): Promise<void> {
    await this.#buffer.close();
    await this.wal.close();
  }

  #makeBuffer(backend: Backend): WriteBuffer {
    const { clock, commitMs, maxOperations, maxBytes, committed } = this.#options;
    const failed = (error: Error): void => {
      this.#failure = error;
      this.#options.failed(error);
    };
    const optional = {
      ...(commitMs !== undefined && { commitMs }),
      ...(maxOperations !== undefined && { maxOperations }),
      ...(maxBytes !== undefined && { maxBytes }),
      ...(committed !== undefined && { committed }),
    };
    return new WriteBuffer({ backend, clock, failed, ...optional });
  }
}

/** Wraps a storage, overriding some of its members. Used to observe it in tests and to break it in mutants. */
export function storageWith(storage: MemberStorage, changes: Partial<Omit<MemberStorage, "buffer">>): MemberStorage {
  return {
    hardState: storage.hardState,
    base: storage.base,
    entries: storage.entries,
    get buffer() {
      return storage.buffer;
    },
    takeLoader: () => storage.takeLoader?.(),
    append: (batch, done) => storage.append(batch, done),
    compact: (before, done) => storage.compact(before, done),
    defragment: () => storage.defragment(),
    copyStore: () => storage.copyStore(),
    receiveSnapshot: (base, bytes) => storage.receiveSnapshot(base, bytes),
    install: (record) => storage.install(record),
    close: () => storage.close(),
    ...changes,
  };
}
