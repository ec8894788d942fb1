/** The comment that leads a pack. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { packComment } from "../../../src/harness/run/pack/comment.ts";
import { readPlan, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";

const INCONCLUSIVE_RUN = "test/harness/stored/19cfc540/spellings/run";

function commentOf(changes: object): string {
  return packComment({
    plan: readPlan(INCONCLUSIVE_RUN),
    verdict: readVerdict(INCONCLUSIVE_RUN),
    environment: readSamples(INCONCLUSIVE_RUN).environment,
    circumstances: [],
    events: [],
    rates: [],
    consent: null,
    ...changes,
  });
}

test("the pack of an inconclusive run starts with its headline alone, and says that nothing failed", () => {
  const headline = "Inconclusive checks: serializable";
  const comment = commentOf({ verdict: { ...readVerdict(INCONCLUSIVE_RUN), headline } });
  assert.deepEqual(comment.split("\n").slice(0, 4), [
    headline,
    "",
    "What happened:",
    "  The run neither passed nor failed.",
  ]);
});

test("a pack says what happened, what was expected, whether the build is modified, and how often the plan failed", () => {
  const failures = ["converged", "linearizable", "serializable"].map((check) => ({ kind: "violation", check }));
  const outcome = decideOutcome([], [{ subject: "run", kind: "violation", summary: "wrong", failures }]);
  const verdict = { ...readVerdict(INCONCLUSIVE_RUN), outcome };
  const comment = commentOf({ verdict, rates: ["This plan failed 5 of 5 runs."] });
  assert.match(
    comment,
    /^What happened:.*^What was expected:.*^Version:.*^How to reproduce it:.*^ +This plan failed/ms,
  );
  assert.match(comment, /^ +Every acknowledged operation took effect/m);
  assert.match(comment, /^ +faultline did not modify the build/m);
  const plan = { ...readPlan(INCONCLUSIVE_RUN), target: { kind: "mutant" } };
  assert.match(commentOf({ plan }), /^ +The build is modified: it has the deliberate changes of a mutant/m);
});
