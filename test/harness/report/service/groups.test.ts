/** Which differences between two members put them into groups of their own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { groupsOf } from "../../../../src/harness/report/service/groups.ts";

/** Both members paused their writes for 1.3 s, and only n1 returned stale values. */
function groupsWithStaleness(behindNs: number): readonly string[] {
  const served = { state: "served", requests: 100, errors: 0, mediansNs: [1e6], isViolated: false };
  const members = Object.entries({ n1: behindNs, n2: 0 }).map(([member, ownNs]) => ({
    member,
    side: null,
    durationNs: 13e9,
    requests: { classes: [], outagesNs: {} },
    delivery: null,
    services: [
      { ...served, kind: "get-serializable", pauseNs: 0, behindNs: ownNs },
      { ...served, kind: "writes", pauseNs: 1.3e9, behindNs: null },
    ],
  }));
  const groups = groupsOf(members, { classes: [], watchDelivery: null });
  return groups.map((group) => group.members.map(({ member }) => member).join());
}

test("a member that was behind only while it paused is grouped with the winner of the election", () => {
  assert.deepEqual(groupsWithStaleness(1.2e9), ["n1,n2"]);
});

test("a member that was behind for far longer than it paused has a group of its own", () => {
  assert.deepEqual(groupsWithStaleness(5e9), ["n1", "n2"]);
});
