/** What a managed cluster says about the logs that outlive it. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { clear, moveLogs } from "../../../src/harness/run/managed-cluster.ts";
import { temporaryFolder } from "../../support/resources.ts";

function endedCluster(t: TestContext) {
  const folder = temporaryFolder(t);
  for (const name of ["data", "logs"]) mkdirSync(join(folder, name));
  writeFileSync(join(folder, "logs", "n1.log"), "");
  const lines: string[] = [];
  return { folder, lines, options: { log: (line: string) => lines.push(line) } };
}

test("logs that stay in the cluster's folder are named, and its data is removed", (t) => {
  const { folder, lines, options } = endedCluster(t);
  clear(folder, true, options);
  assert.deepEqual(lines, [`the logs are kept in ${join(folder, "logs")}`]);
  assert.deepEqual(readdirSync(folder), ["logs"]);
});

test("logs that are moved are named at their destination", (t) => {
  const { folder, lines, options } = endedCluster(t);
  const destination = join(folder, "elsewhere");
  moveLogs(folder, destination, options);
  assert.deepEqual(lines, [`the logs are kept in ${destination}`]);
  assert.deepEqual(readdirSync(destination), ["n1.log"]);
});
