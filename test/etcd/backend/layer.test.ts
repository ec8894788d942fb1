/** A layer keeps appended changes unindexed, which must not show in any read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import type { Change } from "../../../src/etcd/backend/backend.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { LayerBucket, mergeRange } from "../../../src/etcd/backend/layer.ts";

test("appends, overwrites, removals and reads in any order match a map", () => {
  const prng = new Prng(1);
  const byKey = (a: Change, b: Change): number => Buffer.compare(a.key, b.key);
  for (let round = 0; round < 200; round++) {
    const [layer, model] = [new LayerBucket(), new Map<number, Change>()];
    for (let step = 0; step < 30; step++) {
      const number = prng.below(4) === 0 ? prng.below(40) : 10 + step;
      const change: Change = { bucket: "key", key: Uint8Array.of(number), value: Uint8Array.of(step) };
      layer.set(change);
      model.set(number, change);
      const sorted = [...model.values()].sort(byKey);
      assert.deepEqual(layer.all().toSorted(byKey), sorted);
      assert.ok(sorted.every(({ key }) => layer.mayHave(key)));
      for (let other = 0; other <= 40; other++) assert.equal(layer.get(Uint8Array.of(other)), model.get(other));
      const read = prng.below(12);
      if (read === 1) {
        const cursor = layer.cursor("", null);
        assert.deepEqual([sorted.map(() => cursor.take()), cursor.key], [sorted, null]);
      }
      if (read === 2) {
        const taken = sorted.slice(-1 - prng.below(3));
        assert.deepEqual(layer.takeLast(taken.length), taken);
        for (const { key } of taken) model.delete(key[0] as number);
      }
    }
  }
});

test("a merged range ends at its limits, and reads no stored record twice or in vain below the buffered ones", (t) => {
  const [stored, layer] = [new MemoryBuckets(), new LayerBucket()];
  for (const number of [1, 2, 3, 4, 5, 6, 8]) stored.put("key", Uint8Array.of(number), Uint8Array.of(0));
  layer.set({ bucket: "key", key: Uint8Array.of(6), value: null });
  layer.set({ bucket: "key", key: Uint8Array.of(7), value: Uint8Array.of(1) });
  const { mock } = t.mock.method(stored, "range");
  for (const [range, keys, reads] of [
    [{ limit: 2 }, [1, 2], 2],
    [{ from: Uint8Array.of(2), maxBytes: 5 }, [2, 3, 4], 3],
    [{ limit: 6 }, [1, 2, 3, 4, 5, 7], 7],
    [{ from: Uint8Array.of(5), maxBytes: 5 }, [5, 7, 8], 3],
    [{}, [1, 2, 3, 4, 5, 7, 8], 7],
  ] as const) {
    mock.resetCalls();
    const found = mergeRange([layer.cursor("", null)], stored, "key", range);
    assert.deepEqual(
      [found.map(({ key }) => key[0]), mock.calls.flatMap(({ result }) => result).length],
      [keys, reads],
    );
  }
});
