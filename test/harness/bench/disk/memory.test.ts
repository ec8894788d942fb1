/** A benchmark of a file system in memory tests no disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memoryEvidence } from "../../../../src/harness/bench/disk/benchmark.ts";

test("the doubt names the directory and its file system", () => {
  assert.deepEqual(memoryEvidence("/data", "ext4"), []);
  assert.match(
    memoryEvidence("/data", "tmpfs")[0].summary,
    /^No disk was tested: \/data is on tmpfs, a file system in memory/,
  );
});
