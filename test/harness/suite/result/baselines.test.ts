/** A suite run's metrics beside their baselines: in the terminal, in Markdown and on the dashboard. */

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { resultMarkdown } from "../../../../src/harness/report/document/markdown.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const SUITE =
  "{ name: own, budget: 10m, mustFail: null, regressions: warn, plans: [{ plan: steady, metrics: [put.steady.p99] }] }";

function p99(ms: number) {
  return [{ name: "put.steady.p99", value: ms * 1e6, unit: "ns", better: "lower" }];
}

/** Runs a suite once for each list of metrics, and returns what the last suite run shows. */
async function shownAfter(t: TestContext, nights: readonly (readonly object[])[]) {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(SUITE);
  const suiteRuns = [];
  for (const figures of nights) suiteRuns.push(await fake.run(suite, () => ({ figures })));
  const result = suiteRunResult(suiteRuns.at(-1), fake.reports, fake.reports, readSuiteHistory);
  const page = readFileSync(join(fake.reports, "index.html"), "utf8");
  const section = /<h2>Latest metrics.*?<h2/s.exec(page)?.[0] ?? "";
  return { result, text: terminalText(result, { width: 80 }), page: section.replaceAll(/(<[^>]*>)+/g, "|") };
}

test("a passing suite run shows a metric beside a baseline that leaves out its own value", async (t) => {
  const { result, text, page } = await shownAfter(t, [4, 5, 6, 8].map(p99));
  assert.equal(result.outcome.status, "PASS");
  assert.match(text, /^put\.steady\.p99 of steady on ts +8\.00 ms +5\.00 ms +\+60 % +[\d.]+-fold rise$/m);
  assert.match(
    text,
    /^So far, the suite cannot detect a change of 20 % in the metric that is compared\swith its history\./m,
  );
  assert.ok(resultMarkdown(result).includes("| put.steady.p99 of steady on ts | 8.00 ms | 5.00 ms | +60 % |"));
  assert.ok(page.includes("|p99 put latency in steady (steady on ts)|8.00 ms|5.00 ms|+60 %|"), page);
  assert.doesNotMatch(terminalText(result, { quiet: true }), /baseline/);
});

test("a first value has no baseline, and a metric that was not measured keeps its row", async (t) => {
  assert.match((await shownAfter(t, [p99(5)])).text, / on ts +5\.00 ms +none yet$/m);
  assert.match((await shownAfter(t, [p99(5), []])).text, / on ts +no value$/m);
});

test("each value has its own caveats: by number in the terminal, and in words on the dashboard", async (t) => {
  const [value] = p99(5);
  const qualified = (name: string, kind: string) => ({ ...value, name, qualifiers: [{ kind }] });
  const figures = [value, qualified("put.steady.p50", "generator-late"), qualified("put.steady.max", "warming-up")];
  const { result, text, page } = await shownAfter(t, [figures]);
  assert.match(text, /p99 .* 5\.00 ms +none yet\n.*p50 .* ~5\.00 ms .*\(1\)\n.*max .* ~5\.00 ms .*\(2\)\n/);
  assert.match(text, /\(1\) the load generator was late;\s\(2\)\sthe\smembers were warming up\./);
  assert.match(page, /median put latency[^|]*\|~5\.00 ms\|none yet\|the load generator was late\|/);
  assert.equal(result.outcome.status, "PASS");
});

function stalled(ms: number) {
  return p99(ms).map((metric) => ({ ...metric, qualifiers: [{ kind: "host-stall", isMostOfInterval: false }] }));
}

test("a baseline that includes a marked value is marked in every output", async (t) => {
  const { result, text, page } = await shownAfter(t, [stalled(20), p99(5)]);
  assert.match(text, / on ts +5\.00 ms +~20\.0 ms +-75 %$/m);
  assert.ok(resultMarkdown(result).replaceAll("\\", "").includes("| 5.00 ms | ~20.0 ms |"));
  assert.ok(page.includes("|5.00 ms|~20.0 ms|"), page);
  for (const shown of [text, page]) assert.match(shown, /A baseline with ~ includes values that may be distorted/);
});

slowTest("five unmarked values replace the marked ones, and a marked value is still compared", async (t) => {
  const marked = Array.from({ length: 6 }, () => stalled(20));
  const unmarked = [5, 5, 5, 5].map(p99);
  assert.match((await shownAfter(t, [...marked, ...unmarked, p99(5)])).text, / on ts +5\.00 ms +~20\.0 ms /);
  const { text } = await shownAfter(t, [...marked, ...unmarked, p99(5), stalled(20)]);
  assert.match(text, / on ts +~20\.0 ms +5\.00 ms +4\.00 times /);
  assert.match(text, /Far from its baseline/);
  assert.doesNotMatch(text, /A baseline with/);
});

slowTest("a regression is shown against the baseline from before it", async (t) => {
  const { text } = await shownAfter(t, [5, 5, 5, 5, 5.2, 5.2, 5.2, 40, 40, 40].map(p99));
  assert.match(text, / on ts +40\.0 ms +5\.00 ms +8\.00 times +23 % rise$/m);
});

test("a metric that stays at zero has not changed", async (t) => {
  const none = [{ name: "put.steady.errors", value: 0, unit: "share", better: "lower" }];
  assert.match((await shownAfter(t, [none, none])).text, /errors of steady on ts +0 % +≤0\.1 % +0 %$/m);
});

test("of many metrics, the last screen has the ten that moved most, and the other outputs have all", async (t) => {
  const night = (factorOf: (index: number) => number) =>
    Array.from({ length: 30 }, (_, i) => ({
      name: `get-serializable.serializable-capac${i + 100}.throughput`,
      value: 20_000 * factorOf(i),
      unit: "per-second",
      better: "higher",
      qualifiers: [{ kind: "lower-bound" }],
    }));
  const { result, text, page } = await shownAfter(t, [night(() => 1), night((i) => 1 + (i % 2 ? -i : i) / 100)]);
  const indexesIn = (shown: string) => [...shown.matchAll(/capac1(\d\d)\b/g)].map(([, index]) => Number(index));
  assert.deepEqual(indexesIn(text), [29, 27, 25, 23, 28, 21, 26, 24, 19, 22]);
  assert.match(text, /capac129\.throughput +~14,200\/s +~20,000\/s +-29 %$/m);
  // The metric that the suite names was not measured, and counts too.
  assert.match(text, /^These are the 10 of 31 metrics that moved most\.\n~ marks /m);
  for (const shown of [terminalText(result, { verbose: true }), resultMarkdown(result), page])
    assert.equal(new Set(indexesIn(shown)).size, 30);
});

test("a history that cannot be read does not keep a result from being shown", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(await suiteOf(SUITE), () => ({ figures: p99(5) }));
  rmSync(join(fake.reports, "history.jsonl"));
  mkdirSync(join(fake.reports, "history.jsonl"));
  assert.match(
    terminalText(suiteRunResult(suiteRun, fake.reports, fake.reports, readSuiteHistory)),
    / on ts +5\.00 ms/,
  );
});
