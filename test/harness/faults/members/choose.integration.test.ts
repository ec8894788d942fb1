/** Tests how a fault's `member` setting is resolved to a member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { chooseMember } from "../../../../src/harness/faults/members/choose.ts";
import { fakeCluster } from "../support.ts";

test("a follower that is down is chosen only when no other runs", async (t) => {
  const { cluster: whole } = await fakeCluster(t);
  const chosenWithout = async (...down: string[]) => {
    const members = whole.members.map((member) => (down.includes(member.name) ? { ...member, pid: null } : member));
    const context = { cluster: { ...whole, members }, prng: new Prng(1), interrupted: t.signal };
    return new Set(await Promise.all(Array.from({ length: 20 }, () => chooseMember("follower", context))));
  };
  assert.deepEqual(await chosenWithout(), new Set(["n1", "n3"]));
  assert.deepEqual(await chosenWithout("n1"), new Set(["n3"]));
  assert.deepEqual(await chosenWithout("n1", "n3"), new Set(["n1", "n3"]));
});
