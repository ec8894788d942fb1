/** The keys that a time-to-live request returns, against the log. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { CallRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import { checkOne, toleranceOf } from "./check-one.ts";
import { leaseRecord } from "./simulated-leases.ts";

function put(key: string, lease: string, revision: number, member: string): CallRecord {
  const request = { kind: "put", key, value: `${revision}`, ...(lease === "" ? {} : { lease }) } as const;
  const outcome = { kind: "ok", response: { kind: "put", revision } } as const;
  return { type: "call", client: 0, member, request, startNs: revision * 1e9, endNs: (revision + 0.1) * 1e9, outcome };
}

/** Revision r is written at second r. The key `a` keeps the lease, `b` has it from 3 to 4, and `c` from 7 on. */
const calls = [
  put("a", "a1", 2, "n1"),
  put("b", "a1", 3, "n2"),
  put("b", "", 4, "n1"),
  put("x", "", 5, "n2"),
  put("x", "", 6, "n1"),
  put("c", "a1", 7, "n1"),
  put("x", "", 8, "n2"),
];

function checked(
  atS: number,
  keys: readonly string[],
  events: readonly RunEvent[] = [],
  exclusive = true,
  implementation: "go-etcd" | "other" = "go-etcd",
) {
  const asked: LeaseRecord = {
    ...leaseRecord("time-to-live", atS, atS + 0.1, 0),
    outcome: { kind: "ok", ttlSeconds: 50, keys },
  };
  const leases = [leaseRecord("grant", 0, 0.1, 60), asked];
  return checkOne("linearizable", {
    calls,
    leases,
    events,
    header: { implementation, members: ["n1", "n2"], ...(exclusive ? {} : { exclusive }) },
  });
}

test("a list of a lease's keys has exactly the attached ones", () => {
  equal(checked(6.5, ["a"]).verdict, "valid");
  for (const [keys, reason] of [
    [[], /it omits a = 2/],
    [["a", "b"], /b did not have the lease from revision 5 to 6/],
    [["a", "c"], /c did not have the lease/],
    [["a", "x"], /no request attached x/],
    [["a", "a"], /a key twice/],
  ] as const) {
    const { verdict, findings } = checked(6.5, keys);
    deepEqual([verdict, findings[0]?.class], ["invalid", "wrong lease keys"]);
    match(findings[0]?.text ?? "", reason);
  }
});

test("the list may be as old as the member that lags most, which may be the leader", () => {
  for (const keys of [["a"], ["a", "b"]]) equal(checked(4.5, keys).verdict, "valid");
  for (const keys of [["a"], ["a", "c"]]) equal(checked(7.5, keys).verdict, "valid");
  equal(checked(6.5, [], [{ kind: "member-started", member: "n2", pid: 1, atNs: 6e9 }]).verdict, "valid");
  equal(checked(6.5, [], [{ kind: "leader", member: "n3", term: 2, atNs: 0 }]).verdict, "valid");
});

test("beside unrecorded writers, the list is bounded only in a cluster that the run launched", () => {
  const launch = ["n1", "n2"].map((member) => ({ kind: "member-started", member, pid: 1, atNs: 0 }) as const);
  deepEqual([checked(6.5, [], launch, false).verdict, checked(6.5, [], [], false).verdict], ["invalid", "valid"]);
});

test("an outdated list is counted for Go etcd, and fails any other store", () => {
  deepEqual(toleranceOf(checked(4.5, ["a", "b"])), ["valid", "stale-lease-view 1"]);
  deepEqual(toleranceOf(checked(4.5, ["a", "b"], [], true, "other")), ["invalid", "wrong lease keys"]);
  deepEqual(toleranceOf(checked(4.5, ["a"], [], true, "other")), ["valid"]);
});
