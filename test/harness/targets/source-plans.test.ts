/** How plans and suites name source targets. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatTarget, readLaunchedTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { changeSinceTested } from "../../../src/harness/targets/source/tested.ts";
import { KINDS, PLAN } from "./source-kinds.ts";

test("source targets are written back as they were read, and malformed ones are explained", () => {
  const normal = (text: string): string => formatTarget(readLaunchedTarget(text, KINDS, "t"), KINDS);
  for (const text of ["ts@git:.", "ts@git:../a b#fix/#12~2", "etcd@git:/etcd#v3.6.0+failpoints+instrumented"])
    assert.equal(normal(text), text);
  assert.equal(normal("ts@git:.#main+instrumented"), "ts@git:.#main");
  for (const text of ["ts@git:", "etcd@git:.#", "etcd@git:#main", "ts@git:.#--all", "etcd@git:https://example.com/e"])
    assert.throws(() => normal(text), /must name a clone on this machine/);
});

test("a source target that a file names needs consent, and loading the file does not look for it", async () => {
  const source = "etcd@git:/missing";
  const load = (text: string, options = {}) => loadPlanText(text, "p.yaml", ".", options);
  const named = `${PLAN}target: ${source}`;
  const stored = JSON.stringify((await load(named, { trust: true })).plan);
  for (const text of [named, stored]) {
    await assert.rejects(load(text), /names the source target .* add --target \S+ or --trust$/);
    await load(text, { target: source });
  }
  await assert.rejects(load(PLAN, { set: [`target=${source}`] }), /names the source target/);
  const upgrading = `${PLAN}faults: [{ upgrade: { to: "${source}" }, phase: a }]`;
  await assert.rejects(load(upgrading, { target: "etcd" }), /add --upgrade-to \S+ or --trust$/);
  await load(upgrading, { target: "etcd", upgradeTo: source });
  const suite = `name: s\nbudget: 1h\ntargets: ["${source}"]\nplans: [short]`;
  await assert.rejects(loadSuite("-", { registry: BUILT_IN }, suite), /names the source target .* add --trust$/);
});

test("a working tree that has changed since the original run is named", () => {
  const tested = { commit: "a".repeat(40), dirty: true, tree: "before" };
  assert.equal(changeSinceTested({ repository: "store", tested }, tested), null);
  assert.match(
    changeSinceTested({ repository: "store", tested }, { ...tested, tree: "after" }),
    /^the working tree of store has changed since the original run/,
  );
});
