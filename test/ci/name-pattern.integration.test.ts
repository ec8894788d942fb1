/** The exit code of test/run.ts when a name pattern selects the tests. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

function exitCodeWith(pattern: string): number | null {
  const files = ["test/ci/tiers.test.ts", "test/ci/runner.integration.test.ts"];
  // The variables of this test's own runner would keep another one from starting.
  return spawnSync(process.execPath, ["dist/test/run.js", ...files, `--test-name-pattern=${pattern}`], { env: {} })
    .status;
}

test("a pattern must match a test, in any one of the tiers", () => {
  assert.equal(exitCodeWith("narrow each other"), 0);
  assert.equal(exitCodeWith("misspelt"), 64);
});
