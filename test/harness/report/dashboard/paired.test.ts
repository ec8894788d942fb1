/** Paired changes over many nights: on the dashboard, in the exports, and under the detector of regressions. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { bencherJson, perfdashJson } from "../../../../src/harness/report/ci/trackers.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { slowTest } from "../../../support/effort.ts";
import { type FakeSuiteRunner, fakeSuiteRunner, suiteOf } from "../../suite/fake-runner.ts";
import { type Night, runPaired, times } from "./paired-history.ts";

const UNPAIRED = "plans: [{ plan: steady, metrics: [put.steady.p99] }]";

function partOf({ reports }: FakeSuiteRunner, part: RegExp): string {
  return part.exec(readFileSync(join(reports, "index.html"), "utf8"))?.[0] ?? "";
}

function giveEachNightItsOwnHost({ reports }: FakeSuiteRunner): void {
  const moved = readSuiteHistory(reports).suiteRuns.map((one) => ({
    ...one,
    machine: { ...one.machine, cpu: one.night },
  }));
  writeFileSync(join(reports, SUITE_HISTORY_FILE), moved.map((one) => `${JSON.stringify(one)}\n`).join(""));
}

test("the first chart is one line across hosts, with its band, its limits and a mark at the new pin", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runPaired(fake, [{}, { pairs: 2 }, { cpu: 1.2 }, { pin: "1.1" }]);
  giveEachNightItsOwnHost(fake);
  await runPaired(fake, [{ pin: "1.1", limits: ["request.steady.cpu +8%"], more: UNPAIRED }]);
  const chart = partOf(fake, /<figure.*?<\/figure>/s);
  assert.match(chart, /<h3>CPU per request<\/h3> paired on ts=…\/b5\. Latest: /);
  const shapes = (kind: string) =>
    (new RegExp(`<path class="${kind}"[^>]* d="M([^"]*)`).exec(chart)?.[1] ?? "").split("M");
  assert.deepEqual(
    shapes("curve").map((line) => line.split(" ").length / 2),
    [3, 2],
  );
  assert.equal(shapes("interval").length, 4);
  assert.match(shapes("unbounded").join(), /^\d+ 0H\d+v150H\d+z$/, "from the top to the bottom");
  assert.deepEqual(chart.match(/(?<=>)(limit|previous build changed|failed|undecided)[^<]*/g), [
    "failed",
    "undecided",
    "previous build changed: 1.1",
    "limit +5 %",
    "limit +8 %",
  ]);
});

test("the head is about an exceeded limit, also on an undecided night, and claims no absence of regressions", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runPaired(fake, times(4, { more: UNPAIRED }));
  assert.match(partOf(fake, /<header>.*<\/header>/s), /No unresolved regression/);
  assert.match(partOf(fake, /id="chart-1".*?<\/figure>/s), />baseline<.*class="curve dashed"[^>]* d="M\d+ 75 \d+ 75"/s);
  for (const [night, headline] of [
    [
      { cpu: 1.1 },
      /<h1>This build uses [\d.]+ to [\d.]+ % more CPU per request than the previous build.*ts=…\/b9 beside ts=…/s,
    ],
    [{ pairs: 2 }, /<h1>This build has not shown that a regression is fixed: CPU per request .* it stays open/s],
  ]) {
    await runPaired(fake, [{ ...night, more: UNPAIRED }]);
    const head = partOf(fake, /<header>.*<\/header>/s);
    assert.match(head, headline);
    assert.match(head, /1 unresolved regression.*2\.0 \(c7\).*2\.0 \(c9\).*<h3>CPU per request/s);
    assert.doesNotMatch(head, /No unresolved regression|class="run failed"/);
  }
});

test("a limit that fails before it has an interval leads the table, and its chart does not doubt it", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runPaired(fake, [{ capacity: 0.2, pairs: 3 }]);
  assert.match(partOf(fake, /<figure.*?<\/figure>/s), /Latest: [^(]*\(worse in every pair\)/);
  const table = partOf(fake, /Latest paired changes.*?<\/table>/s);
  assert.deepEqual(table.match(/FAIL|undecided/g).slice(0, 2), ["FAIL", "undecided"]);
});

slowTest("nights without the comparison warn of its open limit, on its target and for 30 suite runs", async (t) => {
  const fake = fakeSuiteRunner(t);
  const warningOn = async (target = "ts=/srv/builds/next") => {
    const suite = await suiteOf(`name: own\nbudget: 30m\nmustFail: null\ntargets: [${target}]\n${UNPAIRED}`);
    const { outcome } = await fake.run(suite, () => ({
      figures: [{ name: "put.steady.p99", value: 5e6, unit: "ns", better: "lower" }],
    }));
    assert.equal(outcome.status, "PASS");
    return outcome.notes.find(({ subject }) => subject === "not compared")?.summary;
  };
  await runPaired(fake, [{ cpu: 1.1 }, ...times(3, { more: UNPAIRED })]);
  assert.equal(await warningOn(), undefined);
  assert.match(partOf(fake, /<header>.*<\/header>/s), /No unresolved regression/);
  await runPaired(fake, [{ cpu: 1.1 }]);
  for (let night = 1; night < 29; night++) assert.match(await warningOn(), /CPU per request .*\bopen\b/);
  assert.match(partOf(fake, /<header>.*<\/header>/s), /stays open/);
  assert.doesNotMatch(partOf(fake, /<header>.*<\/header>/s), /No unresolved regression/);
  assert.equal(await warningOn("ts"), undefined);
  assert.match(await warningOn(), /stays open/);
  assert.equal(await warningOn(), undefined);
});

slowTest("a lost improvement only warns, and starts again with a pin, a raised limit or an acceptance", async (t) => {
  const fake = fakeSuiteRunner(t);
  const warningAfter = async (nights: readonly Night[]) => {
    const { outcome } = await runPaired(fake, nights);
    assert.equal(outcome.status, "PASS");
    return outcome.notes.find(({ subject }) => subject === "paired changes");
  };
  assert.equal(await warningAfter([...times(6, { cpu: 0.7, capacity: 1.3 }), ...times(4, {})]), undefined);
  giveEachNightItsOwnHost(fake);
  const { summary, details } = await warningAfter([{}]);
  assert.match(summary, /request\.steady\.cpu of .* from -30 % to .*\(c6\).*\(c7\).*1 other metric/);
  assert.match(details[1], /^request\.steady\.capacity of .* from \+30 % to /);
  assert.equal(await warningAfter([{ pin: "1.1" }]), undefined);
  assert.equal(await warningAfter([{ more: `accepted: [${/\{.*\}/.exec(details[0])?.[0]}]` }]), undefined);
  const raised = await warningAfter([{ limits: ["request.steady.cpu +9%"] }]);
  assert.deepEqual(raised?.summary.match(/request\.steady\.\w+|other metric/g), ["request.steady.capacity"]);
});

slowTest("both exports have each change as a ratio, with the ends of its interval that are bounded", async (t) => {
  const exportsOf = async (night: Night) => {
    const { exported } = suiteRunResult(await runPaired(fakeSuiteRunner(t), [night]), "", "", readSuiteHistory);
    const { dataItems } = JSON.parse(perfdashJson(exported));
    return {
      bencher: JSON.parse(bencherJson(exported))["paired on ts=/srv/builds/b1: request.steady"]["cpu-ratio"],
      perfdash: dataItems.find(({ labels }) => labels.Measure === "cpu-ratio"),
    };
  };
  const { bencher, perfdash } = await exportsOf({ cpu: 1.2 });
  const { value, lower_value: low, upper_value: high } = bencher;
  assert.ok(1.17 < low && low < value && value < high && high < 1.23, JSON.stringify(bencher));
  assert.deepEqual([perfdash.unit, perfdash.data], ["ratio", { Value: value, Low: low, High: high }]);
  const unbounded = await exportsOf({ pairs: 2 });
  assert.deepEqual([unbounded.bencher, unbounded.perfdash.data].map(Object.keys), [["value"], ["Value"]]);
});
