/** The limits of a comparison, and the rate and duration of its runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLimits, withDefaultLimits } from "../../../../src/harness/bench/compare/limits.ts";
import { fixedRate, measuredMs } from "../../../../src/harness/bench/compare/load.ts";
import { PHASE as phase, PLAN as plan } from "./simulated.ts";

test("the default limits are the documented ones, and --limit replaces one and makes it required", () => {
  const texts = (...explicit: string[]): readonly string[] =>
    withDefaultLimits(plan, phase, readLimits(explicit, plan, phase).limits).map(
      (one) => one.text + (one.required ? "!" : ""),
    );
  const [cpu, p99] = ["request.steady.cpu +5%!", "request.steady.p99 +50%"];
  const medians = ["request.steady.p50 +20%", "put.steady.p50 +20%", "watch.steady.p50 +20%"];
  const rest = ["request.steady.capacity -20%", "member.steady.memory +20%"];
  assert.equal(withDefaultLimits(plan, { ...phase, name: "Busy hour" }, [])[0]?.figure, "request.busy-hour.cpu");
  assert.deepEqual(texts(), [cpu, ...medians, p99, ...rest]);
  assert.deepEqual(texts("request.steady.p99.0 +9%"), [cpu, "request.steady.p99.0 +9%!", ...medians, ...rest]);
});

test("watch delivery has no default limit without watchers, or without writes", () => {
  const unwatched = withDefaultLimits({ ...plan, clients: { ...plan.clients, watchersPerMember: 0 } }, phase, []);
  const readOnly = withDefaultLimits(plan, { ...phase, mix: { "get-linearizable": 1 } }, []);
  assert.deepEqual(
    [...unwatched, ...readOnly].filter(({ figure }) => figure.startsWith("watch")),
    [],
  );
});

test("a limit names a metric of the measured phase, and how much worse it may be", () => {
  for (const [text, figure, share] of [
    ["put.steady.p99 +10%", "put.steady.p99", 0.1],
    [" request.steady.cpu  2.5 % ", "request.steady.cpu", 0.025],
    ["put.steady.max +10%", "put.steady.max", 0.1],
    ["put.steady.p98.50 +10%", "put.steady.p98.5", 0.1],
    ["request.steady.capacity -10%", "request.steady.capacity", -0.1],
    ["member.steady.memory +10%", "member.steady.memory", 0.1],
  ] as const)
    assert.deepEqual(readLimits([text], plan, phase).limits, [{ text: text.trim(), figure, share, required: true }]);
  for (const [wrong, expected] of [
    ["put.steady.p99", /is not a limit; expected, for example, 'put\.steady\.p99 \+10%'/],
    ["put.steady.p99 < 50ms", /is not a limit/],
    ["put.steady.p99 -10%", /the limit must be above 0%/],
    ["request.steady.capacity +10%", /lower is worse/],
    ["request.steady.capacity -100%", /lower is worse/],
    ["put.stedy.p99 +10%", /no metric "put\.stedy\.p99"; did you mean put\.steady\.p99\?/],
    ["put.steady.throughput +10%", /cannot be compared: only latency, CPU/],
    ["get-serializable.run.staleness +10%", /cannot be compared/],
    ["put.steady.p99 1.5x", /a factor must be from 2x to 1000x/],
    ["put.steady.p99 -3x", /without a sign/],
    ["put.steady.p99 +0%", /the limit must be above 0%/],
    ["put.steady.p99 +1001%", /at most 1000%/],
  ] as const) {
    assert.match(readLimits([wrong], plan, phase).errors[0]?.message ?? "accepted", expected);
  }
});

test("both builds get the plan's rate, or at most a quarter of the slower build's capacity", () => {
  assert.equal(fixedRate(phase, [9000, 5000]), 1000);
  assert.equal(fixedRate(phase, [9000, 1500]), 375);
});

test("a run lasts long enough for its limits' percentiles, but at most a minute", () => {
  assert.equal(measuredMs(plan, phase, 1000, ["request.steady.cpu"]), 20_000);
  assert.equal(measuredMs(plan, phase, 500, ["put.steady.p99"]), 25_556);
  assert.equal(measuredMs(plan, phase, 100, ["put.steady.p99"]), 60_000);
});
