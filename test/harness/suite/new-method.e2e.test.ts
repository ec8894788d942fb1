/** The command continues a history that an earlier release measured with another method. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PATH_TEXTS } from "../../../src/harness/report/text/method.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { faultline } from "../../support/faultline.ts";
import { SUITE, withHistory } from "./released-history.ts";

test("the first suite run after the upgrade says which baselines start again and why, and closes no regression", async (t) => {
  const fake = withHistory(t);
  const { code, stdout, stderr } = await faultline("suite", SUITE, "--target", "ts", "--out", fake.reports);
  const output = stdout.replace(/\s+/g, " ");
  assert.equal(code, 3, stderr + stdout);
  assert.deepEqual(
    readSuiteHistory(fake.reports)
      .suiteRuns.at(-1)
      .outcome.reasons.map(({ kind, waived }) => [kind, waived?.kind]),
    [["inconclusive", "regression"]],
  );
  for (const metric of ["p50", "cpu"])
    assert.match(output, new RegExp(`${metric} of calm.yaml: [^:]*${PATH_TEXTS.direct}`));
  // Its only mention is its row in the table of metrics, where it has kept its baseline.
  assert.equal(output.match(/errors of calm.yaml/g)?.length, 1, output);
  assert.match(output, /errors of calm.yaml on ts ~?[\d.]+ % ≤?[\d.]+ %/);
});
