/** How a suite run's entries add up to its outcome. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { evidenceOf } from "../../../../src/harness/model/outcome.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { decideSuiteRun, storageEvidence } from "../../../../src/harness/suite/result/outcome.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { doubt } from "../../reproduce/failures.ts";

const PASSED = {
  plan: "steady",
  target: "ts",
  outcome: "passed",
  exitCode: 0,
  headline: "Done",
  command: "again",
  figures: [],
};
const SKIPPED = { ...PASSED, outcome: "skipped", exitCode: 3 };
const UNLUCKY = { ...SKIPPED, outcome: "inconclusive", isTolerable: true, evidence: [doubt("missing-data")] };

function decide(...runs) {
  return decideSuiteRun({ runs, night: "night", tookMs: 1, machine: { probes: [] } }, [], []);
}

test("only runs of the same plan on the same target make up for a search's inconclusive run", () => {
  const twice = { ...PASSED, times: 2 };
  assert.equal(decide(UNLUCKY, twice).headline, "1 of 2 passed, 1 inconclusive");
  assert.equal(
    suiteRunResult(decide(UNLUCKY, twice), "", "", readSuiteHistory).headline,
    "1 of 2 passed, 1 inconclusive",
  );
  assert.deepEqual(decide(UNLUCKY, twice).outcome.waived, [{ by: "unlucky-seeds", count: 1 }]);
  for (const other of [{ plan: "short" }, { target: "etcd" }, SKIPPED])
    assert.match(
      decide(UNLUCKY, { ...twice, ...other }).headline,
      /^steady on ts: 1 of 1 search runs were inconclusive/,
    );
  assert.equal(decide({ ...UNLUCKY, isTolerable: undefined }, twice).exitCode, 3);
});

test("an entry without evidence gets it from its result, with its duration and its command", () => {
  for (const [entry, kind, cause] of [
    [SKIPPED, "inconclusive", "no-result"],
    [{ ...SKIPPED, outcome: "inconclusive" }, "inconclusive", "unrecorded"],
    [{ ...PASSED, outcome: "known", exitCode: 2 }, "known"],
    [{ ...PASSED, outcome: "failed", exitCode: 2 }, "violation"],
  ])
    assert.deepEqual(
      evidenceOf(decide({ ...entry, tookMs: 7 }).outcome).map((found) => [
        found.kind,
        found.cause,
        found.summary,
        found.durationMs,
        found.details,
      ]),
      [[kind, cause, "steady on ts: Done", 7, ["repeat: again"]]],
    );
});

test("a pass shows its runs and a noisy node, and needs the suite run to be stored", () => {
  assert.equal(decide(PASSED).headline, "1 of 1 passed");
  const [noise, pass] = decide({ ...PASSED, times: 3, tookMs: 7, noisyFigures: [] }).outcome.notes;
  assert.match(noise.summary, /shared node.*: steady on ts$/);
  assert.deepEqual(pass, { subject: "steady on ts", kind: "pass", summary: "Done (3 runs)", durationMs: 7 });
  assert.equal(decideSuiteRun({ runs: [PASSED] }, [], [storageEvidence(new Error("full"))]).exitCode, 69);
});
