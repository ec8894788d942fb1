/** A member's hash is compared before its removal, or the run says that it was not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compareBeforeRemoval } from "../../../../src/harness/faults/members/hashes.ts";

/** What is recorded if n2 leaves and answers with these hashes in turn, of which the last one repeats. */
async function recordedFor(...hashes: (string | null)[]): Promise<string> {
  const recorded: string[] = [];
  const cluster = {
    revisions: async () => ({ n1: 9, n2: hashes[0] === null ? null : 9 }),
    hashes: async () => ({ n1: "aa, compacted at 5", n2: hashes.length > 1 ? hashes.shift() : hashes[0] }),
  };
  const log = (text: string) => recorded.push(text);
  await compareBeforeRemoval(["n2"], { cluster, log, recordDivergence: () => log("diverged") });
  return recorded.join();
}

test("a comparison that overlaps a compaction is repeated", async () => {
  assert.equal(await recordedFor("bb, compacted at 3", "aa, compacted at 5"), "");
  assert.equal(await recordedFor("bb, compacted at 3", "bb, compacted at 5"), "diverged");
});

test("a member whose hash cannot be compared leaves with a note", async () => {
  for (const hash of [null, "bb, compacted at 3"])
    assert.match(await recordedFor(hash), /^n2 is removed without a comparison of its hash \(hashes at revision 9/);
});
