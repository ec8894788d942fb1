/** What an upgrade says about its steps, and about an earlier upgrade that it waits for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { descriptionOf } from "../../../../src/harness/faults/kinds/upgrade.ts";
import { chainOf } from "../../../../src/harness/faults/members/upgrade-chain.ts";

test("the description names the order of the members, or the upgrade that comes first", () => {
  assert.equal(descriptionOf({ to: "ts" }, ["n2", "n1"], undefined), "members restarted one by one with ts: n2, n1");
  assert.equal(descriptionOf({ to: "ts" }, null, undefined), "members replaced one by one by new members with ts");
  assert.equal(
    descriptionOf({ to: "ts", rollback: true }, ["n1"], "first"),
    "members restarted one by one with ts, then rolled back, once first has ended",
  );
});

test("an upgrade does not begin after an earlier one has failed", async () => {
  const chain = chainOf({ builds: { initial: {} } });
  const [first, second] = [chain.takeTurn("first", {}), chain.takeTurn("second", {})];
  await assert.rejects(
    first(() => Promise.reject(new Error("lost"))),
    /lost/,
  );
  await assert.rejects(second(assert.fail), { message: "it did not begin, because first has failed" });
});
