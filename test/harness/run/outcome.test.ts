/** Tests how evidence is combined into an outcome and an exit code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  decideOutcome,
  EVIDENCE_KINDS,
  type Evidence,
  type EvidenceKind,
  evidenceOfPart,
  kindOfExitCode,
  statusOf,
  withEvidence,
} from "../../../src/harness/model/outcome.ts";
import fc from "../../support/fast-check.ts";

const SUBJECTS = ["a", "b", "c", "d"];
/** Exit codes from the least to the most severe. */
const SEVERITY = [0, 3, 69, 64, 70, 1, 143, 130, 129, 2];

const one = (subject: string, kind: EvidenceKind): Evidence => ({ subject, kind, summary: `${kind} of ${subject}` });
const anyOf = (kinds: readonly EvidenceKind[]) =>
  fc.tuple(fc.constantFrom(...SUBJECTS), fc.constantFrom(...kinds)).map(([subject, kind]) => one(subject, kind));
const anyEvidence = fc.array(anyOf(EVIDENCE_KINDS), { maxLength: 6 });
const anyExpected = fc.subarray(SUBJECTS);
const failures = EVIDENCE_KINDS.filter((kind) => statusOf(kind) === "FAIL");

test("exit codes follow the documented precedence", () => {
  const codeOf = (...kinds: EvidenceKind[]) =>
    decideOutcome(
      ["a"],
      kinds.map((kind) => one("a", kind)),
    ).exitCode;
  assert.equal(codeOf("pass", "known", "warning"), 0);
  assert.equal(codeOf("pass", "inconclusive"), 3);
  assert.equal(codeOf("inconclusive", "environment"), 69);
  for (const kind of ["crash", "liveness", "threshold", "regression"] as const)
    assert.equal(codeOf("inconclusive", "bug", kind), 1);
  assert.equal(codeOf("crash", "SIGINT"), 130);
  assert.equal(codeOf("SIGINT", "crash", "violation"), 2);
});

test("a warning alone, or an empty list of expected results, is inconclusive", () => {
  assert.deepEqual(decideOutcome(["a"], [one("a", "warning")]).reasons, [
    { subject: "a", kind: "inconclusive", cause: "no-result", summary: "No result for a" },
  ]);
  assert.equal(decideOutcome([], []).status, "INCONCLUSIVE");
  assert.equal(decideOutcome([], [one("a", "pass")]).status, "INCONCLUSIVE");
});

test("adding a failure never lowers the severity", async () => {
  await fc.assert(
    fc.property(anyExpected, anyEvidence, anyOf(failures), (expected, evidence, failure) => {
      const before = decideOutcome(expected, evidence);
      const after = decideOutcome(expected, [...evidence, failure]);
      assert.ok(SEVERITY.indexOf(after.exitCode) >= SEVERITY.indexOf(before.exitCode));
      assert.equal(after.status, "FAIL");
    }),
  );
});

test("removing required evidence never yields a pass", async () => {
  const passing = fc.array(anyOf(["pass", "known", "warning"]), { maxLength: 12 });
  await fc.assert(
    fc.property(anyExpected, passing, fc.constantFrom(...SUBJECTS), (expected, evidence, removed) => {
      const left = evidence.filter(({ subject }) => subject !== removed);
      assert.equal(decideOutcome([...expected, removed], left).exitCode, 3);
    }),
  );
});

test("a part's failure survives any number of later attempts that pass", async () => {
  await fc.assert(
    fc.property(anyOf(failures), fc.nat(3), (failure, retries) => {
      const part = { subject: "run", summary: "passed" };
      const first = decideOutcome([failure.subject], [failure]);
      const passed = evidenceOfPart(part, decideOutcome(["a"], [one("a", "pass")]));
      const whole = decideOutcome(["run"], [...evidenceOfPart(part, first), ...Array(retries).fill(passed).flat()]);
      assert.deepEqual([whole.status, whole.exitCode], ["FAIL", first.exitCode]);
    }),
  );
});

test("a part has the same status and exit code in a combined outcome as on its own", async () => {
  await fc.assert(
    fc.property(anyExpected, anyEvidence, (expected, evidence) => {
      const part = decideOutcome(expected, evidence);
      const whole = decideOutcome(["run"], evidenceOfPart({ subject: "run", summary: "passed" }, part));
      assert.deepEqual([whole.status, whole.exitCode], [part.status, part.exitCode]);
      assert.equal(part.status === "PASS", part.exitCode === 0);
    }),
  );
});

test("an exit code that faultline never uses is a bug, not a pass", () => {
  assert.deepEqual([0, 1, 2, 3, 69, 130, 137].map(kindOfExitCode), [
    "pass",
    "crash",
    "violation",
    "inconclusive",
    "environment",
    "SIGINT",
    "bug",
  ]);
});

test("added warnings keep a pass, and their waivers are summed by name", () => {
  const warnings = [{ by: "rate-probe", count: 2 }, { by: "deviation" }, { by: "rate-probe" }].map((waived) => ({
    ...one("b", "warning"),
    waived,
  }));
  const { status, waived } = withEvidence(decideOutcome(["a"], [one("a", "pass")]), warnings);
  assert.equal(status, "PASS");
  assert.deepEqual(waived, [
    { by: "deviation", count: 1 },
    { by: "rate-probe", count: 3 },
  ]);
});
