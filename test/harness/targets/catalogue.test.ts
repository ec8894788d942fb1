/** What the built-in targets declare about themselves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KnownIssue } from "../../../src/harness/policy/known-issues.ts";
import { buildOf } from "../cluster/programs.ts";

test("each known issue of Go etcd ends with the release that fixed it", () => {
  const fixes: readonly (readonly [KnownIssue, affected: string, fixed: string])[] = [
    ["progress-overtakes-events", "3.4.30", "3.4.31"],
    ["progress-overtakes-events", "3.5.12", "3.5.13"],
    ["snapshot-repeats-events", "3.5.7", "3.5.8"],
    ["watch-start-revision", "3.5.21", "3.5.22"],
    ["watch-start-revision", "3.6.1", "3.6.2"],
    ["lock-without-lease", "3.4.38", "3.5.0"],
    ["lease-wall-clock", "3.4.38", "3.5.0"],
    ["compacted-read-in-txn", "3.6.17", "3.7.0"],
  ];
  for (const [issue, affected, fixed] of fixes) {
    assert.ok(buildOf(`etcd@${affected}`).knownIssues.includes(issue), `${issue} in ${affected}`);
    assert.ok(!buildOf(`etcd@${fixed}`).knownIssues.includes(issue), `${issue} in ${fixed}`);
  }
  assert.deepEqual(buildOf("ts").knownIssues, []);
});

test("only this package's etcd-ts has disk hooks, and every build has an image", () => {
  const targets = ["ts", "mutant:slower", "ts=elsewhere", "etcd"].map(buildOf);
  assert.deepEqual(
    targets.map(({ capabilities }) => capabilities.includes("disk-hooks")),
    [true, true, false, false],
  );
  assert.deepEqual(
    targets.map(({ image }) => image !== undefined),
    [true, true, true, true],
  );
});
