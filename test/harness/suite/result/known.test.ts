/** A known failure excuses the rule or the crash that it names, and nothing else. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FINDINGS_SHOWN_MAX, Findings } from "../../../../src/harness/checks/findings.ts";
import { unavailable } from "../../../../src/harness/model/failure.ts";
import { ABOUT_RUN, about, evidenceOf } from "../../../../src/harness/model/outcome.ts";
import type { Verdict } from "../../../../src/harness/model/verdict.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { outageOf, THREW, VALID, verdictOf } from "../../reproduce/failures.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

async function runWithKnown(
  t: TestContext,
  entry: string,
  fate: ScriptedResult,
  plan = "steady",
): Promise<DecidedSuiteRun> {
  const suite = `name: own\nbudget: 10m\nmustFail: null\nplans: [${plan}]\nknown: [{ target: ts, plan: ${plan}, ${entry} }]`;
  return await fakeSuiteRunner(t).run(await suiteOf(suite), () => fate);
}

function violating(...rules: readonly string[]): ScriptedResult {
  return { exitCode: 2, broken: ["watch"], rules: { watch: rules } };
}

test("an entry for a watch bug covers its own rules, and lost events only if it names those rules", async (t) => {
  for (const [entry, rules, exitCode, warnings] of [
    ["rule: Bookmarkable", ["Bookmarkable"], 0, 0],
    ["rule: Bookmarkable", ["Bookmarkable", "Reliable"], 2, 0],
    ["rule: [Ordered, Reliable]", ["Reliable"], 0, 0],
    ["rule: Ordered, issue: 15220", ["Bookmarkable"], 2, 0],
    // Entries without `rule`, as earlier releases wrote them.
    ["issue: 15220", ["Bookmarkable"], 0, 0],
    ["issue: 15220", ["Reliable"], 2, 0],
    ["issue: 'https://github.com/etcd-io/etcd/issues/15220'", ["Ordered"], 2, 0],
    ["issue: 17529", ["Reliable"], 0, 0],
    ["issue: OURS-12", ["Ordered", "Unique"], 0, 1],
    ["issue: OURS-12", ["Ordered", "Reliable"], 2, 0],
  ] as const) {
    const { outcome } = await runWithKnown(t, `check: watch, ${entry}`, violating(...rules));
    const warned = outcome.notes.filter(({ kind }) => kind === "warning").length;
    assert.deepEqual([outcome.exitCode, warned], [exitCode, warnings], `${entry}: ${rules}`);
  }
  const { headline } = await runWithKnown(t, "check: watch, issue: 15220", violating("Bookmarkable", "Reliable"));
  assert.match(headline, /^steady on ts: Consistency violation \(watch: Reliable\), which is not listed as known/);
});

test("an entry for the lease check covers every rule without a warning, unless it names some", async (t) => {
  for (const [entry, exitCode] of [
    ["check: lease", 0],
    ["check: lease, issue: 15220", 0],
    ["check: lease, rule: [Expiry, TTL]", 0],
    ["check: lease, rule: Expiry", 2],
  ] as const) {
    const fate = { exitCode: 2, broken: ["lease"], rules: { lease: ["Expiry", "TTL"] } };
    const { outcome } = await runWithKnown(t, entry, fate, "bugs/etcd-15247");
    assert.deepEqual([outcome.exitCode, outcome.notes.filter(({ kind }) => kind === "warning")], [exitCode, []], entry);
  }
});

test("a crash is known when every crash of the run has a listed signature", async (t) => {
  const panic = "runtime error: index out of range [3] in mvcc.(*store).compact";
  const exitCodeOf = async (...crashes: readonly (string | null)[]): Promise<number> =>
    (await runWithKnown(t, "crash: index out of range", { exitCode: 1, crashes })).exitCode;
  assert.equal(await exitCodeOf(panic, panic), 0);
  assert.equal(await exitCodeOf(panic, "tocommit(9) is out of range"), 1);
  assert.equal(await exitCodeOf(panic, null), 1);
  assert.equal((await runWithKnown(t, "crash: 'out of range [N]'", { exitCode: 1, crashes: [panic] })).exitCode, 0);
  assert.equal(
    (await runWithKnown(t, "crash: out of range", { ...violating("Ordered"), crashes: [panic] })).exitCode,
    2,
  );
});

test("a known failure does not hide a missed threshold, a liveness failure or an inconclusive check", async (t) => {
  const entry = "check: watch, rule: Ordered";
  const slow = await runWithKnown(t, entry, { ...violating("Ordered"), missed: ["put.steady.p99 < 1ms"] });
  assert.equal(slow.exitCode, 1);
  assert.deepEqual(
    [slow.runs[0]?.times, slow.runs[0]?.evidence?.map(({ kind, source }) => [kind, source])],
    [
      3,
      [
        ["known", { type: "check", name: "watch" }],
        ["threshold", { type: "threshold", name: "put.steady.p99 < 1ms" }],
      ],
    ],
  );
  const violation = { ...about("check", "watch"), kind: "violation", summary: "" } as const;
  const crash = { ...ABOUT_RUN, kind: "crash", summary: "" } as const;
  const liveness = { subject: "liveness", kind: "liveness", summary: "" } as const;
  const undecided = {
    ...about("check", "converged"),
    kind: "inconclusive",
    cause: "missing-data",
    summary: "",
  } as const;
  const exitCodeOf = async (known: string, fate: ScriptedResult): Promise<number> =>
    (await runWithKnown(t, known, fate)).exitCode;
  assert.equal(await exitCodeOf(entry, { ...violating("Ordered"), evidence: [violation, liveness] }), 1);
  assert.equal(await exitCodeOf(entry, { ...violating("Ordered"), evidence: [violation, undecided] }), 3);
  assert.equal(await exitCodeOf("crash: panic", { crashes: ["panic"], evidence: [crash, liveness] }), 1);
  // The check is inconclusive because of the dead member.
  assert.equal(await exitCodeOf("crash: panic", { crashes: ["panic"], evidence: [crash, undecided] }), 0);
});

test("each finding of a hunt fails the suite until an entry names it", async (t) => {
  const stale = { kind: "violation", check: "linearizable", class: "stale read" } as const;
  const crash = { kind: "crash", site: "index N is out of range" } as const;
  for (const [entry, found, exitCode] of [
    ["check: linearizable", [stale], 0],
    ["check: linearizable, class: stale read", [stale], 0],
    ["check: linearizable, class: stale read", [stale, { ...stale, class: "lost write" }], 2],
    ["check: linearizable", [stale, crash], 1],
    ["crash: index 7 is out", [crash], 0],
    ["check: watch, issue: 15220", [{ kind: "violation", check: "watch", rule: "Reliable" }], 2],
    ["check: liveness", [{ kind: "liveness", cause: "unavailable" }], 0],
    ["check: liveness", [unavailable("put"), unavailable("MemberPromote")], 0],
    ["check: liveness, stuck: put", [unavailable("put")], 0],
    ["check: liveness, stuck: put", [unavailable("put"), unavailable("all writes")], 1],
  ] as const) {
    const text = `{ name: own, budget: 1h, mustFail: null, hunts: [{ budget: 5m }], known: [{ target: ts, plan: hunt, ${entry} }] }`;
    const { outcome, runs } = await fakeSuiteRunner(t).run(await suiteOf(text), () => ({
      exitCode: 2,
      evidence: found.map((failure) => ({ subject: "finding", kind: failure.kind, summary: "", failures: [failure] })),
    }));
    assert.equal(outcome.exitCode, exitCode, entry);
    assert.match(runs[0]?.command ?? "", /^faultline hunt --target ts --budget 5m --seed \d+$/);
  }
  await assert.rejects(runWithKnown(t, "crash: panic, class: stale read", {}), /known\.0\.class/);
});

function resultOf(verdict: Verdict): ScriptedResult {
  const evidence = evidenceOf(verdict.outcome).filter(({ kind }) => kind !== "pass");
  return { exitCode: verdict.exitCode, evidence, crashes: verdict.crashReasons ?? [] };
}

/** A run whose check `linearizable` has findings of these classes, in this order. */
function finding(...classes: readonly (string | undefined)[]): ScriptedResult {
  const findings = new Findings();
  for (const [atNs, name] of classes.entries())
    findings.addFinding({ text: "", operations: [], atNs, class: name, count: 1 });
  return resultOf(verdictOf({ checks: [findings.result({ name: "linearizable" }, 1, "valid", "")] }));
}

test("waiver known-failure stops at another class, even beyond the listed findings", async (t) => {
  const entry = "check: linearizable, class: stale read";
  const stale = Array(FINDINGS_SHOWN_MAX).fill("stale read");
  const { exitCode, outcome } = await runWithKnown(t, entry, finding(...stale, "stale read"));
  assert.deepEqual([exitCode, outcome.notes[0]?.waived], [0, { by: "known-failure", kind: "violation" }]);
  const lost = await runWithKnown(t, entry, finding(...stale, "lost write"));
  assert.equal(lost.exitCode, 2);
  assert.match(lost.headline, /\(linearizable: lost write\), which is not listed as known/);
  assert.equal((await runWithKnown(t, entry, finding(...stale, undefined))).exitCode, 2);
});

test("an entry without a class covers all, with a warning if there are several", async (t) => {
  const warningsOf = async (...classes: readonly string[]): Promise<string> => {
    const { outcome } = await runWithKnown(t, "check: linearizable", finding(...classes));
    assert.equal(outcome.status, "PASS");
    return outcome.notes.flatMap(({ kind, summary }) => (kind === "warning" ? summary : [])).join();
  };
  assert.equal(await warningsOf("stale read", "stale read"), "");
  assert.match(await warningsOf("stale read", "lost write"), /`class: \[stale read, lost write\]`/);
});

test("waiver after-known-crash stops at an application's violation, and at a check that threw", async (t) => {
  for (const [check, exitCode] of [
    [{ ...VALID, verdict: "unknown", cause: "missing-data" }, 0],
    [{ ...VALID, subject: "application", verdict: "invalid" }, 3],
    [THREW, 3],
  ] as const) {
    const verdict = verdictOf({ checks: [check], crashed: ["n1"], crashReasons: ["panic"] });
    assert.equal((await runWithKnown(t, "crash: panic", resultOf(verdict))).exitCode, exitCode);
  }
});

test("an entry for etcd@* covers every spelling of Go etcd, and no other store", async (t) => {
  for (const [target, exitCode] of [
    ["etcd", 0],
    ["etcd@3.7.5+instrumented", 0],
    ["etcd=./bin/etcd", 0],
    ["ts", 2],
    ["mutant:leak", 2],
  ] as const) {
    const known = "{ target: etcd@*, plan: steady, check: watch, rule: Ordered }";
    const text = `name: own\nbudget: 10m\nmustFail: null\ntargets: [${target}]\nplans: [steady]\nknown: [${known}]`;
    const { outcome } = await fakeSuiteRunner(t).run(await suiteOf(text), () => violating("Ordered"));
    assert.equal(outcome.exitCode, exitCode, target);
  }
});

test("a plan's entry for liveness waives only what it names as stuck", async (t) => {
  const result = resultOf(verdictOf({ liveness: [outageOf("put"), outageOf("MemberPromote")] }));
  const partly = await runWithKnown(t, "check: liveness, stuck: MemberPromote", result);
  assert.equal(partly.outcome.exitCode, 1);
  assert.match(partly.headline, /^steady on ts: put failed;/);
  const fully = await runWithKnown(t, "check: liveness, stuck: [put, MemberPromote]", result);
  assert.equal(fully.outcome.exitCode, 0);
  await assert.rejects(runWithKnown(t, "check: liveness", result), /needs `stuck`/);
  await assert.rejects(runWithKnown(t, "check: watch, stuck: put", result), /known\.0\.stuck/);
});
