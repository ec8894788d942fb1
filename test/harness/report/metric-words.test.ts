/** Metrics and thresholds in words. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { metricWords, movementText } from "../../../src/harness/report/text/metric-change.ts";
import { thresholdSentence } from "../../../src/harness/report/text/threshold.ts";

test("a metric is named in words, and its values precede their ratio", () => {
  assert.equal(metricWords("delete@n2.run.outage"), "delete outage through n2");
  assert.match(movementText(2.4e6, 303e6, "ns"), /^rose from 2\.40 ms to 303 ms \(/);
});

test("a threshold without a value says why", () => {
  const result = { text: "", comparison: "<", limit: 1e9, verdict: "inconclusive", value: null, unit: null } as const;
  assert.equal(
    thresholdSentence({ ...result, figure: "worker.run.failover", samples: 0 }),
    "The worker failover must be below 1.00 s, but was not measured: the application got no new holder in this run.",
  );
});
