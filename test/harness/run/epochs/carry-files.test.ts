/** Carries that an earlier release stored. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { loadCarry } from "../../../../src/harness/run/epochs/carry-files.ts";
import { readCarry } from "../../../../src/harness/stored/epochs/files.ts";

const FOLDER = fileURLToPath(new URL("../../../../../test/harness/run/epochs/stored-run", import.meta.url));

test("a carry of version 1 has its keys only in the base once it is loaded", () => {
  assert.equal(readCarry(FOLDER, 4)?.version, 1);
  const past = loadCarry(FOLDER, 4)?.model.past ?? assert.fail();
  assert.ok(past.keyCount > 0);
  assert.deepEqual(["layers" in past, "keys" in past, "changes" in past], [true, false, false]);
});
