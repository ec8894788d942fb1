/** Compatibility: a suite's history, and the events and the abridged samples of its run, keep their later fields. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { baselineBlocks, baselineRows, shownStandings } from "../../../src/harness/report/text/baselines.ts";
import { readEvents, readSamples } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";

const STORED = "test/harness/report/measured-suite";

test("a stored run keeps its elections and its warm CPU", () => {
  const terms = readEvents(STORED).flatMap((event) => (event.kind === "election" ? event.term : []));
  assert.deepEqual(terms, [3, 4, 5, 6, 7]);
  const metrics = metricsOf(readSamples(STORED), { staleness: [] });
  assert.equal(Math.round(metrics.find(({ name }) => name === "request.steady.warm-cpu")?.value ?? 0), 11_508_467);
});

test("a stored suite run keeps the revisions and the caveats of its metrics", () => {
  const [suiteRun] = readSuiteHistory(STORED).suiteRuns;
  const [throughput, median, max] = suiteRun.runs.flatMap(({ figures }) => figures);
  assert.deepEqual([throughput?.revision, median?.revision], [2, undefined]);
  assert.match(max?.caveat ?? "", /scheduling delay/);
  assert.deepEqual(
    baselineBlocks(baselineRows(shownStandings(suiteRun, [])), 10)[0].rows.map(([, value]) => value),
    ["11/s", "28.5 ms", "~106 ms", "11.5 ms"],
  );
});
