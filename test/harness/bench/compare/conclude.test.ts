/** The outcome and headline that follow from measured pairs, and how the report and Markdown show them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import type { Comparison, LimitResult, Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { type ComparisonFindings, conclude, isDecided } from "../../../../src/harness/bench/compare/conclude.ts";
import { comparisonDocument, saveComparison } from "../../../../src/harness/bench/compare/document.ts";
import { durabilityEvidence } from "../../../../src/harness/bench/compare/syncs.ts";
import type { Threshold, ThresholdResult } from "../../../../src/harness/model/threshold.ts";
import { sectionsMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { foldScript } from "../../../../src/harness/report/plot/script.ts";
import { metricWords } from "../../../../src/harness/report/text/metric-change.ts";
import { slowTest } from "../../../support/effort.ts";
import { comparisonOf, comparisonPage, pairsWith } from "./comparisons.ts";
import { CAPACITY, CPU, findingsOf, MEMORY, P50, P99, PUT_P50, pairOf, WATCH_P50 } from "./simulated.ts";

/** Pairs in which one metric is far too noisy to decide. */
function noisy(metric: string): readonly Pair[] {
  return Array.from({ length: 10 }, (_, i) => pairOf((name) => (name !== metric ? 1 : i % 2 === 0 ? 2 : 0.5)));
}

test("a significant regression in any default metric fails, and leads the headline", () => {
  const regressions = {
    [CPU]: 1.1,
    [P50]: 1.3,
    [PUT_P50]: 1.3,
    [WATCH_P50]: 1.3,
    [P99]: 2,
    [CAPACITY]: 0.7,
    [MEMORY]: 1.3,
  };
  for (const [metric, ratio] of Object.entries(regressions)) {
    const { exitCode, headline, outcome } = conclude(findingsOf(pairsWith({ [metric]: ratio })));
    assert.deepEqual([exitCode, outcome.reasons.length], [1, 1], metric);
    assert.ok(outcome.reasons[0].subject.startsWith(`limit ${metric} `), metric);
    assert.match(headline, /^ts .* (than|of) ts=<old>; the limit is /);
    assert.ok(headline.includes(metricWords(metric)), headline);
  }
});

test("an equal or a much better build passes", () => {
  for (const ratios of [{}, { [CPU]: 0.1, [P50]: 0.1, [CAPACITY]: 10, [MEMORY]: 0.1 }]) {
    const findings = findingsOf(pairsWith(ratios));
    const { exitCode, judged } = conclude(findings);
    assert.equal(exitCode, 0);
    assert.deepEqual([judged[0]?.figure, new Set(judged.map(({ decision }) => decision))], [CPU, new Set(["pass"])]);
    assert.deepEqual([isDecided(findings, false), isDecided(findings, true)], [false, true]);
  }
});

test("the headline of a pass says so if nothing has shown that the build syncs", () => {
  const findings = findingsOf(pairsWith({}));
  const provisos = [{ flushed: null }, { flushed: 1, isOwnCount: true }, { flushed: 1 }].map((probe) => {
    const { headline } = conclude({
      ...findings,
      evidence: [...findings.evidence, ...durabilityEvidence(probe, "ts")],
    });
    return headline.endsWith("; durability was not verified");
  });
  assert.deepEqual(provisos, [true, false, false]);
});

test("waiver ungated-metric stops at an undecided CPU limit or --limit", () => {
  const undecided = (judged: readonly LimitResult[]): readonly string[] =>
    judged.filter(({ decision }) => decision === "inconclusive").map(({ figure }) => figure);
  const open = conclude(findingsOf(noisy(CPU)));
  assert.equal(open.exitCode, 3);
  assert.deepEqual(undecided(open.judged), [CPU]);
  assert.ok((open.judged.find(({ figure }) => figure === CPU)?.pairsNeeded ?? 0) > 0);
  for (const metric of [P50, PUT_P50, WATCH_P50, P99, CAPACITY, MEMORY]) {
    const { exitCode, judged, outcome } = conclude(findingsOf(noisy(metric)));
    assert.equal(exitCode, 0);
    assert.deepEqual(undecided(judged), [metric]);
    assert.equal(outcome.notes.filter(({ kind }) => kind === "warning").length, 1);
    assert.equal(isDecided(findingsOf(noisy(metric)), true), false, "more pairs may still prove a regression");
    assert.equal(conclude(findingsOf(noisy(metric), [`${metric} ${metric === CAPACITY ? "-" : "+"}20%`])).exitCode, 3);
  }
});

test("a large regression ends a comparison after three pairs, unless it is a tail latency or within its limit", () => {
  for (const ratios of [{ [P50]: 100 }, { [CAPACITY]: 0.1 }]) {
    assert.equal(isDecided(findingsOf(pairsWith(ratios, 2)), false), false);
    assert.equal(isDecided(findingsOf(pairsWith(ratios, 3)), false), true);
    const { exitCode, judged } = conclude(findingsOf(pairsWith(ratios, 3)));
    assert.equal(exitCode, 1);
    assert.deepEqual(
      judged.filter(({ decision }) => decision === "fail").map(({ figure, large, pairs }) => [figure, large, pairs]),
      [[Object.keys(ratios)[0], true, 3]],
    );
  }
  assert.equal(isDecided(findingsOf([...pairsWith({ [P50]: 100 }, 3), pairOf(() => 1)]), false), false);
  assert.equal(isDecided(findingsOf(pairsWith({ [P99]: 100 }, 3)), false), false);
  assert.equal(isDecided(findingsOf(pairsWith({ [P50]: 4 }, 3), [`${P50} +500%`]), false), false);
});

slowTest("a limit that fails without an interval says why, in its row and in its chart", async () => {
  const comparison = comparisonOf(findingsOf(pairsWith({ [P50]: 100 }, 3)));
  assert.match(
    terminalText(comparisonDocument(comparison), { verbose: true }),
    /over 3 times worse in all 3 pairs +FAIL$/m,
  );
  assert.match(await comparisonPage(comparison), /<figcaption>[^<]*Over 3 times worse in all 3 pairs/);
});

test("a build that saves CPU by rejecting requests fails; a baseline that rejects them proves nothing", () => {
  const withErrors = (side: "a" | "b", count = 10): ComparisonFindings =>
    findingsOf(
      pairsWith({ [CPU]: 0.8 }).map((pair, i) => ({
        ...pair,
        [side]: { ...pair[side], "put.steady.errors": i < count ? 0.03 : 0 },
      })),
    );
  const { exitCode, headline } = conclude(withErrors("b"));
  assert.deepEqual(
    [exitCode, headline],
    [1, "The builds did not do the same work: put error rate 0 % in ts=<old>, 3 % in ts"],
  );
  assert.equal(conclude(withErrors("a")).exitCode, 3);
  assert.equal(conclude(withErrors("b", 6)).exitCode, 3);
  assert.equal(conclude(withErrors("b", 2)).exitCode, 0);
});

test("good pairs do not make up for a failed run or missing evidence", () => {
  const good = findingsOf(pairsWith({}));
  const crash = { subject: "pair 11, run of ts", kind: "crash", summary: "n1 crashed" } as const;
  const crashed = conclude({ ...good, evidence: [...good.evidence, crash] });
  assert.deepEqual([crashed.exitCode, crashed.headline], [1, "n1 crashed"]);
  assert.equal(conclude({ ...good, evidence: good.evidence.slice(1) }).exitCode, 3);
  assert.equal(conclude({ ...good, pairs: [] }).exitCode, 3);
});

test("a threshold applies to B's median run, or its worst for an outage, and a timeout misses any limit", () => {
  const verdictOf = (figure: string, values: readonly (number | null)[]): string => {
    const threshold: Threshold = { text: figure, figure, comparison: "<", limit: 10 };
    const thresholdRuns = values.map((value): ThresholdResult[] => [
      { ...threshold, verdict: value !== null && value < 10 ? "met" : "missed", value, unit: "ns", samples: 100 },
    ]);
    return conclude({ ...findingsOf(pairsWith({})), thresholds: [threshold], thresholdRuns }).outcome.status;
  };
  assert.equal(verdictOf("put.steady.p99", [1, 1, 20]), "PASS");
  assert.equal(verdictOf("put.steady.outage", [1, 1, 20]), "FAIL");
  assert.equal(verdictOf("put.steady.p99", [1, 1, null]), "PASS");
  assert.equal(verdictOf("put.steady.p99", [1, null, null]), "FAIL");
  assert.equal(verdictOf("put.steady.p99", []), "INCONCLUSIVE");
});

test("a miss of a build with the race detector is waived as in a run, unless it is not a matter of time", () => {
  const threshold: Threshold = { text: P99, figure: P99, comparison: "<", limit: 10 };
  const missed: ThresholdResult = { ...threshold, verdict: "missed", value: 20, unit: "ns", samples: 100 };
  const outcomeOf = (result: ThresholdResult) => {
    const findings = { ...findingsOf(pairsWith({})), thresholds: [threshold], thresholdRuns: [[result]] };
    return conclude({ ...findings, isSlowed: true }).outcome;
  };
  const { reasons, notes } = outcomeOf(missed);
  assert.deepEqual(reasons, []);
  assert.equal(notes.find(({ waived }) => waived?.by === "race-detector")?.kind, "warning");
  assert.equal(outcomeOf({ ...missed, beyondTiming: true }).status, "FAIL");
});

test("waiver unlucky-seeds stops at a threshold that over a third of B's runs could not decide", () => {
  const threshold: Threshold = { text: P99, figure: P99, comparison: "<", limit: 10 };
  const outcomeOf = (...verdicts: ThresholdResult["verdict"][]) => {
    const thresholdRuns = verdicts.map((verdict): ThresholdResult[] => [
      { ...threshold, verdict, value: 1, unit: "ns", samples: 100 },
    ]);
    return conclude({ ...findingsOf(pairsWith({})), thresholds: [threshold], thresholdRuns }).outcome;
  };
  const { status, waived } = outcomeOf("met", "met", "inconclusive");
  assert.deepEqual([status, waived], ["PASS", [{ by: "unlucky-seeds", count: 1 }]]);
  assert.equal(outcomeOf("met", "inconclusive").status, "INCONCLUSIVE");
});

test("every output shows the outcome and the builds, and escapes user text", async () => {
  const withoutP99 = pairsWith({ [CPU]: 1.1 }).map((pair) => ({ ...pair, b: { ...pair.b, [P99]: 0 } }));
  const slower = comparisonOf(findingsOf(withoutP99));
  const text = terminalText(comparisonDocument(slower), { verbose: true });
  assert.match(text, /^FAIL {2}ts uses 9\.\d to 10\.\d % more CPU per request than ts=<old>; the limit is 5 %$/m);
  assert.match(text, /^ts: etcd-ts, build 0\.1\.0 \(f09421d-dirty\), label <rc1>$/m);
  assert.match(sectionsMarkdown(comparisonDocument(slower).sections), /label \\<rc1\\>/);
  const page = await comparisonPage(slower);
  assert.match(page, /<header><span class="badge invalid">FAIL<\/span>/);
  assert.match(page, /<title>pair 10: \+11\.0 %<.*<title>median \+10\.0 %</);
  assert.ok(!/<old>|<rc1>|<script/.test(page.replace(`<script>${foldScript()}</script>`, "")), "user text is escaped");
  assert.ok(!page.includes("NaN") && !page.includes("undefined"));
  assert.match(await comparisonPage(comparisonOf(findingsOf([]))), /Performance was not compared/);
});

test("a comparison whose files cannot be written keeps its result, and is no pass", async () => {
  const saved = (cpu: number) => saveComparison(comparisonOf(findingsOf(pairsWith({ [CPU]: cpu }))), "/dev/null");
  const [equal, slower] = [await saved(1), await saved(1.1)];
  const { exitCode, pairs } = equal.json as Comparison;
  assert.deepEqual([equal.outcome.exitCode, exitCode, pairs.length, equal.report], [69, 69, 10, undefined]);
  assert.match(
    terminalText(equal),
    /^INCONCLUSIVE {2}cannot write to \/dev\/null\/compare-1: .*No regression.*CPU per request/s,
  );
  assert.deepEqual([slower.outcome.exitCode, slower.outcome.reasons.at(-1)?.kind], [1, "environment"]);
});

test("a large change is a factor in every output, and never a percentage", async () => {
  const comparison = comparisonOf(findingsOf(pairsWith({ [P50]: 130 }, 3)));
  const percentage = /\+\d{5}\.\d %/;
  assert.match(comparison.headline, /^ts has about 1[23]\d times the median latency /);
  const text = terminalText(comparisonDocument(comparison, "bisect"), { verbose: true });
  assert.doesNotMatch(JSON.stringify(comparison) + text + (await comparisonPage(comparison)), percentage);
  assert.match(text, /Find the commit:\n +bisect --limit 'request\.steady\.p50 \+20%'$/m);
});
