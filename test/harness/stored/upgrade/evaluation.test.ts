/** Tests `faultline check` on a run folder written by an earlier release. */

import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PACKAGE_FOLDER } from "../../../../src/harness/host/package.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../../src/harness/run/layouts.ts";
import { readPlan, writePlan } from "../../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const RELEASED = join(PACKAGE_FOLDER, "test/harness/run/released-run");

test("a released run is checked for liveness, and its timeouts no longer meet a latency threshold", async (t) => {
  const folder = temporaryFolder(t);
  cpSync(RELEASED, folder, { recursive: true });
  const plan = readPlan(folder);
  writePlan(folder, { ...plan, thresholds: [...(plan.thresholds ?? []), "request.steady.p60 < 1s"] });
  const { outcome, thresholds = [] } = await checkRunFolder(folder, BUILT_IN);
  assert.deepEqual(
    thresholds.map(({ text, verdict }) => `${text}: ${verdict}`),
    ["get-linearizable.cut.max < 2s: missed", "request.steady.cpu < 1s: met", "request.steady.p60 < 1s: met"],
  );
  assert.equal(outcome.notes.find(({ subject }) => subject === "liveness")?.kind, "pass");
});
