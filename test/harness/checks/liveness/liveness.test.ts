/** The liveness check on synthetic runs: which errors fail a run, which are excused, and which make it inconclusive. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLiveness } from "../../../../src/harness/checks/liveness/liveness.ts";
import { Stalls } from "../../../../src/harness/checks/liveness/stalls.ts";
import { runChecks } from "../../../../src/harness/checks/run-checks.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import type { AccountEntry, RecoveryFailure } from "../../../../src/harness/model/account.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { faultSpans } from "../../../../src/harness/model/fault-spans.ts";
import {
  CANCELLED_REASON,
  DEADLINE_REASON,
  FINAL_PHASE,
  type OperationRecord,
} from "../../../../src/harness/model/history.ts";
import type { Phase } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { failuresOf } from "../../../../src/harness/reproduce/trials/problems.ts";
import { hasQuota } from "../../../../src/harness/run/observe/recovery.ts";
import { checkOne } from "../check-one.ts";
import { leaseRecord } from "../simulated-leases.ts";
import {
  between,
  evidenceOf,
  fault,
  HEADER,
  INTERNAL,
  kindOf,
  MEMBERS,
  NO_LEADER,
  refused,
  runOf,
  S,
  type Scenario,
  STEADY,
  shortOfCpu,
} from "./scenario.ts";

test("cancelled requests are no errors, and do not dilute the timeouts of the others", () => {
  const cancelled = (i: number) => i % 4 === 0 && CANCELLED_REASON;
  const entry = { workload: "api", shape: "put", member: "n1", count: 100, startNs: S, endNs: 2 * S };
  const account = [{ ...entry, outcome: "unknown", reason: CANCELLED_REASON } as const];
  assert.equal(kindOf({ put: (_, __, i) => cancelled(i), account }), "pass");
  // These are 6 % of the requests that were left alone, but under 5 % of all.
  assert.equal(kindOf({ put: (_, __, i) => cancelled(i) || (i < 72 && DEADLINE_REASON) }), "liveness");
});

test("a failure after the load quotes the store's most frequent error", () => {
  const end = { unserved: { n1: "reads" }, frequentReason: INTERNAL } as const;
  assert.match(evidenceOf({ end })[0].summary, /after the load; most frequent error: internal: boom$/);
  const failures = [NO_LEADER, INTERNAL, INTERNAL].map((frequentReason, i) => ({
    shape: "put",
    member: MEMBERS[i],
    reason: DEADLINE_REASON,
    frequentReason,
  }));
  const probe: RunEvent = {
    atNs: 90 * S,
    kind: "recovery-probed",
    startNs: 70 * S,
    members: MEMBERS,
    shapes: ["put"],
    failures,
  };
  assert.match(evidenceOf({ events: [probe] })[0].summary, /after the load; most frequent error: internal: boom$/);
});

test("a removed member excuses no later errors, and an added one must serve like any other", () => {
  const exit = { kind: "member-exited", code: 0, signal: null, planned: true, crashed: false } as const;
  const events: RunEvent[] = [
    { atNs: S, kind: "member-added", member: "n4", isLearner: false },
    { atNs: 2 * S, ...exit, member: "n1" },
    { atNs: 3 * S, kind: "member-removed", member: "n1" },
  ];
  const entry = { workload: "api", shape: "put", member: "n4", count: 100, startNs: 30 * S, endNs: 31 * S };
  assert.equal(kindOf({ events }), "pass");
  assert.equal(kindOf({ events, put: between(20, 40, INTERNAL) }), "liveness");
  assert.equal(kindOf({ events, account: [{ ...entry, outcome: "failed", reason: INTERNAL }] }), "liveness");
  assert.equal(kindOf({ events, end: { unserved: { n4: "writes" } } }), "liveness");
});

test("a failure is exit code 1 and names class, interval, rate, count and the most frequent error", () => {
  const { records, events, liveness } = runOf({ put: (_, __, i) => i % 20 > 0 && (i < 100 ? NO_LEADER : INTERNAL) });
  const { exitCode, headline } = runChecks(
    { header: HEADER, operations: records, events, watchEvents: [], watchers: [], leases: [] },
    { checks: [], windows: [], interruptedBy: null, nowMs: () => 0, liveness },
  );
  assert.equal(exitCode, 1);
  assert.equal(
    headline,
    "Liveness failure: 95 % of put requests failed in steady (0.0 s to 40.0 s) with no fault active (1,140 of 1,200, limit 5 %); most frequent error: internal: boom",
  );
});

test("the limit is more than 5 % and at least 10 errors", () => {
  assert.equal(kindOf({ put: (_, __, i) => i < 60 && INTERNAL }), "pass");
  assert.equal(kindOf({ put: (_, __, i) => i < 61 && INTERNAL }), "liveness");
  // Only the first second is free of faults: 30 requests.
  assert.equal(kindOf({ put: (_, __, i) => i < 9 && INTERNAL, events: fault(1, 40) }), "pass");
  assert.equal(kindOf({ put: (_, __, i) => i < 10 && INTERNAL, events: fault(1, 40) }), "liveness");
});

test("a class whose few fault-free requests mostly fail is inconclusive, not a pass", () => {
  // Only the last 9 requests follow the fault's recovery time.
  const events = fault(0, 29.69);
  const failing = (count: number) => (_: number, __: string, i: number) => i >= 1200 - count && DEADLINE_REASON;
  assert.deepEqual(
    evidenceOf({ events, put: failing(8) }).map(({ kind, summary }) => `${kind}: ${summary}`),
    [
      `inconclusive: Liveness is inconclusive: 8 of 9 put requests failed without a fault to explain it, but fewer than 10 in any interval; most frequent error: ${DEADLINE_REASON}`,
    ],
  );
  assert.equal(kindOf({ events, put: failing(5) }), "inconclusive");
  assert.equal(kindOf({ events, put: failing(4) }), "pass");
  assert.equal(kindOf({ events, put: failing(8), thresholds: ["put.run.errors <= 100%"] }), "pass");
  // A kill is recorded only after it took effect, so errors just before the fault's start are excused.
  assert.equal(kindOf({ events: fault(0.1, 35), put: between(0, 3, "not connected") }), "pass");
});

test("a class that mostly fails while faults excuse nearly all of its requests gets a warning", () => {
  const put = between(1, 39, INTERNAL);
  const [pass, outage, warning] = evidenceOf({ events: fault(0.1, 35), put });
  assert.equal(outage?.subject, "outage");
  assert.deepEqual([pass?.kind, warning?.kind], ["pass", "warning"]);
  assert.equal(
    warning?.summary,
    "The error rate of put was not checked: 95 % of its requests failed, but only 3 requests fell outside faults and their recovery time",
  );
  assert.equal(kindOf({ events: fault(1, 35), put }), "pass,warning");
});

test("a run without load of its own does not blame its faults for the lack of checked requests", () => {
  const { events, liveness } = runOf({ events: fault(1, 5) });
  const [pass] = checkLiveness({ header: HEADER, operations: Operations.of([]), events }, liveness);
  assert.match(pass.summary, /^faultline sent no measured load of its own; every member/);
  assert.match(evidenceOf({ events: fault(0, 40) })[0].summary, /^No measured request fell outside faults/);
});

test("a fault excuses requests in flight at its start, and those up to ten election timeouts after its end", () => {
  const events = fault(5, 10);
  assert.equal(kindOf({ events, put: between(3, 20, DEADLINE_REASON) }), "pass,warning");
  assert.equal(kindOf({ events, put: between(3, 20, INTERNAL) }), "liveness");
  assert.equal(kindOf({ events, put: between(5, 22, DEADLINE_REASON) }), "liveness");
  assert.equal(kindOf({ events, put: between(5, 22, DEADLINE_REASON), electionTimeoutMs: 1200 }), "pass,warning");
  assert.equal(kindOf({ events: events.slice(0, 1), put: between(5, 40, INTERNAL) }), "pass,warning");
});

test("an injection that failed halfway, and a kill from outside, excuse errors as faults do", () => {
  const put = between(5, 20, NO_LEADER);
  const faults = [{ name: "cut", fault: { kind: "kill" }, phase: "steady", atMs: 5000, durationMs: 5000 }];
  const unproven = { atNs: 10 * S, kind: "fault-unproven", fault: "cut", cause: "not-injected", reason: "" } as const;
  assert.equal(kindOf({ put, faults, events: [unproven] }), "pass,warning");
  const events: RunEvent[] = [
    { atNs: 5 * S, kind: "member-exited", member: "n1", code: null, signal: "SIGKILL", planned: false, crashed: false },
    { atNs: 10 * S, kind: "member-started", member: "n1", pid: 1 },
  ];
  assert.equal(kindOf({ put, events }), "pass,warning");
  assert.equal(kindOf({ put: between(5, 25, NO_LEADER), events }), "liveness");
});

test("a threshold on errors sets the plan's own limit, for the requests that it covers", () => {
  const put = between(0, 8, INTERNAL);
  for (const own of ["put.steady.errors < 30%", "request.run.errors <= 20%"])
    assert.equal(kindOf({ put, thresholds: [own] }), "pass,planned-errors", own);
  for (const other of ["put.steady.errors < 10%", "look-back.steady.errors < 30%", "put.steady.errors > 30%"])
    assert.equal(kindOf({ put, thresholds: [other] }), "liveness", other);
  assert.equal(kindOf({ put, phase: { measured: false } }), "pass");
});

test("a reset stream is backpressure only under a memory budget, which excuses nothing else", () => {
  const put = between(0, 20, "internal: the server reset the stream (code 2)");
  const backpressure = between(0, 20, "resource exhausted: etcdserver: too many requests");
  const hunted = { mayOverload: true, hasMemoryBudget: true };
  assert.equal(kindOf({ put, ...hunted }), kindOf({ put: backpressure, ...hunted }));
  assert.match(kindOf({ put, ...hunted }), /^pass/);
  assert.equal(kindOf({ put, mayOverload: true }), "liveness");
  assert.equal(kindOf({ put, hasMemoryBudget: true }), "liveness");
  assert.equal(kindOf({ put: between(0, 20, INTERNAL), ...hunted }), "liveness");
});

test("an error is expected only where the plan provokes it", () => {
  const compacted = between(0, 30, "out of range: etcdserver: mvcc: required revision has been compacted");
  assert.equal(kindOf({ put: compacted, form: "look-back" }), "pass");
  assert.equal(kindOf({ put: compacted }), "liveness");
  const full = between(10, 40, "resource exhausted: etcdserver: mvcc: database space exceeded");
  assert.equal(kindOf({ put: full, hasQuota: true }), "pass,planned-errors");
  assert.equal(kindOf({ put: full }), "liveness");
});

test("queueing and backpressure are deliberate overload in a search for capacity; a hang is not", () => {
  const queue = (second: number) => (second < 20 ? 0.001 + second / 10.1 : DEADLINE_REASON);
  const backpressure = between(20, 40, "unknown: etcdserver: too many requests");
  const loops: Phase["loop"][] = [
    { kind: "closed", concurrency: 1000 },
    { kind: "open", ratePerSecond: 30, to: 9000, arrivals: "even" },
  ];
  for (const loop of loops) {
    for (const put of [queue, backpressure]) assert.equal(kindOf({ put, phase: { loop } }), "pass,planned-errors");
    assert.equal(kindOf({ put: between(20, 40, DEADLINE_REASON), phase: { loop } }), "liveness");
  }
  for (const put of [queue, backpressure]) assert.equal(kindOf({ put }), "liveness");
});

test("a stall of the host makes the timeouts that it can explain inconclusive, and nothing else", () => {
  const put = between(10, 16, DEADLINE_REASON);
  const [doubt] = evidenceOf({ put, hostStalls: shortOfCpu(11, 14) });
  assert.equal(doubt?.kind, "inconclusive");
  assert.match(doubt?.summary ?? "", /^15 % of put requests .*\. The host stalled \(short of CPU for 3\.0 s\)/);
  assert.equal(kindOf({ hostStalls: shortOfCpu(0, 62) }), "pass");
  assert.equal(kindOf({ put, hostStalls: shortOfCpu(30, 35) }), "liveness");
  assert.equal(kindOf({ put: between(10, 40, DEADLINE_REASON), hostStalls: shortOfCpu(10, 11) }), "liveness");
  assert.equal(kindOf({ put: between(10, 16, INTERNAL), hostStalls: shortOfCpu(0, 62) }), "liveness");
});

test("requests that later ones overtook were lost by the store, however slow the host, unless an election explains it", () => {
  const scenario: Scenario = {
    put: (second, _, i) => second >= 10 && second < 14 && i % 20 > 0 && DEADLINE_REASON,
    hostStalls: shortOfCpu(0, 62),
    events: fault(25, 40),
  };
  assert.equal(kindOf(scenario), "liveness");
  const leaders = [0, 12].map((at, term): RunEvent => ({ atNs: at * S, kind: "leader", member: "n1", term }));
  assert.equal(kindOf({ ...scenario, events: [...fault(25, 40), ...leaders] }), "inconclusive");
});

test("a late expiry is excused in an interval that the plan allows to be overloaded", () => {
  const leases = [leaseRecord("grant", 0, 0, 2), leaseRecord("time-to-live", 20, 20, 0)];
  const kinds = [() => false as const, between(0, 10, NO_LEADER)].map((put) => {
    const { records, events, liveness } = runOf({ put, thresholds: ["request.run.errors <= 100%"] });
    return checkLiveness({ header: HEADER, operations: Operations.of(records), events, leases }, liveness)[0]?.kind;
  });
  assert.deepEqual(kinds, ["liveness", "pass"]);
});

test("a member that never serves again fails the run, unless something else explains it", () => {
  const end = { unserved: { n1: "reads", n3: "writes" } } as const;
  assert.deepEqual(
    evidenceOf({ end }).map(({ kind, summary }) => `${kind}: ${summary}`),
    ["liveness: Liveness failure: n1 served no reads, and n3 served no writes within 20.0 s after the load"],
  );
  assert.equal(kindOf({ end, hostStalls: shortOfCpu(0, 50) }), "liveness");
  assert.equal(kindOf({ end, hostStalls: shortOfCpu(45, 62) }), "inconclusive");
  assert.equal(kindOf({ end, events: fault(5, 10).slice(0, 1) }), "inconclusive");
  assert.equal(kindOf({ end: { ...end, progressing: true } }), "inconclusive");
  assert.equal(kindOf({ end, events: [{ atNs: S, kind: "harness-broke", reason: "" }] }), "inconclusive");
  assert.equal(kindOf({ end: null }), "inconclusive");
});

test("waiver damaged-member stops at the other members, if they are a quorum", () => {
  const put = (second: number, member: string) => second >= 5 && member === "n2" && "not connected";
  const end = { unserved: { n2: "reads" } } as const;
  assert.equal(kindOf({ put, end }), "liveness,liveness");
  assert.equal(kindOf({ put, end, events: [refused("n2", 5)] }), "pass,damaged-member");
  const all = { put: between(5, 40, NO_LEADER), end: { unserved: { n1: "reads" } } } as const;
  assert.equal(kindOf({ ...all, events: [refused("n2", 5)] }), "liveness,liveness,damaged-member");
  assert.equal(kindOf({ ...all, events: [refused("n2", 5), refused("n3", 6)] }), "pass,damaged-member");
  const exit = {
    atNs: 5 * S,
    kind: "member-exited",
    member: "n2",
    code: 1,
    signal: null,
    planned: true,
    crashed: false,
  } as const;
  assert.equal(
    kindOf({ put: between(20, 40, NO_LEADER), events: [exit, refused("n2", 5)] }),
    "liveness,damaged-member",
  );
});

test("convergence is not required of a member that refused to start, nor for a marker write that follows it", () => {
  const verdictOf = (revisions: Record<string, number>, ...more: RunEvent[]): string => {
    const { records, events } = runOf({ end: { revisions }, events: more });
    const [marker, last] = [records[1199] as OperationRecord, 1201];
    const kv = { value: "v1199", createRevision: 2, modRevision: last, version: 1200 };
    const read: OperationRecord = {
      ...marker,
      id: 1200,
      phase: FINAL_PHASE,
      request: { kind: "get", key: "k", serializable: false },
      startNs: 70 * S,
      endNs: 71 * S,
      outcome: { kind: "ok", response: { kind: "get", revision: last, kv } },
    };
    const all = [...records.slice(0, -1), { ...marker, phase: FINAL_PHASE }, read];
    return checkOne("converged", { operations: all, events, header: { members: MEMBERS, exclusive: false } }).verdict;
  };
  assert.equal(verdictOf({ n1: 1200, n2: -1, n3: 1200 }), "unknown");
  assert.equal(verdictOf({ n1: 1200, n2: -1, n3: 1200 }, refused("n2", 5)), "valid");
  assert.equal(verdictOf({ n1: 1200, n2: -1, n3: 1199 }, refused("n2", 5)), "invalid");
  assert.equal(verdictOf({ n1: 900, n2: -1, n3: -1 }, refused("n2", 5), refused("n3", 6)), "valid");
});

/** One entry of the account for each second of the load. */
const entries = (own: Partial<AccountEntry>, count = 1): AccountEntry[] =>
  Array.from({ length: 40 }, (_, second) => ({
    workload: "api",
    shape: "nested-txn",
    member: "n1",
    outcome: "ok",
    count,
    startNs: second * S,
    endNs: second * S + 1e6,
    ...own,
  }));
const probed = (failures: readonly RecoveryFailure[] = []): RunEvent => ({
  atNs: 83 * S,
  kind: "recovery-probed",
  startNs: 63 * S,
  members: MEMBERS,
  shapes: ["put"],
  failures,
});
const dropped = (heldUpBy: "store" | "generator") =>
  entries({ workload: "mix", shape: "put", outcome: "not-sent", reason: "dropped", heldUpBy }, 10);

test("the errors of a workload count by shape, and expected ones do not", () => {
  const others = entries({ shape: "put" }, 100);
  const [failure] = evidenceOf({ account: [...others, ...entries({ outcome: "unknown", reason: INTERNAL })] });
  assert.match(failure.summary, /^Liveness failure: 100 % of nested-txn \(api\) requests failed in steady/);
  assert.equal(kindOf({ account: [...others, ...entries({ outcome: "expected", reason: "compacted" })] }), "pass");
});

test("a rare shape that always fails is inconclusive, unless one election can explain its errors", () => {
  const failing = entries({ shape: "compaction", outcome: "unknown", reason: NO_LEADER });
  assert.equal(kindOf({ account: failing.slice(0, 2) }), "pass");
  assert.equal(kindOf({ account: failing.slice(0, 3) }), "inconclusive");
});

test("one member's errors fail the run although the others dilute them, unless a threshold allows more", () => {
  const put = (_: number, member: string, i: number) => member === "n2" && i % 30 === 1 && INTERNAL;
  assert.match(evidenceOf({ put })[0].summary, /^Liveness failure: 10 % of put requests to n2 failed/);
  assert.equal(kindOf({ put, thresholds: ["put.run.errors < 6%"] }), "pass");
});

test("a threshold on the mix excuses a workload's timeouts, but not its other errors", () => {
  const thresholds = ["request.run.errors <= 100%"];
  assert.equal(
    kindOf({ thresholds, account: entries({ outcome: "unknown", reason: DEADLINE_REASON }) }),
    "pass,planned-errors",
  );
  assert.equal(kindOf({ thresholds, account: entries({ outcome: "unknown", reason: INTERNAL }) }), "liveness");
});

test("dropped requests are the store's errors or make the run inconclusive, except in deliberate overload", () => {
  assert.equal(kindOf({ account: dropped("store") }), "liveness");
  assert.equal(kindOf({ account: dropped("generator") }), "inconclusive");
  const ramp = { loop: { kind: "open", ratePerSecond: 30, to: 90, arrivals: "even" } } as const;
  for (const [account, kinds] of [
    [dropped("store"), "pass,planned-errors"],
    [dropped("generator"), "pass"],
  ]) {
    assert.equal(kindOf({ account, phase: ramp }), kinds);
    assert.equal(kindOf({ account, thresholds: ["request.run.errors <= 100%"] }), kinds);
  }
});

test("a failed recovery probe fails the run whatever its thresholds", () => {
  const events = [...fault(30, 39), probed(MEMBERS.map((member) => ({ shape: "put", member, reason: INTERNAL })))];
  const scenario = { events, account: [], thresholds: ["request.run.errors <= 100%"] };
  assert.deepEqual(
    evidenceOf(scenario).map(({ summary }) => summary),
    [
      "Liveness failure: put did not recover on n1, n2, n3 in 20.0 s of probing after the load; last error: internal: boom",
    ],
  );
  assert.equal(kindOf({ ...scenario, hostStalls: shortOfCpu(63, 80) }), "liveness");
});

test("a run with a fault needs the recovery probe, unless it is a release's that had none", () => {
  assert.equal(kindOf({ events: [...fault(30, 39), probed()], account: [] }), "pass");
  assert.equal(kindOf({ events: fault(30, 39), account: [] }), "inconclusive");
  assert.equal(kindOf({ events: fault(30, 39) }), "pass");
});

test("the errors of a phase that alternates are counted over all its slices", () => {
  const events = Array.from({ length: 40 }, (_, i): RunEvent[] => [
    { atNs: i * S, kind: "slice-started", phase: "steady" },
    { atNs: (i + 0.9) * S, kind: "slice-ended", phase: "steady" },
  ]).flat();
  assert.equal(kindOf({ events, phase: { slices: 40 }, put: (_, __, i) => i % 5 === 0 && INTERNAL }), "liveness");
});

const stalled = (cause: string, from = 0, to = 90) => [
  { startNs: from * S, endNs: to * S, resource: cause === "slow-disk" ? "disk" : "cpu", cause },
];

test("waiver stalled-host stops one recovery time after a freeze or a stop, and at refusals", () => {
  const lostUntil = (end: number) => (second: number, _: string, i: number) =>
    second >= 11 && second < end && i % 20 > 0 && DEADLINE_REASON;
  for (const cause of ["freeze", "stop"]) {
    const hostStalls = stalled(cause, 10, 11);
    const [doubt] = evidenceOf({ put: lostUntil(21), hostStalls });
    assert.deepEqual([doubt.kind, doubt.cause, doubt.waived.by], ["inconclusive", "host-stall", "stalled-host"]);
    assert.equal(kindOf({ put: lostUntil(24), hostStalls }), "liveness");
    assert.equal(kindOf({ put: between(11, 20, NO_LEADER), hostStalls }), "inconclusive");
    for (const refusal of [INTERNAL, "unavailable: the key is locked"])
      assert.equal(kindOf({ put: between(11, 20, refusal), hostStalls }), "liveness");
  }
  assert.equal(kindOf({ put: lostUntil(21), hostStalls: stalled("neighbours") }), "liveness");
});

test("a slow host does not explain a shape that hangs while another that needs as much is served", () => {
  const kindBeside = (shape: string, cause: string, put = between(0, 40, DEADLINE_REASON)) =>
    kindOf({ put, account: entries({ workload: "mix", shape }), hostStalls: stalled(cause) });
  assert.equal(kindBeside("get-linearizable", "neighbours"), "liveness");
  assert.equal(kindBeside("get-linearizable", "neighbours", between(10, 40, DEADLINE_REASON)), "inconclusive");
  assert.equal(kindBeside("get-serializable", "neighbours"), "inconclusive");
  assert.equal(kindBeside("get-linearizable", "slow-disk"), "inconclusive");
  assert.equal(kindBeside("delete", "slow-disk"), "liveness");
});

test("a slow host does explain new connections that time out while the open ones are served", () => {
  const account = entries({ workload: "mix", shape: "connect", outcome: "unknown", reason: DEADLINE_REASON });
  assert.equal(kindOf({ account, hostStalls: stalled("neighbours") }), "inconclusive");
  assert.equal(kindOf({ account }), "liveness");
});

test("a stall explains the probe's timeouts, unless a shape never succeeded while writes did", () => {
  const kindAfter = (hostStalls, ...failures: Partial<RecoveryFailure>[]) => {
    const timeout = { shape: "campaign", member: "n1", reason: DEADLINE_REASON, successes: 0 };
    return kindOf({ hostStalls, events: [probed(failures.map((failure) => ({ ...timeout, ...failure })))] });
  };
  assert.equal(kindAfter(stalled("neighbours"), { successes: 5 }), "inconclusive");
  assert.equal(kindAfter(stalled("neighbours", 63, 72), { successes: 5 }), "liveness");
  assert.equal(kindAfter(stalled("neighbours"), {}), "liveness");
  assert.equal(kindAfter(stalled("neighbours"), {}, { shape: "put" }), "inconclusive");
  assert.equal(kindAfter(stalled("slow-disk", 65, 90), {}), "inconclusive", "writes passed before the stall");
  for (const reason of [DEADLINE_REASON, "unknown: etcdserver: no leader", "unavailable: no response to the login"])
    assert.equal(kindAfter(stalled("freeze", 70, 75), { reason }), "inconclusive", reason);
  assert.equal(kindAfter(stalled("freeze", 55, 62), {}), "liveness");
  assert.equal(kindAfter(stalled("freeze", 70, 75), {}, { shape: "put", reason: INTERNAL }), "liveness");
});

test("contention explains a late expiry only if it also made requests time out", () => {
  const leases = [leaseRecord("grant", 0, 0, 2), leaseRecord("time-to-live", 20, 20, 0)];
  const kinds = [() => false as const, between(5, 6.5, DEADLINE_REASON)].map((put) => {
    const { records, events, liveness } = runOf({ put, hostStalls: stalled("neighbours") });
    return checkLiveness({ header: HEADER, operations: Operations.of(records), events, leases }, liveness)[0]?.kind;
  });
  assert.deepEqual(kinds, ["liveness", "inconclusive"]);
});

test("a fault that timed out shows a stuck cluster, unless the host stalled meanwhile", () => {
  const resultOf = (cause: string, hostStalls) => {
    const unverified = { atNs: 35 * S, kind: "fault-unproven", fault: "cut", cause, reason: "n1 lived" };
    const { records, events, liveness } = runOf({ events: [...fault(5, 36), unverified], hostStalls });
    const verdict = runChecks(
      { header: HEADER, operations: records, events, watchEvents: [], watchers: [], leases: [] },
      { checks: [], windows: [], interruptedBy: null, nowMs: () => 0, liveness },
    );
    const isStuck = failuresOf(verdict, [unverified]).some(({ kind }) => kind === "liveness");
    const [doubt] = verdict.outcome.reasons;
    if (doubt.cause === "fault-unverified") assert.deepEqual(doubt.details, ["Fault cut: n1 lived"]);
    else assert.match(verdict.headline, /^Fault cut: n1 lived\. The host stalled /);
    return [doubt.cause, isStuck];
  };
  assert.deepEqual(resultOf("restart-timeout", stalled("freeze", 10, 30)), ["host-stall", false]);
  assert.deepEqual(resultOf("restart-timeout", stalled("freeze", 2, 6)), ["fault-unverified", true]);
  assert.deepEqual(resultOf("no-effect", stalled("freeze", 2, 6)), ["host-stall", false]);
  assert.deepEqual(resultOf("no-effect", stalled("neighbours")), ["fault-unverified", false]);
});

test("a run whose own load saturates the CPU still fails, and says so", () => {
  const summaryOf = (reason: string, seconds: number) =>
    evidenceOf({ put: between(10, 20, reason), cpuSaturation: [{ startNs: 0, endNs: seconds * S }] })[0].summary;
  assert.match(summaryOf(DEADLINE_REASON, 30), /^Liveness failure: .*saturated the CPU for 75 % of that time/);
  assert.doesNotMatch(summaryOf(DEADLINE_REASON, 10), /saturated/);
  assert.doesNotMatch(summaryOf(INTERNAL, 30), /saturated/);
});

test("waiver planned-errors stops at the plan's threshold, and counts the errors below it", () => {
  const thresholds = ["put.steady.errors <= 20%"];
  const [, note] = evidenceOf({ put: between(0, 8, INTERNAL), thresholds });
  assert.deepEqual(note.waived, { by: "planned-errors", kind: "liveness", count: 240 });
  assert.equal(kindOf({ put: between(0, 8.1, INTERNAL), thresholds }), "liveness");
  assert.equal(kindOf({ put: between(0, 8, INTERNAL), hasQuota: true }), "liveness");
});

test("waiver planned-errors counts the probe's rejected writes, and stops far below the quota", () => {
  const scenario = (quota: number, peakBytes?: number, measured = true) => {
    const plan = { faults: [], phases: [{ ...STEADY, measured }], flags: { "quota-backend-bytes": quota } };
    return { events: [{ ...probed(), noSpaceErrors: 7 }], hasQuota: hasQuota(plan, BUILT_IN, peakBytes) };
  };
  assert.deepEqual(evidenceOf(scenario(8e9, 4e9))[1].waived, { by: "planned-errors", kind: "liveness", count: 7 });
  for (const mayBeFull of [scenario(8e9), scenario(8e6, 1e5), scenario(8e9, 1e5, false)])
    assert.equal(kindOf(mayBeFull), "pass,planned-errors");
  for (const hasRoom of [scenario(8e9, 3.9e9), scenario(0, 1e5), scenario(-1)])
    assert.equal(kindOf(hasRoom), "liveness");
});

test("waiver unsettled-cluster stops at the errors of the load", () => {
  const end = { unserved: { n1: "reads" }, progressing: true } as const;
  assert.equal(evidenceOf({ end })[0].waived.by, "unsettled-cluster");
  assert.equal(kindOf({ end, put: between(0, 8, DEADLINE_REASON) }), "inconclusive,liveness");
});

test("a failed probe is kept as a detail of the load's failure", () => {
  const events = [probed([{ shape: "lock", member: "n1", reason: INTERNAL }])];
  assert.match(evidenceOf({ events, put: between(0, 8, INTERNAL) })[0].details.at(-1), /lock failed on n1/);
});

const TIMED_OUT = { outcome: "unknown", reason: DEADLINE_REASON } as const;
const BACKPRESSURE = "unknown: etcdserver: too many requests";
const causeOf = (scenario: Scenario) => evidenceOf(scenario)[0]?.cause;
const exited = (member: string, second: number, crashed = false) => ({
  atNs: second * S,
  kind: "member-exited",
  member,
  crashed,
});

test("deliberate overload needs a store that still serves, and excuses no wrong error", () => {
  const phase = { loop: { kind: "closed", concurrency: 1000 } } as const;
  assert.equal(kindOf({ phase, put: between(20, 40, INTERNAL) }), "liveness");
  assert.equal(kindOf({ phase, put: () => BACKPRESSURE }), "liveness");
  assert.equal(kindOf({ phase, put: (_, member) => member === "n1" && BACKPRESSURE }), "pass,planned-errors");
  // Queued puts explain the timeouts of a workload, but not those of another class of the mix.
  assert.equal(kindOf({ phase, account: entries(TIMED_OUT) }), "liveness");
  const queued: Scenario = { phase, put: (_, __, i) => i < 10 && 1.5 };
  assert.equal(kindOf({ ...queued, account: entries(TIMED_OUT) }), "pass,planned-errors");
  assert.equal(kindOf({ ...queued, account: entries({ ...TIMED_OUT, workload: "mix" }) }), "liveness");
});

test("a threshold on a class of the mix does not cover a workload's shape of that name", () => {
  const account = entries({ ...TIMED_OUT, shape: "put" });
  assert.equal(kindOf({ account, thresholds: ["put.run.errors <= 100%"] }), "liveness");
});

test("a failed injection excuses errors from its planned start until a recovery time after it", () => {
  const faults = [
    { name: "other", phase: "steady", atMs: 0 },
    { name: "cut", phase: "later", atMs: 3000 },
  ];
  const events = [
    { atNs: 2 * S, kind: "phase-started", phase: "later" },
    { atNs: 10 * S, kind: "fault-unproven", fault: "cut" },
  ];
  const kindDuring = (from: number, to: number) => kindOf({ faults, events, put: between(from, to, NO_LEADER) });
  assert.deepEqual(
    [kindDuring(4, 5), kindDuring(5, 20), kindDuring(20, 21.5)],
    ["liveness", "pass,warning", "liveness"],
  );
  assert.equal(kindOf({ events, put: between(5, 20, NO_LEADER) }), "liveness");
});

test("the others must serve a recovery time after a member crashed or an added one exited", () => {
  const crashes = [exited("n2", 5, true), exited("n4", 5, true)];
  for (const events of [crashes, [exited("n4", 5)]]) {
    assert.equal(kindOf({ events, put: between(5, 15, NO_LEADER) }), "pass");
    assert.equal(kindOf({ events, put: between(15, 20, NO_LEADER) }), "liveness");
  }
  assert.equal(kindOf({ events: [...crashes, probed([{ shape: "put", member: "n2", reason: NO_LEADER }])] }), "pass");
});

test("a slow clock excuses errors, and a jump of the wall clock does not", () => {
  const kindWith = (name: string, rate: number) =>
    kindOf({ events: fault(5, 10), put: between(5, 10, NO_LEADER), clockRates: new Map([[name, rate]]) });
  assert.deepEqual([kindWith("cut", 0.5), kindWith("cut", 1), kindWith("other", 1)], ["pass", "liveness", "pass"]);
});

test("a doubt is the host's only if a stall covers all of its requests", () => {
  const few = entries({ ...TIMED_OUT, workload: "mix" }).slice(20, 22);
  for (const [account, otherwise] of [
    [few, "unresponsive"],
    [dropped("generator"), "generator-behind"],
  ]) {
    assert.equal(causeOf({ account, hostStalls: stalled("freeze") }), "host-stall");
    assert.equal(causeOf({ account, hostStalls: stalled("freeze", 0, 10.5) }), otherwise);
  }
});

test("a stall explains lost connections and the store's own timeouts", () => {
  for (const reason of ["not connected", "canceled: gone", "unavailable: etcdserver: request timed out"])
    assert.equal(
      causeOf({ account: entries({ ...TIMED_OUT, reason }), hostStalls: stalled("freeze") }),
      "host-stall",
      reason,
    );
});

test("only enough requests of the mix, to the same members at the same time, refute a slow host", () => {
  const deletes = entries({ workload: "mix", shape: "delete" });
  const hung = { put: between(0, 40, DEADLINE_REASON), hostStalls: stalled("neighbours") };
  assert.equal(kindOf({ ...hung, account: deletes.slice(0, 10) }), "liveness");
  assert.equal(kindOf({ ...hung, account: deletes.slice(0, 9) }), "inconclusive");
  assert.equal(kindOf({ ...hung, account: entries({ shape: "delete" }) }), "inconclusive");
  assert.equal(kindOf({ ...hung, put: (_, member) => member === "n2" && DEADLINE_REASON }), "inconclusive");
  assert.equal(kindOf({ ...hung, put: between(20, 40, DEADLINE_REASON), events: fault(15, 16) }), "inconclusive");
});

test("one write that passed the probe on the same member refutes a slow host", () => {
  const hung = { shape: "campaign", member: "n1", reason: DEADLINE_REASON, successes: 0 };
  const probe = { ...probed([hung, { ...hung, shape: "put", member: "n2" }]), shapes: ["put", "campaign"] };
  assert.equal(kindOf({ events: [probe], hostStalls: stalled("neighbours") }), "liveness");
});

test("a stall explains an unverified fault only from that fault's injection on", () => {
  const events = [{ atNs: 0, kind: "fault-injected", fault: "other" }, ...fault(20, 36)];
  const explains = (cause: string, hostStalls, name = "cut") =>
    new Stalls(hostStalls, 10 * S).explainsUnverified(
      { atNs: 35 * S, fault: name, cause },
      faultSpans(events).filter((span) => span.name === name),
    );
  assert.equal(explains("no-effect", stalled("freeze", 1, 2)), false);
  assert.equal(explains("not-injected", stalled("freeze", 1, 2), "third"), false);
  assert.equal(explains("no-data", stalled("freeze")), false);
  assert.equal(explains("membership-timeout", stalled("neighbours")), true);
});

test("requests outside the measured intervals do not count", () => {
  const [whole] = runOf({}).liveness.intervals;
  const intervals = [{ ...whole, startNs: 10 * S, endNs: 20 * S }];
  const isOutside = (second: number) => second < 10 || second >= 20;
  const account = dropped("generator").filter((_, second) => isOutside(second));
  assert.equal(kindOf({ intervals, account, put: (second) => isOutside(second) && INTERNAL }), "pass");
});

test("a run whose preload gave up cannot pass", () => {
  assert.equal(causeOf({ events: [{ atNs: 0, kind: "preloaded", keys: 1, failure: INTERNAL }] }), "preload-failed");
  const failure = "n1: invalid argument: etcdserver: request is too large";
  assert.equal(causeOf({ events: [{ atNs: 0, kind: "preloaded", keys: 0, failure }] }), "request-limit");
});

test("in an early release's run, a missing revision fails unless an exit or a signal explains it", () => {
  const end = { unserved: undefined, waitedNs: undefined, revisions: { n1: 1, n2: -1 } };
  assert.equal(evidenceOf({ end })[0].summary, "Liveness failure: n2 served no reads after the load");
  assert.equal(kindOf({ end, events: [exited("n2", 41)] }), "pass");
  assert.equal(kindOf({ end, events: [{ atNs: 41 * S, kind: "interrupted" }] }), "");
});

test("a ramp that does not rise is no deliberate overload", () => {
  assert.equal(kindOf({ phase: { loop: { ...STEADY.loop, to: 30 } }, put: between(20, 40, BACKPRESSURE) }), "liveness");
});

test("a late expiry is waived and counted only during deliberate overload", () => {
  const { records, events, liveness } = runOf({
    phase: { loop: { kind: "closed", concurrency: 1000 } },
    put: between(20, 22.1, BACKPRESSURE),
  });
  const leases = [0, 45].flatMap((second) => [
    leaseRecord("grant", second, second, 2, `a${second}`),
    leaseRecord("time-to-live", second + 15, second + 15, 0, `a${second}`),
  ]);
  const [failure, note] = checkLiveness(
    { header: HEADER, operations: Operations.of(records), events, leases },
    liveness,
  );
  assert.match(failure.summary, /^Liveness failure: lease a45 /);
  assert.equal(note.waived.count, 63 + 1);
});

test("a workload is checked on each of two members, even without any request of the mix", () => {
  const { events, liveness } = runOf({ account: [...entries({}, 100), ...entries({ ...TIMED_OUT, member: "n2" })] });
  assert.equal(checkLiveness({ header: HEADER, operations: new Operations(), events }, liveness)[0].kind, "liveness");
});

test("a stall explains requests that were dropped, or lost shortly before a new leader was seen", () => {
  const hostStalls = stalled("neighbours");
  assert.equal(
    causeOf({ hostStalls, account: dropped("store").map((entry) => ({ ...entry, reason: "not sent: full" })) }),
    "host-stall",
  );
  const events = [0, 15].map((second, term) => ({ atNs: second * S, kind: "leader", member: "n1", term }));
  const put = (second: number, _: string, i: number) => second >= 10 && second < 13 && i % 20 > 0 && DEADLINE_REASON;
  assert.equal(causeOf({ hostStalls, events, put }), "host-stall");
});

test("a shape that is rejected under deliberate overload does not refute a slow host", () => {
  const phase = { loop: { kind: "closed", concurrency: 1000 } } as const;
  const account = entries({ ...TIMED_OUT, workload: "mix", shape: "delete" });
  const hung = { phase, account, hostStalls: stalled("neighbours") };
  assert.equal(kindOf(hung), "liveness");
  assert.equal(kindOf({ ...hung, put: between(20, 40, BACKPRESSURE) }), "inconclusive,planned-errors");
});
