/** A ramp's idle step is no outage, and hides none. The requests follow the load generator's own schedule. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { Arrivals } from "../../../src/harness/load/schedule.ts";
import { LiveMeter } from "../../../src/harness/metrics/live.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { SamplesAccumulator } from "../../../src/harness/metrics/samples.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";

const SECOND = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
const PHASE_SECONDS = 20;
/** Each member gets a put every 30 ms or sooner, so a gap exceeds the true outage by less than this many seconds. */
const TOLERANCE = 0.07;

const STEADY = { ratePerSecond: 100 };
const RISING = { ratePerSecond: 0, to: 100, steps: 2 };
const FALLING = { ratePerSecond: 100, to: 0, steps: 2 };

/** All times are in seconds. */
interface Scenario {
  /** One phase of 20 s for each, without a pause between them. */
  readonly loops: readonly object[];
  /** How much longer the last phase runs. */
  readonly prolonged?: number;
  /** When the store acknowledges a put, or null if it refuses it. Default: after 15 ms. */
  readonly serve?: (due: number, member: string) => number | null;
  /** When a fault on n1 begins and ends. */
  readonly fault?: readonly [number, number];
  /** When a workload sends an update of its own. */
  readonly updates?: readonly number[];
}

const promptly = (due: number): number => due + 0.015;
const refusing = (from: number, to: number) => (due: number) => (due >= from && due < to ? null : promptly(due));

function runOf({ loops, prolonged = 0, serve = promptly, fault, updates = [] }: Scenario) {
  const phases = loops.map((loop, i) => ({
    name: `p${i}`,
    loop: { kind: "open", arrivals: "even", ...loop },
    durationMs: 1000 * PHASE_SECONDS,
    mix: { put: 1 },
    measured: true,
  }));
  const requests = updates.map((due) => ({ due, name: "update", phase: `p${Math.floor(due / PHASE_SECONDS)}` }));
  const events = [];
  for (const [i, { name: phase, loop }] of phases.entries()) {
    const start = i * PHASE_SECONDS;
    const seconds = PHASE_SECONDS + (i === phases.length - 1 ? prolonged : 0);
    events.push({ at: start, kind: "phase-started", phase }, { at: start + seconds, kind: "phase-ended", phase });
    const arrivals = new Arrivals(loop, PHASE_SECONDS * SECOND, new Prng(1));
    for (let due = arrivals.next() / SECOND; due < seconds; due = arrivals.next() / SECOND)
      requests.push({ due: start + due, name: "put", phase });
  }
  if (fault !== undefined)
    events.push(
      { at: fault[0], kind: "fault-injected", fault: "cut", members: ["n1"], description: "" },
      { at: fault[1], kind: "fault-healed", fault: "cut" },
    );
  return {
    phases,
    events: events.map(({ at, ...event }) => ({ ...event, atNs: at * SECOND })).sort((a, b) => a.atNs - b.atNs),
    requests: requests
      .sort((a, b) => a.due - b.due)
      .map((one, i) => ({ ...one, member: MEMBERS[i % 3], end: serve(one.due, MEMBERS[i % 3]) })),
  };
}

/** The samples of a history that is cut into epochs of this length. */
function samplesOf(scenario: Scenario, epochSeconds: number) {
  const { phases, events, requests } = runOf(scenario);
  const durationNs = events.at(-1).atNs + 10 * SECOND;
  const disrupted = scenario.fault ? [{ startNs: scenario.fault[0] * SECOND, endNs: scenario.fault[1] * SECOND }] : [];
  const intervals = { hasHealthyInterval: true, hasOpenLoopInterval: true };
  const accumulator = new SamplesAccumulator({ phases, members: MEMBERS, placesOf: (one) => [one], ...intervals });
  for (let from = 0; from * SECOND < durationNs; from += epochSeconds) {
    const operations = new Operations();
    const { texts } = operations;
    for (const { due, end, name, member, phase } of requests) {
      if (due < from || due >= from + epochSeconds) continue;
      const dueNs = Math.round(due * SECOND);
      const codes = [texts.members.code(member), texts.phases.code(phase), texts.keys.code("k")] as const;
      const row = operations.begin(0, ...codes, dueNs, dueNs, OPERATIONS[name]);
      if (end === null) operations.fail(row, dueNs + 1e6, "failed", "no leader");
      else operations.complete(row, Math.round(end * SECOND), 2);
    }
    const untilNs = Math.min(durationNs, (from + epochSeconds) * SECOND);
    const soFar = events.filter(({ atNs }) => atNs <= untilNs);
    accumulator.add({ operations, watchEvents: new WatchEvents(texts), events: soFar, untilNs, disrupted });
  }
  return accumulator.samples({ events, durationNs, disrupted, cpu: [], environment: {} });
}

/** Checks the outages that `truths` names, in seconds, both whole and in epochs. `"*"` stands for all others. */
function assertOutages(scenario: Scenario, truths: Readonly<Record<string, number | undefined>>) {
  const [whole, inEpochs] = [1000, 3].map((epochSeconds) => samplesOf(scenario, epochSeconds));
  const outagesOf = (samples) =>
    new Map(
      metricsOf(samples, { staleness: [] })
        .filter(({ name }) => name.endsWith(".outage"))
        .map(({ name, value }) => [name.slice(0, -".outage".length), value / SECOND]),
    );
  const outages = outagesOf(whole);
  assert.deepEqual(outagesOf(inEpochs), outages);
  assert.ok(outages.has("put.run"));
  for (const name of new Set([...outages.keys(), ...Object.keys(truths)])) {
    if (name === "*" || !(name in truths || "*" in truths)) continue;
    const [value, truth] = [outages.get(name), truths[name in truths ? name : "*"]];
    if (truth === undefined) assert.equal(value, undefined, name);
    else assert.ok(Math.abs(value - truth) < TOLERANCE, `${name} is ${value} s instead of ${truth} s`);
  }
  return whole;
}

function assertSpan({ startNs, endNs }, from: number, to: number): void {
  const isNear = Math.abs(startNs / SECOND - from) < TOLERANCE && Math.abs(endNs / SECOND - to) < TOLERANCE;
  assert.ok(isNear, `from ${startNs} to ${endNs} ns instead of from ${from} to ${to} s`);
}

test("an idle step is no outage at the start, in the middle or at the end of a run", () => {
  for (const loops of [[RISING], [FALLING], [STEADY, RISING], [FALLING, STEADY], [FALLING, RISING], [RISING, FALLING]])
    assertOutages({ loops }, { "*": 0 });
  assertOutages({ loops: [{ ratePerSecond: 0, to: 400, steps: 5 }] }, { "*": 0 });
  assertOutages({ loops: [{ ratePerSecond: 400, to: 0, steps: 5 }] }, { "*": 0 });
});

test("a ramp that has fallen to 0 stays idle while its phase is prolonged", () => {
  assertOutages({ loops: [FALLING], prolonged: 10 }, { "*": 0 });
  // The last requests of a linear ramp are far apart.
  const { total } = assertOutages({ loops: [{ ratePerSecond: 100, to: 0 }], prolonged: 10 }, {});
  assert.ok(total.outageNs < SECOND, `${total.outageNs} ns`);
});

test("a longer idle step does not displace an outage in the same phase", () => {
  const truths = { "put.run": 2, "request.healthy": 2, "put.open-loop": 2, "put@n2.run": 2 };
  assertOutages({ loops: [RISING], serve: refusing(14, 16) }, truths);
  assertOutages({ loops: [STEADY, RISING], serve: refusing(34, 36) }, { ...truths, "put.p0": 0, "put.p1": 2 });
  assertOutages({ loops: [FALLING, STEADY], serve: refusing(4, 6) }, { ...truths, "put.p0": 2, "put.p1": 0 });
});

test("an outage that borders on an idle step counts for its time under load, and is placed there", () => {
  const spanOf = (scenario: Scenario) =>
    assertOutages(scenario, { "put.run": 2, "put@n1.run": 2 }).overview.writeOutage;
  assertSpan(spanOf({ loops: [RISING], serve: refusing(0, 12) }), 10, 12);
  assertSpan(spanOf({ loops: [FALLING], serve: refusing(8, 20) }), 8, 10);
  assertSpan(spanOf({ loops: [STEADY, RISING], serve: refusing(20, 32) }), 30, 32);
  assertSpan(spanOf({ loops: [FALLING, STEADY], serve: refusing(8, 20) }), 8, 10);
  assertOutages({ loops: [FALLING, RISING], serve: refusing(8, 33) }, { "put.run": 5 });
});

test("an idle step counts while earlier requests wait for a frozen store", () => {
  const serve = (due: number) => promptly(due >= 8 && due < 13 ? 13 : due);
  for (const loops of [[FALLING], [FALLING, STEADY]]) assertOutages({ loops, serve }, { "put.run": 5, "put@n3.p0": 5 });
});

test("a fault has no outage on either side for its time in an idle step", () => {
  const cutOff = (from: number, to: number) => (due: number, member: string) =>
    member === "n1" ? refusing(from, to)(due) : promptly(due);
  const truths = { "put@hit.cut": 3, "put@n1.cut": 3, "put@others.cut": 0, "put.cut": 0, "put.healthy": 0 };
  assertOutages({ loops: [RISING], fault: [5, 13], serve: cutOff(5, 13) }, truths);
  assertOutages({ loops: [FALLING], fault: [7, 15], serve: cutOff(7, 15) }, truths);
  const unseen = { "put.cut": undefined, "put@hit.cut": undefined, "put@others.cut": undefined, "put.run": 0 };
  const { outage, overview } = assertOutages({ loops: [FALLING], fault: [12, 15] }, unseen);
  assert.deepEqual([outage, overview.faultOutages], [null, []]);
});

test("the rare requests of a workload do not make an idle step an outage", () => {
  assertOutages({ loops: [FALLING, RISING], updates: [13, 18, 22, 27] }, { "request.run": 0, "request@n1.run": 0 });
});

test("a running load is idle only in its idle step", () => {
  const { phases, events } = runOf({ loops: [FALLING, RISING] });
  const idleAt = (second: number): boolean => {
    const meter = new LiveMeter();
    for (const event of events) if (event.atNs <= second * SECOND) meter.happened(event);
    return meter.isIdle(phases, second * SECOND);
  };
  assert.deepEqual([9, 11, 29, 31].map(idleAt), [false, true, true, false]);
});
