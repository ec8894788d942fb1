/** What a bisection reports, for each way in which it can end. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { Bisection } from "../../../../src/harness/reproduce/bisect/bisect.ts";
import { saveBisection } from "../../../../src/harness/reproduce/bisect/document.ts";
import { FailureSymptom, observationOf } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { resumeRecord, saveRecord } from "../../../../src/harness/reproduce/bisect/record.ts";
import { RegressionSymptom } from "../../../../src/harness/reproduce/bisect/regression.ts";
import { trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import type { Revision } from "../../../../src/harness/targets/revision.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { CRASH, OUTAGE, VALID, verdictOf } from "../failures.ts";

const LINE = ["old", "<b>broken", "new"].map((title, index) => ({ id: `c${index}`, title }));
const [GOOD, BROKEN, BAD] = LINE;

function bisectionOf(folder: string, result: object, ends: object = {}): Bisection {
  const builds = { c1: { title: BROKEN?.title, observations: [{ kind: "unbuildable", reason: "a syntax error" }] } };
  const series = { fullDisk: null, context: { interruption: { by: null } } };
  const targetOf = ({ id }: Revision) => ({ kind: "ts", source: { kind: "git", repository: ".", revision: id } });
  const { countShown, summarize } = FailureSymptom.prototype;
  return {
    session: { folder, series, registry: BUILT_IN, record: { builds: { ...builds, ...ends } }, good: GOOD, bad: BAD },
    lineage: { unit: "commit", line: LINE, isFix: false, targetOf },
    symptom: { kind: "failure", name: "crash", countShown, summarize },
    result,
  } as unknown as Bisection;
}

test("only a single confirmed revision is a pass, and only an unfinished search offers to resume", async (t) => {
  const folder = temporaryDirectory(t);
  const location = { good: GOOD, bad: BAD, confidence: 1, candidates: [BAD], merges: [] };
  const resume = [["resume", `ts@git:.#c0 ts@git:.#c2 ${folder}`]];
  for (const [result, exitCode, footer, headline] of [
    [{ ...location, kind: "found" }, 0, [], /^The first bad commit is new \(99\.9 % confidence\)$/],
    [{ ...location, kind: "unfinished", confidence: 0.9599 }, 3, resume, /is probably new \(95\.9 % confidence\)/],
    [{ ...location, kind: "skipped", candidates: [BROKEN, BAD] }, 3, [], /is one of 2, from <b>broken to new /],
    [{ kind: "ends-undecided" }, 3, resume, /^Stopped before the failure was reproduced/],
    [{ kind: "good-is-bad" }, 3, [], /^The good end \(old: /],
  ] as const) {
    const document = await saveBisection(bisectionOf(folder, result), (changes) => Object.values(changes).join(" "));
    assert.match(document.headline, headline);
    assert.deepEqual([document.outcome.exitCode, document.terminal?.footer], [exitCode, footer]);
    assert.match(readFileSync(document.report as string, "utf8"), /Skipped &lt;b&gt;broken: a syntax error/);
  }
});

test("the headline says if the ends look swapped, or if the good end is only assumed to be good", async (t) => {
  const folder = temporaryDirectory(t);
  const clean = { title: "", observations: [{ kind: "clean" }] };
  const failed = { title: "", observations: [{ kind: "failed" }] };
  const unfinished = { kind: "unfinished", good: GOOD, bad: BAD, confidence: 0.6, candidates: [BAD], merges: [] };
  for (const [result, ends, headline] of [
    [{ kind: "good-is-bad" }, { c0: failed, c2: clean }, /\(new: 0 of 1 run failed\); try swapping --good and --bad$/],
    [{ kind: "good-is-bad" }, { c0: failed, c2: failed }, /choose another with --good$/],
    [unfinished, { c2: failed }, /unfinished, and the good end has no clean run yet$/],
    [unfinished, { c0: clean, c2: failed }, /unfinished$/],
  ] as const) {
    const document = await saveBisection(bisectionOf(folder, result, ends), () => "");
    assert.match(document.headline, headline);
  }
});

test("the result counts what was waived and discarded, also before the bisection was resumed", async (t) => {
  const folder = temporaryDirectory(t);
  const violated = verdictOf({ checks: [{ ...VALID, verdict: "invalid", summary: "out of order" }] });
  const verdicts = [violated, violated, verdictOf({ liveness: [OUTAGE] })];
  const observations = verdicts.map((verdict) => observationOf(trialOf(verdict, []), CRASH));
  saveRecord(folder, { version: 1, question: "q", seed: 1, builds: { c0: { title: "old", observations } } });
  const found = { kind: "found", good: GOOD, bad: BAD, confidence: 1, candidates: [BAD], merges: [] };
  const { outcome } = await saveBisection(bisectionOf(folder, found, resumeRecord(folder, ["q"]).builds), () => "");
  assert.equal(outcome.status, "PASS");
  assert.deepEqual(outcome.waived, [
    { by: "discarded-run", count: 2 },
    { by: "unrelated-result", count: 2 },
  ]);
  assert.deepEqual(
    outcome.notes.flatMap(({ kind, summary }) => (kind === "warning" ? summary : [])),
    [
      "Discarded 1 run of old: every put failed",
      "Skipped <b>broken: a syntax error",
      "First on old: Consistency violation (watch): out of order",
    ],
  );
});

test("a bad merge base leads to the search for the fix on the other branch", async (t) => {
  const bisection = bisectionOf(temporaryDirectory(t), { kind: "good-is-bad" });
  const lineage = { ...bisection.lineage, divergedGood: { id: "release", title: "" } };
  const { headline, command } = await saveBisection({ ...bisection, lineage }, ({ good }) => good);
  assert.match(headline, /^The merge base \(old: .*\) is bad; .* use --bad 'ts@git:\.#c0'$/);
  assert.equal(command, "ts@git:.#release");
});

test("a regression's builds have their values before their ratio", async (t) => {
  const slow = { title: "new", observations: [{ kind: "measured", a: 2e6, b: 260e6 }] };
  const found = { kind: "found", good: GOOD, bad: BAD, confidence: 1, candidates: [BAD], merges: [] };
  const bisection = bisectionOf(temporaryDirectory(t), found, { c2: slow });
  const limit = { figure: "put.steady.p50", text: "put.steady.p50 +20%", share: 0.2 };
  const symptom = new RegressionSymptom(bisection.session, { limit }, []);
  const { proof } = await saveBisection({ ...bisection, symptom }, () => "");
  assert.match(JSON.stringify(proof), /#c2 \(2\.00 ms to 260 ms, 130 times in 1 pair\)/);
});
