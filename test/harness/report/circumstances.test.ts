/** What a result says beside its headline: when anomalies came, what was left out, and which doubts matter. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findingLines } from "../../../src/harness/checks/findings.ts";
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import { decideOutcome, type Evidence } from "../../../src/harness/model/outcome.ts";
import type { CheckResult, Finding } from "../../../src/harness/model/verdict.ts";
import { waive } from "../../../src/harness/policy/waivers.ts";
import { timeAxis } from "../../../src/harness/report/run/time-axis.ts";
import { causesOf, waivedLines } from "../../../src/harness/report/text/policy.ts";

const STALE: Finding = { text: "stale", class: "stale read", operations: [], atNs: 1e9, shownNs: 5e9, count: 50 };

function doubt(cause: DoubtCause, summary: string = cause): Evidence {
  return { subject: "run", kind: "inconclusive", cause, summary };
}

test("a fault during which anomalies came is named, although the first came before it", () => {
  const lines = findingLines({ ...STALE, byFault: { none: 9, partition: 41 } });
  assert.equal(lines[1], "  The first came at 1.000 s. Of the 50, 41 came during partition.");
  assert.deepEqual(findingLines({ ...STALE, byFault: { none: 50 } }), ["stale"]);
});

test("an incident's own label is at the time of its counterexample", () => {
  const check: CheckResult = {
    check: "linearizable",
    verdict: "invalid",
    summary: "",
    findings: [STALE],
    findingsTotal: 1,
    tookMs: 0,
  };
  const { marks = [] } = timeAxis({
    events: [],
    samples: { durationNs: 8e9, startedAt: "" },
    verdict: { checks: [check] },
  });
  assert.deepEqual(
    marks.map(({ at, label }) => `${at / 1e9} s: ${label}`),
    ["1 s: 1. stale read (earlier case)", "5 s: 1. stale read"],
  );
});

test("data that an early end left missing is no cause of its own", () => {
  const shown = (...causes: DoubtCause[]) =>
    causesOf(
      decideOutcome(
        [],
        causes.map((cause) => doubt(cause)),
      ),
    );
  assert.deepEqual(shown("near-quota", "missing-data", "check-threw"), ["near-quota", "check-threw"]);
  assert.deepEqual(shown("host-stall", "missing-data"), ["host-stall", "missing-data"]);
});

test("a waived default check is named with the right that it needs", () => {
  const summary = "The check hashes was left out: user team may not call HashKV, which needs the role root";
  const outcome = decideOutcome([], [waive("default-check", doubt("missing-right", summary))]);
  assert.deepEqual(waivedLines(outcome), [`Waived: a default check whose request the store refuses: ${summary}`]);
});
