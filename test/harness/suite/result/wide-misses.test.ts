/** Which missed thresholds the repeats of a suite's plan can make up for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { wideMisses } from "../../../../src/harness/suite/result/wide-misses.ts";
import { fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const HEAD = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n";
const { plan } = (await suiteOf(HEAD)).entries[0];

/** Whether a value of this many seconds misses a limit of 2 s widely. */
function isWide(figure: string, seconds: number, samples: object = {}): boolean {
  const result = { text: figure, figure, comparison: "<", limit: 2e9, verdict: "missed", value: seconds * 1e9 };
  return wideMisses([result], samples, plan).length > 0;
}

test("only an outage, a recovery or a lag is missed widely, from twice its limit on", () => {
  for (const figure of ["put@n1.run.outage", "request.run.recovery", "member.run.catch-up", "app.run.view-lag"])
    assert.deepEqual([isWide(figure, 3.9), isWide(figure, 4)], [false, true], figure);
  for (const figure of ["put.steady.p99", "put.run.max", "request.run.degradation"]) assert.ok(!isWide(figure, 60));
});

test("a stall explains a wide miss only if it coincides with it, and is long enough", () => {
  const span = (from: number, to: number) => ({ startNs: from * 1e9, endNs: to * 1e9 });
  const stalled = (from: number, to: number) => ({ starvation: [{ ...span(from, to), cause: "steal" }] });
  const outage = span(20, 25.2);
  assert.ok(!isWide("put.run.outage", 5.2, { outage, ...stalled(21, 22) }));
  assert.ok(isWide("put.run.outage", 5.2, { outage, ...stalled(21, 21.1) }));
  assert.ok(isWide("put.run.outage", 5.2, { outage, ...stalled(2, 3) }));
  assert.ok(!isWide("request.run.recovery", 5.2, stalled(21, 22)));
  assert.ok(isWide("app.steady.view-lag", 5.2, { stretches: [{ name: "steady" }], ...stalled(21, 22) }));
});

test("waiver measured-again stops at a wide miss, which is not measured again", async (t) => {
  const text = "put.run.outage < 2s";
  const suite = await suiteOf(`${HEAD}thresholds: [${text}]\n`);
  const after = async (missedWidely: readonly string[]) => {
    const fake = fakeSuiteRunner(t);
    const script = (_: string, count: number) => (count === 1 ? { exitCode: 1, missed: [text], missedWidely } : {});
    return [(await fake.run(suite, script)).exitCode, fake.ran.length];
  };
  assert.deepEqual(await after([]), [0, 3]);
  assert.deepEqual(await after([text]), [1, 1]);
});

test("an outage of twice a limit on its baseline fails too", async (t) => {
  const suite = await suiteOf(`${HEAD}thresholds: [put.run.outage < baseline + 100%]\n`);
  const fake = fakeSuiteRunner(t);
  const exitCodeOf = async (...seconds: number[]): Promise<number> => {
    const figureOf = () => ({ name: "put.run.outage", value: seconds.shift() * 1e9, unit: "ns", better: "lower" });
    return (await fake.run(suite, () => ({ figures: [figureOf()] }))).exitCode;
  };
  await exitCodeOf(1);
  assert.deepEqual([await exitCodeOf(3.9, 1, 1), await exitCodeOf(5.2, 1, 1)], [0, 1]);
});
