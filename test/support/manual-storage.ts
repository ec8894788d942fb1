/**
 * An in-memory MemberStorage for tests: a log whose syncs the test can delay or fail, a backend whose commits are
 * durable immediately, and snapshots of that backend's state.
 */
import assert from "node:assert/strict";
import type { LogIndex, Term } from "../../src/base/ids.ts";
import { NO_MEMBER } from "../../src/base/ids.ts";
import type { Clock } from "../../src/env/clock.ts";
import {
  type Backend,
  type BackendView,
  BUCKETS,
  type Bucket,
  type Change,
  type Committed,
  type KeyValue,
  type Range,
} from "../../src/etcd/backend/backend.ts";
import { visitAll } from "../../src/etcd/backend/layer.ts";
import { openMemoryBackend } from "../../src/etcd/backend/memory.ts";
import { bytesOf, textOf } from "../../src/etcd/backend/sorted.ts";
import { WriteBuffer } from "../../src/etcd/backend/write-buffer.ts";
import type { BootstrapState, MemberStorage, SnapshotReceiver } from "../../src/etcd/member/storage.ts";
import type { Entry, HardState, LogBase } from "../../src/etcd/model.ts";
import type { SnapshotRecord, WalBatch } from "../../src/etcd/wal/record.ts";
import type { StoreCopy } from "../../src/etcd/wal/snapshot-files.ts";
import { MemoryDisk } from "./disk.ts";

/** Maximum operations per commit. It is small so that the write buffer fills quickly when the backend falls behind. */
const MAX_OPERATIONS = 50;

type Done = (error: Error | null) => void;

interface State {
  readonly base: LogBase | null;
  /** Values by "bucket/key". */
  readonly keys: ReadonlyMap<string, Uint8Array>;
}

class MapBackend implements Backend {
  state: State;
  /** Commits complete when this promise resolves. */
  gate: Promise<void> = Promise.resolve();
  /** The state at the time of the last defragmentation. */
  defragmented: State | null = null;

  constructor(state: State) {
    this.state = state;
  }

  get base(): LogBase | null {
    return this.state.base;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.state.keys.get(`${bucket}/${textOf(key)}`) ?? null;
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.get(bucket, key);
  }

  scan(bucket: Bucket, range: Range, visit: (key: Uint8Array, value: Uint8Array) => void): Uint8Array | null {
    return visitAll(this.range(bucket, range), visit);
  }

  get sizeBytes(): number {
    return [...this.state.keys].reduce((bytes, [key, value]) => bytes + key.length + value.length, 0);
  }

  get sizeInUseBytes(): number {
    return this.sizeBytes;
  }

  range(bucket: Bucket, { from, to, limit = Number.POSITIVE_INFINITY }: Range): readonly KeyValue[] {
    const [first, end] = [`${bucket}/${from ? textOf(from) : ""}`, to ? `${bucket}/${textOf(to)}` : null];
    const found = [...this.state.keys].filter(
      ([key]) => key.startsWith(`${bucket}/`) && key >= first && (end === null || key < end),
    );
    found.sort(([a], [b]) => (a < b ? -1 : 1));
    return found.slice(0, limit).map(([key, value]) => ({ key: bytesOf(key.slice(bucket.length + 1)), value }));
  }

  commit(changes: readonly Change[], base: LogBase): Committed {
    const keys = new Map(this.state.keys);
    for (const { bucket, key, value } of changes) {
      if (value === null) keys.delete(`${bucket}/${textOf(key)}`);
      else keys.set(`${bucket}/${textOf(key)}`, value);
    }
    this.state = { base, keys };
    return { visible: this.gate, durable: this.gate };
  }

  view(): BackendView {
    const { base } = this.state;
    assert.ok(base !== null);
    const then = new MapBackend(this.state);
    return { base, range: then.range.bind(then), scan: then.scan.bind(then), close() {} };
  }

  copyTo(): Promise<LogBase> {
    return Promise.reject(new Error("MapBackend does not support copyTo"));
  }

  async defragment(): Promise<void> {
    this.defragmented = this.state;
  }

  async close(): Promise<void> {}
}

/** The state that survives a restart. Everything else in a ManualStorage lasts for one process lifetime. */
interface DurableState {
  hardState: HardState;
  base: LogBase | null;
  entries: readonly Entry[];
  state: State;
}

export class ManualStorage implements MemberStorage {
  hardState: HardState;
  base: LogBase | null;
  entries: readonly Entry[];
  buffer: WriteBuffer;
  /** While true, syncs do not complete until the test calls `release`. */
  held = false;
  error: Error | null = null;
  closed = false;
  /** The number of store copies that are still open. */
  openCopies = 0;
  readonly #clock: Clock;
  readonly #soon: (action: () => void) => void;
  readonly #kept: DurableState;
  #backend: MapBackend;
  #received: State | null = null;
  #waiting: { readonly write: () => void; readonly done: Done }[] = [];

  /**
   * `before` is the storage from before a restart, or null on the first start. On the first start, `bootstrap` is the
   * initial cluster state, or null for a member that joins an existing cluster.
   */
  constructor(
    clock: Clock,
    soon: (action: () => void) => void,
    bootstrap: BootstrapState | null,
    before: ManualStorage | null,
  ) {
    this.#clock = clock;
    this.#soon = soon;
    this.#kept = before?.durableState() ?? initialState(bootstrap);
    this.hardState = this.#kept.hardState;
    this.base = this.#kept.base;
    this.entries = this.#kept.entries;
    this.#backend = new MapBackend(this.#kept.state);
    this.buffer = this.#bufferAbove();
  }

  /** Blocks backend commits until the returned function is called. */
  holdCommits(): () => void {
    let release = (): void => {};
    this.#backend.gate = new Promise((resolve) => {
      release = resolve;
    });
    return release;
  }

  /** The keys that were in the store at the last defragmentation, or null if there was none. */
  get defragmented(): readonly string[] | null {
    const state = this.#backend.defragmented;
    return state === null ? null : [...state.keys.keys()];
  }

  /** Returns the state that a restart would find after a crash at this moment. */
  durableState(): DurableState {
    return { ...this.#kept, state: this.#backend.state };
  }

  append({ snapshot = null, hardState, entries }: WalBatch, done: Done): void {
    assert.ok(!this.closed, "nothing is appended to a closed log");
    const durableState = this.#kept;
    const write = (): void => {
      if (snapshot !== null) {
        const isLocal = snapshot.kind === "made";
        durableState.entries = isLocal ? durableState.entries.filter(({ index }) => index > snapshot.base.index) : [];
        durableState.base = snapshot.base;
        // Once the record is synced, a restart would finish installing the received snapshot.
        if (!isLocal && this.#received !== null) this.#backend.state = this.#received;
      }
      durableState.hardState = hardState ?? durableState.hardState;
      const [first] = entries;
      if (first !== undefined)
        durableState.entries = [...durableState.entries.filter(({ index }) => index < first.index), ...entries];
    };
    this.#waiting.push({ write, done });
    this.#soon(() => {
      if (!this.held) this.release();
    });
  }

  release(): void {
    this.held = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { write, done } of waiting) {
      if (this.error === null) write();
      done(this.error);
    }
  }

  /** Simulates a power loss: unsynced appends are dropped and their callbacks never run. */
  crash(): void {
    this.#waiting = [];
  }

  compact(before: LogBase | null, done: Done): LogBase | null {
    const base = this.buffer.durableBase;
    if (base === null || base.index <= (before?.index ?? 0)) return null;
    this.append({ snapshot: { kind: "made", base, file: null }, hardState: null, entries: [] }, done);
    return base;
  }

  defragment(): Promise<void> {
    return this.buffer.defragment();
  }

  async copyStore(): Promise<StoreCopy> {
    await this.buffer.commit();
    const { state } = this.#backend;
    const image = await imageOf(state);
    this.openCopies++;
    return {
      base: state.base as LogBase,
      bytes: image.length,
      read: async (offset, length) => image.subarray(offset, offset + length),
      close: async () => {
        this.openCopies--;
      },
    };
  }

  async receiveSnapshot(base: LogBase): Promise<SnapshotReceiver> {
    const pieces: Uint8Array[] = [];
    return {
      write: async (bytes) => {
        pieces.push(bytes);
      },
      finish: async () => {
        const image = Buffer.concat(pieces);
        this.#received = await stateIn(image);
        assert.deepEqual(this.#received.base, base);
        return { kind: "received", base, file: { bytes: image.length, checksum: 0 } };
      },
      discard: async () => {
        this.#received = null;
      },
    };
  }

  async install(record: SnapshotRecord): Promise<void> {
    assert.deepEqual(this.#kept.base, record.base, "the log's record is synced first");
    await this.buffer.close();
    this.#backend = new MapBackend(this.#received as State);
    this.#received = null;
    this.buffer = this.#bufferAbove();
  }

  #bufferAbove(): WriteBuffer {
    const failed = (error: Error): void => assert.fail(error);
    return new WriteBuffer({ backend: this.#backend, clock: this.#clock, failed, maxOperations: MAX_OPERATIONS });
  }

  async close(): Promise<void> {
    this.release();
    this.closed = true;
    await this.buffer.close();
  }
}

function initialState(bootstrap: BootstrapState | null): DurableState {
  const keys = (bootstrap?.members ?? []).map(({ key, value }) => [`members/${textOf(key)}`, value] as const);
  return {
    hardState: { term: 0 as Term, vote: NO_MEMBER, commit: 0 as LogIndex },
    base: bootstrap?.base ?? null,
    entries: [],
    state: { base: bootstrap?.base ?? null, keys: new Map(keys) },
  };
}

/**
 * Serializes the state in the memory backend's file format, so that snapshots are interchangeable with those of members
 * on real storage.
 */
async function imageOf({ base, keys }: State): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const backend = await openMemoryBackend(disk, "db");
  const changes = [...keys].map(([key, value]) => {
    const slash = key.indexOf("/");
    return { bucket: key.slice(0, slash) as Bucket, key: bytesOf(key.slice(slash + 1)), value };
  });
  await backend.commit(changes, base as LogBase).durable;
  return disk.contents("db");
}

async function stateIn(image: Uint8Array): Promise<State> {
  const disk = new MemoryDisk();
  disk.put("db", image);
  const backend = await openMemoryBackend(disk, "db");
  const keys = BUCKETS.flatMap((bucket) =>
    backend.range(bucket, {}).map(({ key, value }) => [`${bucket}/${textOf(key)}`, value] as const),
  );
  return { base: backend.base, keys: new Map(keys) };
}
