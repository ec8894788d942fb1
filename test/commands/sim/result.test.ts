/** `sim --seeds` passes only with a result for each of its seeds, and splits them among processes without a gap. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { batchesOf } from "../../../src/commands/sim/forward.ts";
import { type SimulatedSeeds, seedsResult } from "../../../src/commands/sim/result.ts";
import { SimSummary } from "../../../src/commands/sim/summary.ts";
import { SeedShare, seedsOf } from "../../../src/harness/worker/split.ts";

function resultOf(fields: Partial<SimulatedSeeds>) {
  return seedsResult({ base: 1, mutant: null, ...new SimSummary().totals(), failures: [], ...fields });
}

test("a shard without a seed is inconclusive", () => {
  const { outcome, headline } = resultOf({ seeds: 0, plannedSeeds: 0 });
  assert.deepEqual([outcome.status, outcome.exitCode], ["INCONCLUSIVE", 3]);
  assert.equal(headline, "This shard has no seed, because there are more shards than seeds");
});

test("a shard's result names the shard and its own seeds", () => {
  const shard = { index: 2, of: 5 };
  const headlineOf = (seeds: number) => resultOf({ base: 5, shard, seeds, plannedSeeds: seeds }).headline;
  assert.equal(headlineOf(1), "1 seed (6) of shard 2/5: 0 failed");
  assert.equal(headlineOf(3), "3 seeds (6, 11, 16) of shard 2/5: 0 failed");
  assert.equal(headlineOf(10), "10 seeds (6, 11, ..., 51) of shard 2/5: 0 failed");
});

test("a seed without a result prevents a pass, and hides no failure", () => {
  const unfinished = { seeds: 16, plannedSeeds: 300, whyUnfinished: "seed 17 hung" };
  const { outcome, headline, proof } = resultOf(unfinished);
  assert.deepEqual([outcome.exitCode, headline, proof[0]], [3, "seed 17 hung", "16 of 300 seeds from 1: 0 failed"]);
  const failures = [{ seed: 4, failure: { kind: "stale read", text: "", atUs: 0 }, repeat: "faultline sim --seed 4" }];
  assert.equal(resultOf({ ...unfinished, failures }).outcome.exitCode, 2);
  assert.throws(() => resultOf({ seeds: 16, plannedSeeds: 300 }), /only a failure ends a run early/);
});

test("the batches of another build's simulator have exactly the shard's seeds, and begin small", () => {
  for (const count of [1, 2, 29, 30, 31, 300, 5000])
    for (const shard of [
      { index: 1, of: 1 },
      { index: 3, of: 3 },
      { index: 2, of: 7 },
    ]) {
      const shareOf = (range) => [...seedsOf(new SeedShare(range.base, range.count, shard).rest)];
      const shares = [...batchesOf({ base: 5, count, shard }, 2)].map(shareOf);
      assert.deepEqual(shares.flat(), shareOf({ base: 5, count }));
      assert.ok(shares.every(({ length }, i) => length > 0 && length <= (i === 0 ? 10 : 1000)));
    }
});

test("the small first batch costs the gate's seeds no more than three processes on two cores", () => {
  assert.equal([...batchesOf({ base: 1, count: 300, shard: { index: 1, of: 1 } }, 2)].length, 3);
});
