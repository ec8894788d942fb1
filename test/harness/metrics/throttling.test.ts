/** Which missed throughputs the throttling by the host's CPU quota excuses, and how a result names that quota. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { SpanSet } from "../../../src/harness/metrics/span-set.ts";
import { evaluateOverRuns } from "../../../src/harness/metrics/thresholds.ts";
import { Throttling } from "../../../src/harness/metrics/throttling.ts";
import { caveatLine } from "../../../src/harness/report/text/caveats.ts";
import { limitCaveats, limitsOf, seriesCaveats } from "../../../src/harness/report/text/limit.ts";
import { concludeThreshold, gate } from "../../../src/harness/run/evaluate/gate.ts";
import { runDocument } from "../../commands/golden/screens.ts";
import { verdictOf } from "../reproduce/failures.ts";
import { FALLS_BEHIND, gated, MS, PLAN, type Scenario, SECOND, simulate } from "./simulated-store.ts";

const LIMIT = "the host's CPU limit of 0.25 cores";
const MACHINE = { cores: 8, usableCores: 0.25 };
const THRESHOLD = "request.run.throughput > 270/s";

/** Of the 30 s of load at 300/s, the first `seconds` are a stall of the host. */
function stalled(seconds: number, store: Scenario, cause = "throttling"): Scenario {
  const starvation = [{ startNs: 0, endNs: seconds * SECOND, resource: "cpu", cause }];
  return { ...store, machine: MACHINE, load: { starvation, cpuWithheld: cause === "throttling" ? starvation : [] } };
}

const THROTTLED = stalled(30, FALLS_BEHIND);

test("a throughput that is missed under throttling is inconclusive, for every subject and interval", () => {
  for (const text of [
    THRESHOLD,
    "put.steady.throughput >= 270/s",
    "put@n2.healthy.throughput > 90/s",
    "request@others.cut.throughput > 180/s",
  ]) {
    const { verdict, evidence, cpuLimit } = gated(THROTTLED, text);
    assert.deepEqual([verdict, evidence.cause, cpuLimit], ["inconclusive", "host-stall", 0.25], text);
  }
  assert.equal(gated(THROTTLED, "request.run.throughput > 90/s").verdict, "met");
});

test("a store that keeps up outside a short throttling is excused for the requests that it lost in it", () => {
  const store = stalled(6, {
    serve: ({ dueNs }) => (dueNs < 6 * SECOND ? null : dueNs + MS),
    error: "deadline exceeded",
  });
  assert.equal(gated(store, THRESHOLD).verdict, "inconclusive");
});

test("waiver stalled-metric stops at a store that is too slow for 40 % of the load outside the throttling", () => {
  assert.equal(gated(stalled(18.1, FALLS_BEHIND), THRESHOLD).verdict, "inconclusive");
  assert.equal(gated(stalled(17.9, FALLS_BEHIND), THRESHOLD).verdict, "missed");
});

test("throttling excuses no throughput above the planned rate, no upper limit and no other measure", () => {
  assert.equal(gated(THROTTLED, "request.run.throughput >= 300/s").verdict, "inconclusive");
  for (const text of [
    "request.run.throughput > 300/s",
    "put@n2.run.throughput > 101/s",
    "request.run.throughput < 50/s",
  ])
    assert.equal(gated(THROTTLED, text).verdict, "missed", text);
  const interrupted = stalled(30, {
    serve: ({ dueNs }) => (dueNs >= 2 * SECOND && dueNs < 3 * SECOND ? null : dueNs + MS),
    error: "denied",
  });
  assert.equal(gated(interrupted, "request.run.outage < 1ms").verdict, "missed");
});

test("throttling excuses no rejected requests", () => {
  const rejecting = stalled(30, {
    serve: ({ index, dueNs }) => (index % 5 === 0 ? null : dueNs + MS),
    error: "denied",
  });
  assert.equal(gated(rejecting, THRESHOLD).verdict, "missed");
});

test("a stall that withholds no CPU excuses no throughput, nor does throttling beside the plan's own CPU limit", () => {
  assert.equal(gated(stalled(30, FALLS_BEHIND, "neighbours"), THRESHOLD).verdict, "missed");
  assert.equal(gated({ ...THROTTLED, resources: { ...PLAN.resources, cpus: 0.1 } }, THRESHOLD).verdict, "missed");
});

test("a store that uses up the quota itself fails, and the caveat still names the limit", () => {
  const greedy = { ...FALLS_BEHIND, machine: MACHINE, load: { cpuSaturation: [{ startNs: 0, endNs: 30 * SECOND }] } };
  assert.equal(gated(greedy, THRESHOLD).verdict, "missed");
  const limits = limitsOf(simulate(greedy).samples);
  for (const caveats of [limitCaveats(limits), seriesCaveats([limits, limits])])
    assert.equal(
      caveatLine(caveats),
      `Caveat: The store may be faster than measured, because the run reached ${LIMIT}.`,
    );
});

test("the terminal names the limit, and advises to raise it instead of changing the threshold", () => {
  const { evidence: _, reason: __, ...result } = gated(THROTTLED, THRESHOLD);
  const text = terminalText(runDocument(gate(verdictOf({}), [{ ...result, verdict: "missed" }]))).replace(/\s+/g, " ");
  assert.match(text, /INCONCLUSIVE/);
  assert.ok(text.includes(`because the run reached ${LIMIT}`), text);
  assert.ok(text.includes(`Raise ${LIMIT}`) && !text.includes("change the threshold"), text);
  assert.ok(caveatLine(limitCaveats(limitsOf(simulate(THROTTLED).samples))).includes(LIMIT));
});

const HIDDEN = "a hidden CPU limit of about 0.24 cores";

function underHiddenQuota(store: Scenario): Scenario {
  return { ...store, machine: { cores: 8, usableCores: 8 }, load: { ...store.load, hiddenCpuLimit: 0.24 } };
}

test("a hidden quota is named as what the run received, and not as the usable cores", () => {
  const { evidence, reason, ...result } = gated(underHiddenQuota(THROTTLED), THRESHOLD);
  assert.deepEqual([result.verdict, evidence.cause, result.cpuLimit], ["inconclusive", "host-stall", 0.24]);
  assert.equal(reason, `${HIDDEN} throttled the run`);
  const missed = { ...result, verdict: "missed" } as const;
  assert.equal(concludeThreshold(evaluateOverRuns(result, [missed, missed])).result.reason, reason);
  const text = terminalText(runDocument(gate(verdictOf({}), [missed]))).replace(/\s+/g, " ");
  assert.ok(text.includes(`because the run reached ${HIDDEN}`), text);
  assert.ok(text.includes("Raise the CPU limit of the task or cgroup that contains this container"), text);
});

test("a hidden quota excuses no more than a visible one, and the caveat of a failure names it", () => {
  const greedy = { ...FALLS_BEHIND, load: { cpuSaturation: [{ startNs: 0, endNs: 30 * SECOND }] } };
  const limited = { ...THROTTLED, resources: { ...PLAN.resources, cpus: 0.1 } };
  for (const store of [greedy, limited, stalled(17.9, FALLS_BEHIND)]) {
    assert.equal(gated(underHiddenQuota(store), THRESHOLD).verdict, "missed");
    assert.ok(caveatLine(limitCaveats(limitsOf(simulate(underHiddenQuota(store)).samples))).includes(HIDDEN));
  }
  assert.equal(gated(underHiddenQuota(THROTTLED), "request.run.throughput > 300/s").verdict, "missed");
});

test("several runs keep the limit's name, unless one that was not throttled misses too", () => {
  const threshold = { text: "", figure: "put.run.throughput", comparison: ">", limit: 10 } as const;
  const missed = { ...threshold, verdict: "missed", value: 5, unit: "per-second", samples: 1 } as const;
  const throttled = {
    ...missed,
    qualifiers: [{ kind: "only-in-stalls" }, { kind: "cpu-limit", cores: 0.25 }],
  } as const;
  const resultOf = (...runs) => concludeThreshold(evaluateOverRuns(threshold, runs)).result;
  assert.equal(resultOf(throttled, throttled).reason, `${LIMIT} throttled the run`);
  assert.equal(resultOf(throttled, missed).verdict, "missed");
});

/** The estimate for a phase of 10 s whose last `seconds` were throttled. */
function estimateOf(loop: object, seconds: number, counts: object, sent = 0) {
  const interval = { startNs: 0, endNs: 10 * SECOND, phase: { loop, mix: { put: 1 }, durationMs: 10_000 } };
  const throttled = new SpanSet([{ startNs: (10 - seconds) * SECOND, endNs: 10 * SECOND }]);
  const throttling = new Throttling({ throttled, phases: [interval] }, [interval], sent);
  const all = { ok: sent, timeouts: 0, backpressure: 0, completed: 0, completedThrottled: 0, ...counts };
  return throttling.estimate("put", all, [interval]).unthrottledPerSecond;
}

test("a closed loop keeps its rate from outside the throttling, if it has enough such time", () => {
  const counts = { completed: 600, completedThrottled: 100 };
  assert.equal(estimateOf({ kind: "closed" }, 5, counts), 100);
  assert.equal(estimateOf({ kind: "closed" }, 7, counts), null);
});

test("the low rates at the start of a ramp do not count against the store", () => {
  // The first 8 s of a ramp from 0 to 200/s plan 640 of its 1,000 requests.
  const ramp = { kind: "open", ratePerSecond: 0, to: 200 };
  assert.equal(estimateOf(ramp, 2, { completed: 640 }, 1000), 100);
  assert.equal(estimateOf(ramp, 2, { completed: 320 }, 1000), 50);
});

test("the requests that a throttled load generator did not send do not count against the store", () => {
  assert.equal(estimateOf({ kind: "open", ratePerSecond: 100 }, 10, {}, 500), 100);
});

test("a crowded host excuses a throughput too, but a limit that the run did not reach is not named", () => {
  const starvation = [{ startNs: 0, endNs: 30 * SECOND, resource: "cpu", cause: "neighbours" }];
  const resultWith = (cpuSaturation) => {
    const load = { starvation, cpuWithheld: starvation, cpuSaturation };
    const { verdict, evidence, cpuLimit } = gated({ ...FALLS_BEHIND, machine: MACHINE, load }, THRESHOLD);
    return [verdict, evidence.cause, cpuLimit];
  };
  assert.deepEqual(resultWith([]), ["inconclusive", "host-stall", undefined]);
  assert.deepEqual(resultWith(starvation), ["inconclusive", "host-stall", 0.25]);
});
