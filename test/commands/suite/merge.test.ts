/** `faultline merge` refuses folders that are not the shards of one suite. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { faultlineInProcess } from "../../support/in-process.ts";
import { runShard } from "./shards.ts";

test("folders that are not runs of the same suite are rejected before anything is written", async (t) => {
  const [a, other] = [await runShard(t, "own", {}), await runShard(t, "other", {})];
  const out = join(a, "merged");
  for (const [folders, line] of [
    [[a, a], /is listed twice/],
    [[a, other], /a run of the suite other by faultline 1, but .* has a run of the suite own/],
    [[a, join(a, "nowhere")], /contains no finished suite run/],
  ] as const) {
    const { code, stderr } = await faultlineInProcess("merge", ...folders, "--out", out);
    assert.equal(code, 64, stderr);
    assert.match(stderr, line);
  }
  assert.equal(existsSync(out), false);
});
