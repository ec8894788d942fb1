/**
 * Compatibility: runs of release 8f0eb037 on Go etcd, with an isolated leader and a killed member, keep their verdicts.
 * In the run in epochs, epoch 4 begins during the kill, and its carry has both settled and unsettled requests.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { deleteEpoch } from "../../../src/harness/stored/epochs/files.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { sectionOf, textOf } from "../report/pages.ts";

function copyOf(t: TestContext, layout: string): string {
  const folder = temporaryDirectory(t);
  cpSync(join("test/harness/stored/8f0eb037", layout), folder, { recursive: true });
  return folder;
}

function resultsOf({ exitCode, outcome, checks, thresholds = [] }: Verdict): unknown {
  return {
    exitCode,
    reasons: outcome.reasons,
    isLive: outcome.notes.some(({ subject, kind }) => subject === "liveness" && kind === "pass"),
    checks: checks.map(({ check, verdict }) => [check, verdict]),
    thresholds: thresholds.map(({ text, verdict, value }) => [text, verdict, value]),
  };
}

/** Returns the warning about the epochs that were not checked again, if there is one. */
async function assertSameResults(folder: string): Promise<string | undefined> {
  const stored = readVerdict(folder);
  const verdict = await checkRunFolder(folder, BUILT_IN);
  assert.deepEqual(resultsOf(verdict), resultsOf(stored));
  return verdict.outcome.notes.find(({ subject }) => subject === "epochs")?.summary;
}

for (const layout of ["whole", "epochs"]) {
  test(`${layout}: the report shows both faults, and a new check gives the stored results`, async (t) => {
    const folder = copyOf(t, layout);
    const page = readFileSync(await writeReport(folder), "utf8");
    assert.match(textOf(sectionOf(page, "faults")), /partition-leader .*new leader .* kill-n3/);
    assert.equal(await assertSameResults(folder), undefined);
  });
}

test("each stored carry leads to the stored results, once the epochs before it are gone", async (t) => {
  const folder = copyOf(t, "epochs");
  for (const epoch of [1, 2, 3, 4]) {
    deleteEpoch(folder, epoch);
    assert.match((await assertSameResults(folder)) ?? "", new RegExp(`^Not checked again: ${epoch} of 5 epochs`));
  }
});

test("the stored results of the epochs give the verdict without any history", async (t) => {
  const folder = copyOf(t, "epochs");
  rmSync(join(folder, "epochs"), { recursive: true });
  assert.match((await assertSameResults(folder)) ?? "", /^Not checked again: 5 of 5 epochs/);
});
