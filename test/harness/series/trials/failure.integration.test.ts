import assert from "node:assert/strict";
import { test } from "node:test";
import { WATCH_CHECKS } from "../../../../src/harness/checks/watch/watch.ts";
import { waitUntilServing } from "../../../../src/harness/faults/members/rolling.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import {
  checkOf,
  failuresOf,
  idleChecksOf,
  isCrashFailure,
  odditiesOf,
  TOO_QUIET,
} from "../../../../src/harness/series/trials/failure.ts";
import { begin, fakeCluster } from "../../faults/support.ts";

const result = (check: string, verdict: CheckResult["verdict"], ...texts: readonly string[]): CheckResult => ({
  ...{ check, verdict, summary: "", findingsTotal: texts.length, tookMs: 0 },
  findings: texts.map((text) => ({ text, operations: [], atNs: null })),
});

test("what watchers were promised is told apart by the word that a finding begins with", () => {
  for (const { name } of WATCH_CHECKS) {
    const [failure = ""] = failuresOf({ checks: [result("watch", "invalid", `${name}: watcher 1 on n1 was sent it`)] });
    assert.equal(failure, `watch (${name})`);
    assert.equal(checkOf(failure), "watch");
  }
});

test("each broken promise counts once, and what else is odd is no broken promise", () => {
  const checks = [
    result("linearizable", "invalid", "client 7's put of k = v: no order allows that", "client 8 read it"),
    result("watch", "unknown"),
    result("lease", "valid"),
  ];
  assert.deepEqual(failuresOf({ checks }), ["linearizable"]);
  assert.deepEqual(odditiesOf({ checks }), ["watch undecided"]);
});

test("members that crash for the same reason fail alike, whatever numbers, ids and paths it names", () => {
  const crash = (...crashReasons: readonly string[]): readonly string[] =>
    failuresOf({ checks: [result("watch", "invalid")], crashed: ["n1", "n2"], crashReasons });
  const applied = (index: number): string =>
    `applied ${index} of member 8e9e05c52164694d is past /run/${index}/data/n1`;
  assert.deepEqual(crash(applied(7), applied(1024)), ["watch", "crash (applied N of member N is past PATH)"]);
  assert.deepEqual(crash("out of room", "bad face"), ["watch", "crash (out of room)", "crash (bad face)"]);
  assert.deepEqual(crash(), ["watch", "crash"]);
  assert.ok(isCrashFailure("crash (out of room)") && isCrashFailure("crash") && !isCrashFailure("watch (Ordered)"));
});

test("checks with nothing to judge are odd when all are so, or when a phase went unanswered", () => {
  const checks = [
    { ...result("linearizable", "unknown"), judged: 0 },
    { ...result("watch", "unknown"), judged: 12 },
    { ...result("lists", "unknown"), judged: 0 },
  ];
  const silentPhases = [{ phase: "steady", requests: 100, answered: 2, reason: "no leader" }];
  assert.deepEqual(idleChecksOf({ checks }), ["linearizable", "lists"]);
  assert.deepEqual(odditiesOf({ checks, silentPhases }), ["watch undecided", TOO_QUIET]);
  assert.deepEqual(odditiesOf({ checks }), ["watch undecided"]);
  assert.deepEqual(odditiesOf({ checks: checks.filter(({ judged }) => judged === 0) }), [TOO_QUIET]);
});

test("a member that never serves again is odd; faults in each other's way are not", async (t) => {
  const { cluster } = await fakeCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const reason = await waitUntilServing("n2", { cluster, interrupted: t.signal }).then(() => "", String);
  assert.deepEqual(odditiesOf({ checks: [] }, [reason]), ["a member did not come back"]);
  assert.deepEqual(odditiesOf({ checks: [] }, ["n2 runs"]), []);
});

test("a change of members that is asked for in vain for a minute is odd", async (t) => {
  const { cluster } = await fakeCluster(t);
  const { effect, heal } = begin({ kind: "replace-member", member: "leader", learner: false }, cluster);
  const { sustain: goOn } = await effect;
  let nowMs = performance.now();
  t.mock.method(performance, "now", () => (nowMs += 40_000));
  const reason = await goOn?.(t.signal).then(() => "", String);
  await heal();
  assert.deepEqual(odditiesOf({ checks: [] }, [reason ?? ""]), ["a change of members did not come about"]);
});
