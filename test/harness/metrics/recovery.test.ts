/** The time to recover, and dropped requests in the metrics and thresholds, on synthetic runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { thresholdEvidence } from "../../../src/harness/run/evaluate/gate.ts";
import { asNoisy } from "../../../src/harness/suite/result/noise.ts";

const S = 1e9;
const PHASE = { name: "steady", loop: { kind: "open" }, durationMs: 20_000, mix: { put: 1 }, measured: true };
const PROBE = { atNs: 24 * S, kind: "recovery-probed", startNs: 23 * S, members: ["n1"], shapes: [], failures: [] };

/** 100 puts a second for 20 s. `result` gives the error of the put at a second, or the seconds that it takes. */
function puts(result: (second: number) => string | number) {
  return Operations.of(
    Array.from({ length: 2000 }, (_, id) => {
      const [startNs, own] = [id * 1e7, result(id / 100)];
      const isOk = typeof own === "number";
      return {
        type: "operation",
        id,
        client: 0,
        member: "n1",
        phase: "steady",
        intendedNs: startNs,
        startNs,
        request: { kind: "put", key: "k", value: `v${id}` },
        endNs: Math.round(startNs + (isOk ? own : own === DEADLINE_REASON ? 2 : 0) * S),
        outcome: isOk ? { kind: "ok", response: { kind: "put", revision: id + 2 } } : { kind: "unknown", reason: own },
      };
    }),
  );
}

function secondsToRecover(healed: number, result, { probe = {}, account = [], others = [] } = {}) {
  const events = [
    { atNs: healed * S, kind: "fault-healed", fault: "cut" },
    ...others,
    { atNs: 22 * S, kind: "converged", waitedNs: 2 * S },
    { ...PROBE, ...probe },
  ];
  const input = { phases: [], cpu: [], durationNs: 25 * S, events, entries: account, environment: {} };
  const { recoveryNs } = samplesOf(input, puts(result), new WatchEvents());
  return recoveryNs === undefined ? null : Math.round(recoveryNs / 1e8) / 10;
}

test("recovery ends with the first success of a streak, not with the last timeout", () => {
  assert.equal(
    secondsToRecover(10, (at) => (at > 5 && at < 10.5 ? DEADLINE_REASON : 0.001)),
    0.5,
  );
});

test("a cluster has no time to recover while it refuses writes, or after a fault could not be healed", () => {
  const served = () => 0.001;
  const kept = { atNs: 11 * S, kind: "alarm-disarmed", fault: "quota", roomBelowBytes: 1 };
  assert.equal(secondsToRecover(10, served, { others: [kept] }), 0);
  assert.equal(secondsToRecover(10, served, { others: [{ ...kept, isKept: true }] }), null);
  assert.equal(secondsToRecover(10, served, { probe: { noSpaceErrors: 1 } }), null);
  const unhealed = { atNs: 11 * S, kind: "fault-unhealed", fault: "other", reason: "no" };
  assert.equal(secondsToRecover(10, served, { others: [unhealed] }), null);
});

test("successes among errors are no recovery, and an error after a streak does not undo it", () => {
  assert.equal(
    secondsToRecover(10, (at) => ((at < 14 && Math.round(at * 100) % 5 === 0) || at === 19 ? "boom" : 0.001)),
    4,
  );
});

test("requests that wait out the recovery show it without an error", () => {
  assert.equal(
    secondsToRecover(10, (at) => (at > 9 && at < 11.5 ? 11.5 - at : 0.001)),
    1.5,
  );
});

test("a rare shape is not slow to recover for being sent late", () => {
  const entry = { workload: "w", shape: "compaction", member: "n1", count: 1 };
  const account = [
    { ...entry, outcome: "unknown", startNs: 10.2 * S, endNs: 11 * S },
    { ...entry, outcome: "ok", startNs: 18 * S, endNs: 18 * S },
  ];
  assert.equal(
    secondsToRecover(10, () => 0.001, { account }),
    1,
  );
});

test("what the load did not see, the wait for convergence and the probe add; a failed probe leaves no value", () => {
  const down = (at: number) => (at > 15 ? "boom" : 0.001);
  assert.equal(secondsToRecover(20, down), 2);
  assert.equal(secondsToRecover(20, down, { probe: { lastErrorNs: 27 * S } }), 7);
  assert.equal(secondsToRecover(20, down, { probe: { failures: [{}] } }), null);
});

function resultsOf(thresholds: readonly string[], result, entries = []) {
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 20 * S, kind: "phase-ended", phase: "steady" },
  ];
  const operations = puts(result);
  const input = { phases: [PHASE], events, cpu: [], durationNs: 20 * S, entries, environment: {} };
  const samples = samplesOf(input, operations, WatchEvents.of([], operations.texts));
  const parsed = readThresholds({ phases: [PHASE], faults: [], thresholds }).thresholds;
  return evaluateRunThresholds(parsed, samples, { staleness: [] });
}

test("a request that the store kept from being sent counts as a timeout; one that the generator dropped does not", () => {
  const entry = { workload: "mix", shape: "put", member: "n1", outcome: "not-sent", count: 500, startNs: S, endNs: S };
  const valuesIf = (heldUpBy: string) =>
    resultsOf(["put.steady.errors < 1%", "put.steady.p90 < 1s"], () => 0.001, [{ ...entry, heldUpBy }]).map(
      ({ verdict, value, unit }) => (unit === "share" ? value : verdict),
    );
  assert.deepEqual(valuesIf("store"), [0.2, "missed"]);
  assert.deepEqual(valuesIf("generator"), [0, "met"]);
});

test("waiver noisy-node stops at errors other than timeouts and backpressure", () => {
  const exitCodeWith = (reason: string) => {
    const results = resultsOf(["put.steady.errors < 1%", "put.steady.p50 < 1ms"], (at) => (at < 1 ? reason : 0.01));
    const missedBeyondTiming = results.flatMap((one) => (one.beyondTiming ? one.text : []));
    const missed = results.flatMap(({ verdict, text }) => (verdict === "missed" ? text : []));
    return asNoisy({ exitCode: 1, evidence: results.map(thresholdEvidence), missed, missedBeyondTiming }).exitCode;
  };
  assert.deepEqual([DEADLINE_REASON, "etcdserver: too many requests", "internal: boom"].map(exitCodeWith), [0, 0, 1]);
});

test("a late error, of a rare shape or of the probe, does not undo a recovery that the load has shown", () => {
  const entry = { workload: "w", shape: "compaction", member: "n1", count: 1 };
  const account = [
    { ...entry, outcome: "ok", startNs: 2 * S, endNs: 2 * S },
    { ...entry, outcome: "unknown", startNs: 18 * S, endNs: 19 * S },
  ];
  assert.equal(
    secondsToRecover(1, () => 0.001, { account, probe: { lastErrorNs: 27 * S } }),
    0,
  );
});
