/** Which triggers of known bugs a hunt draws. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { buildOf } from "../../cluster/programs.ts";
import { groundFor } from "./grounds.ts";

test("a hunt on a checkout leaves out the bugs of its version, which it could not waive, and says so", () => {
  const { release: _, ...checkout } = buildOf("etcd@3.7.5");
  const builds = { initial: checkout, others: new Map() };
  const { avoided, notes } = groundFor("etcd@3.7.5", { builds, includeKnownBugs: false });
  assert.ok(avoided.includes("compaction-loses-rewrite"));
  assert.ok(!avoided.includes("compacted-read-in-txn"), "a bug that was fixed could come back");
  assert.match(notes.join("\n"), /--include-known-bugs/);
  assert.deepEqual(groundFor("etcd@3.7.5", { builds, includeKnownBugs: true }).avoided, ["no-checksums"]);
  assert.deepEqual(groundFor("etcd@3.7.5", { includeKnownBugs: false }).avoided, ["no-checksums"]);
});
