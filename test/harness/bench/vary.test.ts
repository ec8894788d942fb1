/** `run --vary` with simulated runs: its schedule, statistics, outcome and report. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { metricSpec } from "../../../src/harness/bench/vary/chart.ts";
import { metricCaveats, repeatTable } from "../../../src/harness/bench/vary/document.ts";
import { chooseMetrics, summarize } from "../../../src/harness/bench/vary/metrics.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import { RunError } from "../../../src/harness/run/error.ts";
import { meanMargin, welchPValue } from "../../../src/harness/stats/welch.ts";
import { slowTest } from "../../support/effort.ts";
import { METRIC, planWith, vary } from "./simulated-vary.ts";

test("the rounds alternate their order, share a seed, and end within the budget", async () => {
  const { order, tookMs, headline } = await vary({ a: [], b: [], c: [] }, { budgetMs: 115_000 });
  assert.equal(order.join(" "), "a7 b7 c7 c8 b8 a8 a9 b9 c9");
  assert.deepEqual([tookMs, headline], [90_000, "All differences are within the noise"]);
  await assert.rejects(vary({ a: [], b: [] }, { budgetMs: 39_000 }), /takes at least 20s, and 2 must fit/);
});

test("the table tells a difference from noise, and names what meets the thresholds in every run", async () => {
  const ends = { a: [10, 11, 9, 10], b: [11, 9, 13, 10], "<c>": [20, 22, 19, 21] };
  const { text, outcome, headline, document } = await vary(ends, { rounds: 4, limit: "12ms" });
  assert.deepEqual([outcome.exitCode, headline], [0, "The thresholds are met by description=a"]);
  assert.match(text, /#2 +b +10.7 ms +8.31 ms to 13.7 ms +4 +\+6.8 % \(noise\) +#1\n/);
  assert.match(text, /#3 +<c> +20.5 ms .* 2.05 times \(worse\)\n/);
  assert.match(text, /#2 description=b +put.run.mean < 12ms missed in 1 of 4 runs\n/);
  const page = await resultPage(document);
  assert.ok(page.includes("limit 12.0 ms") && page.includes("#3: &lt;c&gt;") && !page.includes("<c>"));
});

test("beside thresholds, an unconfirmed difference and an undecided run are named as such", async () => {
  const single = await vary({ a: [10], b: [32] }, { rounds: 1, limit: "1s" });
  assert.match(single.text, /\(3\.20 times\); no confirmed difference\./);
  const mixed = await vary({ a: [10, 10], b: [32, "no-puts"] }, { rounds: 2, limit: "12ms" });
  assert.match(mixed.text, /missed in 1 of 2 runs, and inconclusive in 1\n/);
});

test("two rounds show the runs' own values instead of intervals, and call no difference noise", async () => {
  const { text, headline, document } = await vary({ a: [10, 14], b: [20, 30] }, { rounds: 2 });
  assert.equal(headline, "All runs passed, but they are too few to compare");
  assert.match(
    text,
    /#2 +b +24.5 ms +20.0 ms, 30.0 ms +2.07 times \(too few runs\)\nA confidence interval needs 3 runs/,
  );
  assert.doesNotMatch(text + (await resultPage(document)), /noise|95 %/i);
  assert.match((await vary({ a: [10, 10.1], b: [90, 91] }, { rounds: 2 })).text, /9.00 times \(worse\)/);
});

test("a chart fits a phone, whatever its labels", async () => {
  const page = await resultPage((await vary({ ["long ".repeat(30)]: [] }, { rounds: 3, limit: "12ms" })).document);
  assert.ok(Number(/<svg[^>]* width="(\d+)"/.exec(page)?.[1]) < 390);
});

test("without thresholds, the headline names a winner only if it beats every other combination", async () => {
  const [a, b, c] = [
    [20, 21, 19],
    [10, 11, 9],
    [10, 9, 12],
  ];
  assert.equal(
    (await vary({ a, b }, { rounds: 3 })).headline,
    "Beyond the noise: description=b has the best mean put latency",
  );
  assert.equal(
    (await vary({ a, b, c }, { rounds: 3 })).headline,
    "Beyond the noise: some combinations differ in mean put latency",
  );
});

test("only thresholds may be missed, and not by every combination", async () => {
  const codeOf = async (a: readonly End[], b: readonly End[]) =>
    (await vary({ a, b }, { rounds: 2, limit: "5ms" })).outcome.exitCode;
  assert.equal(await codeOf([9, 9], [1, 1]), 0);
  assert.equal(await codeOf([9, 1], [1, 9]), 1);
  assert.equal(await codeOf([1, "violation"], [1, 1]), 2);
  assert.equal(await codeOf([1, 1], [1, "SIGINT"]), 130);
});

test("a combination with an inconclusive run is not recommended", async () => {
  const { combinations, text } = await vary({ a: [1, "undecided"], b: [1, 1] }, { rounds: 2, limit: "5ms" });
  assert.deepEqual(
    combinations.map(({ thresholds }) => thresholds),
    ["inconclusive", "met"],
  );
  assert.match(text, /#1 description=a +a run was inconclusive\n/);
});

test("a combination that cannot start is dropped, and the others are still compared", async () => {
  const { order, outcome, metrics } = await vary({ a: [new RunError("no", "environment")], b: [] }, { rounds: 3 });
  assert.deepEqual([order.join(" "), outcome.exitCode], ["a7 b7 b8 b9", 69]);
  assert.deepEqual(
    metrics[0]?.estimates.map(({ values }) => values.length),
    [0, 3],
  );
});

test("if no combination starts, only the causes are given", async () => {
  const { outcome, text } = await vary({ a: [new RunError("no", "environment")] }, { rounds: 2 });
  assert.deepEqual([outcome.reasons.length, text.includes("Metrics")], [1, false]);
});

test("timeouts count as slow requests, and an interrupted run has no metrics", async () => {
  const { metrics } = await vary({ a: ["timeouts", "SIGINT"] }, { rounds: 2 });
  assert.deepEqual(metrics[0]?.estimates[0]?.values, [1000.5e6]);
});

test("the main metrics are the default, and the thresholds' are always shown", () => {
  const main = ["request.steady.p50", "request.steady.p99", "request.steady.cpu", "request.run.errors"];
  assert.deepEqual(chooseMetrics([planWith()]), main);
  assert.deepEqual(chooseMetrics([planWith("thresholds=put.run.p99.5 < 1s")], ["put.run.throughput"]), [
    "put.run.p99.5",
    "put.run.throughput",
  ]);
  assert.throws(() => chooseMetrics([planWith()], ["put.stedy.p50"]), /did you mean put.steady.p50/);
});

test("the error rate of the open loops replaces that of the run, if a closed loop dilutes that", () => {
  const errorRatesOf = (file: string) =>
    chooseMetrics([parsePlan(readFileSync(file, "utf8"), file, () => 1, BUILT_IN)]).filter((name) =>
      name.endsWith(".errors"),
    );
  assert.deepEqual(errorRatesOf("workloads/quickstart.yaml"), ["request.open-loop.errors"]);
  assert.deepEqual(errorRatesOf("workloads/failover.yaml"), ["request.run.errors"]);
});

test("a later phase is shown if it is the first to send a class of requests", () => {
  const file = "workloads/connection-storm.yaml";
  const names = chooseMetrics([parsePlan(readFileSync(file, "utf8"), file, () => 1, BUILT_IN)]);
  const ofLaterPhases = names.filter((name) => /\.(storm|afterwards)\./.test(name));
  assert.deepEqual(ofLaterPhases, ["connect.storm.p50", "request.storm.cpu"]);
});

test("Student's interval and Welch's test agree with their closed forms", () => {
  // With two degrees of freedom, p = 1 - t / sqrt(t² + 2), so the critical value at 5 % is 4.3027.
  assert.equal(meanMargin([1, 2, 3], 0.05)?.toFixed(3), (4.3027 / Math.sqrt(3)).toFixed(3));
  assert.equal(welchPValue([0, 2], [4, 6], 1e-9).toFixed(6), (1 - Math.sqrt(0.8)).toFixed(6));
});

test("equal combinations seem to differ in at most 5 % of the series, and the intervals cover the truth", () => {
  const prng = new Prng(1);
  const noise = (): number => Math.exp([1, 2, 3, 4].reduce((sum) => sum + prng.below(1000) / 999 - 0.5, 0));
  const run = () => [{ name: METRIC, value: noise(), unit: "ns", better: "lower" } as const];
  const series = Array.from({ length: 1000 }, () => {
    const groups = Array.from({ length: 4 }, () => Array.from({ length: 4 }, run));
    return summarize([METRIC], groups)[0]?.estimates ?? [];
  });
  const alarms = series.filter((all) => all.some(({ differsFrom }) => differsFrom.length > 0)).length;
  const covered = series
    .flat()
    .filter(({ interval }) => interval !== null && interval[0] < 1 && interval[1] > 1).length;
  assert.ok(alarms > 10 && alarms <= 50, `${alarms}`);
  assert.ok(covered > 3720 && covered < 3880, `${covered}`);
});

slowTest("equal combinations get a winner in at most 5 % of the series, however many metrics they have", (t) => {
  const prng = new Prng(2);
  const noise = (): number => Math.exp([1, 2, 3, 4].reduce((sum) => sum + prng.below(1000) / 999 - 0.5, 0));
  const names = ["p50", "p90", "p99", "mean", "max", "outage"].map((measure) => `put.run.${measure}`);
  const run = () => names.map((name) => ({ name, value: noise(), unit: "ns", better: "lower" }) as const);
  const series = Array.from({ length: 1000 }, () => [Array.from({ length: 4 }, run), Array.from({ length: 4 }, run)]);
  const winners = series.filter((groups) =>
    summarize(names, groups).some(({ estimates }) => estimates[0]?.differsFrom.length === 1),
  ).length;
  t.diagnostic(`${winners} false winners in ${series.length} series`);
  assert.ok(winners > 10 && winners <= 50, `${winners}`);
});

test("by default, writes and each read mode have their own outage", () => {
  const text = `name: p
phases: [{ name: s, open: { ratePerSecond: 9 }, duration: 7s, mix: { get-serializable: 9, put: 1, update: 2 } }]
faults: [{ kill: { member: n1 }, phase: s, at: 1s, duration: 1s }]`;
  const outages = chooseMetrics([parsePlan(text, "p", () => 0, BUILT_IN)]).filter((name) => name.endsWith(".outage"));
  assert.deepEqual(outages, ["get-serializable.run.outage", "update.run.outage"]);
});

test("the caveat of one run marks the mean, and is explained", () => {
  const measured = { name: METRIC, value: 2e6, unit: "ns", better: "lower" } as const;
  const metrics = summarize([METRIC], [[[measured], [{ ...measured, qualifiers: [{ kind: "lower-bound" }] }]]]);
  assert.match(JSON.stringify(repeatTable(metrics)), /"~2.00 ms"/);
  assert.deepEqual(
    metricCaveats(metrics).map(({ kind, effect, cause, detail }) => [kind, effect, cause, detail]),
    [["lower-bound", "A value is only a lower bound", undefined, "put.run.mean: a lower bound."]],
  );
});

test("the last screen names a limit once, and --verbose counts the runs that it affected", async () => {
  const { text, document } = await vary({ a: [1, "cold"], b: [1, 1] }, { rounds: 2 });
  assert.match(text, /^ {2}Caveat: The differences may be distorted, because the members were warming up\./m);
  assert.equal(terminalText(document).match(/warming|cold/g)?.length, 1);
  assert.match(terminalText(document, { verbose: true }), /^Limited by cold members in 1 of 4 runs\.$/m);
});

test("a large difference that the runs cannot confirm is not called noise", async () => {
  const { text, headline } = await vary({ a: [2, 4, 8], b: [6.5, 13, 26] }, { rounds: 3 });
  assert.equal(headline, "3 runs of each combination are too few to tell whether the differences are real");
  assert.match(text, /3\.25 times \(too few runs\).*To confirm or rule out these differences/s);
  assert.doesNotMatch(text, /noise/);
});

test("a falling slope and a rise of over 100 % keep their means, and an error rate's interval ends at 100 %", () => {
  const summaryOf = (name: string, unit: string, values: readonly number[]) =>
    summarize([name], [values.map((value) => [{ name, unit, value, better: "lower" }])])[0];
  const slope = summaryOf("member.run.memory-growth", "bytes-per-hour", [-4e6, -5e6, -6e6]);
  assert.equal(slope.estimates[0].mean, -5e6);
  const [start, end] = metricSpec(slope, ["a"], []).encoding.x.scale.domain;
  assert.ok(start < -6 && end === 0, `${start} to ${end}`);
  assert.equal(summaryOf("member.run.memory-rise", "share", [1, 2, 3]).estimates[0].mean, 2);
  assert.deepEqual(summaryOf("put.run.errors", "share", [0, 0.5, 1]).estimates[0].interval, [0, 1]);
});
