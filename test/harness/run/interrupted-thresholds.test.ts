/** Thresholds of a run that a signal cut short. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readEvents, readPlan, writeEvents, writePlan } from "../../../src/harness/history/run-files.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/evaluate.ts";

const folder = mkdtempSync(join(tmpdir(), "faultline-test-"));
after(() => rmSync(folder, { recursive: true }));

const THRESHOLDS = [
  "request.run.throughput > 1000000/s",
  "request.cut.errors <= 100%",
  "request.run.max < 1us",
  "request.steady.throughput > 1000000/s",
];

/** The recorded run has one phase of 3 s, which ends during the fault "cut". */
async function verdictsIfPlanned(durationMs: number): Promise<readonly string[]> {
  cpSync("test/harness/run/released-run", folder, { recursive: true });
  const [plan, events] = [readPlan(folder), readEvents(folder)];
  writePlan(folder, {
    ...plan,
    phases: plan.phases.map((phase) => ({ ...phase, durationMs })),
    thresholds: THRESHOLDS,
  });
  writeEvents(folder, [...events, { atNs: 11e9, kind: "interrupted", signal: "SIGTERM" }]);
  const { thresholds = [] } = await checkRunFolder(folder, BUILT_IN);
  return thresholds.map(({ verdict }) => verdict);
}

test("part of an interval neither meets nor misses a threshold, unless a maximum is already over its limit", async () => {
  assert.deepEqual(await verdictsIfPlanned(60_000), ["inconclusive", "inconclusive", "missed", "missed"]);
});

test("a signal after the load leaves the thresholds decided", async () => {
  assert.deepEqual(await verdictsIfPlanned(3000), ["missed", "met", "missed", "missed"]);
});
