/** Tests the thresholds of a run that was interrupted by a signal. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../../src/harness/run/layouts.ts";
import { readEvents, readPlan, writeEvents, writePlan } from "../../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const folder = temporaryFolder();

const THRESHOLDS = [
  "request.run.throughput > 1000000/s",
  "request.cut.errors <= 100%",
  "request.run.max < 1us",
  "request.steady.throughput > 1000000/s",
];

/**
 * Checks the recorded run as if its phase had been planned to last `durationMs`. The phase really lasted 3 s and ended
 * during the fault "cut".
 */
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

test("a threshold on an incomplete interval is inconclusive, unless a maximum is already over its limit", async () => {
  assert.deepEqual(await verdictsIfPlanned(60_000), ["inconclusive", "inconclusive", "missed", "missed"]);
});

test("a signal after the load does not change the threshold results", async () => {
  assert.deepEqual(await verdictsIfPlanned(3000), ["missed", "met", "missed", "missed"]);
});
