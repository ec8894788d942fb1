/** What the outputs of a suite say about a build that is grossly worse than the previous one. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { writeDashboard } from "../../../src/harness/report/dashboard/write.ts";
import { resultMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../src/harness/suite/result/outputs.ts";
import { fakeSuiteRunner, suiteOf, withOutages } from "../../harness/suite/fake-runner.ts";
import { assertShows } from "../../support/shown.ts";

const SUITE =
  "{ name: gate, budget: 10m, mustFail: null, against: etcd, plans: [{ plan: steady, comparePrevious: true }] }";

test("each output has the values of both builds, and leads to the previous build's report", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(await suiteOf(SUITE), (run) => withOutages({ cut: run.endsWith("ts") ? 7 : 2.5 }));
  const result = suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory);
  writeDashboard(fake.reports, readSuiteHistory);
  const markdown = resultMarkdown(result);
  const command = suiteRun.outcome.reasons[0].details[0];
  assert.match(command, /^previous build: /);
  assertShows(markdown, command);
  for (const output of [terminalText(result, {}), markdown, readFileSync(join(fake.reports, "index.html"), "utf8")])
    assertShows(
      output,
      "in 3 of 3 runs: put outage through the others in cut is 7.00 s (2.50 s on etcd)",
      "Compare its timeline with that of the previous build",
      suiteRun.runs[0].previous.runs.at(-1).report,
    );
});
