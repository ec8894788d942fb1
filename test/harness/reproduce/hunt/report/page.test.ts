/** The page and the summary of a hunt, from constructed runs. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { diagnose } from "../../../../../src/harness/diagnosis/diagnose.ts";
import { RequestFacts } from "../../../../../src/harness/diagnosis/facts.ts";
import type { StopSignal } from "../../../../../src/harness/model/events.ts";
import { WAIVERS, waive } from "../../../../../src/harness/policy/waivers.ts";
import { writeDashboard } from "../../../../../src/harness/report/dashboard/write.ts";
import type { TargetHuntResult } from "../../../../../src/harness/reproduce/hunt/hunt-target.ts";
import { CARDS_MAX } from "../../../../../src/harness/reproduce/hunt/report/findings.ts";
import { addSecretsOfPlan } from "../../../../../src/harness/secrets/known.ts";
import { newestHuntPage, readHuntSummary } from "../../../../../src/harness/stored/hunt-files.ts";
import { readSuiteHistory } from "../../../../../src/harness/stored/suite-history.ts";
import { headerOf, pageOf, sectionOf, textOf } from "../../../report/pages.ts";
import { failedCheck, partitionedRun, STALE_READ } from "../../../report/partitioned-run.ts";
import { CRASH, documentOf, failed, LISTED, MATCH, PASSED, PLAN, pageIn, resultOf, root } from "./pages.ts";

async function saved(result: TargetHuntResult, interruptedBy: StopSignal | null = null) {
  const { report = assert.fail("no report") } = await pageIn("saved").save(result, documentOf(result, interruptedBy));
  return { page: readFileSync(report, "utf8"), summary: readHuntSummary(dirname(report)) };
}

test("unknown findings come first with their proof, then what was waived, exercised and never reached", async () => {
  const step = {
    actor: "client 1",
    member: "n1",
    startNs: 1,
    endNs: 2,
    outcome: "ok",
    request: "get k",
    response: "7",
    entries: [],
  };
  const counterexample = { steps: [step], conflict: { wrong: 0, against: null, reason: "7 was never written" } };
  const unknown = failed("a new cause", [CRASH], { counterexample });
  const result = resultOf(failed("etcd 15220", [LISTED], { match: MATCH }), unknown, unknown, PASSED);
  const shrunk = { plan: PLAN, after: { failed: 4, runs: 5 }, stoppedBy: null };
  const { page, summary } = await saved({
    ...result,
    groups: result.groups.map((group) => ({ ...group, shrunk })),
  } as never);
  assert.equal(summary.title, "1 unknown finding and 1 known bug in 4 plans");
  let position = page.indexOf("<main>");
  for (const text of [
    "Unknown findings",
    "a new cause",
    "in 2 of 4 runs",
    "7 was never written",
    'href="../run%20%231/report.html"',
    "It failed in 4 of 5 runs",
    "phases:",
    "faultline run it",
    ">Waived<",
    WAIVERS["known-bug"].shown,
    'href="https://github.com/etcd-io/etcd/issues/15220"',
    "matches etcd 15220, fixed in 3.4.31",
    "it asked",
    ">Exercised<",
    'took effect">4<',
    ">Never reached<",
    "partition",
  ]) {
    position = page.indexOf(text, position);
    assert.notEqual(position, -1, text);
  }
});

test("the page opens on the table of findings, or without any on the faults that took effect", async () => {
  const found = await saved(resultOf(failed("a new cause", [CRASH]), PASSED));
  assert.match(
    textOf(headerOf(found.page)),
    /on etcd finding status runs a new cause unknown 1 of 2 .*Next: Reproduce/,
  );
  const clean = await saved(resultOf(PASSED, PASSED));
  assert.match(textOf(headerOf(clean.page)), /on etcd Faults that took effect .* kill 2 of 2 /);
});

test("a resemblance is unknown, and so is a known bug with a symptom that it does not list", async () => {
  const resembling = failed("resembling", [LISTED], { match: { ...MATCH, isAffected: false } });
  const { page, summary } = await saved(resultOf(resembling, failed("etcd 15220", [LISTED, CRASH], { match: MATCH })));
  assert.equal(summary.title, "2 unknown findings in 2 plans");
  assert.match(page, /no room[^<]*<b class="worse">not a listed symptom/);
});

test("a store's text stays text, and no secret is stored, even where a text is cut", async () => {
  const secret = "Zq9<hunter>&'2-long-enough";
  const plan = { ...PLAN, env: { API_TOKEN: secret } };
  addSecretsOfPlan(plan);
  const run = failed(`<script>${secret}`, [{ kind: "crash", site: `<script> ${secret}` }], {
    text: `${" ".repeat(997)}${secret}`,
  });
  const { page, summary } = await saved(resultOf({ ...run, plan }));
  assert.doesNotMatch(page, /<script|Zq9/);
  assert.doesNotMatch(JSON.stringify(summary), /Zq9/);
  assert.match(page, /API_TOKEN: \S*_REDACTED_/);
});

test("only the first findings are shown in full", async () => {
  const { page } = await saved(
    resultOf(...Array.from({ length: CARDS_MAX + 2 }, (_, i) => failed(`cause ${i}`, [CRASH]))),
  );
  assert.equal(page.match(/<article/g)?.length, CARDS_MAX);
  assert.match(page, /hunt\.json has 2 more findings/);
});

test("a hunt that has not ended is no pass, shows a new finding at once, and keeps its folder", async () => {
  const page = pageIn("running");
  const stored = () => readHuntSummary(dirname(join(root, newestHuntPage(root, "running") ?? assert.fail()))).outcome;
  await page.refresh(resultOf(PASSED), documentOf);
  assert.deepEqual(
    [stored().status, stored().reasons[0]?.summary],
    ["INCONCLUSIVE", "The hunt is still running, or was killed"],
  );
  const result = resultOf(PASSED, failed("a new cause", [CRASH]));
  await page.refresh(result, documentOf);
  assert.equal(stored().status, "FAIL");
  await page.save(result, documentOf(result));
  assert.deepEqual([stored().reasons.length, readdirSync(join(root, "running")).length], [1, 1]);
});

test("a hunt that was interrupted before its first verdict has a page", async () => {
  const { page } = await saved(resultOf(), "SIGINT");
  assert.match(page, /INCONCLUSIVE.*interrupted.*No run has ended with a verdict/is);
});

test("a page that cannot be written loses no finding", async () => {
  writeFileSync(join(root, "file"), "");
  const result = resultOf(failed("a new cause", [CRASH]));
  const { outcome } = await pageIn("file/out").save(result, documentOf(result));
  assert.deepEqual(
    outcome.reasons.map(({ kind }) => kind),
    ["crash", "environment"],
  );
});

test("the dashboard lists a hunt with a summary of version 1, and one whose summary is damaged", () => {
  const summary = `{"version":1,"target":"etcd","startedAt":"2026-12-28T11:00:00.000Z","title":"No finding in 3 plans",
    "outcome":{"status":"PASS","exitCode":0,"reasons":[],"notes":[]}}`;
  for (const [name, text] of Object.entries({ "2-hunt": summary, "1-hunt": "{}" })) {
    mkdirSync(join(root, "listed", name), { recursive: true });
    for (const file of ["hunt.json", "report.html"]) writeFileSync(join(root, "listed", name, file), text);
  }
  const dashboard = readFileSync(writeDashboard(join(root, "listed"), readSuiteHistory), "utf8");
  assert.match(
    dashboard,
    /href="2-hunt\/report\.html".*PASS.*No finding in 3 plans.*\n.*href="1-hunt\/report\.html".*Cannot be read/,
  );
  assert.equal(newestHuntPage(root, "listed"), "listed/2-hunt/report.html");
});

test("the pairs that have yet to meet take one line for each state or activity", async () => {
  const possible = ["start", "backup", "compaction"].map((second) => ({ first: "full disk", second }));
  const { page } = await saved(resultOf({ ...PASSED, pairs: { possible, met: possible.slice(0, 1) } }));
  assert.match(page, /Never reached.*2 of 3 pairs.*<li><b>full disk<\/b> with backup, compaction<\/li>/s);
});

test("requests that a fault excused are not counted as errors", async () => {
  const coverage = { runs: 1, requests: 1646, checkedRequests: 0, runsWithFailover: 0, runsWithLoadAfterFaults: 0 };
  const summary = "Availability was not checked";
  const note = waive("explained-by-fault", { subject: "liveness", kind: "liveness", summary, coverage }, 1646);
  const { page } = await saved(resultOf({ ...PASSED, evidence: [note] }));
  assert.match(
    textOf(page),
    /the availability of requests that a fault could affect.*Availability was not checked\s*1,646/,
  );
});

test("the share of the file sites comes with a warning while activities have no survey", () => {
  const [killed, other] = ["after rename a.b:1 < a.c:1", "after rename a.b:1 < a.d:1"];
  const sites = { acted: { [other]: [] }, crashed: { [killed]: ["kill-at-lock"] }, activities: ["joining"] };
  assert.match(
    JSON.stringify(documentOf(resultOf({ ...PASSED, sites })).proof),
    /kill: 1 of 2 \(50 %\).*callers: 1 of 1 \(100 %\)\. The true shares may be lower: .* survey 1 of/,
  );
});

test("a counterexample has the faults of its run, also if the smallest plan needs none", async () => {
  const { events, verdict } = partitionedRun([failedCheck("linearizable", [STALE_READ])]);
  const stale = { kind: "violation", check: "linearizable", class: "stale read" } as const;
  const plan = { ...PLAN, name: "hunt-7", faults: [{ name: "partition", fault: { kind: "partition" } }] };
  const diagnoses = diagnose([stale], { plan, verdict, events, log: [], requests: new RequestFacts() }, []);
  const result = resultOf({ ...failed("", [stale]), plan, diagnoses, events });
  const shrunk = { plan: PLAN, after: null, stoppedBy: null };
  const { page } = await saved({ ...result, groups: result.groups.map((group) => ({ ...group, shrunk })) });
  const figureOf = (markup: string) => /<figure class="proof">.*?<\/figure>/s.exec(markup)?.[0] ?? assert.fail();
  assert.equal(figureOf(page), figureOf(await pageOf(partitionedRun(verdict.checks))));
  assert.match(
    textOf(sectionOf(page, "section-0")),
    /from the run hunt-7 , with 3 members and 1 fault\. It came 2\.0 s after partition began .* partition \(n1\) .* The smallest plan has 3 members and no fault, so the failure needs none of the example's faults/,
  );
});

test("a counterexample from before the faults of its run says so", async () => {
  const { counterexample } = STALE_READ;
  const events = [{ kind: "fault-injected", atNs: 8e9, fault: "kill", members: ["n1"], description: "" }];
  const { page } = await saved(resultOf({ ...failed("a new cause", [CRASH], { counterexample }), events }));
  assert.match(page, /It came <b>before the first fault<\/b>/);
});
