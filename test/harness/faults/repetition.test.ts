/** A fault with `every`: its plan, its schedule, and what each occurrence excuses. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { disruptionsOf } from "../../../src/harness/checks/liveness/disruptions.ts";
import { FaultController } from "../../../src/harness/faults/controller.ts";
import { ElectionCauses } from "../../../src/harness/model/election-cause.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { scaled } from "../../../src/harness/plan/scale.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkSettingsOf } from "../../../src/harness/run/evaluate/check-settings.ts";

function planWith(schedule: string, duration = "168h") {
  const text = `{ name: p, phases: [{ name: p, open: { ratePerSecond: 1 }, duration: ${duration}, mix: { put: 1 } }],
    faults: [{ name: f, pause: { member: n1 }, phase: p, ${schedule} }] }`;
  return parsePlan(text, "p", () => 1, BUILT_IN);
}

/** A random number from each occurrence that is injected. The clock moves only by what `heal` returns, in ms. */
async function drawsOf(heal: () => number, record = (_event) => {}): Promise<readonly number[]> {
  const { phases, faults } = planWith("duration: 1ms, every: 2ms", "10ms");
  const draws: number[] = [];
  let nowNs = 0;
  const inject = async (_settings, { prng, undo }) => {
    draws.push(prng.float());
    undo(async () => {
      nowNs += heal() * 1e6;
    });
    return { members: [], description: "" };
  };
  const options = { kinds: [{ name: "pause", inject }], cluster: { members: [] }, seed: 1, nowNs: () => nowNs, record };
  // Timers fire in the order of their deadlines, so this many turns outlast the faults on a host of any speed.
  const load = async (): Promise<void> => {
    for (let turn = 0; turn < 30; turn++) await new Promise((resolve) => setTimeout(resolve, 3));
  };
  await new FaultController(options).runPhase(phases[0], faults, new AbortController().signal, load);
  return draws;
}

test("a fault repeats while it fits in its phase, with new random choices", async () => {
  assert.equal(new Set(await drawsOf(() => 2)).size, 5);
});

test("a repetition is left out while the fault has not healed", async () => {
  const events = [];
  const record = (event) => void events.push(event);
  assert.equal((await drawsOf(() => 4, record)).length, 3);
  assert.deepEqual(
    events.flatMap(({ text }) => text ?? []),
    [2, 4].map((turn) => `f: occurrence ${turn} was left out, because an earlier one had not ended`),
  );
  assert.equal((await drawsOf(() => assert.fail("it cannot be healed"))).length, 1);
});

test("a rhythm survives storing and scaling", () => {
  const plan = planWith("at: 1m, duration: 5s, every: 5m");
  assert.equal(plan.faults[0].everyMs, 300_000);
  assert.deepEqual(
    parsePlan(planText(plan, BUILT_IN), "p", () => 1, BUILT_IN),
    plan,
  );
  assert.deepEqual(scaled(plan, { durationMs: 600_000 }).faults, plan.faults);
});

test("a repetition that overlaps itself, waits for a trigger or is too frequent is refused", () => {
  assert.throws(() => planWith("every: 5m"), /every: must be longer than the fault's `duration`/);
  assert.throws(() => planWith("duration: 5s, every: 5s", "1m"), /every: must be longer/);
  assert.throws(() => planWith("duration: 5s, every: 5m, after: leader-change"), /remove `every` or `after`/);
  planWith("duration: 1s, every: 2s", "40000s");
  assert.throws(() => planWith("duration: 1s, every: 2s", "40001s"), /20,001 faults, and the limit is 20,000/);
});

test("an injection that fails excuses only the time since its own turn", () => {
  const { faults } = planWith("at: 1m, duration: 5s, every: 5m");
  const events = [
    { atNs: 0, kind: "phase-started", phase: "p" },
    { atNs: 665e9, kind: "fault-unproven", fault: "f" },
  ];
  assert.deepEqual(disruptionsOf(events, ["n1"], faults, 0).spans.spans, [{ startNs: 660e9, endNs: 665e9 }]);
});

test("an occurrence gets no credit for the election of an earlier one", () => {
  const events = [
    { atNs: 0, kind: "leader", member: "n1" },
    { atNs: 10e9, kind: "fault-injected", fault: "f", members: ["n1"] },
    { atNs: 11e9, kind: "leader", member: "n2" },
    { atNs: 12e9, kind: "fault-healed", fault: "f" },
    { atNs: 60e9, kind: "fault-injected", fault: "f", members: ["n1"] },
  ];
  const causes = new ElectionCauses(events);
  assert.equal(causes.newLeaderAfterNs("f"), null);
  causes.add({ atNs: 63e9, kind: "leader", member: "n3" });
  assert.equal(causes.newLeaderAfterNs("f"), 3e9);
});

/** Whether a compacting fault with turns at 60 s, 360 s and 660 s excuses unrecorded compactions at each time. */
function excusesAt(timesNs: readonly number[], healsNs: readonly number[]) {
  const paused = planWith("at: 1m, duration: 5s, every: 5m", "15m");
  const plan = { ...paused, faults: [{ ...paused.faults[0], fault: { kind: "compact" } }] };
  const all = [
    { atNs: 0, kind: "phase-started", phase: "p" },
    ...healsNs.map((atNs) => ({ atNs, kind: "fault-healed", fault: "f" })),
  ];
  return timesNs.map((durationNs) => {
    const events = all.filter(({ atNs }) => atNs <= durationNs);
    return checkSettingsOf(plan, BUILT_IN, { events, durationNs, starvation: [] }).hasUnrecordedCompactions;
  });
}

test("a repeating fault excuses new compactions only from its turn until it has healed", () => {
  assert.deepEqual(excusesAt([359e9, 360e9, 366e9, 1000e9], [65e9, 365e9, 665e9]), [false, true, false, false]);
});

test("a turn that was left out excuses no compaction after the next heal", () => {
  assert.deepEqual(excusesAt([369e9, 371e9, 660e9, 666e9], [370e9, 665e9]), [true, false, true, false]);
});
