/** Which pairs of targets `compare` offers to bisect. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { mayHaveLineage } from "../../../src/harness/targets/lineage.ts";

test("only two releases, or two commits of one repository, may have builds between them", () => {
  const target = (text: string) => readLaunchedTarget(text, BUILT_IN.targets, "test");
  for (const [good, bad, expected] of [
    ["etcd@3.5.4", "etcd@3.6.0", true],
    ["ts@git:.#old", "ts@git:.#main", true],
    ["ts@git:.#old", "ts@git:.", false],
    ["ts@git:.#old", "etcd@git:.#main", false],
    ["ts=old", "ts", false],
  ] as const)
    assert.equal(mayHaveLineage(target(good), target(bad)), expected, `${good} ${bad}`);
});
