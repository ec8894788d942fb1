/** The line of releases between the ends of a bisection. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { between } from "./ends.ts";

test("releases lead through the first of each later series, and keep their suffix", async () => {
  const { line, isFix, targetOf } = await between("etcd@3.6.2+instrumented", "etcd@3.4.23+instrumented");
  assert.equal(isFix, true);
  assert.deepEqual(
    line.map((revision) => formatTarget(targetOf(revision), TARGET_KINDS)),
    ["3.4.23", "3.5.0", "3.6.0", "3.6.1", "3.6.2"].map((version) => `etcd@${version}+instrumented`),
  );
  const patches = await between("etcd@3.5.9", "etcd@3.5.11");
  assert.deepEqual([patches.isFix, ...patches.line.map(({ id }) => id)], [false, "3.5.9", "3.5.10", "3.5.11"]);
});

test("ends that no line connects are refused", async () => {
  for (const [good, bad, message] of [
    ["ts", "etcd", /must be two releases/],
    ["etcd@3.5.4", "etcd@git:.#main", /must be two releases/],
    ["etcd@3.5.4", "etcd@3.5.5+instrumented", /with equal suffixes$/],
    ["etcd@3.5.4", "etcd@3.5.4", /are the same release$/],
    ["etcd@3.5.4", "etcd@3.6.0-rc.1", /must be final releases/],
    ["ts@git:.#main", "ts@git:.", /not a working tree/],
  ] as const)
    await assert.rejects(between(good, bad), { name: "PlanError", message });
});
