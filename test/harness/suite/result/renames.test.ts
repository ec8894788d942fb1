/** Entries that are renamed between the suite runs of one reports directory. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { type FakeSuiteRunner, fakeSuiteRunner } from "../fake-runner.ts";
import { accepting, night, regressed, SLOW } from "./renamed-entries.ts";

const OTHER_PLAN = "{ name: new, plan: paired }";

function rewriteHistory({ reports }: FakeSuiteRunner, change: (text: string) => string): void {
  const path = join(reports, SUITE_HISTORY_FILE);
  writeFileSync(path, change(readFileSync(path, "utf8")));
}

const asOfEarlierRelease = (text: string): string => text.replaceAll(',"followsRenames":true', "");
const subjectsOf = ({ outcome }: DecidedSuiteRun): readonly string[] => outcome.reasons.map(({ subject }) => subject);
const pageOf = ({ reports }: FakeSuiteRunner): string => readFileSync(join(reports, "index.html"), "utf8");

test("a regression follows each rename until it is fixed, in the verdict and on the dashboard", async (t) => {
  const fake = await regressed(t);
  rewriteHistory(fake, asOfEarlierRelease);
  const renamed = await night(fake, ["new"], SLOW);
  assert.deepEqual([renamed.exitCode, subjectsOf(renamed)], [1, ["put.steady.p99 of new on ts"]]);
  assert.match(
    terminalText(suiteRunResult(renamed, fake.reports, fake.reports, readSuiteHistory)),
    /new continues the series of old/,
  );
  const page = pageOf(fake);
  assert.match(page, /1 unresolved regression</);
  assert.deepEqual([...new Set(page.match(/put\.steady\.p99 of \w+(?=\. Latest)/g))], ["put.steady.p99 of new"]);
  assert.deepEqual(page.match(/(?<=<th scope="row">)\w+ on ts.*?(?=<\/th>)/g), [
    'new on ts<div class="soft">formerly old</div>',
  ]);
  for (const name of ["new", "newest", "old"]) assert.equal((await night(fake, [name], SLOW)).exitCode, 1, name);
  assert.equal((await night(fake, ["new"], 5)).exitCode, 0);
});

slowTest("a rename that an earlier release saw stays closed, also for a later copy of the entry", async (t) => {
  const fake = await regressed(t);
  await night(fake, ["new"], SLOW);
  rewriteHistory(fake, asOfEarlierRelease);
  for (const names of [["new"], ["new", "copy"], ["newest"]])
    assert.equal((await night(fake, names, SLOW)).exitCode, 0, `${names}`);
});

test("a regression is accepted under either name, and a name that no entry has had is refused", async (t) => {
  const fake = await regressed(t);
  for (const name of ["old", "old", "new"])
    assert.equal((await night(fake, ["new"], SLOW, accepting(name))).exitCode, 0);
  assert.doesNotMatch(pageOf(fake), /\d unresolved regression/);
  await assert.rejects(night(fake, ["new"], SLOW, accepting("olden")), /"olden" is not a plan/);
  await assert.rejects(
    night(fake, [OTHER_PLAN.replace("new", "other")], SLOW, accepting("old")),
    /"old" is not a plan/,
  );
  const metric = "accepted: [{ plan: old, metric: put.stedy.p99, since: 2026-01-05 }]";
  await assert.rejects(night(fake, ["new"], SLOW, metric), /did you mean put\.steady\.p99/);
  assert.equal((await night(fake, ["new"], SLOW)).exitCode, 1);
});

slowTest("an acceptance for an entry that has taken over a name is not for the one that had it before", async (t) => {
  const fake = await regressed(t);
  await night(fake, ["new"], SLOW);
  const both = ["new", "{ name: old, plan: paired }"];
  await night(fake, both, SLOW);
  assert.equal((await night(fake, both, SLOW, accepting("old", "2026-01-10"))).exitCode, 1);
  assert.equal((await night(fake, both, SLOW, accepting("old"))).exitCode, 0);
});

slowTest("a rename is followed across a gap, a new path and another host", async (t) => {
  const entry = (name: string, path: string): string => `{ name: ${name}, plan: steady, targets: [ts=/${path}] }`;
  const fake = await regressed(t, [entry("old", "a")]);
  await night(fake, ["{ name: other, plan: paired }"], SLOW);
  assert.equal((await night(fake, [entry("new", "b")], SLOW)).exitCode, 1);
  rewriteHistory(fake, (text) => text.replaceAll('"filesystem":"', '"filesystem":"other '));
  assert.equal((await night(fake, [entry("newest", "c")], SLOW)).exitCode, 3);
});

slowTest("entries of one plan are told apart by their targets, and a copy inherits nothing", async (t) => {
  const entry = (name: string, target: string): string => `{ name: ${name}, plan: steady, targets: [${target}] }`;
  const fake = await regressed(t, [entry("a", "ts"), entry("b", "etcd")]);
  const result = await night(fake, [entry("c", "etcd"), entry("d", "ts")], SLOW);
  assert.deepEqual(subjectsOf(result).toSorted(), ["put.steady.p99 of c on etcd", "put.steady.p99 of d on ts"]);
  const copied = await night(fake, [entry("d", "ts"), entry("copy", "ts")], SLOW);
  assert.ok(subjectsOf(copied).includes("put.steady.p99 of d on ts"));
  assert.ok(!subjectsOf(copied).includes("put.steady.p99 of copy on ts"));
});

test("a regression that cannot be followed ends with a warning, and its series no longer leads", async (t) => {
  for (const entries of [[OTHER_PLAN], ["new", "copy"]]) {
    const fake = await regressed(t);
    const result = await night(fake, entries, SLOW);
    assert.equal(result.exitCode, 0);
    assert.match(
      terminalText(suiteRunResult(result, fake.reports, fake.reports, readSuiteHistory)).replaceAll(/\s+/g, " "),
      /old is no longer in the suite, so the unresolved regression in put\.steady\.p99 of old on ts is no longer checked/,
    );
    const [head = "", rest = ""] = pageOf(fake).split('<h2 id="metrics">');
    const charted = (text: string) => text.match(/(?<=put\.steady\.p99 of )\w+(?=\. Latest)/g) ?? [];
    assert.deepEqual([charted(head)[0], charted(head).includes("old"), charted(rest).at(-1)], ["new", false, "old"]);
  }
});

slowTest("a baseline threshold keeps its baseline across a rename", async (t) => {
  const [fake, threshold] = [fakeSuiteRunner(t), "thresholds: [put.steady.p99 < baseline + 10%]"];
  await night(fake, ["old"], 5, threshold);
  const { exitCode, runs } = await night(fake, ["new"], SLOW, threshold);
  assert.deepEqual([exitCode, runs[0]?.times], [1, 3]);
});
