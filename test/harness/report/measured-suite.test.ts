/** Compatibility: a suite's history, and the events and the abridged samples of its run, keep their later fields. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { readEvents, readSamples } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { metricRows } from "../../../src/harness/suite/outputs.ts";

const STORED = "test/harness/report/measured-suite";

test("a stored run keeps its elections and its warm CPU", () => {
  const terms = readEvents(STORED).flatMap((event) => (event.kind === "election" ? event.term : []));
  assert.deepEqual(terms, [3, 4, 5, 6, 7]);
  const metrics = metricsOf(readSamples(STORED), { staleness: [] });
  assert.equal(Math.round(metrics.find(({ name }) => name === "request.steady.warm-cpu")?.value ?? 0), 11_508_467);
});

test("a stored suite run keeps the revisions and the caveats of its metrics", () => {
  const runs = readSuiteHistory(STORED).suiteRuns[0]?.runs ?? [];
  const [throughput, median, max] = runs.flatMap(({ figures }) => figures);
  assert.deepEqual([throughput?.revision, median?.revision], [2, undefined]);
  assert.match(max?.caveat ?? "", /scheduling delay/);
  assert.deepEqual(
    metricRows(runs).map(([, cell]) => cell),
    ["etcd", "11/s", "28.5 ms", "106 ms (indicative)", "11.5 ms"],
  );
});
