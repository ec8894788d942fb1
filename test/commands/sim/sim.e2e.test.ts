/** `faultline sim` from the command line. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shardOfEnvironment } from "../../../src/commands/shared/shard.ts";
import { faultline } from "../../support/faultline.ts";

test("a shard simulates only its own seeds, and --json prints the totals", async () => {
  const { code, stdout, stderr } = await faultline("sim", "--seeds", "3", "--base", "100", "--shard", "2/3", "--json");
  assert.equal(code, 0, stderr);
  const totals = JSON.parse(stdout) as Record<string, unknown>;
  assert.equal(totals["seeds"], 1, "101 alone");
  assert.deepEqual([totals["shard"], totals["failures"]], [{ index: 2, of: 3 }, []]);
  assert.ok((totals["simulatedSeconds"] as number) >= 42);
});

test("without --shard, the shard comes from the CI runner's 0-based or 1-based index", () => {
  for (const [environment, number, of] of [
    [{}, 1, 1],
    [{ CI_NODE_INDEX: "2", CI_NODE_TOTAL: "5" }, 2, 5],
    [{ CIRCLE_NODE_INDEX: "0", CIRCLE_NODE_TOTAL: "3" }, 1, 3],
    [{ BUILDKITE_PARALLEL_JOB: "2", BUILDKITE_PARALLEL_JOB_COUNT: "3" }, 3, 3],
    [{ JOB_COMPLETION_INDEX: "7", JOB_COMPLETIONS: "8" }, 8, 8],
    // A shard index without a shard count is ignored.
    [{ JOB_COMPLETION_INDEX: "7" }, 1, 1],
  ] as const)
    assert.deepEqual(shardOfEnvironment(environment).shard, { index: number, of }, JSON.stringify(environment));
  assert.throws(() => shardOfEnvironment({ CI_NODE_INDEX: "6", CI_NODE_TOTAL: "5" }), /CI_NODE_INDEX=6/);
});

test("a violation gives exit code 2 and a command that reproduces it", async () => {
  const { code, stdout, stderr } = await faultline("sim", "--seeds", "50", "--mutant", "read-locally");
  assert.equal(code, 2, stdout);
  const repeat = /^ +node \S+ sim (--seed \d+ --mutant read-locally)$/m.exec(stderr)?.[1] ?? assert.fail(stderr);
  const again = await faultline("sim", ...repeat.split(" "), "--trace");
  assert.equal(again.code, 2);
  const lines = again.stdout.trimEnd().split("\n");
  assert.match(again.stdout, /^FAIL {2}.*: stale read: /m);
  assert.ok(
    lines.some((line) => /FAILURE +stale read: /.test(line)),
    "the trace shows the failure",
  );
});
