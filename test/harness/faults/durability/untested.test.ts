/** The warning of a session of changes that has ended early. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ChangeSession } from "../../../../src/harness/faults/durability/session.ts";

test("the changes that were not tested are counted and named", async () => {
  const metrics = [];
  const session = new ChangeSession({
    interrupted: new AbortController().signal,
    undo: () => {},
    metric: (metric) => metrics.push(metric),
  });
  const sequence = { changes: ["MemberAdd", "MemberPromote"], make: () => Promise.reject(new Error("lost")) };
  await assert.rejects(session.run([sequence]), /lost/);
  assert.equal(metrics[0].warning, "2 of 2 changes were not tested (MemberAdd, MemberPromote)");
});
