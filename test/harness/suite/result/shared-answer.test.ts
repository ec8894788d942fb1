/** A comparison, its suite and the dashboard have one headline and one next step. Real statistics decide the pairs. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { shellWords } from "../../../../src/base/shell-word.ts";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import type { Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { comparisonDocument } from "../../../../src/harness/bench/compare/document.ts";
import { readLimits } from "../../../../src/harness/bench/compare/limits.ts";
import { fullBudgetMs, plannedLooks } from "../../../../src/harness/bench/compare/schedule.ts";
import { capitalize } from "../../../../src/harness/model/format.ts";
import { evidenceOf, isNotable } from "../../../../src/harness/model/outcome.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { html } from "../../../../src/harness/report/document/html.ts";
import { resultPage, stepHtml } from "../../../../src/harness/report/document/page.ts";
import { pairedStep } from "../../../../src/harness/report/text/paired-steps.ts";
import { differenceOf } from "../../../../src/harness/reproduce/bisect/ratios.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { comparisonRecord } from "../../../../src/harness/suite/kinds/comparison-record.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { comparisonOf } from "../../bench/compare/comparisons.ts";
import {
  type ByMetric,
  CAPACITY,
  CPU,
  findingsOf,
  normal,
  P50,
  P99,
  PHASE,
  PLAN,
  pairOf,
} from "../../bench/compare/simulated.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const BISECT = "faultline bisect steady --good A --bad B";
const LONGER = "faultline compare A B --budget 50m --seed 1";

/** The log ratios of the named metrics are spread evenly, up to `noise` on either side. */
function pairsOf(ratios: ByMetric, noise: number, count = 10): readonly Pair[] {
  return Array.from({ length: count }, (_, i) =>
    pairOf((name) => (name in ratios ? ratios[name] * Math.exp(noise * ((2 * i) / (count - 1) - 1)) : 1)),
  );
}

function scripted(comparison: ReturnType<typeof comparisonOf>) {
  return {
    command: comparison.command,
    exitCode: comparison.exitCode,
    headline: comparison.headline,
    evidence: evidenceOf(comparison.outcome).filter(isNotable),
    comparison: comparisonRecord(comparison),
    bisectEnds: { good: "A", bad: "B" },
  };
}

/** The dashboard's headline has words in place of the targets' spellings. */
function onDashboard(headline: string): string {
  return capitalize(headline.replace("ts=<old>", "the previous build").replace(/\bts\b(?!=)/, "this build"));
}

/** Checks that all outputs agree, and returns what they say. */
async function sharedAnswer(t: TestContext, pairs: readonly Pair[], limits: readonly string[] = []) {
  const command = "faultline compare A B --budget 10m --seed 1";
  const comparison = { ...comparisonOf(findingsOf(pairs, limits)), command, fullBudgetMs: 50 * 60_000 };
  const document = comparisonDocument(comparison, BISECT);
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf("{ name: own, budget: 20m, mustFail: null, against: ts=old, compare: [steady] }");
  const suiteRun = await fake.run(suite, () => scripted(comparison));
  const ofSuite = suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory);
  const {
    headline,
    next: [step],
  } = document;
  assert.deepEqual([ofSuite.headline, ofSuite.json.headline, document.json.headline], Array(3).fill(headline));
  assert.deepEqual(ofSuite.next[0], step);
  const pages = [await resultPage(document), readFileSync(writeDashboard(fake.reports, readSuiteHistory), "utf8")];
  for (const [i, sentence] of [headline, onDashboard(headline)].entries())
    for (const { markup } of [html`<h1>${sentence}</h1>`, stepHtml(step, 0)])
      assert.ok(pages[i].includes(markup), markup);
  const [, listOfSuiteRuns] = pages[1].split('id="suite-runs"');
  if (suiteRun.exitCode !== 0) assert.ok(listOfSuiteRuns.includes(html`${headline}`.markup));
  return {
    headline: `${comparison.outcome.status} ${headline.replace("ts=<old>", "old")}`,
    ...step,
    document,
    ofSuite,
    pages,
  };
}

for (const [title, metric, pairs, limits, expected] of [
  [
    "fails",
    CPU,
    pairsOf({ [CPU]: 1.1 }, 0.01),
    [],
    "FAIL ts uses 9.1 to 10.7 % more CPU per request than old; the limit is 5 %",
  ],
  [
    "fails two limits",
    P50,
    pairsOf({ [P50]: 130, [CPU]: 4 }, 0.01, 3),
    [],
    "FAIL ts has about 130 times the median latency of old; the limit is 1.2 times (1 other metric is also affected)",
  ],
  [
    "is undecided but surely worse",
    CPU,
    pairsOf({ [CPU]: 1.047 }, 0.025, 9),
    [],
    "INCONCLUSIVE ts uses 2.4 to 6.7 % more CPU per request than old; the limit is 5 %",
  ],
  [
    "is surely lower",
    CAPACITY,
    pairsOf({ [CAPACITY]: 0.91 }, 0.04),
    [`${CAPACITY} -10%`],
    "INCONCLUSIVE ts has 5.7 to 11.4 % lower capacity than old; the limit is 10 %",
  ],
  [
    "passes, but may exceed an optional limit",
    P50,
    pairsOf({ [P50]: 1.18 }, 0.05),
    [],
    "PASS No limit failed, but ts has 12.2 to 22.0 % higher median latency than old; the limit is 20 %",
  ],
] as const)
  slowTest(`a build that ${title} is bisected with a limit that it exceeds`, async (t) => {
    const { headline, command } = await sharedAnswer(t, pairs, limits);
    assert.equal(headline, expected);
    assert.ok(command.startsWith(`${BISECT} --limit `), command);
    const [limit] = readLimits(shellWords(command).slice(-1), PLAN, PHASE).limits;
    assert.equal(limit.figure, metric);
    const observations = [...pairs, ...pairs].map(({ a, b }) => ({ kind: "measured", a: a[metric], b: b[metric] }));
    assert.equal(differenceOf(observations, limit), "accepted");
  });

test("a larger budget is advised only if more pairs can tell", async (t) => {
  const near = await sharedAnswer(t, pairsOf({ [CPU]: 1 }, 0.1));
  assert.match(
    near.headline,
    /^INCONCLUSIVE ts may use up to 6\.9 % more CPU per request than old, or may be no worse;/,
  );
  assert.match(near.text, /larger budget/);
  assert.equal(near.command, LONGER);
  assert.match(terminalText(near.ofSuite), /set `budget: 50m` for "compare steady"/);
  assert.equal(comparisonOf(findingsOf(pairsOf({ [CPU]: 1 }, 0.1, 40))).outcome.status, "PASS");
  for (const count of [10, 40])
    assert.match((await sharedAnswer(t, pairsOf({ [CPU]: 1 }, 0.4, count))).text, /quieter host/);
});

test("an interval without a lower end does not claim that the build is worse", async (t) => {
  const { headline, command } = await sharedAnswer(t, pairsOf({ [CPU]: 1.1 }, 0.01, 7));
  assert.match(headline, /ts seems to use 10\.0 % more CPU per request than old, which 7 pairs of runs cannot confirm/);
  assert.equal(command, LONGER);
});

test("a pass does not deny a regression while an estimate is beyond its optional limit", async (t) => {
  const { headline, command } = await sharedAnswer(t, pairsOf({ [P50]: 1.24 }, 0.01, 9));
  assert.match(
    headline,
    /^PASS No limit failed, but ts seems to have 24\.0 % higher median latency than old, which 9 pairs/,
  );
  assert.equal(command, LONGER);
});

test("a metric without samples needs longer runs, not more pairs", async (t) => {
  const { headline, text } = await sharedAnswer(t, pairsOf({ [CPU]: 0 }, 0));
  assert.match(headline, /^INCONCLUSIVE Too few samples to compare the CPU per request/);
  assert.match(text, /--duration/);
});

slowTest("the advised budget plans 40 pairs on a fast host, and completes them on a slow one", () => {
  assert.equal(plannedLooks(fullBudgetMs(10_000, 5000, 30_000), 30_000).at(-1), 40);
  assert.ok(fullBudgetMs(100_000, 90_000, 0) > 100_000 + 40 * 90_000);
});

for (const regressions of ["fail", "warn"])
  for (const [title, nights] of [
    ["a noisy night", [pairsOf({ [CPU]: 1.1 }, 0.01), pairsOf({ [CPU]: 1 }, 0.4)]],
    ["an undecided optional limit", [pairsOf({ [P50]: 1.3 }, 0.01), pairsOf({ [P50]: 1.18 }, 0.05)]],
  ] as const)
    test(`${title} after a failure has one answer with regressions: ${regressions}`, async (t) => {
      const fake = fakeSuiteRunner(t);
      const suite = await suiteOf(
        `{ name: own, budget: 20m, mustFail: null, regressions: ${regressions}, against: ts=old, compare: [steady] }`,
      );
      const run = (pairs: readonly Pair[]) => fake.run(suite, () => scripted(comparisonOf(findingsOf(pairs))));
      await run(nights[0]);
      const { headline, next } = suiteRunResult(await run(nights[1]), fake.reports, fake.reports, readSuiteHistory);
      assert.match(headline, /has not shown that a regression is fixed/);
      const page = readFileSync(writeDashboard(fake.reports, readSuiteHistory), "utf8");
      for (const { markup } of [html`<h1>${onDashboard(headline)}</h1>`, stepHtml(next[0], 0)])
        assert.ok(page.includes(markup), markup);
    });

test("noisy CPU does not hide a doubled latency", async (t) => {
  const pairs = pairsOf({ [CPU]: 1, [P50]: 2.1 }, 0.2, 9);
  assert.match((await sharedAnswer(t, pairs)).headline, /^INCONCLUSIVE .* 2\.10 times the median latency/);
});

test("every output says what else looks worse, and which rows a pass needs", async (t) => {
  const { pages, ofSuite } = await sharedAnswer(t, pairsOf({ [CPU]: 1.047, [P50]: 1.19 }, 0.025, 9));
  for (const output of [...pages, terminalText(ofSuite)])
    for (const text of [
      "also looks worse: median latency (+19.0 %)",
      "Of the undecided metrics, only CPU",
      "no worse than +",
    ])
      assert.ok(output.includes(text), text);
});

slowTest("a suite's closing block states the leading change and the command once", async (t) => {
  const { ofSuite } = await sharedAnswer(t, pairsOf({ [CPU]: 1.1, [P50]: 1.5 }, 0.01));
  const text = terminalText(ofSuite, { quiet: true });
  for (const part of ["median latency", "CPU per request", "repeat: "]) assert.equal(text.split(part).length, 2, text);
});

slowTest("only limits that prevent a pass are offered for acceptance", async (t) => {
  const failed = await sharedAnswer(t, pairsOf({ [CPU]: 1.2, [P50]: 1.18 }, 0.05));
  assert.match(failed.document.next[1].text, /with `--limit 'request\.steady\.cpu \+\d+%'`\.$/);
  const { document, ofSuite } = await sharedAnswer(t, pairsOf({ [P50]: 1.18 }, 0.05));
  for (const result of [document, ofSuite]) assert.doesNotMatch(terminalText(result), /intended/);
});

slowTest("a budget is never lowered, and a record without a spread gets no promise", () => {
  const { changes } = comparisonRecord(comparisonOf(findingsOf(pairsOf({ [CPU]: 1 }, 0.4))));
  const { spread: _, ...lead } = changes.find(({ metric }) => metric === CPU);
  assert.doesNotMatch(pairedStep(lead, { changes }, "compare --budget 10m").text, /likely/);
  for (const metric of [CPU, "cost.get.cpu"])
    assert.match(pairedStep({ ...lead, metric }, { changes }, "compare --budget 1h").command, /--budget 1h/);
});

test("a headline has one unit, and neither overstates nor denies a change", () => {
  for (const [pairs, limits, expected] of [
    [pairsOf({ [CAPACITY]: 0.4 }, 0.01, 3), [`${CAPACITY} 2x`], /60\.0 % lower capacity .* the limit is 50 %$/],
    [pairsOf({ [CPU]: 1 }, 0.01, 3), [], /seems to use the same CPU/],
    [pairsOf({ [P99]: 1.55 }, 1.2), [], /^No limit failed in .*; undecided: p99 latency$/],
    [pairsOf({ [P50]: 1.15 }, 0.01), [], /within the limits .* median latency at \+15\.0 %$/],
  ] as const)
    assert.match(comparisonOf(findingsOf(pairs, limits)).headline, expected);
});

/** 150 comparisons of a build with itself. `noise` is the standard deviation of a metric's log ratio. */
function equalBuilds(count: number, noise: (metric: string) => number) {
  const prng = new Prng(count);
  const pair = () => pairOf((metric) => Math.exp(noise(metric) * normal(prng)));
  return Array.from({ length: 150 }, () => comparisonOf(findingsOf(Array.from({ length: count }, pair))));
}

test("equal builds rarely look worse, however few the pairs", () => {
  for (const count of [1, 2, 3, 5]) {
    const texts = equalBuilds(count, () => 0.2).map((one) => terminalText(comparisonDocument(one)));
    const alarms = texts.filter((text) => /also looks worse|No limit failed, but/.test(text)).length;
    assert.ok(alarms <= 7, `${alarms} false alarms at ${count} pairs`);
  }
});

test("a pass of equal builds rarely names a worse metric, but one of a worse build does", () => {
  const comparisons = equalBuilds(9, (metric) => (metric === CPU ? 0.02 : 0.1));
  const passes = comparisons.filter(({ outcome }) => outcome.status === "PASS");
  const alarms = passes.filter(({ headline }) => headline.includes(", with ")).length;
  assert.ok(passes.length > 120 && alarms <= 7, `${alarms} false alarms in ${passes.length} passes`);
  assert.match(comparisonOf(findingsOf(pairsOf({ [P50]: 1.15 }, 0.01, 9))).headline, /, with median latency/);
});

test("a build is not called within the limits while an estimate is beyond one", () => {
  const pairs = pairsOf({ [P99]: 1.55 }, 1.2).map((pair) => ({ ...pair, b: { ...pair.b, [P50]: 1.15 * pair.a[P50] } }));
  assert.match(comparisonOf(findingsOf(pairs)).headline, /^No limit failed in .*; undecided: p99 latency$/);
});

test("the change that prevents a pass has a step, even if an optional one leads", async (t) => {
  const { command, document, ofSuite, pages } = await sharedAnswer(t, pairsOf({ [CPU]: 1, [P50]: 1.18 }, 0.1));
  assert.match(command, /bisect .*p50/);
  const [, step] = document.next;
  assert.match(step.text, /^The undecided CPU per request prevents a pass\./);
  assert.equal(step.command, LONGER);
  assert.deepEqual(
    ofSuite.next.filter(({ text }) => text === step.text),
    [step],
  );
  for (const page of pages) assert.ok(page.includes(step.text));
});

test("a failure whose interval contains the limit quotes its estimate", async (t) => {
  const { headline } = await sharedAnswer(t, pairsOf({ [CPU]: 1.06 }, 0.04));
  assert.match(headline, /^FAIL ts uses 6\.0 % more CPU per request than old \(2\.\d to 8\.\d %\); the limit is 5 %$/);
});

test("a failure does not repeat the rows of its table in a sentence", async (t) => {
  const { document, ofSuite } = await sharedAnswer(t, pairsOf({ [CPU]: 1.1, [P50]: 1.5 }, 0.01));
  for (const result of [document, ofSuite]) assert.doesNotMatch(terminalText(result), /also looks worse/);
});

test("a known failure stays in the head if a comparison's headline replaces the counts", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(`{ name: own, budget: 20m, mustFail: null, against: ts=old, compare: [steady],
    plans: [short], known: [{ target: ts, plan: short, check: linearizable }] }`);
  const comparison = comparisonOf(findingsOf(pairsOf({ [P50]: 1.18 }, 0.05), []));
  const known = { exitCode: 2, headline: "a stale read", broken: ["linearizable"] };
  const suiteRun = await fake.run(suite, (run) => (run === "short on ts" ? known : scripted(comparison)));
  assert.match(
    terminalText(suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory)),
    /^PASS .* No limit failed.* Waived: .*a stale read/ms,
  );
});
