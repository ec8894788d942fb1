/**
 * A large range that is read in slices, during writes and compactions, returns the same as one read at its revision.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Revision } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import { EncodedRange } from "../../../src/etcd/apply/encoded-range.ts";
import { largeExtentOf, serveLargeRange } from "../../../src/etcd/apply/large-range.ts";
import { serveRange } from "../../../src/etcd/apply/range.ts";
import { readInSlices } from "../../../src/etcd/apply/sliced-read.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { MvccStore } from "../../../src/etcd/mvcc/store.ts";
import { RangeRequest, RangeResponse, ResponseHeader } from "../../../src/proto/gen/etcdserverpb.ts";
import fc from "../../support/fast-check.ts";

const KEYS = 3500;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const keyOf = (index: number): Uint8Array => bytes(`k${String(index).padStart(5, "0")}`);
const makeHeader = (revision: Revision): ResponseHeader => ResponseHeader.create({ revision });
const ALL = { key: bytes("k"), rangeEnd: bytes("l") };

function serve(store: MvccStore, request: RangeRequest, pause: () => Promise<void>) {
  const limits = { keys: 250, bytes: 128 * 1024, scannedKeys: 1000 };
  return readInSlices(store, limits, (meter) => serveLargeRange(store, request, makeHeader, meter), pause);
}

function filled(keys: number): MvccStore {
  const store = new MvccStore(new MemoryBuckets());
  for (let i = 0; i < keys; i++) {
    store.put(keyOf(i), bytes(`value ${i}`), BigInt(i % 3));
    if (i % 50 === 0) store.commit();
  }
  store.commit();
  return store;
}

/** Makes random puts and range deletes, one revision each. */
function disturb(store: MvccStore, prng: Prng, times: number): void {
  for (let i = 0; i < times; i++) {
    const key = keyOf(prng.below(KEYS));
    if (prng.below(3) === 0) store.deleteRange({ from: `k${prng.below(10)}`, to: `k${prng.below(10)}5` });
    else store.put(key, bytes(`later ${i}`), 0n);
    store.commit();
  }
}

const request = fc.record({
  key: fc.nat(KEYS).map(keyOf),
  limit: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: KEYS })),
  sortOrder: fc.constantFrom(0 as const, 1 as const, 2 as const),
  sortTarget: fc.constantFrom(0 as const, 1 as const, 2 as const, 3 as const, 4 as const),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  minModRevision: fc.oneof(fc.constant(0), fc.nat(60)),
});

const PLAIN = {
  key: keyOf(0),
  limit: 0,
  sortOrder: 0,
  sortTarget: 0,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
} as const;

test("a sliced range returns the state at its starting revision, despite concurrent writes and compactions", async () => {
  await fc.assert(
    fc.property(request, fc.integer({ min: 1, max: 1e6 }), fc.boolean(), async (fields, seed, isOld) => {
      const prng = new Prng(seed);
      const store = filled(KEYS);
      disturb(store, prng, 20);
      const revision = isOld ? store.revision - 10 : 0;
      const whole = RangeRequest.create({ ...ALL, ...fields, revision });
      const expected = serveRange(store, whole, makeHeader);
      let pauses = 0;
      const response = await serve(store, whole, async () => {
        pauses++;
        disturb(store, prng, 3);
        if (pauses % 2 === 0) store.compact(store.revision);
        while (store.compactStep());
      });
      assert.ok("header" in response && "header" in expected);
      const shown = response instanceof EncodedRange ? RangeResponse.decode(Buffer.concat(response.pieces)) : response;
      assert.deepEqual(
        RangeResponse.decode(RangeResponse.encode(expected)),
        RangeResponse.decode(RangeResponse.encode(shown)),
      );
    }),
    {
      numRuns: 25,
      // The first example has a sort target without an order: etcd limits by key first, then sorts.
      examples: [
        [{ ...PLAIN, limit: 1500, sortTarget: 4 }, 1, false],
        [{ ...PLAIN, limit: 1500, sortTarget: 4, sortOrder: 2 }, 2, true],
        [{ ...PLAIN, limit: 2000, sortTarget: 3, keysOnly: true }, 3, false],
        [{ ...PLAIN, limit: 10, sortOrder: 2 }, 4, true],
        [{ ...PLAIN, limit: KEYS, sortOrder: 2 }, 5, false],
      ],
    },
  );
});

test("a descending page reads few values besides its own, also among deleted keys", async (context) => {
  const store = filled(KEYS);
  store.deleteRange({ from: "k02000", to: "k03495" });
  store.commit();
  const page = RangeRequest.create({ ...ALL, limit: 10, sortOrder: 2 });
  const expected = RangeResponse.encode(serveRange(store, page, makeHeader) as RangeResponse);
  const { mock } = context.mock.method(MemoryBuckets.prototype, "peek");
  const response = await serve(store, page, async () => {});
  assert.ok(response instanceof EncodedRange);
  assert.deepEqual(RangeResponse.decode(Buffer.concat(response.pieces)), RangeResponse.decode(Buffer.from(expected)));
  assert.ok(mock.callCount() >= 10 && mock.callCount() < 50, `${mock.callCount()} values were read`);
});

test("a large range rejects compacted and future revisions", async () => {
  const store = filled(KEYS);
  const response = (revision: number) => serve(store, RangeRequest.create({ ...ALL, revision }), async () => {});
  store.compact(10);
  assert.equal(await response(9), ETCD_ERRORS.compacted);
  assert.equal(await response(store.revision + 1), ETCD_ERRORS.futureRevision);
  const kept = await response(10);
  assert.ok(kept instanceof EncodedRange);
  assert.equal(kept.count, kept.kvs.length);
});

test("a large range restarts on the new state when a snapshot replaces the store", async () => {
  const store = filled(KEYS);
  const other = new MemoryBuckets();
  const source = new MvccStore(other);
  for (let i = 0; i < 10; i++) source.put(keyOf(i), bytes("installed"), 0n);
  source.commit();
  let loading: Promise<void> | null = null;
  let pauses = 0;
  const response = await serve(store, RangeRequest.create(ALL), async () => {
    pauses++;
    if (pauses === 2) loading = store.load(other, { pause: async () => {} });
    if (pauses > 5) await loading;
  });
  assert.ok(response instanceof EncodedRange);
  assert.deepEqual([response.count, response.header?.revision], [10, store.revision]);
});

const isLargeRange = (store: MvccStore, request: RangeRequest): boolean => largeExtentOf(store, request) !== null;

test("whether a range is large depends on the number of keys in the range, not on the limit", () => {
  const store = filled(KEYS);
  assert.equal(isLargeRange(store, RangeRequest.create(ALL)), true);
  assert.equal(isLargeRange(store, RangeRequest.create({ key: keyOf(0) })), false);
  assert.equal(isLargeRange(store, RangeRequest.create({ key: keyOf(0), rangeEnd: keyOf(100) })), false);
  assert.equal(isLargeRange(store, RangeRequest.create({ ...ALL, limit: 10 })), true, "all keys must still be counted");
});

test("a range of few keys is large if it reads many bytes, also at an old revision and after a restart", async () => {
  const buckets = new MemoryBuckets();
  const written = new MvccStore(buckets);
  for (let i = 0; i < 100; i++) written.put(keyOf(i), new Uint8Array(50_000), 0n);
  written.commit();
  const loaded = new MvccStore(buckets);
  await loaded.load(buckets, { pause: async () => {} });
  for (const store of [written, loaded]) {
    const isLarge = (fields: Partial<RangeRequest>) => isLargeRange(store, RangeRequest.create({ ...ALL, ...fields }));
    assert.deepEqual([{}, { limit: 1, sortOrder: 2 as const }].map(isLarge), [true, true]);
    assert.deepEqual([{ limit: 5 }, { keysOnly: true }, { countOnly: true }].map(isLarge), [false, false, false]);
    const response = await serve(store, RangeRequest.create(ALL), async () => {});
    assert.ok(response instanceof EncodedRange && response.kvs.length === 100);
    assert.ok(response.pieces.every(({ length }) => length < 128 * 1024 + 51_000));
    store.deleteRange({ from: "k", to: "l" });
    store.commit();
    assert.deepEqual([{}, { revision: 2 }].map(isLarge), [false, true]);
  }
});
