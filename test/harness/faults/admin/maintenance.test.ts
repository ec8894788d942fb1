/** The verification of a compaction. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Maintenance } from "../../../../src/harness/faults/admin/maintenance.ts";

test("a member that serves the history before its compaction leaves the fault without effect", async () => {
  const context = { cluster: { builds: { initial: {} } } };
  const operator = { at: () => ({ kv: { range: async () => ({}) } }) };
  await assert.rejects(new Maintenance(context, operator).requireCompacted("n1", 7), {
    message: "n1 acknowledged the compaction at revision 7, but still serves the revision before it",
  });
});
