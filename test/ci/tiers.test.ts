/** Which test files the arguments of test/run.ts select. */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import { selectTests } from "../support/tiers.ts";

const UNIT = "test/etcd/wal.test.ts";
const INTEGRATION = "test/etcd/wal.integration.test.ts";
const NEIGHBOUR = "test/etcdctl/get.test.ts";
const GATE = "test/system/gate/release.e2e.test.ts";
const select = (...words: string[]) => selectTests([UNIT, INTEGRATION, NEIGHBOUR, GATE], words);

test("a folder selects its tests of every tier, however its path is written", () => {
  for (const path of ["test/etcd", "./test/etcd/", "src/etcd", "dist/test/etcd", resolve("test/etcd")])
    assert.deepEqual(select(path), [UNIT, INTEGRATION], path);
  assert.deepEqual(select("dist/test/etcd/wal.test.js", GATE), [UNIT, GATE]);
});

test("tiers and paths narrow each other", () => {
  assert.deepEqual(select("unit", "gate"), [UNIT, NEIGHBOUR, GATE]);
  assert.deepEqual(select("unit", "test/etcd"), [UNIT]);
});

test("an argument that selects nothing is refused, also beside one that does", () => {
  assert.throws(() => select("test/etcd", "test/etc"), /"test\/etc" selects no test/);
  assert.throws(() => select("unit", "e2e"), /"e2e" selects no test/);
  assert.throws(() => selectTests(["test/wal.slow.test.ts"], ["unit"]), /unknown tier slow/);
});
