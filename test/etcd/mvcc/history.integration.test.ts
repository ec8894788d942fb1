/**
 * Tests the MVCC store on both backends against a reference model, with writes, stepwise compaction, restarts and
 * crashes in any order. Reads return what was written, compaction removes exactly the unreadable versions, and the hash
 * is etcd's.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { LogIndex, MemberId, Revision, Term } from "../../../src/base/ids.ts";
import type { Backend } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import { openMemoryBackend } from "../../../src/etcd/backend/memory.ts";
import { WriteBuffer } from "../../../src/etcd/backend/write-buffer.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import type { LogBase, StoredKeyValue } from "../../../src/etcd/model.ts";
import { keyName } from "../../../src/etcd/mvcc/key.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { MemoryDisk } from "../../support/disk.ts";
import fc from "../../support/fast-check.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { encoded, type ModelChange, nameOf, ReferenceStore } from "../../support/reference-store.ts";
import { temporaryFolder } from "../../support/resources.ts";

interface Location {
  open(): Promise<Backend>;
  /** Simulates a power loss. Returns false if this backend cannot simulate one. */
  crash(keeps: () => boolean): boolean;
}

const BACKENDS: readonly { readonly name: string; readonly runs: number; readonly make: () => Location }[] = [
  {
    name: "memory",
    runs: 200,
    make: () => {
      let disk = new MemoryDisk();
      return {
        open: () => openMemoryBackend(disk, "db"),
        crash: (keeps) => {
          disk = disk.crash(keeps);
          return true;
        },
      };
    },
  },
  {
    name: "LMDB",
    runs: 25,
    make: () => {
      const folder = temporaryFolder();
      return { open: () => openLmdbBackend(join(folder, "db")), crash: () => false };
    },
  },
];

const key = fc.constantFrom("a", "a\0", "b", "ba", "c");
const step = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant("write" as const),
      keys: fc.array(fc.tuple(key, fc.nat(3)), { maxLength: 4 }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant("compact" as const), back: fc.integer({ min: -1, max: 12 }) }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant("remove" as const),
      limits: fc.record({ keys: fc.integer({ min: 1, max: 3 }), changes: fc.integer({ min: 1, max: 4 }) }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("hash" as const), back: fc.integer({ min: -1, max: 9 }) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom("commit" as const, "pin" as const, "turn" as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant("restart" as const), keeps: fc.array(fc.boolean(), { maxLength: 20 }) }),
  },
);
type Step = typeof step extends fc.Arbitrary<infer Each> ? Each : never;

for (const { name, runs, make } of BACKENDS) {
  test(`${name}: the store matches the reference model across writes, compactions, restarts and crashes`, async () => {
    const steps = fc.array(step, { minLength: 1, maxLength: 60 });
    await fc.assert(
      fc.property(steps, async (all) => {
        const driver = await StoreDriver.begin(make());
        for (const each of all) {
          await driver.take(each);
          driver.check();
        }
        await driver.end();
      }),
      { numRuns: runs },
    );
  });
}

/** Drives one store across restarts, in step with the reference model. */
class StoreDriver {
  readonly #place: Location;
  readonly #store: MvccStore;
  #buffer: WriteBuffer;
  #model: ReferenceStore = new ReferenceStore();
  /** The model's state after each entry, by log index. */
  #models: readonly ReferenceStore[] = [this.#model.copy()];
  #unpin: (() => void) | null = null;
  /**
   * The model's state when a reader pinned the store against compaction. Null if there is no pin, or after a restart,
   * which ends all readers.
   */
  #pinned: ReferenceStore | null = null;
  #restarts = 0;
  readonly #hashes: Promise<void>[] = [];

  constructor(location: Location, backend: Backend) {
    this.#place = location;
    this.#buffer = bufferAbove(backend);
    this.#store = new MvccStore(this.#buffer);
  }

  static async begin(location: Location): Promise<StoreDriver> {
    return new StoreDriver(location, await location.open());
  }

  async take(each: Step): Promise<void> {
    switch (each.kind) {
      case "write":
        this.#write(each.keys);
        return this.#applied();
      case "compact":
        this.#compact(this.#model.revision - each.back);
        return this.#applied();
      case "remove":
        this.#store.compactStep(each.limits);
        return;
      case "hash":
        this.#hashes.push(this.#hash(Math.max(0, this.#model.revision - each.back)));
        return;
      case "commit":
        return this.#buffer.commit();
      case "pin":
        this.#unpin?.();
        this.#unpin = this.#unpin === null ? this.#store.pin() : null;
        this.#pinned = this.#unpin === null ? null : this.#model.copy();
        return;
      case "turn":
        return turn();
      default:
        return this.#restart(each.keeps);
    }
  }

  check(): void {
    const [store, model] = [this.#store, this.#model];
    assert.deepEqual([store.revision, store.compactedRevision], [model.revision, model.compacted]);
    this.#checkReads(model);
    if (this.#pinned !== null) this.#checkReads(this.#pinned);
    const from = Math.max(2, model.compacted);
    for (const limit of [1, 3, 1000])
      assert.deepEqual(this.#history(from, limit), model.historyFrom(from).map(plainOfModel));
  }

  /** Checks reads at every revision that is readable in `model`. */
  #checkReads(model: ReferenceStore): void {
    const store = this.#store;
    for (let at = Math.max(1, model.compacted); at <= model.revision; at++) {
      const expected = model.range("", null, at).map(plainOfModel);
      assert.deepEqual(store.range({ from: "", to: null }, { at: at as Revision, limit: 0 }).kvs.map(plain), expected);
      for (const name of ["a", "b", "c"]) {
        const held = model.get(name, at);
        assert.deepEqual(plain(store.get(Buffer.from(name), at as Revision)), held && plainOfModel(held));
      }
    }
  }

  /** Finishes compaction, and checks that only the required versions remain. */
  async end(): Promise<void> {
    this.#unpin?.();
    await Promise.all(this.#hashes);
    while (this.#store.compactStep()) await turn();
    const left = this.#buffer.range("key", {}).map(({ key, value }) => [hexOf(key), hexOf(value)]);
    assert.deepEqual(
      left,
      this.#model.kept().map((change) => [hexOf(nameOf(change)), hexOf(encoded(change))]),
    );
    let isRemoved = false;
    this.#store.whenCompacted(this.#model.compacted, () => (isRemoved = true));
    assert.ok(isRemoved, "the waiter is notified");
    await this.#restart([]);
    this.check();
    assert.equal(this.#store.compactStep(), false, "no compaction work remains after a restart");
    await this.#buffer.close();
  }

  #write(keys: readonly (readonly [string, number])[]): void {
    const model = this.#model;
    for (const [name, value] of keys) {
      if (value === 0) {
        this.#store.deleteRange({ from: name, to: `${name}\0` });
        model.delete(name);
      } else {
        this.#store.put(Buffer.from(name), Buffer.from("x".repeat(value)), BigInt(value));
        model.put(name, "x".repeat(value), BigInt(value));
      }
    }
    this.#store.commit();
    model.commit();
  }

  #compact(revision: number): void {
    const result = this.#model.compact(revision);
    const error = result === "compacted" ? ETCD_ERRORS.compacted : ETCD_ERRORS.futureRevision;
    assert.equal(this.#store.compact(revision), result === null ? null : error);
  }

  #applied(): void {
    this.#models = [...this.#models, this.#model.copy()];
    this.#buffer.applied(baseOf(this.#models.length - 1));
  }

  /**
   * The hash must match the state at the time of the call, despite concurrent writes and compactions. A restart voids
   * the check.
   */
  async #hash(revision: number): Promise<void> {
    const [model, restarts] = [this.#model.copy(), this.#restarts];
    const result = await this.#store.hashByRevision(revision, turn);
    if (restarts !== this.#restarts) return;
    if (isEtcdError(result)) {
      const isCompacted = revision > 0 && revision < model.compacted;
      assert.equal(result, isCompacted ? ETCD_ERRORS.compacted : ETCD_ERRORS.futureRevision);
      assert.ok(isCompacted || revision > model.revision);
      return;
    }
    const { hash, compactedRevision, hashRevision } = result;
    const expected = revision === 0 ? model.revision : revision;
    assert.deepEqual([compactedRevision, hashRevision], [model.compacted, expected]);
    assert.equal(hash, model.hash(hashRevision));
  }

  async #restart(keeps: readonly boolean[]): Promise<void> {
    let at = 0;
    this.#store.detach();
    this.#restarts++;
    this.#pinned = null;
    const isCrash = keeps.length > 0 && this.#place.crash(() => keeps[at++ % keeps.length] as boolean);
    if (!isCrash) await this.#buffer.close();
    this.#buffer = bufferAbove(await this.#place.open());
    this.#model = (this.#models[this.#buffer.appliedIndex] as ReferenceStore).copy();
    this.#models = this.#models.slice(0, this.#buffer.appliedIndex + 1);
    const leases: unknown[] = [];
    await this.#store.load(this.#buffer, { pause: turn, changed: (key, lease) => leases.push([keyName(key), lease]) });
    for (const [name, lease] of new Map(leases as [string, bigint][]))
      assert.equal(lease, this.#model.get(name)?.lease ?? 0n);
  }

  #history(from: number, limit: number): readonly unknown[] {
    const all: unknown[] = [];
    let next = from as Revision;
    while (next <= this.#store.revision) {
      const span = this.#store.changesFrom(next, { changes: limit, bytes: 1000 });
      assert.ok(span.next > next);
      all.push(...span.changes.map(plain));
      next = span.next;
    }
    return all;
  }
}

function plain(kv: StoredKeyValue | null): unknown {
  if (kv === null) return null;
  const { key, value, createRevision, modRevision, version, lease } = kv;
  return [keyName(key), keyName(value), createRevision, modRevision, version, Number(lease)];
}

function plainOfModel({ key, value, created, main, version, lease }: ModelChange): unknown {
  return [key, value, created, main, version, Number(lease)];
}

function bufferAbove(backend: Backend): WriteBuffer {
  return new WriteBuffer({
    backend,
    clock: new ManualClock(),
    maxOperations: 40,
    failed: (error) => assert.fail(error),
  });
}

function baseOf(index: number): LogBase {
  const configuration = { voters: [1n] as MemberId[], learners: [] };
  return { index: index as LogIndex, term: 1 as Term, configuration };
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
