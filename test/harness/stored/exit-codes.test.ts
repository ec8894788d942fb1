/**
 * The stored results of every release keep their exit codes and their causes of doubt. The tables have what release
 * 0.10.0 read from each fixture under test/harness. Never regenerate them.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { evidenceOf } from "../../../src/harness/model/outcome.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";

const RUNS = {
  "apps/stored/4da1c54c": "3 unrecorded",
  "apps/stored/with-traffic": "0",
  "report/preloaded-run": "0",
  "report/released-run": "0",
  "run/epochs/stored-run": "2 ended-early missing-data",
  "stored/19cfc540/spellings/run": "3 fault-unverified",
  "stored/19cfc540/stalled/run": "1 host-stall too-few-samples",
  "stored/4dbc14c0": "1",
  "stored/85b4b6425/plugin-names": "0",
  "stored/85b4b6425/qualified": "3 too-few-samples lower-bound host-stall",
  "stored/8f0eb037/epochs": "0",
  "stored/8f0eb037/whole": "0",
  "stored/d24d2161": "0",
  "stored/released-violation": "2",
};

/** One result for each run of the suite. */
const SUITES = {
  "report/measured-suite": ["0"],
  "stored/19cfc540/spellings/suites": ["3 not-comparable"],
  "stored/19cfc540/stalled/suite": ["3 host-stall too-few-samples"],
  "suite/46d01cd5": ["0", "0"],
  "suite/4c182dc0": ["0", "0", "0", "0", "0", "0", "0", "0", "1"],
  "suite/released": ["0", "0"],
};

function resultText(exitCode: number, evidence: readonly { readonly cause?: string }[]): string {
  return [exitCode, ...new Set(evidence.flatMap(({ cause }) => cause ?? []))].join(" ");
}

test("every stored run keeps its exit code and its causes", () => {
  for (const [folder, expected] of Object.entries(RUNS)) {
    const { exitCode, outcome, checks } = readVerdict(`test/harness/${folder}`);
    assert.equal(resultText(exitCode, [...evidenceOf(outcome), ...checks]), expected, folder);
  }
});

test("every stored suite run keeps its exit code and its causes", () => {
  for (const [folder, expected] of Object.entries(SUITES)) {
    const results = readSuiteHistory(`test/harness/${folder}`).suiteRuns.map(({ exitCode, outcome, runs }) =>
      resultText(exitCode, [...(outcome ? evidenceOf(outcome) : []), ...runs.flatMap(({ evidence = [] }) => evidence)]),
    );
    assert.deepEqual(results, expected, folder);
  }
});
