/** Restarts a large LMDB-backed store at different stages of compaction, and compares it with a reference model. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { mock, test } from "node:test";
import type { LogIndex, MemberId, Revision, Term } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import { WriteBuffer } from "../../../src/etcd/backend/write-buffer.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import type { StoredKeyValue } from "../../../src/etcd/model.ts";
import { keyName, keyRange } from "../../../src/etcd/mvcc/key.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { KEY_BUCKET } from "../../../src/etcd/mvcc/storage.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { NEWEST } from "../../../src/etcd/mvcc/view.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { type ModelChange, ReferenceStore } from "../../support/reference-store.ts";
import { temporaryFolder } from "../../support/resources.ts";

const KEYS = 20_000;
const CHANGES_A_REVISION = 50;
/** Changes to one hot key: more than one compaction step removes. */
const CHANGES_OF_BUSY = 600;
const SEED = 20;
const ALL = { from: "", to: null };

const folder: string = temporaryFolder();

function bytes(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A store that can be restarted, together with its reference model. */
class Restarted {
  readonly model: ReferenceStore = new ReferenceStore();
  readonly #prng = new Prng(SEED);
  store: MvccStore;
  #buffer: WriteBuffer;
  #index = 1;
  #changes = 0;

  private constructor(buffer: WriteBuffer) {
    this.#buffer = buffer;
    this.store = new MvccStore(buffer);
  }

  static async open(): Promise<Restarted> {
    return new Restarted(await openBuffer());
  }

  /** Restarts cleanly, keeping all changes and removals so far. */
  async restart(): Promise<void> {
    // Closing commits the buffered changes.
    await this.#buffer.close();
    this.#buffer = await openBuffer();
    this.store = new MvccStore(this.#buffer);
    const leases = new Map<string, bigint>();
    const changed = (key: Uint8Array, lease: bigint): void => {
      if (lease === 0n) leases.delete(keyName(key));
      else leases.set(keyName(key), lease);
    };
    await this.store.load(this.#buffer, { pause: turn, changed });
    const sorted = (entries: Map<string, bigint>) => [...entries].sort(([a], [b]) => (a < b ? -1 : 1));
    const held = this.model
      .range("", null, NEWEST)
      .flatMap(({ key, lease }) => (lease === 0n ? [] : [[key, lease] as const]));
    assert.deepEqual(sorted(leases), held, "keys are attached to the leases of their newest versions");
  }

  async close(): Promise<void> {
    await this.#buffer.close();
  }

  async put(key: string, value: string): Promise<void> {
    const lease = BigInt(this.#prng.below(3));
    this.store.put(bytes(key), bytes(value), lease);
    this.model.put(key, value, lease);
    await this.#changed();
  }

  async delete(key: string): Promise<void> {
    const gone = this.store.deleteRange(keyRange(bytes(key), bytes("")));
    const was = this.model.delete(key);
    assert.equal(gone, was ? 1 : 0);
    if (was) await this.#changed();
  }

  /** Returns a random key, which may or may not exist. */
  someKey(): string {
    return keyAt(this.#prng.below(KEYS));
  }

  async commit(): Promise<void> {
    this.#changes = 0;
    this.store.commit();
    this.model.commit();
    const configuration = { voters: [1n] as MemberId[], learners: [] };
    this.#buffer.applied({ index: ++this.#index as LogIndex, term: 1 as Term, configuration });
    if (this.#buffer.isFull) await this.#buffer.commit();
  }

  compact(revision: Revision): void {
    assert.deepEqual([this.store.compact(revision), this.model.compact(revision)], [null, null]);
  }

  /** Runs a compaction until `steps` of its steps have removed versions. Its first steps only hash and search. */
  removeSome(steps: number): void {
    const deletions = mock.method(this.#buffer, "delete").mock;
    while (deletions.callCount() === 0) assert.ok(this.store.compactStep());
    deletions.restore();
    for (let step = 1; step < steps; step++) assert.ok(this.store.compactStep());
  }

  /** The hash of a copy in memory, whose records are hashed one by one and not in batches. */
  async hashInMemory(revision: Revision): Promise<unknown> {
    const buckets = new MemoryBuckets();
    for (const bucket of [KEY_BUCKET, "meta"] as const)
      for (const { key, value } of this.#buffer.range(bucket, {})) buckets.put(bucket, key, value);
    const copy = new MvccStore(buckets);
    await copy.load(buckets, { pause: turn });
    return copy.hashByRevision(revision, turn);
  }

  async #changed(): Promise<void> {
    if (++this.#changes === CHANGES_A_REVISION) await this.commit();
  }

  /** Checks all reads against the model. Returns the hashes and revisions, to compare across restarts. */
  async contents(revisions: readonly Revision[]): Promise<unknown> {
    const { store, model } = this;
    const live = model.range("", null, NEWEST);
    assertSame(store.range(ALL, { at: NEWEST, limit: 0 }).kvs, live);
    const bare = live.map((change) => ({ ...change, value: "", lease: 0n }));
    assertSame(store.range(ALL, { at: NEWEST, limit: 0, keysOnly: true }).kvs, bare);
    const hashes = [];
    for (const at of revisions) {
      const older = model.range("", null, at);
      assert.equal(store.count(ALL, at), older.length);
      assertSame(store.range(ALL, { at, limit: 500 }).kvs, older.slice(0, 500));
      hashes.push(await store.hashByRevision(at, turn));
    }
    const from = revisions[0] as Revision;
    const history = model.historyFrom(from);
    const { changes } = store.changesFrom(from, { changes: 500, bytes: 1e6 });
    assert.ok(changes.length >= Math.min(history.length, 500));
    assertSame(changes, history.slice(0, changes.length));
    const { compactedRevision, revision } = store;
    return { hashes, compactedRevision, revision };
  }

  /** Asserts that the storage holds exactly the versions that compaction must keep. */
  assertFullyCompacted(): void {
    const found = this.#buffer.range(KEY_BUCKET, { from: new Uint8Array(0) });
    const left = this.model.kept();
    assert.deepEqual(
      found.map(({ key }) => Buffer.from(key).toString("hex")),
      left.map(({ main, sub, version }) =>
        Buffer.from(revisionKey(main as Revision, sub, version === 0)).toString("hex"),
      ),
    );
  }
}

/** Compares field by field, because `deepEqual` on the whole lists takes seconds. */
function assertSame(found: readonly StoredKeyValue[], expected: readonly ModelChange[]): void {
  assert.equal(found.length, expected.length);
  for (const [i, kv] of found.entries()) {
    const { key, main, created, version, value, lease } = expected[i] as ModelChange;
    const isSame =
      keyName(kv.key) === key &&
      kv.modRevision === main &&
      kv.createRevision === created &&
      kv.version === version &&
      keyName(kv.value) === value &&
      kv.lease === lease;
    if (!isSame) assert.deepEqual({ ...kv, key: keyName(kv.key), value: keyName(kv.value) }, expected[i]);
  }
}

async function openBuffer(): Promise<WriteBuffer> {
  const backend = await openLmdbBackend(join(folder, "db"));
  return new WriteBuffer({ backend, clock: new ManualClock(), failed: (error) => assert.fail(error) });
}

/** Permutes the keys, so that key order differs from revision order. */
function keyAt(number: number): string {
  return `registry/pods/${((number * 7919) % KEYS).toString(36).padStart(8, "0")}`;
}

/** Writes two rounds of changes, the second with deletions. Returns the revision after each. */
async function fill(restarted: Restarted): Promise<readonly [Revision, Revision]> {
  for (let i = 0; i < KEYS; i++) await restarted.put(keyAt(i), `value ${i}`);
  for (let i = 0; i < KEYS / 10; i++) await restarted.put(restarted.someKey(), `changed ${i}`);
  for (let i = 0; i < CHANGES_OF_BUSY; i++) await restarted.put("registry/busy", `busy ${i}`);
  await restarted.commit();
  const early = restarted.store.revision;
  await restarted.delete("registry/busy");
  for (let i = 0; i < KEYS / 10; i++) await restarted.delete(restarted.someKey());
  for (let i = 0; i < KEYS / 10; i++) await restarted.put(restarted.someKey(), `again ${i}`);
  await restarted.commit();
  for (let i = 0; i < 5; i++) await restarted.delete(keyAt(i));
  await restarted.put(keyAt(0), "at once again");
  await restarted.commit();
  return [early, restarted.store.revision];
}

test("a restart preserves a large store's contents, also in the middle of a compaction", async () => {
  const restarted = await Restarted.open();
  const [early, late] = await fill(restarted);
  const whole = await restarted.contents([early, late]);
  await restarted.restart();
  assert.deepEqual(await restarted.contents([early, late]), whole, "before any compaction");

  restarted.compact(late);
  const hash = await restarted.store.hashByRevision(late, turn);
  assert.deepEqual(hash, await restarted.hashInMemory(late));
  // Restart among the first versions, and again when deleted keys have little left but their tombstones.
  for (const steps of [1, 25]) {
    restarted.removeSome(steps);
    await restarted.put(`registry/later/${steps}`, "while it is removed");
    await restarted.commit();
    const half = await restarted.contents([late]);
    await restarted.restart();
    assert.deepEqual(await restarted.contents([late]), half, `after ${steps} step(s) of removal`);
    assert.deepEqual(await restarted.store.hashByRevision(late, turn), hash);
    assert.equal(await restarted.store.hashByRevision(early, turn), ETCD_ERRORS.compacted);
  }

  const half = await restarted.contents([late]);
  while (restarted.store.compactStep());
  assert.deepEqual(await restarted.contents([late]), half, "finishing the compaction changes no read");
  restarted.assertFullyCompacted();
  await restarted.put("registry/last", "behind all removal");
  await restarted.commit();
  const removed = await restarted.contents([late]);
  await restarted.restart();
  assert.ok(!restarted.store.compactStep(), "nothing is left to remove");
  assert.deepEqual(await restarted.contents([late]), removed, "after the compaction has finished");

  for (let i = 0; i < KEYS / 10; i++) await restarted.put(keyAt(i), "last round");
  await restarted.commit();
  const last = restarted.store.revision;
  restarted.compact(last);
  while (restarted.store.compactStep());
  restarted.assertFullyCompacted();
  await restarted.contents([last]);
  await restarted.close();
});
