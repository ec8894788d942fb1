/** Opens the storage on a disk in memory, and takes it through every kind of write. */

import assert from "node:assert/strict";
import type { ClusterId, LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { openMemoryBackend } from "../../../src/etcd/backend/memory.ts";
import { openStorage, type Storage } from "../../../src/etcd/member/storage.ts";
import type { Configuration, Entry, HardState, LogBase } from "../../../src/etcd/model.ts";
import type { WalBatch } from "../../../src/etcd/wal/record.ts";
import { MemoryDisk } from "../../support/disk.ts";
import { ManualClock } from "../../support/manual-clock.ts";

export const IDENTITY = { cluster: 0xc1n as ClusterId, member: 0xa1n as MemberId };
export const CONFIGURATION: Configuration = { voters: [1n, 2n, 3n] as MemberId[], learners: [] };
export const KEYS = 5;

/** The expected log after some number of appends. `all` has every entry from index 1, including compacted ones. */
export interface Log {
  readonly base: LogBase | null;
  readonly hardState: HardState;
  readonly all: readonly Entry[];
}

/**
 * The guarantees at one moment: the log equals `logs[acknowledged]` or a later one, and the store's index is between
 * `durable` and `applied`.
 */
export interface Guarantees {
  readonly logs: readonly Log[];
  readonly acknowledged: number;
  readonly durable: number;
  readonly applied: number;
}

export const EMPTY: Log = { base: null, hardState: { ...hardStateOf(0, 0), vote: 0n as MemberId }, all: [] };

/** The scripted workload, which tracks what has been acknowledged. */
export class Workload {
  readonly #disk: MemoryDisk;
  #logs: Log[] = [EMPTY];
  #acknowledged = 0;
  #storage: Storage | null = null;
  #failure: Error | null = null;

  constructor(disk: MemoryDisk) {
    this.#disk = disk;
  }

  guarantees(): Guarantees {
    return {
      logs: [...this.#logs],
      acknowledged: this.#acknowledged,
      durable: this.#storage?.buffer.durableBase?.index ?? 0,
      applied: this.#storage?.buffer.appliedIndex ?? 0,
    };
  }

  /** Runs the workload. Rejects with the disk's error if the disk fails. */
  async run(): Promise<void> {
    this.#storage = await open(this.#disk, (error) => {
      this.#failure = error;
    });
    const storage = this.#storage;
    await this.#append({ hardState: hardStateOf(1, 0), entries: [] });
    await this.#append(this.#entries(1, 3));
    await Promise.all([2, 2, 1].map((count) => this.#append(this.#entries(2, count))));
    await this.#apply(5);
    // A new leader overwrites uncommitted entries.
    await this.#append({ ...this.#entries(3, 2, 6), hardState: hardStateOf(3, 5) });
    await this.#apply(7);
    await this.#compact();
    await (await storage.copyStore()).close();
    await this.#append(this.#entries(3, 3));
    await this.#apply(8);
    await (await storage.copyStore()).close();
    await this.#receive(18);
    await this.#append(this.#entries(4, 2));
    await this.#apply(20);
    await this.#compact();
    await this.#append(this.#entries(4, 1));
    await storage.close();
    this.#check();
  }

  get #log(): Log {
    return this.#logs.at(-1) as Log;
  }

  #append(batch: WalBatch, received: readonly Entry[] = []): Promise<void> {
    const { all, base, hardState } = this.#log;
    const first = batch.entries[0]?.index ?? Number.POSITIVE_INFINITY;
    this.#logs.push({
      base: batch.snapshot?.base ?? base,
      hardState: batch.hardState ?? hardState,
      all: received.length > 0 ? received : [...all.filter(({ index }) => index < first), ...batch.entries],
    });
    const number = this.#logs.length - 1;
    return new Promise((resolve, reject) => {
      (this.#storage as Storage).wal.append(batch, (error) => {
        if (error !== null) return reject(error);
        this.#acknowledged = number;
        resolve();
      });
    });
  }

  #entries(term: number, count: number, first: number = this.#log.all.length + 1): WalBatch {
    const entries = Array.from({ length: count }, (_, at) => entryOf(term, first + at));
    return { hardState: null, entries };
  }

  async #apply(upTo: number): Promise<void> {
    const { buffer } = this.#storage as Storage;
    for (let index = buffer.appliedIndex + 1; index <= upTo; index++) {
      const entry = this.#log.all[index - 1] as Entry;
      buffer.put("key", keyOf(entry), entry.data);
      buffer.applied(baseOf(entry));
      if (index % 2 === 0) await buffer.commit();
    }
    await buffer.flush();
    this.#check();
    assert.equal(buffer.durableBase?.index, upTo);
  }

  async #compact(): Promise<void> {
    const storage = this.#storage as Storage;
    const base = storage.buffer.durableBase as LogBase;
    this.#logs.push({ ...this.#log, base });
    const number = this.#logs.length - 1;
    await new Promise<void>((resolve, reject) => {
      const begun = storage.compact(null, (error) => {
        if (error !== null) return reject(error);
        this.#acknowledged = number;
        resolve();
      });
      assert.deepEqual(begun, base);
    });
  }

  /** Receives and installs a snapshot at `index` from the leader of a later term. */
  async #receive(index: number): Promise<void> {
    const storage = this.#storage as Storage;
    const all = Array.from({ length: index }, (_, at) => this.#log.all[at] ?? entryOf(4, at + 1));
    const base = baseOf(all.at(-1) as Entry);
    const image = await leadersImage(all);
    const broken = await storage.receiveSnapshot(base, image.length);
    await broken.write(image.subarray(0, 40));
    await broken.discard();
    const receiving = await storage.receiveSnapshot(base, image.length);
    for (let at = 0; at < image.length; at += 100) await receiving.write(image.subarray(at, at + 100));
    const snapshot = await receiving.finish();
    await this.#append({ snapshot, hardState: hardStateOf(4, index), entries: [] }, all);
    await storage.install(snapshot);
    this.#check();
  }

  #check(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}

export function open(
  disk: MemoryDisk,
  failed: (error: Error) => void = (error) => assert.fail(error),
): Promise<Storage> {
  return openStorage({
    disk,
    identity: IDENTITY,
    bootstrap: null,
    clock: new ManualClock(),
    openBackend: (name) => openMemoryBackend(disk, name),
    failed,
    segmentMaxBytes: 300,
    preallocateBytes: 150,
  });
}

export async function leadersImage(entries: readonly Entry[]): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const backend = await openMemoryBackend(disk, "db");
  const changes = entries.map((entry) => ({ bucket: "key" as const, key: keyOf(entry), value: entry.data }));
  await backend.commit(changes, baseOf(entries.at(-1) as Entry)).durable;
  return disk.contents("db");
}

export function keyOf({ index }: Entry): Uint8Array {
  return Uint8Array.of(index % KEYS);
}

export function entryOf(term: number, index: number): Entry {
  const data = Uint8Array.from(Buffer.from(`${term}/${index} `.repeat(1 + ((index * 7) % 5))));
  return { term: term as Term, index: index as LogIndex, kind: "normal", data };
}

export function baseOf({ index, term }: Entry): LogBase {
  return { index, term, configuration: CONFIGURATION };
}

export function hardStateOf(term: number, commit: number): HardState {
  return { term: term as Term, vote: 2n as MemberId, commit: commit as LogIndex };
}
