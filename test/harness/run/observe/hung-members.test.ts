/** Which members are stopped with a goroutine dump. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { hungMembers } from "../../../../src/harness/run/observe/hung-members.ts";

const ALL = ["n1", "n2", "n3"];

test("the members that fail a final probe are dumped, and all if none is named", () => {
  const lagging = { kind: "watchers-waited", caughtUp: false };
  for (const [events, expected] of [
    [[{ kind: "converged", converged: false, unserved: {} }], []],
    [[{ kind: "converged", unserved: { n2: "writes" } }, lagging], ["n2"]],
    [[{ kind: "recovery-probed", failures: [{ member: "n3" }] }], ["n3"]],
    [[{ kind: "health-probed", mismatches: [{ member: "n1", hasTimedOut: true }, { member: "n2" }] }], ["n1"]],
    [[{ kind: "admin-unserved", member: "n1", isError: true }], []],
    [[lagging], ALL],
    [[{ ...lagging, progressing: true }], []],
    [[{ kind: "ended-early", cause: "liveness" }], ALL],
    [[{ kind: "ended-early", cause: "limit" }], []],
  ])
    deepEqual(hungMembers(ALL, events, []), expected, JSON.stringify(events));
});

test("a member is dumped if it leaves the first waiter unanswered long after the faults", () => {
  const read = { action: "leader", endNs: 1e9, outcome: { kind: "ok", leader: { lease: "a" } } };
  const call = { action: "campaign", member: "n2", lease: "a", endNs: 9e9, outcome: { kind: "unknown" } };
  deepEqual(hungMembers(ALL, [], [read, call]), ["n2"]);
  deepEqual(hungMembers(ALL, [], [read, { ...call, lease: "b" }]), []);
  deepEqual(hungMembers(ALL, [{ kind: "fault-healed", atNs: 8e9 }], [read, call]), []);
});
