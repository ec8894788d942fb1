/** The facts of a run in epochs, which a hunt has if its base plan asks for them. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { readFacts } from "../../../src/harness/diagnosis/read-facts.ts";
import { deleteEpoch } from "../../../src/harness/stored/epochs/files.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const STORED = "test/harness/run/epochs/stored-run";

test("a diagnosis knows the puts of every epoch", async () => {
  const { requests } = await readFacts(STORED);
  assert.equal(requests.putRevisions.size, 39);
});

test("a run that lacks an epoch is not diagnosed, since its puts would pass for deletions", async (t) => {
  for (const epoch of [1, 4]) {
    const folder = temporaryDirectory(t);
    cpSync(STORED, folder, { recursive: true });
    deleteEpoch(folder, epoch);
    await assert.rejects(readFacts(folder), /some of its epochs were not kept/);
  }
});
