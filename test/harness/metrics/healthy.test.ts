/** The interval `healthy`. The simulated cut and its recovery leave the first 10 s and the last 5 s of 30. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { knownMetrics, planMetrics } from "../../../src/harness/metrics/known.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { qualifiedSummary } from "../../../src/harness/report/text/caveats.ts";
import { checkSettingsOf } from "../../../src/harness/run/evaluate/check-settings.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import {
  CAMPAIGNS,
  CUT,
  END_NS,
  gated,
  MS,
  PLAN,
  RATE,
  type Request,
  type Scenario,
  SECOND,
  SLOW_FOR_GOOD,
  simulate,
} from "./simulated-store.ts";

const RECOVERED_NS = 25 * SECOND;

function assertValues(scenario: Scenario, truths: Readonly<Record<string, number>>): void {
  const { metrics } = simulate(scenario);
  const known = knownMetrics(PLAN);
  for (const [name, truth] of Object.entries(truths)) {
    const value = metrics.get(name)?.value ?? Number.NaN;
    assert.ok(known.has(name), `a threshold can name ${name}`);
    assert.ok(Math.abs(value - truth) <= 0.01 * truth, `${name} is ${value}, and the truth ${truth}`);
  }
}

test("healthy has the requests before a fault and after its recovery, and none between", () => {
  const latencyNs = (dueNs: number): number => (dueNs < CUT.startNs ? 1 : dueNs < RECOVERED_NS ? 9 : 4) * MS;
  assertValues(
    { serve: ({ dueNs }) => dueNs + latencyNs(dueNs), watchLagNs: MS },
    {
      "put.healthy.p50": MS,
      "put.healthy.mean": 2 * MS,
      "put@west.healthy.max": 4 * MS,
      "watch.healthy.p99": 5 * MS,
      "request.healthy.throughput": RATE,
    },
  );
});

test("a request in flight when a fault starts is not healthy", () => {
  assertValues({ serve: ({ dueNs }) => dueNs + (dueNs === 9 * SECOND ? 2 * SECOND : MS) }, { "put.healthy.max": MS });
});

test("errors and outages count only as far as they outlast the recovery", () => {
  const refusingUntil = (endNs: number): Scenario => ({
    serve: ({ dueNs }) => (dueNs >= CUT.startNs && dueNs < endNs ? null : dueNs + MS),
  });
  assertValues(refusingUntil(RECOVERED_NS), { "put.healthy.errors": 0, "put.healthy.outage": 0 });
  assertValues(refusingUntil(28 * SECOND), { "put.healthy.errors": 0.2, "put@n1.healthy.outage": 3 * SECOND });
});

test("a short outage is not displaced by the gap that a fault leaves", () => {
  const serve = ({ dueNs }: Request) => (dueNs >= 2 * SECOND && dueNs < 4 * SECOND ? null : dueNs + MS);
  assertValues({ serve }, { "put.healthy.outage": 2 * SECOND });
});

test("the members' usage and their elections leave out the fault and its recovery", () => {
  const process = Array.from({ length: 30 }, (_, second) => ({
    startNs: second * SECOND,
    endNs: (second + 1) * SECOND,
    cpuSeconds: second >= 10 && second < 25 ? 1 : 0.3,
    residentBytes: second < 10 ? 1e6 : (100 - second) * 1e6,
  }));
  const load = { server: { members: [{ member: "n1", process, metrics: [] }] } };
  assertValues(
    { ...CAMPAIGNS, load },
    { "request.healthy.cpu": MS, "member.healthy.memory": 75e6, "cluster.healthy.elections": 1 },
  );
});

test("the stale reads of a fault are not healthy", () => {
  const { operations, events, samples } = simulate({ reads: "written" });
  const settings = checkSettingsOf({ ...PLAN, checks: [] }, BUILT_IN, { ...samples, events, account: undefined });
  const header = { run: "r", members: ["n1", "n2", "n3"], initialRevision: 1 };
  const records = { header, operations, events, watchEvents: [], watchers: [], leases: [] };
  const metrics = metricsOf(samples, runChecks(records, { ...settings, nowMs: () => 0 }));
  const outdated = metrics.find(({ name }) => name === "get-serializable.healthy.outdated");
  assert.deepEqual([outdated?.value, outdated?.samples], [0, 15 * RATE]);
  assert.equal(metrics.find(({ name }) => name === "request.healthy.hit-rate")?.samples, 15 * RATE);
});

test("a phase or a fault named healthy keeps the name, and closed loops have no such interval", () => {
  const [steady] = PLAN.phases;
  const closed = { ...steady, loop: { kind: "closed", concurrency: 1 } };
  const own = { ...PLAN, phases: [{ ...closed, name: "Healthy" }, steady] };
  for (const plan of [
    own,
    { ...PLAN, faults: [{ ...PLAN.faults[0], name: "healthy" }] },
    { ...PLAN, phases: [closed] },
  ])
    assert.equal(samplesSettingsOf(plan).hasHealthyInterval, false);
  assert.equal(knownMetrics(own).has("put.healthy.p50"), true);
  assert.equal(knownMetrics(own).has("put.healthy.outage"), false);
});

test("a plan without faults accepts healthy, but does not list it", () => {
  assert.equal(knownMetrics({ ...PLAN, faults: [] }).has("put.healthy.p50"), true);
  assert.equal(planMetrics({ ...PLAN, faults: [] }).has("put.healthy.p50"), false);
});

test("a threshold that sees only part of its phase says which, and names the alternative", () => {
  const { verdict, evidence } = gated(SLOW_FOR_GOOD, "put.steady.p90 < 100ms");
  assert.equal(verdict, "met");
  assert.match(qualifiedSummary(evidence), /only the first 10.0 s of its phase's 30.0 s, .* use put\.healthy\.p90$/);
  for (const where of ["healthy", "cut", "after-cut"]) {
    const result = gated(SLOW_FOR_GOOD, `put.${where}.p90 < 100ms`);
    assert.deepEqual([result.verdict, result.qualifiers], ["missed", undefined]);
  }
});

test("a threshold on healthy cannot pass without healthy time, or in an interrupted run", () => {
  const unhealed = { atNs: 0, kind: "fault-injected", fault: "other", members: [], description: "" } as const;
  assert.match(
    gated({ events: [unhealed] }, "put.healthy.p50 < 1s").evidence.summary,
    /inconclusive.*no open-loop time/,
  );
  const longer = { ...PLAN, phases: [{ ...PLAN.phases[0], durationMs: 60_000 }] };
  const events = [{ atNs: END_NS, kind: "interrupted", signal: "SIGINT" }] as const;
  assert.equal(gated({ events }, "put.healthy.p50 < 1s", longer).reason, "the run was interrupted");
});

test("healthy is no alternative to a phase's name if it covers no more", () => {
  const unhealed = { atNs: 11e9, kind: "fault-injected", fault: "other", members: [], description: "" } as const;
  assert.equal(gated({ events: [unhealed] }, "put.steady.p50 < 1s").qualifiers[0].instead, "put.run.p50");
});
