/** The convergence check, and how check results combine into a verdict and an exit code. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { FINDINGS_SHOWN_MAX, Findings } from "../../../src/harness/checks/findings.ts";
import type { CheckKind } from "../../../src/harness/checks/kind.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { combine, guarded } from "../../../src/harness/checks/verdict.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { CheckName } from "../../../src/harness/model/plan.ts";
import type { CheckResult, VerdictKind } from "../../../src/harness/model/verdict.ts";
import { guardCheck } from "../../../src/harness/plugins/guard.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { VALID, verdictOf as verdictWith } from "../reproduce/failures.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { type Anomaly, anomalyOf, CHECK_NAMES, checkOne, checkSome } from "./check-one.ts";
import { simulate } from "./simulated.ts";

const MEMBERS = ["n1", "n2", "n3"];

function together(revision: number, converged = true): RunEvent {
  return { atNs: 9e9, kind: "converged", converged, revisions: { n1: revision, n2: revision, n3: revision } };
}

function converged(
  history: HistoryBuilder,
  events: readonly RunEvent[],
  verdict: string,
  cause?: Anomaly | RegExp,
): void {
  const result = checkOne("converged", { ...history, events, header: { members: MEMBERS } });
  equal(result.verdict, verdict, JSON.stringify(result, null, 1));
  if (cause instanceof RegExp) match(`${result.findings[0]?.text} ${result.summary}`, cause);
  else if (cause !== undefined) deepEqual(anomalyOf(result.findings[0]), cause);
}

const final = { at: [900, 910], phase: "final" } as const;
const written = (): HistoryBuilder =>
  new HistoryBuilder().put("a", "1", 2, { at: [0, 10] }).put("a", "2", 3, { at: [20, 30] });

test("acknowledged writes that are present at the end, or overwritten, have survived", () => {
  converged(written().get("a", kv("2", 3, 2, 2), 3, final), [together(3)], "valid");
  const unknown = written()
    .put("a", "3", "unknown", { at: [40, 50] })
    .get("a", kv("3", 4, 3, 2), 4, final);
  converged(unknown, [together(4)], "valid");
  const deleted = written()
    .delete("a", 1, 4, { at: [40, 50] })
    .get("a", null, 4, final);
  converged(deleted, [together(4)], "valid");
  const perhaps = written()
    .delete("a", 0, "unknown", { at: [40, 50] })
    .get("a", null, 4, final);
  converged(perhaps, [together(4)], "valid");
});

test("an acknowledged write that is missing at the end is reported as lost", () => {
  converged(written().get("a", kv("1", 2), 3, final), [together(3)], "invalid", [
    "lost write",
    "revision 3 wrote a = 2 (mod revision 3, version 2)",
  ]);
  converged(written().get("a", null, 3, final), [together(3)], "invalid", [
    "lost write",
    "revision 3 wrote a = 2 (mod revision 3, version 2)",
  ]);
  const undone = written()
    .delete("a", 1, 4, { at: [40, 50] })
    .get("a", kv("2", 3, 2, 2), 4, final);
  converged(undone, [together(4)], "invalid", ["lost write", "revision 4 deleted a"]);
});

test("members that return different values at one revision have diverged", () => {
  const split = written()
    .get("a", kv("2", 3, 2, 2), 5, final)
    .get("a", kv("x", 4, 3, 2), 5, { ...final, member: "n2" });
  converged(split, [together(5)], "invalid", ["stale read", "revision 4 wrote a = x (mod revision 4, version 3)"]);
});

test("members at different revisions are a violation; a member that was down, or no final read, is inconclusive", () => {
  const fine = written().get("a", kv("2", 3, 2, 2), 3, final);
  const apart: RunEvent = { atNs: 9e9, kind: "converged", converged: false, revisions: { n1: 3, n2: 3, n3: 2 } };
  converged(fine, [apart], "invalid", /n3 rev 2/);
  const exit: RunEvent = {
    atNs: 5e9,
    kind: "member-exited",
    member: "n3",
    code: null,
    signal: "SIGKILL",
    planned: false,
    crashed: false,
  };
  converged(fine, [exit, apart], "unknown", /n3 was down/);
  converged(fine, [exit, { atNs: 6e9, kind: "member-started", member: "n3", pid: 1 }, together(3)], "valid");
  converged(fine, [{ ...apart, revisions: { n1: 3, n2: 3 } }], "unknown", /n3 did not report a revision/);
  converged(fine, [{ ...apart, revisions: { n1: 3, n2: 3, n3: -1 } }], "unknown", /n3 did not report a revision/);
  converged(fine, [{ ...apart, revisions: { n1: 3, n2: 2, n3: -1 } }], "invalid", /n2 rev 2/);
  converged(fine, [together(3, false)], "unknown", /timed out waiting for the members/);
  converged(fine, [], "unknown", /the run did not wait/);
  converged(written(), [together(3)], "unknown", /1 written key had no final read/);
  converged(new HistoryBuilder(), [together(1)], "unknown", /nothing to check/);
});

function result(check: CheckName, verdict: VerdictKind): CheckResult {
  return { check, verdict, summary: "", findings: [], findingsTotal: 0, tookMs: 0 };
}

const base = {
  run: "r",
  staleness: [],
  serializableAsLinearizable: "unknown",
  interruptedBy: null,
  crashed: [],
  doubts: [],
  silentPhases: [],
} as const;

test("the worst verdict (invalid, then unknown, then valid) sets the exit code", () => {
  const verdict = (...kinds: VerdictKind[]): [VerdictKind, number] => {
    const checks = kinds.map((kind, i) => result(CHECK_NAMES[i] as CheckName, kind));
    const combined = combine({ ...base, planned: CHECK_NAMES.slice(0, kinds.length), checks });
    return [combined.verdict, combined.exitCode];
  };
  deepEqual(verdict("valid", "valid"), ["valid", 0]);
  deepEqual(verdict("valid", "unknown"), ["unknown", 3]);
  deepEqual(verdict("unknown", "invalid", "valid"), ["invalid", 2]);
  deepEqual(verdict(), ["unknown", 3]);
});

test("a planned check without a result, or one that threw, is unknown", () => {
  const missing = combine({ ...base, planned: ["watch"], checks: [result("linearizable", "valid")] });
  deepEqual([missing.verdict, missing.checks.length], ["unknown", 2]);
  let nowMs = 0;
  const threw = guarded(
    "watch",
    () => (nowMs += 5),
    () => {
      throw new Error("out of memory");
    },
  );
  deepEqual([threw.verdict, threw.tookMs], ["unknown", 5]);
  match(threw.summary, /out of memory/);
});

test("an interrupted run exits with its signal's code, unless there was a violation", () => {
  const checks = [result("watch", "valid")];
  equal(combine({ ...base, planned: [], checks, interruptedBy: "SIGINT" }).exitCode, 130);
  equal(combine({ ...base, planned: [], checks, interruptedBy: "SIGTERM" }).exitCode, 143);
  equal(combine({ ...base, planned: [], checks, interruptedBy: "SIGHUP" }).exitCode, 129);
  equal(combine({ ...base, planned: [], checks, interruptedBy: "SIGHUP" }).interrupted, true);
  const broken = [result("watch", "invalid")];
  equal(combine({ ...base, planned: [], checks: broken, interruptedBy: "SIGINT" }).exitCode, 2);
});

test("a crash fails the run, and an unverified fault makes it inconclusive", () => {
  const fine = { ...base, planned: [], checks: [result("watch", "valid")] };
  const crash = combine({ ...fine, crashed: ["n2"] });
  deepEqual([crash.verdict, crash.exitCode], ["valid", 1]);
  equal(crash.headline, "n2 crashed");
  const both = combine({ ...fine, crashed: ["n2", "n2"], checks: [result("watch", "invalid")] });
  deepEqual([both.exitCode, both.headline], [2, "Consistency violation: watch. n2 crashed"]);
  const differing = { ...result("linearizable", "invalid"), findings: [{ deviation: "later-txn-headers" }] };
  const crashFirst = combine({ ...fine, crashed: ["n2"], checks: [differing] });
  deepEqual([crashFirst.exitCode, crashFirst.headline], [2, "n2 crashed. Consistency violation: linearizable"]);
  const why = combine({ ...fine, crashed: ["n2", "n3"], crashReasons: ["disk full", "disk full"] });
  deepEqual([why.headline, why.crashReasons], ["n2, n3 crashed (disk full)", ["disk full"]]);
  const leaky = combine({
    ...fine,
    doubts: [{ cause: "fault-unverified", text: "fault partition-leader could not be verified" } as const],
  });
  deepEqual([leaky.verdict, leaky.exitCode], ["unknown", 3]);
  match(leaky.headline, /fault partition-leader could not be verified/);
});

test("all findings are counted, but only the earliest few are kept", () => {
  const findings = new Findings();
  for (let i = 5_000; i > 0; i--) findings.add(`finding ${i}`, [], i);
  const { findings: shown, findingsTotal } = findings.result({ name: "watch", whenEmpty: "" }, 1, "valid", "");
  deepEqual([shown.length, findingsTotal], [FINDINGS_SHOWN_MAX, 5_000]);
  deepEqual(
    shown.map((each) => each.atNs),
    Array.from({ length: FINDINGS_SHOWN_MAX }, (_, i) => i + 1),
  );
});

const SHAPE = {
  operations: 300,
  keys: 6,
  clients: 6,
  members: 3,
  watchers: 3,
  unknown: 5,
  serializable: 50,
  writes: 50,
};

test("a whole run of a correct store is valid, although its stale reads are not linearizable", async () => {
  const seen = { valid: 0, invalid: 0, unknown: 0 };
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const records = simulate(new Prng(seed), SHAPE);
      const verdict = runChecks(
        { ...records, leases: [] },
        {
          // The simulated history has no records for any check but these four.
          checks: ["linearizable", "serializable", "watch", "converged"],
          windows: [{ name: "during", startNs: 0, endNs: Number.MAX_SAFE_INTEGER }],
          interruptedBy: null,
          nowMs: () => 0,
        },
      );
      deepEqual(
        verdict.checks.flatMap((check) => check.findings),
        [],
      );
      deepEqual([verdict.verdict, verdict.exitCode], ["valid", 0]);
      seen[verdict.serializableAsLinearizable]++;
      const stale = verdict.staleness.some((row) => row.stale > 0);
      equal(verdict.serializableAsLinearizable, stale ? "invalid" : "valid");
    }),
    { numRuns: 40 },
  );
  equal(seen.invalid > runs(40) / 2, true, JSON.stringify(seen));
});

test("after a harness failure, diverged members are inconclusive, but a wrong response is still a violation", () => {
  const records = simulate(new Prng(1), SHAPE);
  const apart: RunEvent = { atNs: 1e12, kind: "converged", converged: false, revisions: { n1: 9, n2: 1, n3: 9 } };
  const broke: RunEvent = {
    atNs: 1e11,
    kind: "harness-broke",
    reason: "toxiproxy between the members ended (SIGKILL)",
  };
  const options = {
    checks: ["linearizable", "watch", "converged"] as const,
    windows: [],
    interruptedBy: null,
    nowMs: () => 0,
  };
  const verdictOf = (events: readonly RunEvent[], operations = records.operations) =>
    runChecks({ ...records, operations, leases: [], events }, options);
  deepEqual([verdictOf([apart]).verdict, verdictOf([apart]).exitCode], ["invalid", 2]);
  deepEqual([verdictOf([broke, apart]).verdict, verdictOf([broke, apart]).exitCode], ["unknown", 3]);
  const answered = records.operations.findIndex(
    ({ outcome }) => outcome.kind === "ok" && outcome.response.kind === "put",
  );
  const wrong = records.operations.map((operation, i) =>
    i === answered && operation.outcome.kind === "ok"
      ? { ...operation, outcome: { kind: "ok" as const, response: { kind: "put" as const, revision: 1 } } }
      : operation,
  );
  deepEqual(verdictOf([broke, apart], wrong).exitCode, 2);
});

test("waiver failed-store stops at a store that is only in doubt, and at the store's own checks", () => {
  const application = { ...result("app-verify", "invalid"), subject: "application" } as const;
  const violationsBeside = (store: VerdictKind, kind: "liveness" | "warning") => {
    const checks = [application, result("watch", store)];
    const { outcome } = combine({
      ...base,
      planned: [],
      checks,
      liveness: [{ subject: "liveness", kind, summary: "" }],
    });
    return outcome.reasons.flatMap((reason) => (reason.kind === "violation" ? reason.subject : []));
  };
  deepEqual(violationsBeside("unknown", "warning"), ["check app-verify"]);
  deepEqual(violationsBeside("valid", "liveness"), []);
  deepEqual(violationsBeside("invalid", "warning"), ["check watch"]);
});

test("a plugin's check that throws or returns nonsense has that cause, and cannot choose another", () => {
  const causeOf = (check: () => unknown) => {
    const kinds = [guardCheck({ name: "own", label: "Own", description: "", check } as CheckKind)];
    return checkSome(["own"], {}, { kinds }).outcome.reasons[0]?.cause;
  };
  const undecided = result("own", "unknown");
  equal(
    causeOf(() => JSON.parse("{")),
    "check-threw",
  );
  equal(
    causeOf(() => 7),
    "check-threw",
  );
  equal(
    causeOf(() => ({ checked: 0, findings: [] })),
    "nothing-to-check",
  );
  equal(
    causeOf(() => ({ ...undecided, judged: 0 })),
    "nothing-to-check",
  );
  equal(
    causeOf(() => ({ ...undecided, cause: "host-stall" })),
    "missing-data",
  );
});

test("a failed store waives an application's violation by name, and leaves its other results", () => {
  const checks = [result("app-verify", "invalid"), result("app-view", "valid")].map((check) => ({
    ...check,
    subject: "application",
  }));
  const { outcome } = combine({ ...base, planned: [], checks, crashed: ["n1"] });
  deepEqual(outcome.waived, [{ by: "failed-store", count: 1 }]);
});

test("a doubt does not weaken a violation, and a run without checks can pass only on liveness", () => {
  const doubts = [{ cause: "fault-unverified", text: "no effect" }];
  const failed = combine({ ...base, planned: [], checks: [result("watch", "invalid")], doubts });
  deepEqual([failed.verdict, failed.headline, failed.interrupted], ["invalid", "Consistency violation: watch", false]);
  const hosted = { ...base, planned: [], checks: [], isUnobserved: true };
  equal(combine(hosted).exitCode, 3);
  equal(combine({ ...hosted, liveness: [{ subject: "liveness", kind: "pass", summary: "" }] }).exitCode, 0);
});

test("waiver default-check stops at a check that the plan lists, and at a violation", () => {
  const statusOf = (result: object, isDefault: boolean): string =>
    verdictWith({
      checks: [VALID, { ...VALID, check: "hash", ...result }],
      denied: [{ check: "hash", isDefault, reason: "the user lacks the role root" }],
    }).outcome.status;
  const unchecked = { verdict: "unknown", cause: "missing-data" };
  equal(statusOf(unchecked, true), "PASS");
  equal(statusOf(unchecked, false), "INCONCLUSIVE");
  equal(statusOf({ verdict: "invalid" }, true), "FAIL");
});

test("a write in the final phase is not counted as a final read", () => {
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 10], phase: "final" })
    .get("a", kv("1", 2), 2, { at: [20, 30], phase: "final" });
  match(checkOne("linearizable", history).summary, /^1 operation on 1 key .* and 1 final read:/);
});

test("a fault that could not be healed is named with the reason", () => {
  const events = [together(3), { atNs: 1, kind: "fault-unhealed", fault: "stubborn", reason: "it will not go" }];
  const { outcome } = checkSome(["converged"], { ...written(), events, header: { members: MEMBERS } });
  const doubt = outcome.reasons.find(({ cause }) => cause === "fault-unhealed");
  match(doubt.summary, /fault stubborn could not be healed: it will not go$/);
});

test("a default check that was left out is named with the reason", () => {
  const denied = [{ check: "hashes", reason: "no HashKV", isDefault: true, cause: "missing-call" }];
  const { outcome } = combine({ planned: [], checks: [], crashed: [], interruptedBy: null, doubts: [], denied });
  equal(outcome.notes[0].summary, "The check hashes was left out: no HashKV");
});
