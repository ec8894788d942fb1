/** `IndexLoader` orders keys that arrive in any order, and holds back errors until it is finished. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import type { KeyIndex } from "../../../src/etcd/mvcc/key-index.ts";
import type { Slot } from "../../../src/etcd/mvcc/key-table.ts";
import { IndexLoader } from "../../../src/etcd/mvcc/load.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import type { StoreStorage } from "../../../src/etcd/mvcc/storage.ts";
import { readHead } from "../../../src/etcd/mvcc/stored-head.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import fc from "../../support/fast-check.ts";

const NOT_SCANNED = { scan: () => assert.fail("the storage is not read again") } as unknown as StoreStorage;
const pause = async (): Promise<void> => {};

test("keys are ordered by their bytes, including prefixes and trailing zeros", async () => {
  const key = fc.string({ unit: fc.constantFrom("\0", "a", "\xff"), minLength: 1, maxLength: 8 });
  await fc.assert(
    fc.property(fc.uniqueArray(key, { minLength: 1, maxLength: 200 }), fc.boolean(), async (keys, isSorted) => {
      const { index } = await loaderOf(isSorted ? keys.toSorted() : keys).finish(NOT_SCANNED, { pause });
      assert.deepEqual(namesIn(index), keys.toSorted());
    }),
  );
});

test("a large index is sorted in slices, and its tree then takes lookups, additions and removals", async () => {
  const prng = new Prng(1);
  const keys = [...new Set(Array.from({ length: 40_000 }, () => `/pods/${prng.below(1e6)}`))];
  let pauses = 0;
  const { index } = await loaderOf(keys).finish(NOT_SCANNED, { pause: async () => void pauses++ });
  assert.ok(pauses > 5, `${pauses}`);
  const [removed, kept] = [keys.filter((key) => key < "/pods/2"), keys.filter((key) => key >= "/pods/2")];
  for (const key of removed) index.remove(index.get(bytesOf(key)) as Slot);
  const added = kept.slice(0, 2000).map((key) => `${key}x`);
  for (const key of added) index.add(bytesOf(key), { main: 1, sub: 0, created: 1, version: 1 });
  const expected = [...kept, ...added].sort();
  assert.deepEqual(namesIn(index), expected);
  assert.deepEqual(namesIn(index, expected[20_000], expected[20_100]), expected.slice(20_000, 20_100));
});

test("only the lease of a key's newest version is reported", async () => {
  const loader = new IndexLoader();
  for (const [n, [name, version, lease]] of (
    [
      ["moved", 1, 7n],
      ["detached", 1, 7n],
      ["deleted", 1, 7n],
      ["moved", 2, 8n],
      ["detached", 2, 0n],
      ["deleted", 0, 0n],
    ] as const
  ).entries()) {
    const createRevision = version === 0 ? 0 : 2 + (n % 3);
    const change = KeyValue.create({ key: bytesOf(name), createRevision, version, lease });
    loader.add(revisionKey(2 + n, 0, version === 0), KeyValue.encode(change));
  }
  const leases: unknown[] = [];
  const changed = (key: Uint8Array, lease: bigint): unknown => leases.push([Buffer.from(key).toString(), lease]);
  const { revision } = await loader.finish(NOT_SCANNED, { pause, changed });
  assert.deepEqual([revision, leases], [7, [["moved", 8n]]]);
});

test("a malformed record fails the load, but not the pass that supplies it", async () => {
  const loader = loaderOf(["a"]);
  loader.add(revisionKey(3, 0, false), Uint8Array.of(0x0a, 0x7f));
  await assert.rejects(loader.finish(NOT_SCANNED, { pause }), { name: "CodecError" });
});

function loaderOf(keys: readonly string[]): IndexLoader {
  const loader = new IndexLoader();
  for (const [sub, key] of keys.entries()) {
    const change = KeyValue.create({ key: bytesOf(key), createRevision: 2, modRevision: 2, version: 1 });
    loader.add(revisionKey(2, sub, false), KeyValue.encode(change));
  }
  return loader;
}

function namesIn(index: KeyIndex, from = "", to: string | null = null): string[] {
  const names: string[] = [];
  index.ascend(from, to, (slot) => names.push(index.table.name(slot)) > 0);
  return names;
}

function bytesOf(key: string): Uint8Array {
  return Buffer.from(key, "latin1");
}

test("the head of a stored key-value reads as the protobuf codec wrote it", async () => {
  const number = fc.oneof(fc.nat(300), fc.maxSafeNat());
  const [bytes, lease] = [fc.uint8Array({ maxLength: 200 }), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })];
  const fields = { key: bytes, value: bytes, createRevision: number, modRevision: number, version: number, lease };
  await fc.assert(
    fc.property(fc.record(fields), (kv) => {
      const { key, ...numbers } = readHead(KeyValue.encode(kv));
      assert.equal(Buffer.compare(key, kv.key), 0);
      assert.deepEqual(numbers, { created: kv.createRevision, version: kv.version, lease: kv.lease });
    }),
  );
});
