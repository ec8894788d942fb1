/** Shards cover disjoint seeds, and together exactly those that were asked for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeedShare, seedsOf, shareSize, subShard } from "../../../src/harness/worker/split.ts";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

test("the pods of a shard cover exactly its seeds, also with more pods than seeds", () => {
  for (const count of [1, 2, 7, 12])
    for (const outer of upTo(3).flatMap((of) => upTo(of).map((index) => ({ index, of }))))
      for (const pods of [1, 2, 5, 13]) {
        const wanted = upTo(count).flatMap((n) => ((n - 1) % outer.of === outer.index - 1 ? [99 + n] : []));
        const shares = upTo(pods).map((index) => new SeedShare(100, count, subShard(outer, { index, of: pods })));
        const seeds = shares.map(({ rest }) => [...seedsOf(rest)]);
        assert.deepEqual(
          seeds.flat().sort((a, b) => a - b),
          wanted,
        );
        assert.deepEqual(
          shares.map(({ missing }) => missing),
          seeds.map(({ length }) => length),
        );
        assert.equal(shareSize(count, outer), wanted.length);
      }
});

test("a share keeps the seeds without a result, in whatever order results arrive, and ignores foreign ones", () => {
  const share = new SeedShare(1, 14, { index: 2, of: 3 });
  for (const seed of [8, 2, 2, 14, 3, 17]) share.add(seed);
  assert.deepEqual([[...seedsOf(share.rest)], share.missing], [[5, 11], 2]);
  for (const seed of [11, 5]) share.add(seed);
  assert.deepEqual([[...seedsOf(share.rest)], share.missing, share.rest.done], [[], 0, []]);
});
