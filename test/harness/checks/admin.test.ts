/** The verdict on administrative requests, from the events and the account of a run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { combine } from "../../../src/harness/checks/verdict.ts";
import { ADMIN_CLIENT } from "../../../src/harness/model/account.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { evidenceOfPart } from "../../../src/harness/model/outcome.ts";
import { decideSuiteRun } from "../../../src/harness/suite/result/outcome.ts";
import { checkOne } from "./check-one.ts";
import { evidenceOf, fault, INTERNAL, kindOf, S, shortOfCpu } from "./liveness/scenario.ts";

const OF_ADMIN = { atNs: 30 * S, fault: "admin", member: "n2" };

function unserved(method: string): RunEvent {
  return { ...OF_ADMIN, kind: "admin-unserved", method, waitedNs: 21 * S, reason: "deadline exceeded" };
}

test("an unserved request fails liveness even during a fault or a stall, since its member served writes", () => {
  const [found] = evidenceOf({ events: [unserved("MemberPromote"), ...fault(1, 35)], hostStalls: shortOfCpu(1, 35) });
  assert.deepEqual([found?.kind, found?.outages[0].what], ["liveness", "MemberPromote"]);
  assert.match(found?.summary ?? "", /MemberPromote failed 3 times in a row in 21\.0 s through n2/);
});

test("a scan of the store is excused only by a fault or a stall at the same time", () => {
  const scan = unserved("Defragment");
  assert.equal(kindOf({ events: [scan, ...fault(1, 5)], hostStalls: shortOfCpu(1, 5) }), "liveness");
  assert.equal(kindOf({ events: [scan, ...fault(1, 35)] }), "pass,warning");
  assert.equal(kindOf({ events: [scan], hostStalls: shortOfCpu(1, 35) }), "inconclusive");
});

test("a failure that a stall leaves undecided leads the headlines with its symptom", () => {
  const liveness = evidenceOf({ events: [unserved("Defragment")], hostStalls: shortOfCpu(1, 35) });
  const doubts = [{ cause: "fault-unverified", text: "fault admin could not be verified" }];
  const input = { planned: [], checks: [], crashed: [], interruptedBy: null, doubts, liveness };
  const { headline, outcome } = combine(input);
  assert.match(headline, /^[^.]*Defragment failed .*\. The host stalled .*inconclusive \(and 1 more\)$/);
  const ofSuite = decideSuiteRun({ runs: [] }, [], evidenceOfPart({ subject: "admin on ts", summary: "" }, outcome));
  assert.ok(ofSuite.headline.startsWith(`admin on ts: ${headline}`));
  assert.equal(combine({ ...input, crashed: ["n1"] }).headline, "n1 crashed");
});

test("an error of a scan is excused by no delay, but by another fault on its member", () => {
  const scan = { ...unserved("Defragment"), reason: "boom", isError: true };
  const [injected, healed] = fault(1, 35);
  const kindBeside = (other, ...more) => kindOf({ events: [scan, { ...injected, ...other }, healed, ...more] });
  assert.equal(kindOf({ events: [scan], hostStalls: shortOfCpu(1, 35) }), "liveness");
  assert.equal(kindBeside({ members: ["n1"] }), "liveness");
  assert.equal(kindBeside({ members: ["n2"], onlyDelays: true }), "liveness");
  assert.equal(kindBeside({ members: ["n2"] }, { atNs: 2 * S, kind: "calls-started", fault: "cut" }), "liveness");
  assert.equal(kindBeside({ members: ["n2"] }), "pass,warning");
});

test("nothing excuses a corrupt backup", () => {
  const events = [{ ...OF_ADMIN, kind: "backup-corrupt", bytes: 4096 }, ...fault(1, 35)];
  const [found] = evidenceOf({ events, hostStalls: shortOfCpu(1, 35) });
  assert.deepEqual([found?.kind, found?.outages[0].what], ["liveness", "Snapshot"]);
  assert.equal(found?.summary, "Liveness failure: a backup of 4096 bytes from n2 does not match its SHA-256");
});

test("the errors of faults' requests do not count towards the load's error rates", () => {
  const entry = {
    shape: "Auth/UserAdd",
    member: "n1",
    outcome: "unknown",
    reason: INTERNAL,
    count: 500,
    startNs: S,
    endNs: 2 * S,
  } as const;
  assert.equal(kindOf({ account: [{ ...entry, workload: "admin" }] }), "liveness");
  assert.equal(kindOf({ account: [{ ...entry, workload: ADMIN_CLIENT }] }), "pass");
});

test("the check admin has one finding for each request, and says what it did not exercise", () => {
  const figures = ["admin requests", "invalid requests"].map((name) => ({ name, value: 5, unit: "count" }) as const);
  const measured: RunEvent = { ...OF_ADMIN, kind: "fault-measured", figures };
  const accepted = ["n2", "n1"].map(
    (member): RunEvent => ({
      ...OF_ADMIN,
      member,
      kind: "admin-violation",
      rule: "Refused",
      request: "RoleAdd without a name",
    }),
  );
  assert.equal(checkOne("admin", {}).verdict, "unknown");
  assert.equal(checkOne("admin", { events: [{ ...measured, figures: figures.slice(0, 1) }] }).verdict, "unknown");
  const passed = checkOne("admin", { events: [measured] });
  assert.deepEqual([passed.verdict, passed.notExercised], ["valid", ["Unchanged"]]);
  const failed = checkOne("admin", { events: [...accepted, measured] });
  assert.deepEqual(
    [failed.verdict, failed.rules, failed.findings.map(({ text }) => text)],
    ["invalid", ["Refused"], ["Refused: n1, n2 accepted RoleAdd without a name, which it must refuse"]],
  );
});

test("a paused goroutine excuses a request only on its member, and only if it sleeps during the last attempt", () => {
  const withPause = (member: string, until: number): string => {
    const [injected, healed] = fault(1, until);
    return kindOf({ events: [unserved("MemberList"), { ...injected, members: [member], pauses: true }, healed] });
  };
  assert.equal(withPause("n2", 35), "pass,warning");
  assert.match(withPause("n2", 20), /^liveness/);
  assert.match(withPause("n1", 35), /^liveness/);
});
