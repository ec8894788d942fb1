/** The legend of the mark on a latency appears just if such a latency is shown. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { overview } from "../../../src/harness/report/run/overview.ts";
import { latencyCell, legendFor, MARK_LEGEND } from "../../../src/harness/report/text/indicative.ts";
import { readRun } from "../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";

test("a table has the legend for a marked latency, but not for a name with the same sign", () => {
  const latency = { p50Ns: 1e6, p99Ns: 2e6, indicative: ["p99"] };
  assert.deepEqual(legendFor([["steady", "put", latencyCell(latency, "p99")]]), [MARK_LEGEND]);
  assert.deepEqual(legendFor([["steady", "main~1", latencyCell(latency, "p50")]]), []);
});

test("a page's overview has the legend only for the measures that it shows", () => {
  const { samples, scope } = readRun("reports/example");
  const verdict = readVerdict("reports/example");
  const hasLegend = (measure: string): boolean => {
    const marked = (data: object) =>
      JSON.parse(JSON.stringify(data), (_, value) => (value?.p50Ns ? { ...value, indicative: [measure] } : value));
    return overview(marked(samples), verdict, marked(scope)).markup.includes("marks a latency");
  };
  assert.deepEqual(["p50", "p99.9"].map(hasLegend), [true, false]);
});
