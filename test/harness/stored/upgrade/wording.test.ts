/** A new result has today's words from the code that writes it, and one of 0.5.0 gets the same from the upgrade. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Stalls } from "../../../../src/harness/checks/liveness/stalls.ts";
import { failure } from "../../../../src/harness/checks/liveness/texts.ts";
import { amendVerdict } from "../../../../src/harness/checks/verdict.ts";
import { amended, asShown } from "../../../../src/harness/model/wording.ts";
import { headOf } from "../../../../src/harness/report/document/head.ts";
import { gate } from "../../../../src/harness/run/evaluate/gate.ts";
import { typedSuiteRun, typedVerdict } from "../../../../src/harness/stored/upgrade/causes.ts";
import { onSharedNode } from "../../../../src/harness/suite/result/noise.ts";
import { decideSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { runDocument, VERDICTS } from "../../../commands/golden/screens.ts";
import { verdictOf } from "../../reproduce/failures.ts";

const PASSED = verdictOf({ checks: VERDICTS["a pass"].checks });
const [{ partial: _, ...MISSED }] = VERDICTS["a missed threshold"].thresholds;
const MISS = "Threshold missed: put.steady.p50 < 5ms, measured: 6.01 ms (n = 480)";
const { excuse } = new Stalls([{ startNs: 0, endNs: 3e9, resource: "cpu" }], 1e9);
const STALLED = amendVerdict(PASSED, [failure([], ["n1 served no reads"], excuse)]);
const QUALIFIED = gate(PASSED, [MISSED], () => false, [{ name: MISSED.figure, qualifiers: [{ kind: "lower-bound" }] }]);

/** The value without the fields that 0.5.0 lacked. The `shown` of a `rewording` is a text, and stays. */
function asReleased(value: object) {
  return JSON.parse(JSON.stringify(value), (key, field) =>
    key === "qualifiers" || key === "asCaveat" || (key === "shown" && typeof field === "object") ? undefined : field,
  );
}

const CASES = {
  "a stall": [
    STALLED,
    "The host starved the run (short of CPU for 3.0 s), so liveness is inconclusive: n1 served no reads",
    "n1 served no reads. The host stalled (short of CPU for 3.0 s), so liveness is inconclusive",
  ],
  "a qualified value": [QUALIFIED, `${MISS}; a lower bound`, MISS],
  "a miss in stalls": [
    gate(PASSED, [{ ...MISSED, onlyInStalls: true }]),
    `${MISS}, but the host stalled, and too few samples outside its stalls miss the limit`,
    `${MISS}, but the host stalled`,
  ],
  "a missing value": [
    gate(PASSED, [{ ...MISSED, verdict: "inconclusive", value: null }]),
    "Threshold inconclusive: put.steady.p50 < 5ms, measured: not measured",
    "Threshold inconclusive: put.steady.p50 < 5ms, not measured",
  ],
};

for (const [name, [verdict, stored, shown]] of Object.entries(CASES))
  test(`${name} keeps its released headline, and is shown in today's words`, () => {
    const upgraded = typedVerdict(asReleased(verdict));
    assert.deepEqual(upgraded.outcome.reasons, verdict.outcome.reasons);
    for (const one of [verdict, upgraded])
      assert.deepEqual([one.headline, headOf(runDocument(one)).sentence], [stored, shown]);
  });

test("both wordings reach the outcome of a suite run", () => {
  const evidence = [...STALLED.outcome.reasons, ...QUALIFIED.outcome.reasons.map(onSharedNode)];
  const { headline, shown } = STALLED;
  const entry = {
    plan: "steady",
    target: "ts",
    outcome: "inconclusive",
    command: "faultline run",
    headline,
    shown,
    evidence,
    figures: [],
    noisyFigures: [],
  };
  const suiteRun = decideSuiteRun({ runs: [entry] }, [], []);
  const { reasons, notes } = suiteRun.outcome;
  assert.match(asShown(reasons[0]).summary, /^steady on ts: n1 served no reads\. The host stalled /);
  assert.equal(notes[0].summary, `steady on ts: ${MISS}; a lower bound (on a noisy node)`);
  assert.equal(asShown(notes[0]).summary, `steady on ts: ${MISS} (on a shared node)`);
  assert.deepEqual(typedSuiteRun(asReleased(suiteRun)), suiteRun);
});

test("a text that is replaced leaves no earlier wording behind", () => {
  assert.equal(amended(STALLED, () => ({ headline: "Another" })).shown, undefined);
  const crashed = amendVerdict(STALLED, [{ subject: "run", kind: "crash", summary: "n2 crashed" }]);
  assert.equal(asShown(crashed).headline, "n2 crashed");
});

test("a user's words are not taken for an old term", () => {
  const verdict = amendVerdict(PASSED, [{ subject: "run", kind: "crash", summary: "n2 crashed (noisy node)" }]);
  assert.equal(headOf(runDocument(verdict)).sentence, "n2 crashed (noisy node)");
});
