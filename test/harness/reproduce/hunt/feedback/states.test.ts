/** How a hunt names the states of a run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../../../src/harness/model/events.ts";
import { parsePlan } from "../../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { statesOf } from "../../../../../src/harness/reproduce/hunt/feedback/states.ts";

const PLAN = parsePlan(
  `{ name: p, phases: [{ name: steady, open: { ratePerSecond: 9 }, duration: 6s, mix: { put: 1 } }], faults: [
    { name: a, failpoint: { point: afterCommit }, phase: steady },
    { name: b, pause: { member: follower }, phase: steady, after: snapshot },
    { name: c, kill: { member: follower }, phase: steady }] }`,
  "p",
  () => 1,
  BUILT_IN,
);
const injected = (fault: string, member: string) =>
  ({ kind: "fault-injected", fault, members: [member], description: "" }) as const;
const EVENTS: readonly RunEvent[] = (
  [
    { kind: "leader", member: "n1", term: 2 },
    injected("a", "n1"),
    injected("c", "n3"),
    { kind: "snapshot-sent", member: "n1" },
    injected("b", "n2"),
    { kind: "fault-healed", fault: "a" },
    { kind: "leader", member: "n3", term: 3 },
    { kind: "fault-unproven", fault: "c", cause: "no-effect", reason: "" },
  ] as const
).map((event, atNs) => ({ ...event, atNs }));

test("states combine verified faults with roles, snapshots, elections and each other", () => {
  assert.deepEqual(
    [...statesOf(PLAN, EVENTS)],
    [
      "failpoint afterCommit (panic) on the leader",
      "snapshot during failpoint afterCommit (panic)",
      "pause on a follower",
      "pause during failpoint afterCommit (panic)",
      "leader-change during pause",
      "pause after snapshot",
    ],
  );
});
