/** What `faultline check` could not decide is said in every output, also after a suite has accepted a finding. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { resultOf } from "../../src/commands/run/result.ts";
import { doubtedAsLate } from "../../src/harness/checks/epochs/late.ts";
import { mergeEpochs } from "../../src/harness/checks/epochs/merge.ts";
import { Findings } from "../../src/harness/checks/findings.ts";
import { evidenceOf } from "../../src/harness/model/outcome.ts";
import { parsePlan } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { junitOf } from "../../src/harness/report/ci/junit.ts";
import { headOf } from "../../src/harness/report/document/head.ts";
import { HuntFeedback } from "../../src/harness/reproduce/hunt/feedback/findings.ts";
import { hunt } from "../../src/harness/reproduce/hunt/hunt.ts";
import { outcomeOfHunt } from "../../src/harness/reproduce/hunt/report/outcome.ts";
import { trialOf } from "../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../src/harness/run/series/series.ts";
import { pageOf, sectionOf, textOf } from "../harness/report/pages.ts";
import { partitionedRun } from "../harness/report/partitioned-run.ts";
import { VALID, verdictOf } from "../harness/reproduce/failures.ts";
import { FakeContext } from "../harness/run/series/series-context.ts";
import { fakeSuiteRunner, suiteOf } from "../harness/suite/fake-runner.ts";
import { FAULTLINE } from "../support/faultline.ts";
import { temporaryFolder } from "../support/resources.ts";
import { assertShows, shows } from "../support/shown.ts";

const ok = (response: object) => ({ kind: "ok", response });
const put = (key: string, value: string, revision: number) =>
  [{ kind: "put", key, value }, ok({ kind: "put", revision })] as const;
const read = (key: string, revision: number, ...kvs: object[]) =>
  [{ kind: "range", key }, ok({ kind: "range", revision, kvs, count: kvs.length, more: false })] as const;

/** Checks the requests of one client, which follow each other. */
function check(header: object, requests: readonly (readonly [object, object])[], ...options: string[]) {
  const calls = requests.map(([request, outcome], i) => {
    return { type: "call", client: 0, member: "n1", request, startNs: i * 20, endNs: i * 20 + 10, outcome };
  });
  const lines = [{ type: "history", initialRevision: 1, ...header }, ...calls];
  const input = lines.map((line) => JSON.stringify(line)).join("\n");
  return spawnSync(process.execPath, [FAULTLINE, "check", "-", ...options], { input, encoding: "utf8" });
}

test("every output of a pass says how many responses were undecided", async () => {
  const wrongError = [
    put("a", "1", 2),
    [
      { kind: "put", key: "a", value: "2" },
      { kind: "unknown", reason: "timeout" },
    ],
    put("b", "3", 4),
    [
      { kind: "put", key: "a", value: "", ignoreValue: true },
      { kind: "failed", reason: "etcdserver: key not found" },
    ],
  ] as const;
  const reads = Array(20_000).fill(
    read("b", 4, { key: "b", value: "3", createRevision: 4, modRevision: 4, version: 1 }),
  );
  assert.equal(check({}, wrongError).status, 2);

  const folder = temporaryFolder();
  const markdown = join(folder, "summary.md");
  const { status, stdout } = check({}, [...wrongError, ...reads], "--markdown", markdown);
  assert.equal(status, 0, stdout);
  const verdict = JSON.parse(check({}, [...wrongError, ...reads], "--json").stdout);
  const [{ summary, undecided }] = verdict.checks;
  assert.equal(undecided, 1);
  assert.match(summary, /\b1 response\b/);
  for (const text of [stdout, readFileSync(markdown, "utf8")]) assertShows(text, summary);
  assert.equal(verdict.outcome.notes.at(-1).summary, summary);

  const run = { ...partitionedRun([]), verdict };
  assertShows(textOf(sectionOf(await pageOf(run), "checks")), summary);
  const { proof } = resultOf({ ...run, server: {}, leases: null, reportPath: "report.html" }, null);
  assert.match(proof[0], /\b1 response\b/);
});

const doubtOf = ({ outcome }): string => outcome.notes.find(({ cause }) => cause === "other-clients")?.summary;

/** Another client has overwritten `a`, which is a doubt, and the read of `b` is stale. */
function staleAndOverwritten() {
  const overwritten = read("a", 4, { key: "a", value: "9", createRevision: 2, modRevision: 4, version: 2 });
  const requests = [put("a", "0", 2), put("b", "1", 3), overwritten, read("b", 2)];
  const { status, stdout } = check({ exclusive: false }, requests, "--json");
  assert.equal(status, 2);
  return JSON.parse(stdout);
}

const warningsOf = ({ outcome }) => headOf({ outcome, headline: "" }).warnings.join("\n");

test("the doubt beside a finding is a note, and a warning once a suite accepts the finding of a run", async (t) => {
  const verdict = staleAndOverwritten();
  const doubt = doubtOf(verdict);
  assertShows(doubt, "linearizable", verdict.checks[0].doubt.text);
  assert.equal(warningsOf(verdict), "");
  const suiteWith = async (known: string) => {
    const suite = `{ name: own, budget: 10m, mustFail: null, plans: [steady], known: [{ target: ts, plan: steady, check: ${known} }] }`;
    const attempt = { exitCode: 2, broken: ["linearizable"], evidence: evidenceOf(verdict.outcome) };
    return await fakeSuiteRunner(t).run(await suiteOf(suite), () => attempt);
  };
  const accepted = await suiteWith("linearizable");
  assert.equal(accepted.exitCode, 0);
  assertShows(warningsOf(accepted), doubt);
  assertShows(junitOf("own", accepted.outcome), doubt);
  assert.equal(shows(warningsOf(await suiteWith("watch")), doubt), false);
});

test("the doubt is also a warning once a suite accepts the finding of a hunt", async (t) => {
  const text = "{ name: p, phases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }] }";
  const plan = parsePlan(text, "p", () => 1, BUILT_IN);
  const verdicts = [staleAndOverwritten(), verdictOf({}), verdictOf({})];
  const result = await hunt(new Series(new FakeContext(), { budgetMs: 10_000 }), {
    plansMax: verdicts.length,
    feedback: new HuntFeedback(BUILT_IN),
    run: async (number) => ({ plan, folder: "", ...trialOf(verdicts[number % verdicts.length], []) }),
    shrink: async () => null,
    discard: () => undefined,
  });
  const outcome = outcomeOfHunt(result, { interruptedBy: null, durationMs: 1, detailsOf: () => [] });
  assert.equal(shows(warningsOf({ outcome }), doubtOf(verdicts[0])), false);
  const suite = `{ name: own, budget: 10m, mustFail: null, hunts: [{ budget: 1m }], known: [{ target: ts, plan: hunt, check: linearizable }] }`;
  const attempt = { exitCode: 2, broken: ["linearizable"], evidence: evidenceOf(outcome) };
  const accepted = await fakeSuiteRunner(t).run(await suiteOf(suite), () => attempt);
  assert.equal(accepted.exitCode, 0);
  assertShows(warningsOf(accepted), doubtOf(verdicts[0]));
});

test("a check outside the reference model keeps its doubt beside a finding too", () => {
  const findings = new Findings();
  findings.add("a lease expired early", [], 1);
  assert.equal(findings.result({ name: "lease" }, 1, "history-released", "").doubt?.cause, "history-released");
  assert.equal(findings.result({ name: "lease" }, 1, "valid", "").doubt, undefined);
});

test("a doubt stays beside a finding, whichever epochs they are from", () => {
  const failed = { ...VALID, verdict: "invalid" };
  const doubtAfter = (...results) =>
    results
      .map((result) => ({ checks: [result], staleness: [], stretchStaleness: [] }))
      .reduce((merged, next) => mergeEpochs(merged, next)).checks[0].doubt?.cause;
  assert.equal(doubtAfter(doubtedAsLate(VALID), failed), "history-released");
  assert.equal(doubtAfter(failed, doubtedAsLate(VALID), VALID), "history-released");
  assert.equal(doubtAfter(doubtedAsLate(failed), VALID), "history-released");
  assert.equal(doubtAfter({ ...VALID, verdict: "unknown", cause: "missing-data" }, failed), undefined);
});
