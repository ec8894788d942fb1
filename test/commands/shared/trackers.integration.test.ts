/** `--bencher` and `--perfdash`, for a stored run and for the merge of a scripted suite run. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exportedOfRun } from "../../../src/commands/run/result.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { bencherJson, perfdashJson } from "../../../src/harness/report/ci/trackers.ts";
import { readRun } from "../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { fakeSuiteRunner, suiteOf } from "../../harness/suite/fake-runner.ts";
import { FAULTLINE } from "../../support/faultline.ts";

const EXAMPLE = { ...readRun("reports/example"), verdict: readVerdict("reports/example") };
const SUITE = "{ name: own, budget: 10m, mustFail: null, plans: [{ plan: steady, metrics: [put.steady.p99] }] }";

/** Runs faultline with both options, over the files of an earlier command, and returns what they then hold. */
function exportedBy(folder: string, ...args: string[]) {
  const files = [join(folder, "bencher.json"), join(folder, "perfdash.json")];
  const earlier = [
    { "own: put.steady.p99": { latency: { value: 1 } } },
    { version: "v1", dataItems: [{ data: { p99: 1 }, unit: "ms", labels: { Plan: "own" } }] },
  ];
  for (const [i, file] of files.entries()) writeFileSync(file, `${JSON.stringify(earlier[i], null, 2)}\n`);
  const words = [FAULTLINE, ...args, "--bencher", files[0], "--perfdash", files[1]];
  const { status, stderr } = spawnSync(process.execPath, words, { encoding: "utf8" });
  const [bencher, perfdash] = files.map((file) => JSON.parse(readFileSync(file, "utf8")));
  return { status, stderr, bencher, perfdash };
}

test("merge writes a suite run's metrics in each tracker's units", async (t) => {
  const fake = fakeSuiteRunner(t);
  fake.startMs = Date.now();
  const figures = [
    { name: "put.steady.p99", value: 5e6, unit: "ns", better: "lower" },
    { name: "put.steady.p99.9", value: 8e6, unit: "ns", better: "lower" },
    { name: "put@n1.steady.errors", value: 0.25, unit: "share", better: "lower" },
  ];
  await fake.run(await suiteOf(SUITE), () => ({ figures }));
  const out = join(fake.reports, "merged");
  const { status, stderr, bencher, perfdash } = exportedBy(fake.reports, "merge", fake.reports, "--out", out);
  assert.equal(status, 0, stderr);
  assert.deepEqual(bencher, {
    "steady on ts: put.steady": { p99: { value: 5e6 }, "p99.9": { value: 8e6 } },
    "steady on ts: put@n1.steady": { errors: { value: 0.25 } },
  });
  const labels = { Plan: "steady", Target: "ts", Interval: "steady" };
  assert.deepEqual(perfdash, {
    version: "v1",
    dataItems: [
      { data: { Perc99: 5, Perc999: 8 }, unit: "ms", labels: { ...labels, Operation: "put", Measure: "latency" } },
      { data: { Value: 25 }, unit: "%", labels: { ...labels, Operation: "put@n1", Measure: "errors" } },
    ],
  });
});

test("a command that is refused leaves no earlier metrics behind", (t) => {
  const { reports } = fakeSuiteRunner(t);
  const refusals = { "--repeat=2": /--bencher.*--perfdash/, "--no-such-option": /--no-such-option/ };
  for (const [option, message] of Object.entries(refusals)) {
    const { status, stderr, bencher, perfdash } = exportedBy(reports, "run", "steady", option);
    assert.match(stderr, message);
    assert.deepEqual([status, bencher, perfdash], [64, {}, { version: "v1", dataItems: [] }]);
  }
});

test("both formats have each metric of a run exactly once, and an interrupted run has none", () => {
  const { length } = metricsOf(EXAMPLE.samples, EXAMPLE.verdict);
  const exported = exportedOfRun(EXAMPLE, EXAMPLE.plan);
  const bencher = JSON.parse(bencherJson(exported));
  const values = [
    Object.values(bencher).flatMap((measures) => Object.values(measures).map(({ value }) => value)),
    JSON.parse(perfdashJson(exported)).dataItems.flatMap(({ data }) => Object.values(data)),
  ];
  assert.ok(exported.length >= length && length > 100);
  for (const some of values) assert.equal(some.filter(Number.isFinite).length, exported.length);
  assert.ok(bencher["short on ts: put.run"].throughput.value > 0);
  assert.deepEqual(exportedOfRun({ ...EXAMPLE, verdict: { ...EXAMPLE.verdict, interrupted: true } }, EXAMPLE.plan), []);
});

test("Bencher gets a slope's confidence interval, and perfdash tells p9.99 from p99.9", () => {
  const series = { plan: "p", target: "t", value: 2 };
  const slope = { ...series, name: "member.run.memory-growth", unit: "bytes-per-hour", interval: { low: -1, high: 5 } };
  assert.deepEqual(JSON.parse(bencherJson([slope])), {
    "p on t: member.run": { "memory-growth": { value: 2, lower_value: -1, upper_value: 5 } },
  });
  const percentiles = ["p9.99", "p99.9"].map((measure) => ({ ...series, name: `put.run.${measure}`, unit: "ns" }));
  assert.deepEqual(Object.keys(JSON.parse(perfdashJson(percentiles)).dataItems[0].data), ["Perc9.99", "Perc999"]);
});
