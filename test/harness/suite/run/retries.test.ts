/** Which runs of one plan are retried, and when a later run waives an earlier one's stall. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { waive } from "../../../../src/harness/policy/waivers.ts";
import { applyRetries, pendingRetry } from "../../../../src/harness/suite/run/retries.ts";
import { doubt, OUTAGE } from "../../reproduce/failures.ts";

const STALL = doubt("host-stall");
const PASSED = { part: "plans", seed: 1, missed: [], evidence: [] };
const STALLED = { ...PASSED, evidence: [STALL] };

function isRetried(...attempts): boolean {
  return pendingRetry(applyRetries(attempts)) !== null;
}

test("each seed has its own retries, and hunts and reference runs have none", () => {
  assert.equal(isRetried(), false);
  assert.equal(isRetried(STALLED, STALLED), true);
  assert.equal(isRetried(STALLED, STALLED, STALLED), false);
  assert.equal(isRetried(STALLED, STALLED, STALLED, { ...STALLED, seed: 2 }), true);
  for (const part of ["hunts", "before", "after"]) assert.equal(isRetried({ ...STALLED, part }), false, part);
});

test("a known failure does not prevent a retry, and a stall that was waived needs none", () => {
  assert.equal(isRetried({ ...PASSED, evidence: [STALL, waive("known-failure", OUTAGE)] }), true);
  for (const evidence of [[STALL, OUTAGE], [waive("replaced-runs", STALL)], [doubt("too-few-samples")]])
    assert.equal(isRetried({ ...PASSED, evidence }), false);
});

test("a stall remains unless a later run has repeated the same test", () => {
  const firstKind = (...attempts) => applyRetries(attempts).ended[0].evidence[0].kind;
  const missed = { ...STALLED, missed: ["put.steady.p99 < 1ms"] };
  const otherSeed = { ...PASSED, seed: 2 };
  assert.equal(firstKind(STALLED, otherSeed), "inconclusive");
  assert.equal(firstKind(missed), "inconclusive");
  assert.equal(firstKind(missed, otherSeed), "warning");
  assert.equal(firstKind({ ...missed, part: "search" }, otherSeed), "inconclusive");
  assert.equal(firstKind({ ...missed, part: "search" }, PASSED), "warning");
});
