/** What a bisection records about a pair of runs that did not pass. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Evidence } from "../../../../src/harness/model/outcome.ts";
import { discardedPair } from "../../../../src/harness/reproduce/bisect/regression.ts";
import { discardedRuns } from "../../../../src/harness/reproduce/bisect/waived.ts";

const VIOLATION: Evidence = { subject: "check watch", kind: "violation", summary: "lost event" };
const STALL: Evidence = { subject: "liveness", kind: "inconclusive", cause: "host-stall", summary: "stall" };
const PASSED = { reasons: [] };
const FAILED = { reasons: [VIOLATION], run: "kept" };

test("a failure of either side discards the pair, and is not hidden by the other side's doubt", () => {
  assert.equal(discardedPair(PASSED, PASSED), null);
  assert.deepEqual(discardedPair(PASSED, FAILED), { kind: "inconclusive", reason: "lost event", run: "kept" });
  assert.deepEqual(discardedPair(FAILED, { reasons: [STALL] }), {
    kind: "inconclusive",
    reason: "on the good end: lost event",
    run: "kept",
  });
});

test("the warning names a kept run, whatever discarded the later ones", () => {
  const observations = [FAILED, { reasons: [STALL] }].flatMap((run) => discardedPair(PASSED, run) ?? []);
  assert.deepEqual(discardedRuns("v2", observations, false)[0]?.details, ["kept as kept: lost event"]);
});
