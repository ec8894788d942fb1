/** Two real nights of the suite `nightly` in one folder: the first by 0.9.0, and the second by 0.10.0 at 46d01cd5. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { standingsOf } from "../../../src/harness/metrics/trends/standing.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";
import { JOURNAL_FILE, readJournals } from "../../../src/harness/suite/folder/journal.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { slowTest } from "../../support/effort.ts";

const FOLDER = "test/harness/suite/46d01cd5";
const { suiteRuns } = readSuiteHistory(FOLDER);
const [first, second] = suiteRuns;

function storedLines(...path: string[]) {
  const lines = readFileSync(join(FOLDER, ...path), "utf8").split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

test("the history and the journal of 0.10.0 are read as they were stored", () => {
  assert.deepEqual(second, storedLines(SUITE_HISTORY_FILE)[1]);
  const [{ attempts }] = readJournals(FOLDER, "nightly");
  assert.equal(attempts.length, 21);
  assert.deepEqual(
    attempts,
    storedLines(second.night, JOURNAL_FILE).filter(({ type }) => type === "run"),
  );
});

test("each metric of the second night has the first night's value as its baseline", () => {
  assert.deepEqual([first.faultlineVersion, second.faultlineVersion], ["0.9.0", "0.10.0"]);
  // Baselines are computed from logarithms, which changes their last digits.
  const values = first.runs.flatMap(({ plan, figures }) =>
    figures.map(({ name, value }) => [plan, name, value.toPrecision(9)]),
  );
  const baselines = standingsOf(second, suiteRuns, []).flatMap(({ series, baseline }) =>
    baseline.map(({ value }) => [series.plan, series.metric, value.toPrecision(9)]),
  );
  assert.equal(values.length, 25);
  assert.deepEqual(baselines.sort(), values.sort());
});

slowTest("the built-in suite tracks what these nights measured, but not what they could not measure", async () => {
  const { entries } = await loadSuite("nightly", { registry: BUILT_IN, target: ["ts"] });
  for (const { plan, figures, unmeasured = [] } of second.runs) {
    const measured = figures.map(({ name }) => name);
    const { metrics } = entries.find(({ name }) => name === plan);
    assert.deepEqual(
      [...measured, ...unmeasured].filter((name) => metrics.includes(name)),
      measured,
      plan,
    );
  }
});
