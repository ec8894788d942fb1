/** The interval `open-loop`. A closed loop serves 900 puts, and then an open loop fails 20 of its 100. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { choosePhase } from "../../../src/harness/bench/capacity/design.ts";
import { comparedPlan } from "../../../src/harness/bench/compare/compared-plan.ts";
import { readLimits, withDefaultLimits } from "../../../src/harness/bench/compare/limits.ts";
import { evaluatePairedThresholds, readPairedThresholds } from "../../../src/harness/bench/compare/metrics.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { measuredIntervals } from "../../../src/harness/metrics/intervals.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { tileRow } from "../../../src/harness/report/run/overview.ts";
import { afterInterrupt } from "../../../src/harness/run/evaluate/gate.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import { baselineWarnings, thresholdWarnings } from "../../../src/harness/run/threshold-warnings.ts";
import { scopeOf } from "../../../src/harness/stored/upgrade/intervals.ts";
import { recipientsAmong } from "../../../src/harness/suite/file/thresholds.ts";
import { MS, SECOND, simulate } from "./simulated-store.ts";

const TEXT = `name: p
phases:
  - { name: peak, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }
  - { name: steady, open: { ratePerSecond: 100 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }`;
const ERRORS = "request.open-loop.errors < 10%";
const planOf = (text: string) => parsePlan(text, "p", () => 1, BUILT_IN);
const PLAN = planOf(TEXT);

function run(plan, ...thresholds: string[]) {
  const operations = new Operations();
  const { members, phases, keys } = operations.texts;
  for (let i = 0; i < 1000; i++) {
    const isOpen = i >= 900;
    const atNs = isOpen ? SECOND + (i - 900) * 10 * MS : i * MS;
    const phase = phases.code(plan.phases[Number(isOpen)].name);
    const row = operations.begin(0, members.code(`n${1 + (i % 2)}`), phase, keys.code("k"), atNs, atNs, OPERATIONS.put);
    if (i >= 960 && i % 2 === 0) operations.fail(row, atNs + MS, "failed", "refused");
    else operations.complete(row, atNs + MS, i + 2);
  }
  const events = plan.phases.flatMap(({ name }, i) => [
    { atNs: i * SECOND, kind: "phase-started", phase: name },
    { atNs: (i + 1) * SECOND, kind: "phase-ended", phase: name },
  ]);
  const facts = { events, durationNs: 2 * SECOND, cpu: [], unsent: 0, environment: {} };
  const samples = samplesOf({ ...samplesSettingsOf(plan), ...facts }, operations, new WatchEvents(operations.texts));
  const results = evaluateRunThresholds(readThresholds({ ...plan, thresholds }).thresholds, samples, { staleness: [] });
  return { events, samples, results, values: results.map(({ value }) => value) };
}

/** Only a PASS adds to the tile why its errors are acceptable. */
const FAILED = { outcome: { status: "FAIL" } };

test("open-loop leaves out the closed loop, and is the error rate of the page", () => {
  const { samples, values } = run(PLAN, ERRORS, "put@n1.open-loop.errors < 1%", "request.run.errors < 1%");
  assert.deepEqual(values, [0.2, 0.4, 0.02]);
  assert.match(
    tileRow(samples, FAILED, scopeOf(samples, [])).markup,
    /open-loop.errors">Error rate<\/abbr><\/span><b>20.0.%/,
  );
});

test("open-loop includes faults, with their sides and stale reads", () => {
  const { metrics } = simulate({ reads: "written" });
  for (const name of ["put@hit.cut.p50", "get-serializable.cut.staleness"])
    assert.equal(metrics.get(name.replace("cut", "open-loop")).value, metrics.get(name).value);
});

test("a phase of that name overrides it, and so does a fault that never began", () => {
  const { samples, values } = run(planOf(TEXT.replace("peak", "open-loop")), ERRORS);
  assert.deepEqual(values, [0]);
  assert.match(tileRow(samples, FAILED, scopeOf(samples, [])).markup, /<span>Error rate</);
  const fault =
    "faults: [{ name: open-loop, partition: { isolate: leader }, phase: steady, at: 100ms, duration: 500ms }]";
  assert.deepEqual(run(planOf(`${TEXT}\n${fault}`), ERRORS).values, [null]);
});

test("such a phase keeps the thresholds of a suite and of a search for capacity", () => {
  const own = planOf(`${TEXT}\n  - { name: open-loop, open: { ratePerSecond: 9 }, duration: 1s, mix: { put: 1 } }`);
  const entries = [PLAN, own].map((written) => ({ fits: [{ written }] }));
  assert.deepEqual(
    recipientsAmong(entries, ERRORS, () => true),
    [entries[1]],
  );
  assert.equal(choosePhase(own, undefined, [ERRORS]).name, "open-loop");
});

test("an interrupted open loop decides nothing", () => {
  const { events, results } = run(PLAN, ERRORS);
  const intervals = measuredIntervals(PLAN.phases, events.slice(0, -1), 1.5 * SECOND);
  assert.equal(afterInterrupt(results, PLAN, intervals)[0].verdict, "inconclusive");
});

test("a comparison evaluates it on its phase, and allows its errors", () => {
  const { plan, phase } = comparedPlan({ ...PLAN, thresholds: [ERRORS] }, PLAN.phases[1], BUILT_IN, false);
  assert.deepEqual(plan.thresholds, ["request.run.errors < 10%"]);
  const { thresholds, errors } = readPairedThresholds([ERRORS], plan, phase, 1000);
  assert.deepEqual(errors, []);
  const { openLoop: _ofRuns, ...samples } = run(PLAN).samples;
  assert.equal(evaluatePairedThresholds(thresholds, { samples }, phase)[0].value, 0.2);
});

test("a limit on it is a limit on the compared phase, and replaces that phase's default", () => {
  const [, phase] = PLAN.phases;
  const texts = ["request.open-loop.cpu +10%", "request.steady.cpu +20%", "delete.open-loop.p50 2x"];
  const { limits, errors } = readLimits(texts, PLAN, phase);
  assert.deepEqual(
    withDefaultLimits(PLAN, phase, limits).filter(({ figure }) => figure.endsWith(".cpu")),
    [{ text: texts[0], figure: "request.steady.cpu", share: 0.1, required: true }],
  );
  assert.equal(errors[0].message, "request.steady.cpu has two limits");
  assert.match(errors[1].message, /no metric "delete.open-loop.p50"/);
});

test("a threshold on run gets a warning only if a closed loop can dilute it", () => {
  const said = (text: string) => thresholdWarnings({ ...PLAN, thresholds: [text] }, BUILT_IN).join();
  for (const limit of ["errors < 5%", "throughput > 1/s", "mean < 1s", "p75 < 1s"])
    assert.match(said(`put.run.${limit}`), /closed-loop phase peak.*use put.open-loop./);
  for (const limit of ["max < 1s", "outage < 1s", "errors <= 0%", "errors <= 100%"])
    assert.equal(said(`put.run.${limit}`), "");
  for (const text of [ERRORS, "get-linearizable.run.errors < 1%", "watch.run.mean < 1s"]) assert.equal(said(text), "");
  const onBaseline = { text: "put.run.p50 > baseline", metric: "put.run.p50", comparison: ">" };
  assert.match(baselineWarnings([onBaseline], PLAN).join(), /mean put.run.p50 < baseline.*closed-loop/);
});
