/** Tests through which members a write must succeed while a fault is about to stop the leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { workingMajority } from "../../../src/harness/policy/majority.ts";
import { Network } from "../../../src/harness/policy/network.ts";

test("a member that cannot reach the leader need not serve until that leader has stopped", () => {
  const voters = ["n1", "n2", "n3"];
  const followers = ["n2", "n3"];
  const network = new Network([{ effect: "cut", receivers: { n1: ["n3"] } }], null);
  const view = { voters, present: followers, fit: followers, hasImpaired: false, leader: "n1", network };
  assert.deepEqual(workingMajority({ ...view, running: voters }), ["n2"]);
  assert.deepEqual(workingMajority({ ...view, running: followers }), followers);
});
