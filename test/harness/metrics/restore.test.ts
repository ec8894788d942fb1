/** Tests the outage and the election of a restore that outlasts its phase. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ImpactMeter } from "../../../src/harness/faults/impact.ts";
import { Acknowledgements, requestOutagesOf } from "../../../src/harness/metrics/outages.ts";
import { Periods } from "../../../src/harness/metrics/periods.ts";
import { ElectionCauses } from "../../../src/harness/model/election-cause.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { restoreCostText } from "../../../src/harness/report/text/event.ts";

const PLAN = `
name: p
target: ts
phases:
  - { name: a, open: { ratePerSecond: 10 }, duration: 10s, mix: { put: 1 } }
  - { name: b, open: { ratePerSecond: 10 }, duration: 2s, mix: { put: 1, delete: 1 } }
`;
const EVENTS: readonly RunEvent[] = [
  { atNs: 0, kind: "leader", member: "n1", term: 2 },
  { atNs: 0, kind: "phase-started", phase: "a" },
  { atNs: 3e9, kind: "fault-injected", fault: "f", members: ["n1"], description: "", onlyDelays: false },
  { atNs: 8e9, kind: "cluster-lost", sinceNs: 6e9 },
  { atNs: 10e9, kind: "phase-ended", phase: "a" },
  { atNs: 17e9, kind: "leader", member: "n1", term: 3 },
  { atNs: 18e9, kind: "cluster-restored", revision: 1, lostWrites: 0, lostRevisions: 0, downtimeNs: 12e9 },
  { atNs: 30e9, kind: "fault-healed", fault: "f" },
  { atNs: 30e9, kind: "phase-started", phase: "b" },
  { atNs: 32e9, kind: "phase-ended", phase: "b" },
];

test("an outage includes the wait for a restore, but not for members to rejoin", () => {
  const { phases } = parsePlan(PLAN, "p", () => 1, BUILT_IN);
  const periods = new Periods(phases, EVENTS, 32e9);
  const acknowledged = new Acknowledgements();
  for (const endNs of [3e9, 6e9]) acknowledged.add("put", phases[0], true, endNs);
  for (const name of ["put", "delete"] as const) acknowledged.add(name, phases[1], true, 31e9);
  acknowledged.settle(32e9, periods);
  assert.deepEqual(acknowledged.outage("writes", periods.open, periods.loaded), { startNs: 6e9, endNs: 19e9 });
  const { outagesNs, idleGapsNs } = requestOutagesOf(acknowledged.gapsIn(periods.intervals, periods, periods.loaded));
  assert.deepEqual([outagesNs, idleGapsNs], [{ put: 13e9, delete: 0 }, { delete: 1e9 }]);
});

test("the new leader is timed from the loss of the quorum", () => {
  assert.equal(new ElectionCauses(EVENTS).newLeaderAfterNs("f"), 11e9);
});

test("an observed outage that is still open counts until the end of the load", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  let nowNs = 0;
  let writes = 0;
  const meter = new ImpactMeter({ nowNs: () => nowNs, acknowledgedWrites: () => writes, loadEndNs: () => 18e9 });
  nowNs = 6e9;
  writes++;
  t.mock.timers.tick(10);
  nowNs = 30e9;
  const [outage] = await meter.end(AbortSignal.abort());
  assert.equal(outage?.value, 12e9);
});

test("an idle step of a ramp is no part of an observed outage", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  let [nowNs, writes] = [0, 0];
  const meter = new ImpactMeter({
    nowNs: () => nowNs,
    acknowledgedWrites: () => writes,
    isLoadIdle: () => nowNs >= 3e9,
  });
  for (; nowNs < 9e9; t.mock.timers.tick(10)) {
    nowNs += 1e9;
    if (nowNs === 1e9) writes++;
  }
  const [outage] = await meter.end(AbortSignal.abort());
  assert.equal(outage?.value, 2e9);
});

test("a gap in which no write failed or waited is no observed outage", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const observed = async (unserved: (nowNs: number) => object) => {
    let nowNs = 0;
    const meter = new ImpactMeter({
      nowNs: () => nowNs,
      acknowledgedWrites: () => Math.floor(nowNs / 5e9),
      unservedWrites: () => ({ failed: 0, waitingSinceNs: Infinity, ...unserved(nowNs) }),
    });
    for (; nowNs < 10e9; t.mock.timers.tick(10)) nowNs += 1e9;
    return (await meter.end(AbortSignal.abort()))[0]?.value;
  };
  assert.equal(await observed(() => ({})), undefined);
  assert.equal(await observed((nowNs) => ({ failed: Number(nowNs > 6e9) })), 5e9);
  assert.equal(await observed((nowNs) => (nowNs === 4e9 ? { waitingSinceNs: 3e9 } : {})), 5e9);
});

test("the cost of a restore names the lost writes", () => {
  const text = restoreCostText({ lostWrites: 2, lostRevisions: 3, downtimeNs: 1e9 });
  assert.match(text, /^2 acknowledged writes lost \(3 revisions\)/);
});
