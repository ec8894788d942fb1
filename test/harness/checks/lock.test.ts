/** The lock check, on hand-written histories and on simulated correct and faulty stores. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLocks } from "../../../src/harness/checks/lock.ts";
import type { LeaseRecord, LockRecord, QueueHead } from "../../../src/harness/model/history.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { checkOne, toleranceOf } from "./check-one.ts";
import { leaseRecord } from "./simulated-leases.ts";

function record(
  action: LockRecord["action"],
  lease: string,
  startS: number,
  endS: number,
  more: { readonly revision?: number; readonly line?: readonly string[]; readonly leader?: QueueHead } = {},
): LockRecord {
  const times = { startNs: Math.round(startS * 1e9), endNs: Math.round(endS * 1e9) };
  const outcome = { kind: "ok", revision: 7, ...more } as const;
  return { type: "lock", name: "l", lease, action, member: "n1", ...times, outcome };
}

test("granting a lock after its lease expired is a violation", () => {
  const locks = [record("lock", "a1", 1, 4), record("line", "a1", 4, 4.1, { line: ["b2"] })];
  const result = checkLocks(locks, []);
  assert.equal(result.verdict, "invalid");
  assert.equal(
    result.findings[0]?.text,
    "l was granted to lease a1 by n1 at 4.000 s at rev 7, where it was no longer in the wait queue: its lease had expired",
  );
});

test("granting a lock ahead of an earlier waiter is a violation", () => {
  const locks = [record("lock", "a1", 1, 4), record("line", "a1", 4, 4.1, { line: ["b2", "a1"] })];
  assert.match(checkLocks(locks, []).findings[0]?.text ?? "", /where lease b2 was ahead of it in the wait queue$/);
});

test("overlapping holders are a violation only if both leases were certainly alive", () => {
  const own = (lease: string): LockRecord => record("line", lease, 5, 5.1, { line: [lease] });
  const locks = [record("lock", "a1", 1, 2), own("a1"), record("lock", "b2", 1, 4), own("b2")];
  const second = leaseRecord("keepalive", 3.9, 3.95, 2, "b2");
  const verdict = (first: LeaseRecord, ...more: readonly LockRecord[]): string =>
    checkLocks([...locks, ...more], [first, second]).verdict;
  // A renewal sent at 2.1 s keeps the first holder's lease alive until at least 4.1 s; one sent at 1.9 s only until 3.9
  // s.
  assert.equal(verdict(leaseRecord("keepalive", 2.1, 2.2, 2)), "invalid");
  assert.equal(verdict(leaseRecord("keepalive", 1.9, 2.2, 2)), "valid");
  assert.equal(verdict(leaseRecord("keepalive", 2.1, 2.2, "unknown")), "valid");
  assert.equal(verdict(leaseRecord("keepalive", 2.1, 2.2, 2), record("unlock", "a1", 3.9, 6)), "valid");
  assert.equal(verdict(leaseRecord("keepalive", 2.1, 2.2, 2), record("unlock", "a1", 4.05, 6)), "invalid");
});

test("the check is inconclusive if no wait queue was read", () => {
  assert.equal(checkLocks([record("lock", "a1", 1, 2)], []).verdict, "unknown");
});

const turn = fc.record({
  gapMs: fc.integer({ min: 0, max: 1500 }),
  toEffectMs: fc.integer({ min: 0, max: 500 }),
  toAnswerMs: fc.integer({ min: 0, max: 500 }),
  holdMs: fc.integer({ min: 0, max: 4000 }),
  /** How long the lease is kept alive after its grant. The holder may continue without it. */
  keptMs: fc.integer({ min: 0, max: 8000 }),
  /** Delay between the lease's expiry and its revocation. */
  lateMs: fc.integer({ min: 0, max: 1000 }),
  readsQueue: fc.integer({ min: 0, max: 9 }).map((number) => number > 0),
});
type Acquisition = typeof turn extends fc.Arbitrary<infer Value> ? Value : never;

const TTL_S = 2;
type Bug = "grants to an expired lease" | "grants out of turn" | "expires leases early";

/**
 * Simulates a store that grants a lock to each request in turn. `visible` counts the times that `bug` was observable.
 */
function simulate(acquisitions: readonly Acquisition[], bug: Bug | null) {
  const locks: LockRecord[] = [];
  const leases: LeaseRecord[] = [];
  let visible = 0;
  let callMs = 0;
  /** The previous holder: when it actually released the lock, and until when a client must assume that it held it. */
  let before = { lease: "", freeMs: 0, heldMs: 0 };
  for (const [i, { gapMs, toEffectMs, toAnswerMs, holdMs, keptMs, lateMs, readsQueue }] of acquisitions.entries()) {
    callMs += gapMs;
    const lease = `a${i}`;
    const createdMs = callMs + toEffectMs;
    leases.push(leaseRecord("grant", callMs / 1000, callMs / 1000, TTL_S, lease));
    let renewedMs = callMs;
    for (let at = callMs; at <= callMs + keptMs; at += 600) {
      renewedMs = at;
      leases.push(leaseRecord("keepalive", at / 1000, (at + toAnswerMs) / 1000, TTL_S, lease));
    }
    const endsMs = bug === "expires leases early" ? renewedMs : renewedMs + TTL_S * 1000 + lateMs;
    const early = bug === "grants out of turn" && createdMs < before.freeMs;
    const givenMs = early ? createdMs : Math.max(createdMs, before.freeMs);
    const isGone = endsMs <= givenMs;
    if (isGone && bug !== "grants to an expired lease") continue;
    const answerMs = givenMs + toAnswerMs;
    locks.push(record("lock", lease, callMs / 1000, answerMs / 1000));
    const line = [...(early ? [before.lease] : []), ...(isGone ? [] : [lease])];
    if (readsQueue) locks.push(record("line", lease, answerMs / 1000, answerMs / 1000, { line }));
    const unlockMs = answerMs + holdMs;
    locks.push(record("unlock", lease, unlockMs / 1000, (unlockMs + toAnswerMs) / 1000));
    const heldMs = Math.min(unlockMs, renewedMs + TTL_S * 1000);
    if ((readsQueue && (early || isGone)) || (answerMs < before.heldMs && answerMs < heldMs)) visible++;
    if (isGone) continue;
    before = {
      lease,
      freeMs: Math.max(givenMs, Math.min(endsMs, unlockMs + toEffectMs)),
      heldMs: Math.max(before.heldMs, heldMs),
    };
  }
  return { locks, leases, visible };
}

test("a correct store is never reported, whatever is delayed or lost", async () => {
  let given = 0;
  const property = fc.property(fc.array(turn, { minLength: 1, maxLength: 20 }), (acquisitions) => {
    const { locks, leases, visible } = simulate(acquisitions, null);
    assert.equal(visible, 0);
    const { verdict, judged = 0 } = checkLocks(locks, leases);
    given += judged;
    assert.equal(verdict, judged > 0 ? "valid" : "unknown");
  });
  await fc.assert(property, { numRuns: 300 });
  assert.ok(given > runs(300));
});

for (const bug of ["grants to an expired lease", "grants out of turn", "expires leases early"] as const) {
  test(`a store that ${bug} is reported whenever that is observable`, async () => {
    let planted = 0;
    const property = fc.property(fc.array(turn, { minLength: 2, maxLength: 20 }), (acquisitions) => {
      const { locks, leases, visible } = simulate(acquisitions, bug);
      if (visible > 0) planted++;
      assert.equal(checkLocks(locks, leases).verdict === "invalid", visible > 0);
    });
    await fc.assert(property, { numRuns: 100 });
    assert.ok(planted > runs(100) / 4, `planted in ${planted}`);
  });
}

const classes = (locks: readonly LockRecord[], ...alive: readonly string[]): (string | undefined)[] => {
  const leases = alive.map((lease) => leaseRecord("grant", 0, 0, 60, lease));
  return checkLocks(locks, leases).findings.map((finding) => finding.class);
};

/** Two leaders in turn: a1 campaigns at revision 2, proclaims at 4 and resigns; b2, which campaigned at 3, follows. */
const HEADS = {
  "a1/0": { lease: "a1", value: "a1/0", createRevision: 2, modRevision: 2 },
  "a1/1": { lease: "a1", value: "a1/1", createRevision: 2, modRevision: 4 },
  "b2/0": { lease: "b2", value: "b2/0", createRevision: 3, modRevision: 3 },
} as const;
const ELECTION: readonly LockRecord[] = [
  { ...record("campaign", "a1", 1, 2, { revision: 2 }), value: "a1/0" },
  { ...record("proclaim", "a1", 3, 4, { revision: 4 }), value: "a1/1" },
  record("line", "a1", 4, 5, { revision: 4, line: ["a1"] }),
  record("resign", "a1", 10, 11, { revision: 5 }),
  { ...record("campaign", "b2", 1.5, 12, { revision: 3 }), value: "b2/0" },
];
const asked = (lease: string, second: number, leader?: QueueHead): LockRecord =>
  record("leader", lease, second, second + 0.1, leader === undefined ? {} : { leader });
const observed = (second: number, leader: QueueHead): LockRecord => record("observe", "", 0, second, { leader });
const rejected = (second: number): LockRecord => ({
  ...record("proclaim", "a1", second, second + 0.1),
  value: "a1/2",
  outcome: { kind: "failed", reason: "unknown: election: not leader" },
});
const inElection = (...more: readonly LockRecord[]) => classes([...ELECTION, ...more], "a1", "b2");

test("a correct election passes, however late its observers are", () => {
  const seen = Object.values(HEADS).map((head, i) => observed(20 + i, head));
  const locks = [...ELECTION, asked("a1", 6, HEADS["a1/1"]), asked("a1", 11.5, HEADS["b2/0"]), rejected(11.5), ...seen];
  assert.deepEqual(classes(locks, "a1", "b2"), []);
  assert.equal(checkLocks(locks, []).summary, "2 leaders elected: each to the first waiter.");
});

test("a second leader is a violation unless a lease may have expired, as when Go etcd elects a dead candidate", () => {
  const locks = [...ELECTION, record("campaign", "c3", 5, 6, { revision: 6 })];
  assert.deepEqual(classes(locks, "a1", "c3"), ["two leaders"]);
  assert.deepEqual(classes(locks, "a1"), []);
});

test("an acknowledged unlock or resignation takes effect", () => {
  const lock = [record("lock", "a1", 1, 2), record("unlock", "a1", 3, 4)];
  const head = { ...HEADS["a1/0"], value: "" };
  assert.deepEqual(classes([...lock, asked("a1", 5, head)]), ["ineffective release"]);
  assert.deepEqual(classes([...lock, asked("a1", 3.5, head)]), []);
  assert.deepEqual(inElection(asked("a1", 11.5, HEADS["a1/1"])), ["ineffective release"]);
  assert.deepEqual(inElection({ ...record("proclaim", "a1", 11.5, 11.6), value: "a1/2" }), ["ineffective release"]);
});

test("a leader with a live lease may proclaim, and is the one that Leader returns", () => {
  for (const wrong of [rejected(6), asked("a1", 6), asked("a1", 6, HEADS["b2/0"])]) {
    assert.deepEqual(inElection(wrong), ["deposed leader"]);
    assert.deepEqual(classes([...ELECTION, wrong]), []);
  }
});

test("a reported value is one that its candidate proclaimed, at that revision", () => {
  const head = HEADS["a1/1"];
  for (const change of [{ value: "x" }, { lease: "b2" }, { modRevision: 9 }, { createRevision: 1 }, { value: "a1/2" }])
    assert.deepEqual(inElection(rejected(11.5), observed(20, { ...head, ...change })), ["wrong leader value"]);
  assert.deepEqual(inElection(observed(2.5, head)), ["wrong leader value"]);
  // A candidate of an earlier run, and one whose Proclaim was in flight when the history ended.
  assert.deepEqual(inElection(observed(0.5, { ...head, lease: "ff", value: "ff/1", createRevision: 1 })), []);
  assert.deepEqual(inElection(observed(20, { ...HEADS["b2/0"], value: "b2/1", modRevision: 6 })), []);
});

test("leaders and their values are reported in order", () => {
  assert.deepEqual(inElection(asked("a1", 6, HEADS["a1/0"])), ["stale leader"]);
  assert.deepEqual(inElection(observed(20, HEADS["b2/0"]), observed(21, HEADS["a1/1"])), ["stale leader"]);
  assert.deepEqual(inElection(observed(20, HEADS["b2/0"]), { ...observed(21, HEADS["a1/1"]), member: "n2" }), []);
  // A waiter was observed as the leader before the real one proclaimed.
  assert.deepEqual(inElection(observed(2.5, HEADS["b2/0"])), ["stale leader"]);
});

test("a candidate whose lease expired before its Campaign returned may have been observed as the leader", () => {
  const head = { lease: "c3", value: "c3/0", createRevision: 6, modRevision: 6 };
  const refused = (reason: string): LockRecord => ({
    ...record("campaign", "c3", 13, 16),
    value: "c3/0",
    outcome: { kind: "failed", reason },
  });
  const whileWaiting = [
    "unknown: election: not leader",
    "out of range: etcdserver: mvcc: required revision has been compacted",
    "unauthenticated: etcdserver: invalid auth token",
  ];
  for (const reason of whileWaiting) assert.deepEqual(inElection(refused(reason), observed(15, head)), [], reason);
  for (const reason of ["not connected", "not found: etcdserver: requested lease not found"])
    assert.deepEqual(inElection(refused(reason), observed(15, head)), ["wrong leader value"], reason);
});

test("only Go etcd may elect a candidate whose key had left the wait queue", () => {
  const checked = (nextWaiter: number, implementation: "go-etcd" | "other") => {
    const locks = ELECTION.map((entry) =>
      entry.action === "line" ? { ...entry, outcome: { ...entry.outcome, nextWaiter } } : entry,
    );
    return toleranceOf(checkOne("lock", { locks, header: { implementation } }));
  };
  assert.deepEqual(checked(3, "other"), ["valid"]);
  assert.deepEqual(checked(5, "other"), ["invalid", "leader without a lease"]);
  assert.deepEqual(checked(5, "go-etcd"), ["valid", "leader-without-lease 1"]);
});
