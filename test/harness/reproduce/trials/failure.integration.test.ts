/** How a run's verdict is reduced to named failures and anomalies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WATCH } from "../../../../src/harness/checks/watch.ts";
import { waitUntilServing } from "../../../../src/harness/faults/members/rolling.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import {
  anomaliesOf,
  checkOf,
  failuresOf,
  idleChecksOf,
  isCrashFailure,
  TOO_FEW_RESPONSES,
} from "../../../../src/harness/reproduce/trials/failure.ts";
import { begin, fakeCluster } from "../../faults/support.ts";

const result = (check: string, verdict: CheckResult["verdict"], ...texts: readonly string[]): CheckResult => ({
  check,
  verdict,
  summary: "",
  findingsTotal: texts.length,
  tookMs: 0,
  findings: texts.map((text) => ({ text, operations: [], atNs: null })),
});

test("watch violations are told apart by the rule name that starts the finding", () => {
  for (const name of WATCH.rules!) {
    const [failure = ""] = failuresOf({ checks: [result("watch", "invalid", `${name}: watcher 1 on n1 was sent it`)] });
    assert.equal(failure, `watch (${name})`);
    assert.equal(checkOf(failure), "watch");
  }
});

test("each violation counts once, and an inconclusive check is an anomaly rather than a failure", () => {
  const checks = [
    result("linearizable", "invalid", "client 7's put of k = v: no order allows that", "client 8 read it"),
    result("watch", "unknown"),
    result("lease", "valid"),
  ];
  assert.deepEqual(failuresOf({ checks }), ["linearizable"]);
  assert.deepEqual(anomaliesOf({ checks }), ["watch undecided"]);
});

test("crashes with the same signature are one failure, whatever numbers, ids and paths they contain", () => {
  const crash = (...crashReasons: readonly string[]): readonly string[] =>
    failuresOf({ checks: [result("watch", "invalid")], crashed: ["n1", "n2"], crashReasons });
  const applied = (index: number): string =>
    `applied ${index} of member 8e9e05c52164694d is past /run/${index}/data/n1`;
  assert.deepEqual(crash(applied(7), applied(1024)), ["watch", "crash (applied N of member N is past PATH)"]);
  assert.deepEqual(crash("out of room", "bad face"), ["watch", "crash (out of room)", "crash (bad face)"]);
  assert.deepEqual(crash(), ["watch", "crash"]);
  assert.ok(isCrashFailure("crash (out of room)") && isCrashFailure("crash") && !isCrashFailure("watch (Ordered)"));
});

test("checks with nothing to check are an anomaly if all of them are, or if a phase was unresponsive", () => {
  const checks = [
    { ...result("linearizable", "unknown"), judged: 0 },
    { ...result("watch", "unknown"), judged: 12 },
    { ...result("lists", "unknown"), judged: 0 },
  ];
  const silentPhases = [{ phase: "steady", requests: 100, answered: 2, reason: "no leader" }];
  assert.deepEqual(idleChecksOf({ checks }), ["linearizable", "lists"]);
  assert.deepEqual(anomaliesOf({ checks, silentPhases }), ["watch undecided", TOO_FEW_RESPONSES]);
  assert.deepEqual(anomaliesOf({ checks }), ["watch undecided"]);
  assert.deepEqual(anomaliesOf({ checks: checks.filter(({ judged }) => judged === 0) }), [TOO_FEW_RESPONSES]);
});

test("a member that never serves again is an anomaly; faults that interfere with each other are not", async (t) => {
  const { cluster } = await fakeCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const reason = await waitUntilServing("n2", { cluster, interrupted: t.signal }).then(() => "", String);
  assert.deepEqual(anomaliesOf({ checks: [] }, [reason]), ["a member did not come back"]);
  assert.deepEqual(anomaliesOf({ checks: [] }, ["n2 runs"]), []);
});

test("a membership change that times out is an anomaly", async (t) => {
  const { cluster } = await fakeCluster(t);
  const { effect, heal } = begin({ kind: "replace-member", member: "leader", learner: false }, cluster);
  const { sustain } = await effect;
  let nowMs = performance.now();
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const reason = await sustain?.(t.signal).then(() => "", String);
  await heal();
  assert.deepEqual(anomaliesOf({ checks: [] }, [reason ?? ""]), ["a change of members did not come about"]);
});
