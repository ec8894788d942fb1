/** A suite run reads its history once, and its outcome says if a part of the history was not read. */

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { HistoryGate } from "../../../../src/harness/model/suite-run.ts";
import { incrementalReader, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import { mergeFolders } from "../../../../src/harness/suite/folder/merge-folders.ts";
import { omissionEvidence } from "../../../../src/harness/suite/result/omissions.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n";

test("a suite run and a merge each parse an earlier line of the history once", async (t) => {
  const [fake, shard] = [fakeSuiteRunner(t), fakeSuiteRunner(t)];
  const suite = await suiteOf(SUITE);
  await shard.run(suite, () => ({}));
  const line = JSON.stringify({ ...(await fake.run(suite, () => ({}))), night: "earlier" });
  appendFileSync(join(fake.reports, SUITE_HISTORY_FILE), `${line}\n`);
  const parse = t.mock.method(JSON, "parse");
  const parses = () => parse.mock.calls.filter((call) => call.arguments[0] === line).length;
  await fake.run(suite, () => ({}));
  assert.equal(parses(), 1);
  mergeFolders([shard.reports], fake.reports, Infinity, incrementalReader());
  assert.equal(parses(), 2);
});

test("the outcome of a suite run warns of the lines that are unreadable or beyond the fixed limits", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(SUITE);
  await fake.run(suite, () => ({}));
  appendFileSync(join(fake.reports, SUITE_HISTORY_FILE), `${"\n".repeat(999_999)}{\n`);
  const { outcome } = await fake.run(suite, () => ({}));
  assert.equal(outcome.status, "PASS");
  const notes = outcome.notes.filter(({ subject }) => subject === "history").map(({ summary }) => summary);
  assert.match(notes.join("\n"), /^Skipped .*: 1000001\.\nIgnored history.jsonl up to line 2, because at most /);
});

test("a history that the heap cut short is a doubt only if it could have failed the suite run", () => {
  const history = { suiteRuns: [], unreadableLines: [], ignoredLines: 1, isCutByHeap: true } as const;
  const kindWith = (failsOnRegression: boolean, thresholds: readonly object[]) =>
    omissionEvidence(history, { failsOnRegression, thresholds, accepted: [] } as HistoryGate)[0]?.kind;
  assert.deepEqual(
    [kindWith(true, []), kindWith(false, [{}]), kindWith(false, [])],
    ["inconclusive", "inconclusive", "warning"],
  );
});
