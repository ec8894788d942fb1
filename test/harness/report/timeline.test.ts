/** The timeline's lanes of members, in which recorded events outrank readings. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { RaftState } from "../../../src/harness/model/server.ts";
import { timelinePlot } from "../../../src/harness/report/run/timeline.ts";

const S = 1e9;
const STARTED = { kind: "member-started", member: "n1", pid: 1 } as const;
const LEADS: RunEvent = { atNs: 0, kind: "leader", member: "n1", term: 2 };
const KILL: RunEvent = { atNs: 5 * S, kind: "fault-injected", fault: "kill", members: ["n1"], description: "" };

/** The leaders' lane and that of n1, in a run of 10 s. */
function lanesOf(events: readonly RunEvent[], ...readings: readonly [number, number, RaftState][]): readonly string[] {
  const metrics = readings.map(([from, to, role]) => ({ startNs: from * S, endNs: to * S, role }));
  const { lanes } = timelinePlot({
    plan: { phases: [] },
    events: [{ ...STARTED, atNs: 0 }, ...events],
    samples: { durationNs: 10 * S },
    server: { members: [{ member: "n1", process: [], metrics }] },
  });
  return lanes.slice(-2).map(({ rows }) =>
    rows
      .flat()
      .map(({ label, from, to }) => `${label} ${from / S}-${to / S}`)
      .join(", "),
  );
}

test("a killed leader leads until its exit, whenever it was last read, and no longer", () => {
  const events = [LEADS, KILL, { ...STARTED, atNs: 7 * S, downSinceNs: 5.5 * S }];
  assert.deepEqual(lanesOf(events, [0, 3, "leader"], [8, 10, "follower"]), [
    "n1 0-5.5",
    "leader 0-5.5, down 5.5-7, follower 8-10",
  ]);
  assert.equal(lanesOf(events, [0, 1, "leader"])[1], "leader 0-1, down 5.5-7", "a long silence remains a gap");
});

test("without a recorded exit, a member is down from its fault or its last reading, whichever is later", () => {
  const events = [LEADS, KILL, { ...STARTED, atNs: 7 * S }];
  assert.equal(lanesOf(events, [0, 3, "leader"])[1], "leader 0-5, down 5-7");
  assert.equal(lanesOf(events, [0, 6, "leader"])[1], "leader 0-6, down 6-7");
});

test("a crashed member stays down, although a late reading or a follower calls it the leader", () => {
  const crash = { kind: "member-exited", member: "n1", code: 2, signal: null, planned: false, crashed: true } as const;
  const events = [LEADS, { ...crash, atNs: 4 * S }, { ...LEADS, atNs: 6 * S }];
  assert.deepEqual(lanesOf(events, [0, 5, "leader"]), ["n1 0-4", "leader 0-4, down 4-10"]);
});

test("a member leads from its election, and not from the next reading", () => {
  const lanes = lanesOf([{ ...LEADS, atNs: 3 * S }], [0, 2, "follower"], [2, 10, "leader"]);
  assert.deepEqual(lanes, ["n1 3-10", "follower 0-3, leader 3-10"]);
});

test("a former leader is not drawn as the leader after its last reading as such", () => {
  for (const read of [4, 7]) {
    const [, lane] = lanesOf([LEADS], [0, 3, "leader"], [3, read, "follower"], [read, 10, "follower"]);
    assert.equal(lane, `leader 0-3, follower ${read}-10`);
  }
  const [, lane] = lanesOf([LEADS], [0, 3, "leaderless"], [3, 7, "follower"], [7, 10, "follower"]);
  assert.equal(lane, "knows no leader 0-3, follower 7-10");
});
