/** Which warnings of a series are said once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Evidence } from "../../../src/harness/model/outcome.ts";
import { distinctWarnings } from "../../../src/harness/report/text/series-warnings.ts";

function shown(texts: readonly string[], more: Pick<Evidence, "waived"> = {}): readonly string[] {
  const warnings = texts.map(
    (text, i): Evidence => ({ subject: `run ${i + 1}`, kind: "warning", summary: `run ${i + 1}: ${text}`, ...more }),
  );
  return distinctWarnings(warnings).map(({ summary }) => summary);
}

test("a warning of several runs is said once, whatever its measured values", () => {
  assert.deepEqual(shown(["stalled for 900 ms", "stalled for 1.2 s", "stalled for 3 s"]), [
    "run 1: stalled for 900 ms (and likewise in 2 more)",
  ]);
});

test("warnings on different members or metrics stay apart, and so do waived regressions", () => {
  assert.equal(shown(["n1 is slow", "n2 is slow", "put.run.p99 is late", "put.run.p99.9 is late"]).length, 4);
  assert.equal(shown(["CPU +6 %", "CPU +90 %"], { waived: { by: "ungated-metric", kind: "regression" } }).length, 2);
});
