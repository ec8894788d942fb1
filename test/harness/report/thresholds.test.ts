/** How a run's first screen shows its thresholds and its growth. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { summarySections } from "../../../src/commands/run/summary.ts";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { about } from "../../../src/harness/model/outcome.ts";
import { firstScreen } from "../../../src/harness/report/run/first-screen.ts";
import { limitDrawer } from "../../../src/harness/report/run/limit-lines.ts";
import { headerOf, pageOf, plotsOf, textOf } from "./pages.ts";
import { failedCheck, partitionedRun, S } from "./partitioned-run.ts";

const PASSED = { ...partitionedRun([failedCheck("watch", [], { verdict: "valid" })]), records: [] };

function resultOf(figure: string, verdict: string) {
  return { text: `${figure} < 1s`, figure, comparison: "<", limit: S, verdict, value: 2e6, unit: "ns", samples: 9 };
}

function headText(run): string {
  return textOf(firstScreen(run, { figure: null }).header.markup);
}

test("the chart of a missed or undecided threshold has its limit", async () => {
  for (const [figure, result, title] of [
    ["put.steady.p50", "inconclusive", "p50 latency"],
    ["request.run.errors", "missed", "Error rate"],
  ]) {
    const threshold = resultOf(figure, result);
    const reason = { ...about("threshold", threshold.text), kind: "threshold", summary: "missed" };
    const verdict = { ...amendVerdict(PASSED.verdict, [reason]), thresholds: [threshold] };
    const [chart] = plotsOf(headerOf(await pageOf({ ...PASSED, verdict })));
    assert.deepEqual([chart.title, chart.limits.map(({ value }) => value)], [title, [S]]);
  }
});

test("a limit is drawn only on its own quantity, and over its own time", () => {
  for (const [figure, id, expected] of [
    ["put.partition.p99", "latency", [5, 8]],
    ["put.healthy.p99", "latency", [2, 5]],
    ["request.open-loop.errors", "error-rate-request", [2, 12]],
    ["put.open-loop.errors", "error-rate-request", []],
    ["put.unreached.p99", "latency", []],
    ["put.partition.p95", "latency", []],
    ["put@hit.partition.p99", "latency", []],
    ["list.partition.p99", "latency", []],
    ["put.partition.throughput", "throughput", [5, 8]],
    ["put.partition.throughput", "throughput-closed", []],
    ["put.run.throughput", "throughput", []],
    ["request.partition.throughput", "throughput", []],
    ["watch@n1.partition.p99", "watch-latency", [5, 8]],
    ["watch-lag.run.max", "watch-lag", [1, 12]],
    ["watch-lag.run.p99", "watch-lag", []],
    ["member.run.memory", "server-memory", [1, 12]],
    ["member.run.memory-growth", "server-memory", []],
  ]) {
    const withLimits = limitDrawer({ ...PASSED, verdict: { thresholds: [resultOf(figure, "missed")] } });
    const { limits = [] } = withLimits({ id, kind: "lines", series: [{ label: "n1" }, { label: "n2" }] });
    const seconds = limits.flatMap(({ from, to }) => [from / S, to / S]);
    assert.deepEqual(seconds, expected, `${figure} on ${id}`);
  }
});

test("only a pass lists its thresholds, and not those that were waived", () => {
  const met = Array.from({ length: 8 }, (_, i) => resultOf(`put.steady.p9${i}`, "met"));
  const verdict = { ...PASSED.verdict, thresholds: [resultOf("put.steady.max", "missed"), ...met] };
  assert.match(
    headText({ ...PASSED, verdict }),
    /8 of 9 thresholds met put.steady.p90 < 1s measured 2.00 ms .* and 2 more/,
  );
  const failed = amendVerdict(verdict, [{ ...about("threshold", "other"), kind: "threshold", summary: "missed" }]);
  for (const run of [PASSED, { ...PASSED, verdict: failed }]) assert.doesNotMatch(headText(run), /holds met|growth/);
});

test("a pass states the growth of its steepest member, on the page and in the terminal", () => {
  const growth = [
    ["memory-growth", "n1", 110e6, 1e6],
    ["memory-growth", "n2", 120e6, 1e6],
    ["memory-growth", null, 900e6, 1e6],
    ["watchers-growth", "n1", 0, 0],
    ["db-size-growth", "n3", 100e6, 200e6],
  ].map(([measure, member, perHour, error]) => ({
    measure,
    member,
    perHour,
    low: perHour - error,
    high: perHour + error,
    from: 1,
    to: 1,
  }));
  const samples = { ...PASSED.samples, growth };
  const expected =
    /growth\W+memory \+120 MB\/h on n2;? watchers constant;? database \+100 MB\/h on n3 \(within noise\)/;
  assert.match(headText({ ...PASSED, samples }), expected);
  assert.match(JSON.stringify(summarySections(samples, PASSED.verdict)), expected);
});
