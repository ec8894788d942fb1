/** How a store is identified, and how a stored run keeps that. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { implementationFrom } from "../../../src/harness/cluster/implementation.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readRunTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { temporaryFolder } from "../../support/resources.ts";

const VERSION = 'etcd_server_version{server_version="3.7.1"} 1\n';
const GO_VERSION = 'etcd_server_go_version{server_go_version="go1.26"} 1\n';

test("a store counts as another only if its metrics or its version show that", () => {
  assert.equal(implementationFrom(GO_VERSION + VERSION, "3.7.1"), "go-etcd");
  assert.equal(implementationFrom(VERSION, "3.7.1"), "other");
  assert.equal(implementationFrom("", "0.7.0"), "other");
  assert.equal(implementationFrom("gateway_requests_total 1\n", "3.5.4"), undefined);
  assert.equal(implementationFrom("", ""), undefined);
});

test("a stored run is identified by its history, or else by its plan's target", async (context) => {
  const folder = temporaryFolder(context);
  const read = async (kind: string, implementation?: string) => {
    const header = { type: "history", version: 1, initialRevision: 1, implementation };
    writeFileSync(join(folder, "history.jsonl.gz"), gzipSync(`${JSON.stringify(header)}\n`));
    return (await readRunTables(folder, { target: { kind } } as Plan, BUILT_IN, [])).header.implementation;
  };
  assert.equal(await read("endpoints", "other"), "other");
  assert.equal(await read("endpoints"), undefined);
  assert.equal(await read("etcd"), "go-etcd");
  assert.equal(await read("ts"), "other");
  await assert.rejects(read("ts", "rust"), /implementation/);
});
