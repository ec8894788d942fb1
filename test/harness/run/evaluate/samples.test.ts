/** Tests plans with locks: their history header, and the settings that conflict with them. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { LoadDriver } from "../../../../src/harness/load/driver.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { headerOf } from "../../../../src/harness/run/evaluate/samples.ts";
import type { SystemUnderTest } from "../../../../src/harness/run/launch/launch.ts";

const WITH_LOCKS = readFileSync("workloads/bugs/etcd-11456.yaml", "utf8");

test("the history of a plan with locks is not exclusive, because locks create unrecorded revisions", () => {
  const header = (text: string) =>
    headerOf(
      "r",
      parsePlan(text, "p", () => 7, BUILT_IN),
      BUILT_IN,
      { initialRevision: 1 } as LoadDriver,
      { cluster: { members: [{ name: "n1" }] } } as unknown as SystemUnderTest,
    );
  assert.equal(header(WITH_LOCKS).exclusive, false);
  assert.equal(header(WITH_LOCKS.replace(/^locks:.*$/m, "").replace("[lock]", "[watch]")).exclusive, undefined);
});

test("the key prefix must not overlap the locks' keys", () => {
  const plan = (prefix: string) => parsePlan(`${WITH_LOCKS}keys: { prefix: ${prefix} }\n`, "p", () => 7, BUILT_IN);
  for (const prefix of ["l", "locks/"])
    assert.throws(() => plan(prefix), /keys\.prefix: overlaps the locks' keys, such as locks\//);
  plan("locks/a");
});

test("rewrite, which deletes all keys after its own, cannot be combined with locks", () => {
  const text = WITH_LOCKS.replace("mix: { put: 1 }", "mix: { rewrite: 1 }");
  assert.throws(() => parsePlan(text, "p", () => 7, BUILT_IN), /locks: cannot be combined with `rewrite`/);
});
