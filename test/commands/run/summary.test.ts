/** Tests the summary that `faultline run` prints. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { summaryText } from "../../../src/commands/run/summary.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";

const EXAMPLE = "reports/example";

test("each check's line names the check, even if its summary contains a similar word", () => {
  const text = summaryText(readSamples(EXAMPLE), readVerdict(EXAMPLE), null, "report.html");
  assert.match(text, /^ {2}PASS {2}watch: \d+ watchers/m);
});

test("the summary table has columns only for the operation classes that occurred", () => {
  const samples = readSamples(EXAMPLE);
  const { stretches = [] } = samples;
  const headOf = (shown: typeof stretches): string | undefined =>
    summaryText({ ...samples, stretches: shown }, readVerdict(EXAMPLE), null, "report.html")
      .split("\n")
      .find((line) => /^ +(\w|$)/.test(line) && !/PASS |Availability|Not exercised/.test(line));
  assert.match(headOf(stretches) ?? "", /^ +linearizable get +serializable get +put +watch delivery$/);
  const nothing = { count: 0, p50Ns: null, p99Ns: null, p999Ns: null, maxNs: null };
  const written = stretches.map((interval) => ({
    ...interval,
    watchDelivery: nothing,
    classes: interval.classes.filter((summary) => summary.class === "put"),
  }));
  assert.match(headOf(written) ?? "", /^ +put$/);
});

test("an interval without requests has no rows", () => {
  const samples = readSamples(EXAMPLE);
  const { stretches = [] } = samples;
  const idle = stretches.map((one) => ({ ...one, classes: [], watchDelivery: { ...one.watchDelivery, count: 0 } }));
  const textOf = (shown: typeof stretches): string =>
    summaryText({ ...samples, stretches: shown }, readVerdict(EXAMPLE), null, "report.html");
  assert.equal(textOf([...stretches, ...idle]), textOf(stretches));
});
