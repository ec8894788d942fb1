/** What a sweep says about a killed run that has left no process. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readRegistry } from "../../../src/harness/host/pid-registry.ts";
import { sweepRun } from "../../../src/harness/host/sweep.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("the line names the run, and what became of its data", async (t) => {
  const run = join(temporaryFolder(t), "run-1");
  const sweep = (keepData: boolean) => sweepRun(run, { processes: [], keepData });
  mkdirSync(join(run, "data"), { recursive: true });
  assert.equal(await sweep(false), "cleaned up: run-1 was killed: no process was left, data removed");
  assert.equal(await sweep(true), "cleaned up: run-1 was killed: no process was left, data left in place");
});

test("a registry of another shape is refused", (t) => {
  const run = temporaryFolder(t);
  writeFileSync(join(run, "processes.json"), '{"processes":[{"pid":-1}]}');
  assert.throws(() => readRegistry(run), { message: `${join(run, "processes.json")} is not a list of processes` });
});
