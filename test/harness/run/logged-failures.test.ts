/** What the verdict, reports, suites, hunts, `pack` and `shrink` make of a failure that a member has logged. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { verdictOf } from "../../../src/harness/checks/run-checks.ts";
import { diagnose } from "../../../src/harness/diagnosis/diagnose.ts";
import { failureName, unavailable } from "../../../src/harness/model/failure.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { concessionsOf } from "../../../src/harness/plan/concessions.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { crashWith, loggedWith } from "../../../src/harness/policy/identify.ts";
import { includesFailure } from "../../../src/harness/policy/match.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { nextStepsOf } from "../../../src/harness/report/document/head.ts";
import { incidentLinks } from "../../../src/harness/report/run/incidents/finding-text.ts";
import { incidentsOf } from "../../../src/harness/report/run/incidents/incidents.ts";
import { observationOf } from "../../../src/harness/reproduce/bisect/failure.ts";
import { packRun } from "../../../src/harness/reproduce/pack/pack.ts";
import { momentOf } from "../../../src/harness/reproduce/shrink/sighting.ts";
import { testFix } from "../../../src/harness/reproduce/trials/fixed.ts";
import { crashOf } from "../../../src/harness/reproduce/trials/runner.ts";
import { requireSelectable, selectFailure } from "../../../src/harness/reproduce/trials/selection.ts";
import { checkSettingsOf } from "../../../src/harness/run/evaluate/check-settings.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { addSecrets } from "../../../src/harness/secrets/known.ts";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { withKnown } from "../../../src/harness/suite/kinds/catalogue.ts";
import { parseTargetFile, rolesOf } from "../../../src/harness/targets/file/parse.ts";
import { describeTarget } from "../../../src/harness/targets/resolve.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { documentOf, failed, resultOf } from "../reproduce/hunt/report/pages.ts";

const RACE = "data race between mvcc.(*store).Put and mvcc.(*store).Range";
const OVERFLOW = "AddressSanitizer: heap-buffer-overflow in copy_key";
const PLAN = "name: a\nphases: [{ name: a, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]\n";

const logged = (signature: string) => ({ atNs: 3e9, kind: "failure-logged", member: "n2", signature, lines: [] });
const crash = (reason: string) => ({ atNs: 4e9, kind: "member-exited", member: "n2", crashed: true, reason });
const planWith = (keys: string) => parsePlan(PLAN + keys, "p", () => 1, BUILT_IN);

function verdictWith(...events: readonly object[]) {
  const checks = [{ check: "watch", verdict: "valid", summary: "", findings: [] }];
  return verdictOf({ checks, liveness: [] }, { header: { run: "r" }, events }, { checks: [], interruptedBy: null });
}

function kindsIfKnown(crashes: readonly string[], ...events: readonly object[]): string {
  const run = { plan: "a", target: "ts" };
  const entries = crashes.map((text) => ({ ...run, check: null, crash: text, rules: [], issue: null }));
  const attempt = { ...run, part: "plans", crashes: [], rules: {}, evidence: verdictWith(...events).outcome.reasons };
  return withKnown(attempt, entries, BUILT_IN)
    .map(({ kind }) => kind)
    .join();
}

test("a logged failure fails a run with exit code 1, and one that crashed the member counts once", () => {
  const { exitCode, crashed, headline } = verdictWith(logged(RACE));
  assert.deepEqual([exitCode, crashed, headline], [1, [], `n2 logged a failure (${RACE})`]);
  const { outcome } = verdictWith(logged(RACE), logged(OVERFLOW), crash(OVERFLOW));
  assert.deepEqual(failuresIn(outcome.reasons).map(failureName), [`crash (${OVERFLOW})`, `logged (${RACE})`]);
});

test("a known entry covers its own signature, and no other failure or doubt of the run", () => {
  assert.equal(kindsIfKnown(["mvcc.(*store).Put"], logged(RACE), logged(OVERFLOW)), "known,crash");
  assert.equal(kindsIfKnown(["data race"], logged(RACE), crash("data race")), "crash,known");
  const doubts = [
    { atNs: 5e9, kind: "log-unchecked", reason: "too many" },
    { atNs: 5e9, kind: "fault-unproven", fault: "kill" },
  ];
  assert.equal(kindsIfKnown(["data race"], logged(RACE), ...doubts), "known,inconclusive,inconclusive");
});

test("a race ends no trial, is followed by its name and time, and explains no later outage", () => {
  const race = loggedWith(RACE);
  assert.deepEqual(crashOf(logged(RACE)), []);
  for (const name of ["logged", "logged (data race betw)", failureName(race)]) {
    requireSelectable(name, []);
    assert.equal(selectFailure([{ kind: "crash", site: "boom" }, race], name), race);
  }
  assert.equal(selectFailure([race], "crash"), null);
  const events = [{ atNs: 1e9, kind: "phase-started", phase: "a" }, logged(RACE)];
  const verdict = verdictWith(...events);
  assert.deepEqual(momentOf(race, verdict, events), { phase: "a", afterMs: 2000, faults: [] });
  const causes = diagnose([race, unavailable("put")], { verdict, events }, []).map(({ cause }) => cause);
  assert.deepEqual(causes, [failureName(race), "liveness failure of put"]);
});

test("a report that lacks a stack counts as the complete report of a race in its function, and as no other", () => {
  const parts = ["data race", "data race in mvcc.(*store).Range", "data race in mvcc.(*store).Ran"].map(logged);
  const namesOf = (...events: readonly object[]) => failuresIn(verdictWith(...events).outcome.reasons).map(failureName);
  assert.deepEqual(namesOf(...parts, logged(RACE)), ["logged (data race in mvcc.(*store).Ran)", `logged (${RACE})`]);
  assert.equal(namesOf(...parts).length, 3);
});

test("a logged failure does not reproduce a crash, but a crash over its report reproduces it", () => {
  assert.equal(includesFailure([loggedWith(RACE)], crashWith(RACE)), false);
  assert.equal(includesFailure([crashWith(RACE)], loggedWith(RACE)), true);
});

test("for shrink and fixed, a partial and a complete report of a race reproduce each other", async () => {
  const whole = loggedWith(RACE);
  const part = loggedWith("data race in mvcc.(*store).Put");
  assert.equal(includesFailure([whole], part), true);
  assert.equal(includesFailure([part], crashWith(RACE)), false);
  for (const other of ["data race", "data race in a.b", "data race between a.b and mvcc.(*store).Put"])
    assert.equal(includesFailure([loggedWith(other)], whole), false, other);
  const events = [{ atNs: 1e9, kind: "phase-started", phase: "a" }, logged(part.site)];
  assert.equal(momentOf(whole, verdictWith(...events), events)?.afterMs, 2000);
  const run = async () => ({ status: "FAIL", failures: [part], evidence: [] });
  const { text } = await testFix({ old: run, new: run, failure: whole, oldRate: null, log() {} });
  assert.match(text, /^the new build still fails/);
});

test("a bisection takes a run with another logged failure for clean, but not one with a crash", () => {
  const kindOf = (event: object, wanted: object | null, check?: string) => {
    const evidence = verdictWith(event).outcome.reasons;
    return observationOf({ failures: failuresIn(evidence), doubts: [], evidence }, wanted, check).kind;
  };
  assert.equal(kindOf(logged(RACE), unavailable("put")), "clean");
  assert.equal(kindOf(logged(OVERFLOW), loggedWith(RACE)), "clean");
  assert.equal(kindOf(logged(RACE), null, "watch"), "clean");
  assert.equal(kindOf(logged(RACE), loggedWith(RACE)), "failed");
  assert.equal(kindOf(logged(RACE), null), "inconclusive");
  assert.equal(kindOf(logged("data race in mvcc.(*store).Put"), loggedWith(RACE)), "inconclusive");
  assert.equal(kindOf(logged(RACE), loggedWith("data race in mvcc.(*store).Put")), "inconclusive");
  assert.equal(kindOf(logged(OVERFLOW), crashWith(OVERFLOW)), "inconclusive");
  assert.equal(kindOf(crash(OVERFLOW), loggedWith(RACE)), "inconclusive");
});

test("a new target file may not drop a role's health endpoint", () => {
  const targetWith = (keys: string) => {
    const description = parseTargetFile(`name: a\nroles: [{ name: api, command: [a, "{client}"]${keys} }]`, "a");
    return { kind: "target-file", roles: rolesOf(description) };
  };
  const checked = targetWith(", health: /health");
  assert.deepEqual(concessionsOf(checked, targetWith("")), ["check of api's health endpoint"]);
  assert.deepEqual(concessionsOf(targetWith(""), checked), []);
  assert.deepEqual(concessionsOf(checked, checked), []);
});

test("what a built-in target promises without saying so counts only for a failure that it may hide", () => {
  const file = `name: a\nroles: [{ name: db, command: [a, "{client}"] }, { name: api, command: [a, "{client}"] }]`;
  const proxied = { kind: "target-file", roles: rolesOf(parseTargetFile(file, "a")) };
  const givenUp = (failure?: object) => concessionsOf({ kind: "ts" }, proxied, failure);
  assert.deepEqual(givenUp(), []);
  assert.deepEqual(givenUp(crashWith(RACE)), []);
  assert.deepEqual(givenUp(unavailable("put")), ["promise that members may lose minority"]);
  assert.match(givenUp({ kind: "liveness" }).join(), /health endpoint/);
});

test("an invalid pattern is refused, and a new target file may not drop one", () => {
  assert.throws(() => planWith("failOnLog: ['(']"), /failOnLog.*Invalid regular expression/);
  assert.throws(() => planWith("failOnLog: ['a|']"), /failOnLog.*matches an empty line/);
  const running = "name: a\nfailOnLog: [a]\nmembers: [{ endpoint: '127.0.0.1:1' }]";
  assert.throws(() => parseTargetFile(running, "a"), /failOnLog.*has no logs/);
  const target = { kind: "target-file", roles: [] };
  assert.deepEqual(concessionsOf({ ...target, failOnLog: ["BUG"] }, target), ["pattern BUG of failOnLog"]);
});

test("a pattern that cannot match what it means is refused, and one that only resembles it is not", () => {
  const load = (pattern: string) => planWith(`failOnLog: [${JSON.stringify(pattern)}]`);
  for (const pattern of ["/leader/i", "/^BUG/", "/lost$/"]) assert.throws(() => load(pattern), /failOnLog.*slashes/);
  for (const pattern of ["a\nb", "a\\nb"]) assert.throws(() => load(pattern), /failOnLog.*newline/);
  for (const pattern of ["[[:digit:]]", "a[^_[:space:]]"]) assert.throws(() => load(pattern), /failOnLog.*POSIX/);
  assert.throws(() => load("\\x1B\\[31m"), /failOnLog.*ANSI/);
  for (const pattern of ["/health/", "/proc/sys", "/app/ui", "\\/a/i", "a\\\\nb", "a[^\\n]+", "\\[:digit:]"])
    assert.deepEqual(load(pattern).failOnLog, [pattern]);
});

test("the warning that 0.9.0 stored about an empty log is read as a doubt", (t) => {
  const run = temporaryDirectory(t);
  appendFileSync(join(run, "events.jsonl"), `${JSON.stringify({ atNs: 1, kind: "log-warning", text: "empty" })}\n`);
  assert.deepEqual(readEvents(run), [{ atNs: 1, kind: "log-unchecked", reason: "empty" }]);
});

test("a pack quotes the first logged failures, without secrets and within a limit", async (t) => {
  const run = temporaryDirectory(t);
  cpSync("test/harness/report/released-run", run, { recursive: true });
  const packed = async () => parse(await packRun(run, false, () => undefined))["x-evidence"].logged;
  assert.equal(await packed(), undefined);
  addSecrets(["open-barley-5678"]);
  const lines = ["WARNING: DATA RACE", "Write at 0x1:", "  main.put()", "", "Previous read at 0x1:", "  main.get()"];
  const huge = { ...logged("BUG"), lines: Array(2000).fill("BUG: open-barley-5678") };
  for (const event of [{ ...logged(RACE), lines }, ...Array(11).fill(huge)])
    appendFileSync(join(run, "events.jsonl"), `${JSON.stringify(event)}\n`);
  const texts = await packed();
  assert.ok(texts[0].endsWith([`n2 logged a failure (${RACE})`, ...lines].join("\n")));
  assert.doesNotMatch(texts.join(), /barley/);
  assert.equal(texts[1].length, 20_001);
  assert.deepEqual(texts.slice(10), ["The run has 2 more logged failures."]);
});

test("a report's links tell logged failures apart by their whole signatures", () => {
  const { markup } = incidentLinks(incidentsOf({ checks: [] }, [logged(RACE), logged(`${RACE}<T>`)]));
  assert.ok(markup.includes(`>1. n2: ${RACE}</a>`) && markup.includes(`>2. n2: ${RACE}&`), markup);
});

test("a hunt's result says a signature once", () => {
  const events = [logged(RACE)];
  const [diagnosis] = diagnose([loggedWith(RACE)], { verdict: verdictWith(...events), events }, []);
  const { proof } = documentOf(resultOf(failed(diagnosis.cause, diagnosis.symptoms, diagnosis)));
  assert.equal(proof[0], `Unknown, in 1 of 1 run: n2 logged a failure (${RACE}).`);
});

test("a build with the race detector hashes passwords cheaply, unless the plan sets the cost", () => {
  const { flags } = describeTarget(planWith("target: etcd@3.7.5+race").target, BUILT_IN.targets);
  const member = { initialCluster: new Map(), logLevel: "info", extraFlags: [] };
  const lastCost = (settings: object) => flags({ ...member, ...settings }).findLast((flag) => /bcrypt/.test(flag));
  assert.equal(lastCost({}), "--bcrypt-cost=4");
  assert.equal(lastCost({ extraFlags: ["--bcrypt-cost=9"] }), "--bcrypt-cost=9");
  assert.equal(lastCost({ environment: { ETCD_BCRYPT_COST: "9" } }), undefined);
});

test("waiver race-detector stops at what is not a matter of time, and a plan may refuse overload", () => {
  const mayOverload = (target: string) =>
    checkSettingsOf(planWith(`target: ${target}`), BUILT_IN, { events: [], durationNs: 0 }).liveness.mayOverload;
  assert.deepEqual(["etcd@3.7.5+race+instrumented", "etcd@3.7.5"].map(mayOverload).map(Boolean), [true, false]);
  assert.equal(mayOverload("etcd@3.7.5+race\nclients: { mayOverload: false }"), false);
  const missed = { text: "< 1ms", figure: "put.a.p99", verdict: "missed", value: 9e6, unit: "ns", samples: 5000 };
  const statusOf = (result: object, isSlowed: boolean) =>
    gate(verdictWith(), [result], () => ({ isSlowed })).outcome.status;
  assert.equal(statusOf(missed, true), "PASS");
  assert.equal(statusOf(missed, false), "FAIL");
  assert.equal(statusOf({ ...missed, beyondTiming: true }, true), "FAIL");
});

test("the advice after a logged failure speaks of no crash", () => {
  assert.match(nextStepsOf(verdictWith(logged(RACE)).outcome)[0].text, /^Search the member's log/);
});
