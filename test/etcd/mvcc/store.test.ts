/** Unit tests of the MVCC store. test/etcd/apply compares whole responses with a reference model. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Revision } from "../../../src/base/ids.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import type { StoredKeyValue } from "../../../src/etcd/model.ts";
import { contains, isEmptyRange, keyName, keyRange } from "../../../src/etcd/mvcc/key.ts";
import type { Slot } from "../../../src/etcd/mvcc/key-table.ts";
import { RecentCache } from "../../../src/etcd/mvcc/recent-cache.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { NEWEST } from "../../../src/etcd/mvcc/view.ts";
import fc from "../../support/fast-check.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
const noPause = async (): Promise<void> => {};
const ALL = { from: "", to: null };

function storeOf(...keys: readonly string[]): MvccStore {
  const store = new MvccStore(new MemoryBuckets());
  for (const key of keys) {
    store.put(bytes(key), bytes(`value of ${key}`), 0n);
    store.commit();
  }
  return store;
}

test("key strings sort like their bytes, and a key range selects what its request does", async () => {
  const key = fc.uint8Array({ minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(key, key, fc.oneof(fc.uint8Array({ maxLength: 3 }), fc.constant(new Uint8Array(1))), (a, b, end) => {
      const order = Buffer.compare(a, b);
      assert.equal(order < 0, keyName(a) < keyName(b));
      assert.equal(order === 0, keyName(a) === keyName(b));
      const isOpen = end.length === 1 && end[0] === 0;
      const selected = end.length === 0 ? order === 0 : order <= 0 && (isOpen || Buffer.compare(b, end) < 0);
      assert.equal(contains(keyRange(a, end), keyName(b)), selected);
      assert.equal(isEmptyRange(keyRange(a, end)), end.length > 0 && !isOpen && Buffer.compare(a, end) >= 0);
    }),
  );
});

test("a bulk write replaces cached versions without filling the cache", (context) => {
  const keys = Array.from({ length: 100 }, (_, n) => `k${n}`);
  const store = storeOf(...keys);
  const { mock } = context.mock.method(RecentCache.prototype, "keep");
  for (const key of keys) store.put(bytes(key), bytes("new"), 0n);
  store.commit();
  assert.equal(mock.callCount(), 8);
  for (const key of keys) assert.deepEqual(store.get(bytes(key), NEWEST)?.value, bytes("new"));
});

test("a write reads the version that it replaces only on demand, and then once", (context) => {
  const storage = new MemoryBuckets();
  const store = new MvccStore(storage, { knobs: { ...KNOBS, cachedKeys: 1 } });
  const keys = ["a", "b", "c", "d"];
  store.put(bytes("cached"), bytes(""), 0n);
  for (const key of keys) store.put(bytes(key), bytes(`old ${key}`), 7n);
  store.commit();
  const { mock } = context.mock.method(storage, "get");
  store.put(bytes("a"), bytes("new"), 0n);
  store.deleteRange({ from: "b", to: "c" });
  store.deleteKey("c");
  store.put(bytes("d"), bytes("new and longer"), 0n);
  store.deleteKey("d");
  const events = store.commit();
  assert.equal(mock.callCount(), 0);
  for (const { kv, previous } of events) {
    const { key, value, lease } = previous?.read() ?? assert.fail();
    assert.deepEqual([keyName(key), keyName(value), lease], [keyName(kv.key), `old ${keyName(kv.key)}`, 7n]);
    assert.ok((previous?.bytes ?? 0) >= key.length + previous.read().value.length);
  }
  assert.deepEqual([events.length, mock.callCount()], [5, 5]);
});

test("each slice of a write but the last reads its previous versions, so that publishing reads one slice at most", (context) => {
  const storage = new MemoryBuckets();
  const store = new MvccStore(storage, { knobs: { ...KNOBS, cachedKeys: 1 } });
  for (const key of ["0", "a", "b", "c"]) store.put(bytes(key), bytes("old"), 0n);
  store.commit();
  const { mock } = context.mock.method(storage, "get");
  const reads = ["a", "b"].map((key) => {
    store.deleteKey(key);
    store.suspend();
    store.resume();
    return mock.callCount();
  });
  store.deleteKey("c");
  for (const { previous } of store.commit()) previous?.read();
  assert.deepEqual([...reads, mock.callCount()], [1, 2, 3]);
});

test("writes report exactly the keys that have or had a lease, also after a load and in a reused slot", async () => {
  const storage = new MemoryBuckets();
  const written = new MvccStore(storage);
  const history = { plain: [0n], kept: [7n], gained: [0n, 7n], lost: [7n, 0n], gone: [7n] };
  for (const [key, leases] of Object.entries(history))
    for (const lease of leases) {
      written.put(bytes(key), bytes(""), lease);
      written.commit();
    }
  written.deleteKey("gone");
  written.commit();
  const loaded = new MvccStore(storage);
  await loaded.load(storage, { pause: noPause });
  const reported: string[] = [];
  const visit = (key: string, lease: bigint): void => void reported.push(`${key} ${lease}`);
  for (const key of ["plain", "gained", "lost", "gone"]) loaded.put(bytes(key), bytes(""), 0n, visit);
  loaded.put(bytes("new"), bytes(""), 8n, visit);
  loaded.commit();
  loaded.deleteSlice(ALL, KNOBS.slice, null, visit);
  loaded.commit();
  assert.deepEqual(reported.splice(0), ["gained 0", "new 8", "kept 0", "new 0"]);
  loaded.put(bytes("last"), bytes(""), 0n);
  loaded.commit();
  loaded.compact(loaded.revision);
  while (loaded.compactStep());
  for (const key of Object.keys(history)) loaded.put(bytes(`${key} again`), bytes(""), 0n, visit);
  loaded.deleteSlice(ALL, KNOBS.slice, null, visit);
  assert.deepEqual(reported, []);
});

test("a limit truncates the key-values, but not the count", () => {
  const store = storeOf("a", "b", "c");
  const { kvs, count } = store.range(ALL, { at: NEWEST, limit: 2 });
  assert.deepEqual([kvs.map((kv) => keyName(kv.key)), count], [["a", "b"], 3]);
  assert.equal(store.range(ALL, { at: 2 as Revision, limit: 0 }).count, 1);
});

test("a keys-only range returns revisions, but no value or lease", () => {
  const store = new MvccStore(new MemoryBuckets());
  store.put(bytes("a"), bytes("x"), 7n);
  store.commit();
  const { key: _, ...rest } = store.range(ALL, { at: NEWEST, limit: 0, keysOnly: true }).kvs[0] ?? assert.fail();
  assert.deepEqual(rest, { createRevision: 2, modRevision: 2, version: 1, value: new Uint8Array(0), lease: 0n });
});

test("a change is readable at once, counts in writeRevision, and becomes a revision on commit", () => {
  const store = storeOf("a");
  store.put(bytes("b"), bytes("x"), 0n);
  store.deleteRange({ from: "a", to: "b" });
  assert.deepEqual([store.revision, store.writeRevision, store.count(ALL, NEWEST)], [2, 3, 1]);
  const events = store.commit();
  assert.deepEqual(
    events.map(({ kind, kv, previous }) => [kind, keyName(kv.key), kv.modRevision, previous?.read().version]),
    [
      ["put", "b", 3, undefined],
      ["delete", "a", 3, 1],
    ],
  );
  assert.deepEqual([store.revision, store.writeRevision], [3, 3]);
  assert.deepEqual([store.commit(), store.revision], [[], 3], "nothing changed: no revision");
});

test("a key deleted and put again begins a new generation, and every earlier one can still be read", () => {
  const store = new MvccStore(new MemoryBuckets());
  for (let round = 0; round < 3; round++) {
    for (let put = 0; put < 2; put++) {
      store.put(bytes("k"), bytes(`${round}.${put}`), 0n);
      store.commit();
    }
    store.deleteRange(ALL);
    store.commit();
  }
  const read = (at: number) => store.get(bytes("k"), at as Revision);
  const seen = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
    .map(read)
    .map((kv) => kv && [keyName(kv.value), kv.createRevision, kv.version]);
  const generation = (round: number, created: number) => [[`${round}.0`, created, 1], [`${round}.1`, created, 2], null];
  assert.deepEqual(seen, [null, ...generation(0, 2), ...generation(1, 5), ...generation(2, 8)]);
});

test("the hash of an empty store is the one that etcd gives", async () => {
  const result = await storeOf().hashByRevision(0, async () => {});
  assert.deepEqual(result, { hash: 1_084_519_789, compactedRevision: -1, hashRevision: 1 });
});

test("the hash of a negative revision is the empty hash, as in etcd", async () => {
  const { hash } = (await storeOf("a").hashByRevision(-1, async () => {})) as { hash: number };
  assert.equal(hash, 1_084_519_789);
});

test("the cache of recent versions never returns a stale value across puts and deletes", () => {
  const store = new MvccStore(new MemoryBuckets());
  const read = (): unknown => store.get(bytes("k"), NEWEST)?.version ?? null;
  const seen: unknown[] = [];
  for (let round = 0; round < 2; round++) {
    for (let put = 0; put < 2; put++) {
      store.put(bytes("k"), bytes(`${put}`), 0n);
      seen.push(read());
      store.commit();
      seen.push(read(), store.range(ALL, { at: NEWEST, limit: 0 }).kvs[0]?.version);
    }
    store.deleteRange(ALL);
    seen.push(read());
    store.commit();
  }
  assert.deepEqual(seen, [1, 1, 1, 2, 2, 2, null, 1, 1, 1, 2, 2, 2, null]);
});

test("the cache of recent versions is bounded by key count and by bytes", () => {
  const recent = new RecentCache(KNOBS.cachedKeys);
  const slots = Array.from({ length: 20_000 }, (_, n) => n as Slot);
  const kvOf = (n: number, size: number): StoredKeyValue => ({
    key: bytes(String(n)),
    value: new Uint8Array(size),
    createRevision: n as Revision,
    modRevision: n as Revision,
    version: 1,
    lease: 0n,
  });
  for (const slot of slots) recent.keep(slot, kvOf(slot, 1));
  const kept = slots.filter((slot) => recent.get(slot, slot) !== null);
  assert.ok(kept.length >= 8192 && kept.length < 17_000 && kept.includes(slots.at(-1) as Slot));
  for (const slot of slots.slice(0, 20)) recent.keep(slot, kvOf(slot, 1024 ** 2));
  assert.ok(slots.filter((slot) => recent.get(slot, slot) !== null).length <= 8, "the byte limit holds");
});

test("the hash reflects the time of the call, despite concurrent writes and compaction", async () => {
  const store = storeOf("a", "b", "c");
  const before = await store.hashByRevision(0, async () => {});
  const during = await store.hashByRevision(0, async () => {
    store.put(bytes("a"), bytes("x"), 0n);
    store.commit();
    store.compact(store.revision);
    assert.equal(store.compactStep(), false, "pinned versions are not removed");
  });
  assert.deepEqual(during, before);
  assert.equal(store.compactStep(), false);
  assert.deepEqual(await store.hashByRevision(3, async () => {}), ETCD_ERRORS.compacted);
});

test("the last ten compactions keep the hash that their revision had before", async () => {
  const store = storeOf(..."abcabcabcabc");
  const before = [];
  for (let revision = 2; revision <= 12; revision++) {
    before.push(await store.hashByRevision(revision, noPause));
    store.compact(revision);
    while (store.compactStep()) {}
  }
  const kept = await Promise.all(before.map((_, at) => store.compactionHash(at + 2, noPause)));
  assert.deepEqual(kept, [null, ...before.slice(1)]);
  assert.equal(await store.compactionHash(13, noPause), null);
});

test("a compaction hashes in slices before it removes anything, and a reader's pin does not delay the hash", async () => {
  for (const isPinned of [false, true]) {
    const store = storeOf(..."ab".repeat(1_000));
    const before = await store.hashByRevision(2_000, noPause);
    if (isPinned) store.pin();
    store.compact(2_000);
    assert.equal(store.compactStep(), !isPinned);
    let pauses = 0;
    const kept = await store.compactionHash(2_000, async () => {
      pauses++;
      store.put(bytes("a"), bytes("later"), 0n);
      store.commit();
      store.compactStep();
    });
    assert.deepEqual(kept, before);
    assert.ok(pauses > 1);
  }
});

test("a compaction keeps no hash if it overlaps another, is at revision 0, or loses its storage", async () => {
  const buckets = new MemoryBuckets();
  const store = new MvccStore(buckets);
  for (let n = 0; n < 4; n++) {
    store.put(bytes("a"), bytes(String(n)), 0n);
    store.commit();
  }
  for (const revisions of [[0], [2, 3]]) {
    for (const revision of revisions) assert.equal(store.compact(revision), null);
    while (store.compactStep()) {}
  }
  store.compact(4);
  await store.load(buckets, { pause: noPause });
  while (store.compactStep()) {}
  const kept = await Promise.all([0, 2, 3, 4].map((revision) => store.compactionHash(revision, noPause)));
  assert.deepEqual(
    kept.map((hash) => hash?.hashRevision),
    [undefined, 2, undefined, undefined],
  );
});

test("a change superseded within the compacted revision is not reported, before or after its removal", () => {
  const store = new MvccStore(new MemoryBuckets());
  store.put(bytes("a"), bytes("x"), 0n);
  store.deleteRange(ALL);
  store.commit();
  store.compact(2);
  const reported = (): unknown => store.changesAt(2 as Revision).map(({ version }) => version);
  assert.deepEqual(reported(), [0]);
  while (store.compactStep()) {}
  assert.deepEqual(reported(), [0]);
});

test("a pin delays compaction, and releasing it signals new work", () => {
  let works = 0;
  const store = new MvccStore(new MemoryBuckets(), { onCompaction: () => works++ });
  for (let n = 0; n < 3; n++) {
    store.put(bytes("a"), bytes(String(n)), 0n);
    store.commit();
  }
  const unpin = store.pin();
  assert.equal(store.compact(4), null);
  assert.deepEqual([works, store.compactStep()], [0, false]);
  unpin();
  unpin();
  let isDone = false;
  store.whenCompacted(4, () => (isDone = true));
  assert.deepEqual([works, isDone], [1, false]);
  assert.deepEqual([store.compactStep(), isDone], [false, true]);
});

test("pins taken after a compaction do not delay it", () => {
  const store = storeOf("a", "a", "a");
  assert.equal(store.compact(4), null);
  store.pin();
  let isDone = false;
  store.whenCompacted(4, () => (isDone = true));
  while (store.compactStep()) store.pin();
  assert.ok(isDone);
});

test("a previous version below the compacted revision is not returned, even before its removal", () => {
  const store = storeOf("a", "a", "a");
  const [newest = assert.fail()] = store.changesAt(4 as Revision);
  assert.equal(store.previousOf(newest)?.version, 2);
  store.compact(4);
  assert.equal(store.previousOf(newest), null);
});

test("a restart resumes an unfinished compaction, but not a finished one", async () => {
  for (const isFinished of [true, false]) {
    const buckets = new MemoryBuckets();
    const before = new MvccStore(buckets);
    for (let n = 0; n < 3; n++) {
      before.put(bytes("a"), bytes(String(n)), 0n);
      before.commit();
    }
    before.compact(4);
    while (isFinished && before.compactStep()) {}
    let works = 0;
    const again = new MvccStore(buckets, { onCompaction: () => works++ });
    await again.load(buckets, { pause: async () => {} });
    assert.deepEqual([again.revision, again.compactedRevision, works], [4, 4, isFinished ? 0 : 1]);
    while (again.compactStep()) {}
    assert.equal(buckets.count("key"), 1);
  }
});

test("the count of live keys is correct, also after a restart", async () => {
  const buckets = new MemoryBuckets();
  const store = new MvccStore(buckets);
  for (const key of ["a", "b", "b", "c"]) {
    store.put(bytes(key), bytes("value"), 0n);
    store.commit();
  }
  for (const range of [
    { from: "a", to: "b" },
    { from: "x", to: "y" },
  ])
    store.deleteRange(range);
  store.commit();
  assert.deepEqual(store.counts, { keys: 2, puts: 4, deletes: 2 });
  store.put(bytes("a"), bytes("again"), 0n);
  store.deleteRange({ from: "b", to: null });
  store.commit();
  store.compact(store.revision);
  while (store.compactStep()) {}
  assert.equal(store.counts.keys, 1);
  const again = new MvccStore(buckets);
  await again.load(buckets, { pause: async () => {} });
  assert.deepEqual(again.counts, { keys: 1, puts: 0, deletes: 0 });
});

test("a detached store rejects reads and writes until it is loaded", async () => {
  const store = storeOf("a");
  store.detach();
  assert.throws(() => store.get(bytes("a"), NEWEST), /is loaded before it is used/);
  assert.throws(() => store.put(bytes("a"), bytes("x"), 0n), /is loaded before it is used/);
  assert.deepEqual([store.revision, store.compactStep()], [2, false]);
  await store.load(new MemoryBuckets(), { pause: async () => {} });
  assert.deepEqual([store.revision, store.get(bytes("a"), NEWEST)], [1, null]);
});

test("a stored value whose revision differs from the index is never returned", () => {
  const storage = new MemoryBuckets();
  const store = new MvccStore(storage);
  for (const key of ["a", "b"]) {
    store.put(bytes(key), bytes("value"), 0n);
    store.commit();
  }
  const [, second] = storage.range("key", {});
  storage.put("key", revisionKey(2, 0, false), second?.value ?? bytes(""));
  const slice = { at: NEWEST, limit: 10, maxBytes: 1000 };
  assert.throws(() => store.encoded(ALL, slice), /a stored value has the revision of its key/);
  assert.throws(() => store.scan(ALL, slice, () => {}), /a stored value has the revision of its key/);
});

test("a compaction removes versions in the storage's order, whatever the order of their keys", (context) => {
  const buckets = new MemoryBuckets();
  const store = new MvccStore(buckets);
  for (let n = 0; n < 400; n++) {
    store.put(bytes(`k${(n * 37) % 100}`), bytes("value"), 0n);
    if (n % 10 === 9) store.commit();
  }
  const obsolete = buckets.range("key", { limit: 300 }).map(({ key }) => keyName(key));
  const { mock } = context.mock.method(buckets, "delete");
  store.compact(store.revision);
  while (store.compactStep({ keys: 7, changes: 11 })) {}
  assert.deepEqual(
    mock.calls.map(({ arguments: [, key] }) => keyName(key)),
    obsolete,
  );
});

for (const [where, cachedKeys] of [
  ["storage", 1000],
  ["the cache's older generation", 4000],
] as const)
  test(`hot versions that came from ${where} keep no slab of cold ones alive`, () => {
    const store = new MvccStore(new MemoryBuckets(), { knobs: { ...KNOBS, cachedKeys } });
    for (let n = 0; n < 4000; n++) {
      store.put(bytes(`${n}`), new Uint8Array(900), 0n);
      store.commit();
    }
    const read = (n: number): Uint8Array => store.get(bytes(`${n}`), NEWEST)?.value ?? assert.fail();
    const hot = Array.from({ length: 100 }, (_, n) => 20 * n);
    for (const n of hot) read(n);
    const slabs = new Set(hot.map((n) => read(n).buffer));
    assert.ok(slabs.size <= 26, `${slabs.size} slabs`);
  });
