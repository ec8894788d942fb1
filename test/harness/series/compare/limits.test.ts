import assert from "node:assert/strict";
import { test } from "node:test";
import { loadPlan } from "../../../../src/commands/plan-file.ts";
import { knownFigures } from "../../../../src/harness/figures/known.ts";
import { parseLimit } from "../../../../src/harness/series/compare/limits.ts";
import { comparedPhase, fixedRate, measuredMs, steadyPlan } from "../../../../src/harness/series/compare/load.ts";

const plan = await loadPlan("steady", { target: { kind: "ts" }, seed: 7 });
const phase = comparedPhase(plan) ?? assert.fail("steady has a phase at a rate");
const known = knownFigures(steadyPlan(plan, phase, 1000, 12_000));

test("a limit names a time or CPU of the measured phase, and how much more it may be", () => {
  const text = "put.steady.p99 +10%";
  assert.deepEqual(parseLimit(text, known), { text, figure: "put.steady.p99", share: 0.1 });
  assert.deepEqual(parseLimit(" request.steady.cpu  2.5 % ", known), {
    text: "request.steady.cpu  2.5 %",
    figure: "request.steady.cpu",
    share: 0.025,
  });
  for (const [wrong, expected] of [
    ["put.steady.p99", /is not a limit; write, for example, 'put\.steady\.p99 \+10%'/],
    ["put.steady.p99 < 50ms", /is not a limit/],
    ["put.stedy.p99 +10%", /no figure of this plan is named "put\.stedy\.p99"; did you mean put\.steady\.p99\?/],
    ["put.steady.rate +10%", /cannot be compared: only times and CPU/],
    ["get-serializable.run.staleness +10%", /cannot be compared/],
    ["put.steady.p99 +0%", /a limit lies above 0%/],
    ["put.steady.p99 +1001%", /at most 1000%/],
  ] as const) {
    const read = parseLimit(wrong, known);
    assert.ok(typeof read === "string" && expected.test(read), `${wrong}: ${JSON.stringify(read)}`);
  }
});

test("both builds get the plan's rate, or a quarter each of what the slower one can do", () => {
  assert.equal(fixedRate(phase, [9000, 5000]), 1000);
  assert.equal(fixedRate(phase, [9000, 1500]), 375);
});

test("a run lasts long enough for the percentiles that are judged, and no longer than a minute", () => {
  assert.equal(measuredMs(phase, 1000, ["request.steady.cpu"]), 20_000);
  assert.equal(measuredMs(phase, 500, ["put.steady.p99"]), 25_556);
  assert.equal(measuredMs(phase, 100, ["put.steady.p99"]), 60_000);
});
