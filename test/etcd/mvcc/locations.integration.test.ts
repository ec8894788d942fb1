/** Ranges that reuse the locations of values in the file stay right while commits move and reuse its pages. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { LogIndex, Revision, Term } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import { DamageError } from "../../../src/etcd/backend/backend.ts";
import { TreeCursor } from "../../../src/etcd/backend/lmdb/tree-cursor.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import { WriteBuffer } from "../../../src/etcd/backend/write-buffer.ts";
import { contains } from "../../../src/etcd/mvcc/key.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { NEWEST } from "../../../src/etcd/mvcc/view.ts";
import { RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { damageAt, flipBit } from "../backend/damage.ts";

const ALL = { from: "", to: null };

test("ranges follow puts, deletes, compactions and defragmentations", async (context) => {
  const { store, buffer, put, applied, list } = await opened(context);
  const prng = new Prng(1);
  const model = new Map<string, string>();
  const sorted = (): [string, string][] => [...model].sort(([a], [b]) => (a < b ? -1 : 1));
  for (let round = 0; round < 35; round++) {
    const [revision, before] = [store.revision, sorted()];
    // Most rounds change a few leaves. Some grow the tree to three levels, or empty most of it.
    for (let n = round % 30 === 1 ? 1000 : prng.below(20); n >= 0; n--) {
      const key = `k${prng.below(500)}`;
      model.set(key, `${round}.${n}`.padEnd(prng.below(prng.below(20) === 0 ? 9000 : 1500), "v"));
      put(key, model.get(key) as string);
    }
    const deleted = { from: `k${prng.below(500)}`, to: round % 30 === 20 ? null : "" };
    if (round % 30 === 20) deleted.from = "k11";
    else deleted.to = `${deleted.from}\0`;
    for (const key of model.keys()) if (contains(deleted, key)) model.delete(key);
    store.deleteRange(deleted);
    applied();
    assert.deepEqual(list(revision), before, `round ${round}, the revision before`);
    if (round % 4 === 0) store.compact(store.revision);
    while (store.compactStep());
    if (round % 25 === 24) await buffer.defragment();
    else if (round % 5 !== 2) await buffer.commit();
    // Several commits pass between some reads, so that replaced pages are reused.
    if (round % 8 < 4) assert.deepEqual(list(NEWEST), sorted(), `round ${round}`);
  }
});

test("a repeated range searches only for the values that a commit has moved", async (context) => {
  const { buffer, put, applied, list } = await opened(context);
  for (let n = 0; n < 1000; n++) put(`k${n}`, "v".repeat(300));
  applied();
  await buffer.commit();
  const { mock } = context.mock.method(TreeCursor.prototype, "find");
  const searches = (): number => {
    mock.resetCalls();
    list(NEWEST);
    return mock.callCount();
  };
  assert.deepEqual([searches(), searches()], [1000, 0]);
  put("k5", "new");
  applied();
  await buffer.commit();
  const moved = searches();
  // The commit replaces the first leaf, which has the log position, and the last one.
  assert.ok(moved > 0 && moved < 30, `${moved}`);
  await buffer.defragment();
  assert.deepEqual([searches(), searches()], [1000, 0]);
});

test("a commit that replaces more pages than are compared outdates all locations", async (context) => {
  const { store, buffer, put, applied, list } = await opened(context);
  // Each branch has about a hundred leaves, of two such values each.
  const value = "v".repeat(1900);
  for (let n = 0; n < 10_000; n++) put(`k${n}`, value);
  applied();
  await buffer.commit();
  const slice = { at: NEWEST, limit: Number.POSITIVE_INFINITY, maxBytes: Number.POSITIVE_INFINITY };
  const some = { from: "k1000", to: "k1100" };
  const { keys } = store.encoded(some, slice);
  for (let n = 0; n < 10_000; n += 100) put(`k${n}`, value);
  applied();
  store.compact(store.revision);
  while (store.compactStep());
  await buffer.commit();
  const { mock } = context.mock.method(TreeCursor.prototype, "find");
  assert.equal(list(NEWEST, some).length, keys);
  assert.equal(mock.callCount(), keys);
});

test("a value that is damaged after its location was noted is not served", async (context) => {
  for (const bytes of [100, 10_000]) {
    const { buffer, put, applied, list, path } = await opened(context);
    for (const key of ["a", "b", "c"]) put(key, `value-${key}`.padEnd(bytes));
    applied();
    await buffer.commit();
    assert.equal(list(NEWEST).length, 3);
    damageAt(path, "value-b", flipBit);
    assert.throws(() => list(NEWEST), DamageError);
  }
});

async function opened(context: TestContext) {
  const folder = temporaryFolder();
  const path = join(folder, "db");
  const backend = await openLmdbBackend(path);
  const buffer = new WriteBuffer({ backend, clock: new ManualClock(), failed: assert.ifError });
  context.after(() => buffer.close());
  const store = new MvccStore(buffer);
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  return {
    path,
    buffer,
    store,
    put: (key: string, value: string) => store.put(Buffer.from(key), Buffer.from(value), 0n),
    applied: (): void => {
      store.commit();
      const index = (buffer.appliedIndex + 1) as LogIndex;
      buffer.applied({ index, term: 1 as Term, configuration: { voters: [], learners: [] } });
    },
    list: (at: Revision, range: { from: string; to: string | null } = ALL): [string, string][] => {
      const { kvs } = store.encoded(range, { at, limit: Number.POSITIVE_INFINITY, maxBytes: Number.POSITIVE_INFINITY });
      return RangeResponse.decode(kvs).kvs.map(({ key, value }) => [text(key), text(value)]);
    },
  };
}
