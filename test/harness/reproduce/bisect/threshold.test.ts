/** A bisection that follows a missed threshold, or meets one unasked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { bisectionDocument } from "../../../../src/harness/reproduce/bisect/document.ts";
import { FailureSymptom, observationOf } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { resumeRecord, saveRecord } from "../../../../src/harness/reproduce/bisect/record.ts";
import { chooseFollowed } from "../../../../src/harness/reproduce/trials/followed.ts";
import { type Trial, trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { doubt, OUTAGE, VALID, verdictOf } from "../failures.ts";
import { planWith, trialWith } from "../thresholds.ts";

const PLAN = planWith(["put.run.max < 9s", "put.run.outage < 5s"]);
const FOLLOWED = chooseFollowed("plan", null, PLAN, "put.run.outage");
const VIOLATED = { facts: { checks: [{ ...VALID, verdict: "invalid" }] } };
const run = (outage: number, max = 1, circumstances = {}): Trial =>
  trialWith(PLAN, { "put.run.outage": outage, "put.run.max": max }, circumstances);

test("a build is good only if its run has met the followed threshold", () => {
  const cases: readonly (readonly [string, Trial])[] = [
    ["failed", run(5)],
    ["failed", run(8, 10, VIOLATED)],
    ["clean", run(2, 10)],
    ["clean", run(2, 1, VIOLATED)],
    ["inconclusive", run(2, 1, { facts: { liveness: [OUTAGE] } })],
    ["inconclusive", run(8, 1, { isStalled: true })],
    ["inconclusive", run(8, 1, { isSlowed: true })],
    ["inconclusive", trialWith(PLAN, { "put.run.max": 1 })],
    ["inconclusive", trialOf(verdictOf({}), [])],
  ];
  for (const [i, [kind, trial]] of cases.entries()) assert.equal(observationOf(trial, FOLLOWED).kind, kind, `${i}`);
});

test("a miss beside a crash or an unhealed fault that the reported run lacks counts for neither side", () => {
  const crashed = run(8, 1, { facts: { crashed: ["n1"] } });
  const reported = (trial: Trial) => chooseFollowed("RUN", trial, PLAN, "put.run.outage");
  assert.equal(observationOf(crashed, reported(crashed)).kind, "failed");
  assert.match(observationOf(crashed, reported(run(8))).reason, /crashed/);
  const unhealed = run(8, 1, { facts: { liveness: [doubt("fault-unhealed")] } });
  assert.deepEqual(observationOf(unhealed, FOLLOWED), { kind: "inconclusive", reason: "fault-unhealed" });
});

/** The document of a bisection of two builds, whose record has been saved and resumed. */
function documentOf(folder: string, failure: typeof FOLLOWED, runs: readonly (readonly Trial[])[], kind: string) {
  const line = ["old", "new"].map((title) => ({ id: title, title }));
  const [good, bad] = line;
  const builds = line.map(({ id, title }, i) => [
    id,
    { title, observations: runs[i].map((trial) => observationOf(trial, failure)) },
  ]);
  saveRecord(folder, { version: 1, question: "", seed: 1, builds: Object.fromEntries(builds) });
  const record = resumeRecord(folder, [""]);
  const session = { plan: PLAN, folder, series: new Series(new FakeContext()), registry: BUILT_IN, record, good, bad };
  const bisection = {
    session,
    lineage: { unit: "commit", line, isFix: false, targetOf: () => ({ kind: "ts" }) },
    symptom: new FailureSymptom(session, { failure }, []),
    result: { kind, ...(kind === "found" && { good, bad, confidence: 1, candidates: [bad], merges: [] }) },
  };
  return bisectionDocument(bisection, ({ check }) => (check === undefined ? "bisect" : `bisect --check ${check}`));
}

test("the result has the values on both sides", (t) => {
  const { proof, json } = documentOf(temporaryDirectory(t), FOLLOWED, [[run(2)], [run(25), run(20)]], "found");
  assert.deepEqual(proof[0].facts, [
    ["failure", "threshold put.run.outage < 5s"],
    ["good side", "ts (2.00 s, 0 of 1 run failed)"],
    ["bad side", "ts (20.0 s to 25.0 s, 2 of 2 runs failed)"],
  ]);
  assert.deepEqual(json.builds[0].observations, [{ kind: "clean", value: 2e9 }]);
});

test("unasked, bisect says that only a threshold failed, and prints the command that follows it", (t) => {
  const folder = temporaryDirectory(t);
  for (const kind of ["bad-is-good", "ends-undecided"]) {
    const { headline, next } = documentOf(folder, null, [[run(2)], [run(25)]], kind);
    assert.match(headline, /^Only the threshold put.run.outage < 5s failed on the bad end \(new\)/);
    assert.equal(next[0].command, "bisect --check put.run.outage");
  }
  assert.match(documentOf(folder, null, [[run(25)], [run(2)]], "bad-is-good").headline, /does not reproduce/);
});
