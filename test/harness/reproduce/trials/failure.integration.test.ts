/** How a run's verdict is reduced to named failures and doubts. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { checkLease } from "../../../../src/harness/checks/lease.ts";
import type { UnverifiedError } from "../../../../src/harness/faults/fault.ts";
import { waitUntilServing } from "../../../../src/harness/faults/members/rolling.ts";
import { type Failure, failureName } from "../../../../src/harness/model/failure.ts";
import type { LeaseRecord } from "../../../../src/harness/model/history.ts";
import type { CheckResult, Finding } from "../../../../src/harness/model/verdict.ts";
import { includesFailure } from "../../../../src/harness/policy/match.ts";
import { doubtsOf, failuresOf, idleChecksOf } from "../../../../src/harness/reproduce/trials/problems.ts";
import { leaseRecord } from "../../checks/simulated-leases.ts";
import { begin, fakeCluster } from "../../faults/support.ts";
import { EXPIRY, UNDECIDED, UNRESPONSIVE, verdictOf, WRONG_TTL } from "../failures.ts";

const result = (
  check: string,
  verdict: CheckResult["verdict"],
  ...findings: readonly Partial<Finding>[]
): CheckResult => ({
  check,
  verdict,
  summary: "",
  findingsTotal: findings.length,
  tookMs: 0,
  findings: findings.map((one) => ({ text: "", operations: [], atNs: null, ...one })),
});

test("a premature expiry and a wrong TTL are different failures, with their class", () => {
  const failuresAfter = (record: LeaseRecord): readonly Failure[] =>
    failuresOf(verdictOf({ checks: [checkLease([leaseRecord("grant", 0, 0.1, 4), record], { planned: 1 })] }));
  assert.deepEqual(failuresAfter(leaseRecord("keepalive", 1, 1.1, 0)), [{ ...EXPIRY, class: "premature expiry" }]);
  assert.deepEqual(failuresAfter(leaseRecord("keepalive", 1, 1.1, 5)), [{ ...WRONG_TTL, class: "wrong TTL" }]);
});

test("a violation without a rule, from an old verdict, is the same as one of any rule of its check", () => {
  assert.ok(includesFailure([WRONG_TTL], { kind: "violation", check: "lease" }));
  assert.ok(!includesFailure([WRONG_TTL], { kind: "violation", check: "lock" }));
  assert.ok(!includesFailure([WRONG_TTL], EXPIRY));
});

test("a violation of another class does not reproduce a failure, and one of another shape does", () => {
  const stale = { kind: "violation", check: "linearizable", class: "stale read", shape: "range" } as const;
  assert.ok(!includesFailure([{ ...stale, class: "lost write" }], stale));
  assert.ok(includesFailure([{ ...stale, shape: "txn" }], stale));
});

test("each violation counts once, and an inconclusive check is a doubt rather than a failure", () => {
  const checks = [
    result(
      "linearizable",
      "invalid",
      { rule: "Contents", class: "stale read" },
      { rule: "Revisions", class: "stale read" },
    ),
    result("watch", "unknown"),
    result("lease", "valid"),
  ];
  assert.deepEqual(failuresOf(verdictOf({ checks })), [
    { kind: "violation", check: "linearizable", class: "stale read" },
  ]);
  assert.deepEqual(doubtsOf(verdictOf({ checks })), [UNDECIDED]);
});

test("crashes with the same signature are one failure, whatever numbers, ids and paths they contain", () => {
  const crash = (...crashReasons: readonly string[]): readonly string[] =>
    failuresOf(verdictOf({ checks: [result("watch", "invalid")], crashed: ["n1", "n2"], crashReasons })).map(
      failureName,
    );
  const applied = (index: number): string =>
    `applied ${index} of member 8e9e05c52164694d is past /run/${index}/data/n1`;
  assert.deepEqual(crash(applied(7), applied(1024)), ["watch", "crash (applied N of member N is past PATH)"]);
  assert.deepEqual(crash("out of room", "bad face"), ["watch", "crash (out of room)", "crash (bad face)"]);
  assert.deepEqual(crash(), ["watch", "crash"]);
});

test("checks with nothing to check are a doubt if all of them are, or if a phase was unresponsive", () => {
  const checks = [
    { ...result("linearizable", "unknown"), judged: 0 },
    { ...result("watch", "unknown"), judged: 12 },
    { ...result("lists", "unknown"), judged: 0 },
  ];
  const silentPhases = [{ phase: "steady", requests: 100, answered: 2, reason: "no leader" }];
  assert.deepEqual(idleChecksOf({ checks }), ["linearizable", "lists"]);
  assert.deepEqual(doubtsOf(verdictOf({ checks, silentPhases })), [UNDECIDED, UNRESPONSIVE]);
  assert.deepEqual(doubtsOf(verdictOf({ checks })), [UNDECIDED]);
  const quiet = [{ phase: "quiet", requests: 1, answered: 0, reason: "no leader" }];
  assert.deepEqual(doubtsOf(verdictOf({ checks, silentPhases: quiet })), [UNDECIDED]);
  assert.deepEqual(doubtsOf(verdictOf({ checks: checks.filter(({ judged }) => judged === 0) })), [UNRESPONSIVE]);
});

test("a member that never serves again is a failure; faults that interfere with each other are not", async (t) => {
  const { cluster } = await fakeCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const unverified = await waitUntilServing("n2", { cluster, interrupted: t.signal }).then(
    () => [],
    (error: UnverifiedError) => [error.unverified],
  );
  assert.deepEqual(failuresOf(verdictOf({}), unverified), [{ kind: "liveness", cause: "restart-timeout" }]);
  assert.deepEqual(failuresOf(verdictOf({}), [{ cause: "no-effect", reason: "n2 runs" }]), []);
});

test("a stalled host excuses the timeout of that fault alone, whatever became of the others", () => {
  const doubt = (cause: string, fault: string) => ({ cause, fault, text: "" });
  const verdict = verdictOf({ doubts: [doubt("host-stall", "grow-2"), doubt("fault-unverified", "grow")] });
  assert.equal(failuresOf(verdict, [{ fault: "grow-2", cause: "restart-timeout" }]).length, 0);
  assert.equal(failuresOf(verdict, [{ fault: "grow", cause: "restart-timeout" }]).length, 1);
});

test("a membership change that times out is a failure", async (t) => {
  const { cluster } = await fakeCluster(t);
  const { effect, heal } = begin({ kind: "replace-member", member: "leader", learner: false }, cluster);
  const { sustain } = await effect;
  let nowMs = performance.now();
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const unverified = await sustain?.(t.signal).then(
    () => [],
    (error: UnverifiedError) => [error.unverified],
  );
  await heal();
  // The closed clients' last timers are due by the mocked clock, so they must fire before it is restored.
  await delay(10);
  assert.deepEqual(failuresOf(verdictOf({}), unverified), [{ kind: "liveness", cause: "membership-timeout" }]);
});
