/** The sync probe on a host that counts no flushes, with fake metrics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { syncedShare } from "../../../../src/harness/bench/compare/wal-syncs.ts";

/** Each member counts its number of `syncs` for a put. `change` alters every reading, given the puts so far. */
function shareOf(syncs: readonly number[], change: (puts: number, member: number) => object | null = () => ({})) {
  let puts = 0;
  const reading = (perPut: number, member: number) => {
    const changed = change(puts, member);
    return changed && { role: "follower", startedSeconds: 7, walFsync: { count: 4 + perPut * puts }, ...changed };
  };
  return syncedShare(
    async () => puts++,
    async () => syncs.map(reading),
  );
}

test("a majority of the voters must count a sync for each put", async () => {
  assert.equal(await shareOf([1]), 1);
  // A member that lags syncs several entries at once.
  assert.equal(await shareOf([1, 1, 0.1]), 1);
  assert.equal(await shareOf([1, 0], (_, member) => (member === 1 ? { role: "learner" } : {})), 1);
  assert.equal(await shareOf([0, 0, 0]), 0);
  assert.equal(await shareOf([1, 0, 0]), 0.5);
});

test("counts that cannot tell are no evidence, for or against the build", async () => {
  const cases = {
    "no metrics": () => null,
    "no such metric": () => ({ walFsync: undefined }),
    "a proxy that links etcd's server": () => ({ role: "leaderless" }),
    "a failed second reading": (puts: number) => (puts > 1 ? null : {}),
    "a restart": (puts: number) => ({ startedSeconds: puts }),
  };
  for (const [what, change] of Object.entries(cases))
    for (const syncs of [0, 1]) assert.equal(await shareOf([syncs], change), null, what);
});
