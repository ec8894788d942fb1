/** Tests how a fault's `member` setting is resolved to a member. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { chooseMember } from "../../../../src/harness/faults/members/choose.ts";
import { isolate } from "../../../../src/harness/faults/network/isolate.ts";
import { begin, fakeCluster, killable } from "../support.ts";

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

test("a named member is chosen without a leader and even if it is down, but not once it has left", async (t) => {
  const fake = await fakeCluster(t);
  fake.claims.leader = null;
  const cluster = killable(fake);
  const context = { cluster, prng: new Prng(1), interrupted: t.signal };
  const { members, description } = await begin({ kind: "kill", member: "n3" }, cluster).effect;
  assert.deepEqual([members, description], [["n3"], "member n3 killed"]);
  assert.equal(await chooseMember("n3", context), "n3");
  await assert.rejects(chooseMember("n4", context), / n4$/);
});

test("a listed group is cut off from the others and stays connected internally", async (t) => {
  const { cluster } = await fakeCluster(t);
  const { pairs } = await isolate(["n1", "n3"], "out", { cluster, prng: new Prng(1), interrupted: t.signal });
  assert.deepEqual(pairs.map(String), ["n1,n2", "n3,n2"]);
});
