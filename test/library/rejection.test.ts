/** Which verdicts make a cluster's `stop` reject. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DOUBT_CAUSES } from "../../src/harness/model/doubts.ts";
import { about } from "../../src/harness/model/outcome.ts";
import { rejectionOf } from "../../src/library/rejection.ts";

const starvation = [
  { startNs: 10, endNs: 20, cause: "stop" },
  { startNs: 30, endNs: 40, cause: "freeze" },
];
const rejection = (...reasons) =>
  rejectionOf(
    { verdict: { outcome: { reasons } }, samples: { starvation }, reportPath: "r/report.html" },
    new Set(["unused"]),
  );
const doubt = (cause, more = {}) => ({ kind: "inconclusive", cause, summary: cause, ...more });
const OWN = { kind: "test", summary: "own" };

test("every failure rejects, except the test's own", () => {
  for (const kind of ["violation", "crash", "liveness", "threshold"])
    assert.equal(rejection(OWN, { kind }, doubt("host-stall"))?.kind, "gate");
  assert.deepEqual([rejection(), rejection(OWN)], [null, null]);
});

test("every doubt rejects, except a stall that has left no threshold undecided and no fault without effect", () => {
  assert.deepEqual(
    DOUBT_CAUSES.filter((cause) => rejection(doubt(cause)) === null),
    ["host-stall"],
  );
  assert.equal(rejection(doubt("host-stall", { fault: "timed-out" })), null);
  for (const more of [{ fault: "unused" }, about("threshold", "a < 1")])
    assert.equal(rejection(OWN, doubt("host-stall", more))?.kind, "inconclusive");
});

test("a member that a signal still stops at the end of the wait for it is no passing stall", () => {
  const rejects = (endNs) => rejection(doubt("host-stall", { window: { startNs: 0, endNs } })) !== null;
  assert.deepEqual([5, 15, 25, 35].map(rejects), [false, true, false, false]);
});

test("the message has only the reasons that reject, and then the report's path", () => {
  const { message } = rejection(OWN, doubt("host-stall"), doubt("fault-unverified", { details: ["why"] }));
  assert.equal(message, "fault-unverified\n  why\nThe report is r/report.html");
});
