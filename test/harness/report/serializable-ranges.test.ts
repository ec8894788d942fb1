/** A result compares the read modes of ranges as it does those of gets, and keeps their staleness apart. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { widePeriods } from "../../../src/harness/report/run/periods.ts";
import { comparisonTexts } from "../../../src/harness/report/text/comparison.ts";
import { measuredSentences } from "../../../src/harness/report/text/measured/sentences.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { writeRunReport } from "../../../src/harness/run/report.ts";
import { readRun } from "../../../src/harness/stored/read-run.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { textOf, unpackedPage } from "./pages.ts";

/** A run of etcd-ts with gets and ranges in both modes, in which the follower n1 is cut off. Never regenerate it. */
const FOLDER = "test/harness/stored/b421cded6";
const SAMPLES = readRun(FOLDER).samples;
const VERDICT = readVerdict(FOLDER);

test("b421cded6: the stored rows of staleness keep their class, and check finds them again", async (t) => {
  const folder = temporaryFolder(t);
  cpSync(FOLDER, folder, { recursive: true });
  const stored = JSON.parse(readFileSync(`${FOLDER}/verdict.json`, "utf8"));
  for (const verdict of [VERDICT, await checkRunFolder(folder, BUILT_IN)])
    for (const field of ["staleness", "stretchStaleness", "sideStaleness", "exitCode"])
      assert.deepEqual(verdict[field], stored[field], field);
});

test("each class has its own metrics of staleness", () => {
  const metrics = new Map(metricsOf(SAMPLES, VERDICT).map(({ name, value }) => [name, value]));
  const outdated = (name: string) => metrics.get(`${name}@n1.cut.outdated`);
  assert.deepEqual([outdated("get-serializable"), outdated("range-serializable")], [5 / 15, 10 / 14]);
});

test("the sentences give the cost and the staleness of each kind of read", () => {
  const [gets, ranges, service] = measuredSentences(SAMPLES, VERDICT);
  assert.match(
    gets,
    /^Outside faults and recovery, a linearizable read \(must be current\) took 23\.1 ms .* against 9\.86 ms /,
  );
  assert.match(ranges, /, a linearizable range read took 16\.4 ms .* against 20\.3 ms for a serializable range read;/);
  assert.match(
    service,
    /served no linearizable reads, linearizable range reads or writes, but still served serializable reads \(up to 3\.22 s stale\) and serializable range reads \(up to 3\.31 s stale\)/,
  );
});

test("without gets, the sentence on ranges explains the modes", () => {
  const classes = SAMPLES.healthy.classes.filter((one) => !one.class.startsWith("get"));
  const [cost] = measuredSentences({ ...SAMPLES, healthy: { ...SAMPLES.healthy, classes } }, VERDICT);
  assert.match(cost, /a linearizable range read \(must be current\) .* a serializable range read \(may be stale\)/);
});

test("a run without faults gives the staleness of both", () => {
  const [, , service] = measuredSentences({ ...SAMPLES, stretches: [] }, VERDICT);
  assert.equal(
    service,
    "Serializable reads were up to 3.22 s stale, and serializable range reads were up to 3.31 s stale.",
  );
});

test("closed loops of ranges are compared by their rates, and each pair by its own rounds", () => {
  const capacity = SAMPLES.healthy.classes
    .filter((one) => /^(get|range)/.test(one.class))
    .map((one) => ({ phase: one.class, classes: [one] }));
  const closed = { ...SAMPLES, capacity, stretches: [], overview: { ...SAMPLES.overview, loop: "closed" } };
  const comparisons = [{ phase: "range", versus: "range-serializable", faster: null }];
  const [gets, ranges] = measuredSentences({ ...closed, comparisons }, VERDICT);
  assert.match(gets, /^In closed loops, linearizable reads .*; their order may explain a difference\.$/);
  assert.match(ranges, /linearizable range reads reached .* serializable range reads; this run cannot tell the two/);
  assert.match(comparisonTexts({ ...closed, capacity: capacity.slice(2) })[0], /ran one after the other/);
});

test("the table of periods has each class's own staleness", () => {
  const { rows } = widePeriods(SAMPLES, VERDICT).periods.find(({ group }) => group?.side === "hit");
  assert.deepEqual(
    rows.flatMap((row) => (row.at(-1) === "" ? [] : `${row[0]} ${row.at(-1)}`)),
    ["serializable get 3.22 s", "serializable range 3.31 s"],
  );
});

test("the page has a panel, a table of the read modes and rows of staleness for ranges", async (t) => {
  const folder = temporaryFolder(t);
  cpSync(FOLDER, folder, { recursive: true });
  const page = unpackedPage(readFileSync(await writeRunReport(folder), "utf8"));
  assert.deepEqual(
    Array.from(page.matchAll(/<div class="panel"><h3>(.*?)</g), ([, title]) => title),
    ["linearizable get", "serializable get", "range", "serializable range", "put"],
  );
  const text = textOf(page);
  assert.match(text, /Linearizable range reads/);
  assert.match(text, /range reads linearizable serializable .*? max revision staleness \S* ?3\.31 s/s);
  assert.match(text, /during, serializable range, n1 14 10 /);
});
