/** The comment that leads a pack. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { packComment } from "../../../src/harness/run/pack/comment.ts";
import { readPlan, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";

const INCONCLUSIVE_RUN = "test/harness/stored/19cfc540/spellings/run";

test("the pack of an inconclusive run starts with its headline alone, and says that nothing failed", () => {
  const headline = "Inconclusive checks: serializable";
  const comment = packComment({
    plan: readPlan(INCONCLUSIVE_RUN),
    verdict: { ...readVerdict(INCONCLUSIVE_RUN), headline },
    environment: readSamples(INCONCLUSIVE_RUN).environment,
    circumstances: [],
    events: [],
    rates: [],
    needsTrust: false,
  });
  assert.deepEqual(comment.split("\n").slice(0, 4), [
    headline,
    "",
    "What happened:",
    "  The run neither passed nor failed.",
  ]);
});
