/** The entries that a failed suite prints accept its failures through `--known`, and no others. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type Failure, LIVENESS_CAUSES, unavailable } from "../../../../src/harness/model/failure.ts";
import { ABOUT_RUN, about } from "../../../../src/harness/model/outcome.ts";
import { crashWith } from "../../../../src/harness/policy/identify.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { acceptingSteps } from "../../../../src/harness/report/text/accepting.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import { digestOf } from "../../../../src/harness/suite/run/digest.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { fakeSuiteRunner, type ScriptedResult } from "../fake-runner.ts";

const [PLAN, HUNT, ROWS] = ["plans: [short]", "hunts: [{ budget: 1m }]", "conformance: true"];

function suiteWith(t: TestContext, entries: string, known: string) {
  const file = join(temporaryDirectory(t), "known.yaml");
  writeFileSync(file, known);
  const options = { registry: BUILT_IN, target: ["ts=/builds/a, b: #1"], known: [file] };
  return loadSuite("-", options, `{ name: own, budget: 5m, mustFail: null, ${entries} }`);
}

function failing(...failures: readonly Failure[]): ScriptedResult {
  const [{ kind, check }] = failures;
  const topic = kind === "violation" ? about("check", check) : ABOUT_RUN;
  return { exitCode: kind === "violation" ? 2 : 1, evidence: [{ ...topic, kind, summary: "failed", failures }] };
}

function violation(check: string, rule?: string, name?: string): Failure {
  return { kind: "violation", check, rule, class: name };
}

function crashing(signature?: string): ScriptedResult {
  return { ...failing(crashWith(signature)), crashes: [signature ?? null] };
}

async function run(t: TestContext, entries: string, known: string, result: ScriptedResult) {
  const suite = await suiteWith(t, entries, known);
  assert.deepEqual(suiteWarnings(suite), []);
  const { outcome, runs } = await fakeSuiteRunner(t).run(suite, () => result);
  return { status: outcome.status, printed: acceptingSteps(runs)[0]?.command };
}

const STALE = violation("linearizable", undefined, "stale read");
const LOST = violation("linearizable", undefined, "lost write");
const PANIC = `panic: index [31] of {"a": 'b'} # in /data/n1 ${"mvcc.put, ".repeat(20)}`;

for (const [name, entries, result, similar] of [
  ["a class", PLAN, failing(STALE), failing(LOST)],
  ["a violation without a class", PLAN, failing(violation("linearizable")), failing(LOST)],
  ["a rule", PLAN, ...["Reliable", "Resumable"].map((rule) => failing(violation("watch", rule, "missed event")))],
  ["an outage", PLAN, failing(unavailable("put"), unavailable("lease expiry")), failing(unavailable("range"))],
  ["a crash", PLAN, crashing(PANIC), crashing("panic: index [31] of another")],
  ["a hunt's finding", HUNT, failing(STALE, crashWith(PANIC)), failing(STALE, LOST)],
  ["a row", ROWS, ...["wrong", "hang"].map((how) => failing(violation("row", "range.limit", how)))],
  ["a difference", ROWS, ...["count", "more"].map((field) => failing(violation("differential", `KV.Range ${field}`)))],
])
  test(`the printed entry accepts ${name}, and not a similar failure`, async (t) => {
    const { status, printed } = await run(t, entries, "# none yet\n", result);
    assert.equal(status, "FAIL");
    assert.deepEqual(await run(t, entries, printed, result), { status: "PASS", printed: undefined });
    assert.equal((await run(t, entries, printed, similar)).status, "FAIL");
  });

test("nothing is printed for what is listed already, or cannot be listed", async (t) => {
  const first = await run(t, PLAN, "", failing(STALE));
  const second = await run(t, PLAN, `known:\n${first.printed}`, failing(STALE, LOST));
  assert.equal(second.printed, first.printed.replace("stale read", "lost write"));
  for (const result of [crashing(), failing({ kind: "liveness", cause: "restart-timeout" })])
    assert.deepEqual(await run(t, PLAN, "", result), { status: "FAIL", printed: undefined });
});

test("no entry is printed that would accept every outage of a hunt", async (t) => {
  for (const cause of LIVENESS_CAUSES) {
    const result = failing({ kind: "liveness", cause });
    assert.deepEqual(await run(t, HUNT, "", result), { status: "FAIL", printed: undefined });
  }
});

test("a merge prints the entries of all shards, and needs the same file on each", async (t) => {
  const merge = async (...files: string[]) => {
    const shards = [];
    for (const [i, failure] of [STALE, LOST].entries()) {
      const fake = fakeSuiteRunner(t);
      const suite = await suiteWith(t, "search: [short]", files[i]);
      await fake.run(suite, () => ({ ...failing(failure), tookMs: 1e7 }), { shard: { index: i + 1, of: 2 } });
      shards.push({ folder: `${i}`, suiteRun: readSuiteHistory(fake.reports).suiteRuns[0], unfinished: null });
    }
    return mergeShards(shards, { name: "merged", now: new Date(0), maxAgeMs: 1, history: [] });
  };
  const [{ command }] = acceptingSteps((await merge("", "")).runs);
  assert.equal((await merge(command, command)).outcome.status, "PASS");
  assert.equal((await merge(...command.split("\n"))).outcome.status, "INCONCLUSIVE");
});

test("an interrupted suite run resumes with the same entries, and starts over without them", async (t) => {
  const { printed } = await run(t, PLAN, "", failing(STALE));
  const resumedWith = async (known: string) => {
    const fake = fakeSuiteRunner(t);
    await fake.run(await suiteWith(t, PLAN, printed), (_run, _count, stop) => {
      stop("SIGINT");
      return failing(STALE);
    });
    const { outcome } = await fake.run(await suiteWith(t, PLAN, known), () => failing(STALE));
    return [outcome.status, fake.ran.length];
  };
  assert.deepEqual(await resumedWith(printed), ["PASS", 1]);
  assert.deepEqual(await resumedWith(""), ["FAIL", 2]);
});

test("a reason and the class are shown with the failure, and change neither its issues nor the digest", async (t) => {
  const { printed } = await run(t, PLAN, "", failing(STALE));
  const plain = await suiteWith(t, PLAN, printed);
  const explained = await suiteWith(t, PLAN, printed.replace(/ }$/, ', reason: "Our issue 7,\\n until May" }'));
  assert.equal(digestOf(explained), digestOf(plain));
  const fake = fakeSuiteRunner(t);
  await fake.run(explained, () => failing(STALE));
  const [{ headline, issues }] = readSuiteHistory(fake.reports).suiteRuns[0].runs;
  assert.equal(headline, "failed (known; class: stale read; reason: Our issue 7, until May)");
  assert.equal(issues, undefined, "a number in a reason must not become a link to etcd");
});

test("a blank class counts as omitted, as in earlier releases, but draws a warning", async (t) => {
  const entry = (more: string): string => `[{ target: ts, plan: short, check: linearizable${more} }]`;
  const omitted = await suiteWith(t, PLAN, entry(""));
  const blank = entry(", class: ");
  for (const suite of [await suiteWith(t, PLAN, blank), await suiteWith(t, `${PLAN}, known: ${blank}`, "")]) {
    assert.match(suiteWarnings(suite).join(), /`class:` is blank, so the entry for linearizable accepts/);
    assert.equal(digestOf(suite), digestOf(omitted));
  }
});

test("an error in the file is reported with its position", async (t) => {
  for (const [text, message] of [
    ["- { target: ts, plan: shrot, check: watch }", /known\.yaml:1:17 0\.plan: .* did you mean short\?$/],
    ["\n- { target: ts, plan: short, chek: watch }", /known\.yaml:2:30 0\.chek: .* did you mean check\?$/],
    ["- { target: etc, plan: short, check: watch }", /known\.yaml:1:5 0\.target: /],
    ["knwon: []", /did you mean known\?$/],
    ["plans: [short]", /known\.yaml: a suite, not a list of known failures;/],
    ["watch", /known\.yaml: expected a list/],
  ])
    await assert.rejects(suiteWith(t, PLAN, text), { message });
});
