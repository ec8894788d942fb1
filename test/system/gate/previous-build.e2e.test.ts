/** `faultline suite --against` fails a build that passes its plan, but is grossly worse in it than the previous one. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";

const PLAN = `
name: small
members: 1
keys: { count: 20 }
checks: [linearizable]
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { get-linearizable: 1, put: 1 } }
`;
const SUITE = "name: gate\nbudget: 10m\nmustFail: null\nplans: [{ plan: small.yaml, comparePrevious: true }]\n";

test("every output of a suite shows the values of both builds", async (t) => {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const suite = join(place.folder, "suite.yaml");
  const junit = join(place.folder, "junit.xml");
  const markdown = join(place.folder, "summary.md");
  writeFileSync(suite, SUITE);
  assert.equal((await faultline("validate", suite)).code, 0);
  const builds = ["--target", "mutant:high-latency", "--against", "ts"];
  const outputs = ["--out", place.reports, "--junit", junit, "--markdown", markdown];
  const { code, stdout, stderr } = await faultline("suite", suite, ...builds, "--seed", "1", ...outputs);
  assert.equal(code, 1, stderr + stdout);
  const read = (file: string): string => readFileSync(file, "utf8");
  const [{ outcome, runs }] = readSuiteHistory(place.reports).suiteRuns;
  assert.equal(reasonsOf(outcome)[0], "regression");
  const previous = runs[0].previous.runs.at(-1);
  const command = outcome.reasons[0].details.find((line) => line.includes(" --target ts "));
  assertShows(read(markdown), command);
  const [values] = /\b3\D+3\b.* [\d.]+ m?s \([\d.]+ .s \D*ts\)/.exec(outcome.reasons[0].summary);
  for (const text of [stdout, read(junit), read(markdown), read(join(place.reports, "index.html"))])
    assertShows(text, values);
  for (const text of [stdout, read(markdown), read(join(place.reports, "index.html"))])
    assertShows(text, previous.report);
});
