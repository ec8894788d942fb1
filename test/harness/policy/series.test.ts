/** How many inconclusive runs a series may contain, and of which causes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import { ABOUT_RUN, type Evidence } from "../../../src/harness/model/outcome.ts";
import { evaluateSeries, type SeriesWaiver } from "../../../src/harness/policy/series.ts";
import { WAIVER_LIMITS } from "../../../src/harness/policy/waivers.ts";
import { RunTally } from "../../../src/harness/reproduce/trials/tally.ts";

function doubt(cause: DoubtCause): Evidence {
  return { ...ABOUT_RUN, kind: "inconclusive", cause, summary: cause };
}

function allows(waiver: SeriesWaiver, times: number, total: number, evidence = [doubt("fault-unverified")]): boolean {
  return evaluateSeries(waiver, [
    { evidence, times },
    { evidence: [], times: total - times },
  ]).isConclusive;
}

test("waiver unlucky-seeds stops above a third of the runs, and at a doubt about liveness", () => {
  assert.deepEqual([allows("unlucky-seeds", 3, 9), allows("unlucky-seeds", 3, 8)], [true, false]);
  for (const cause of ["host-stall", "unresponsive", "unsettled"] as const)
    assert.equal(allows("unlucky-seeds", 1, 100, [doubt(cause)]), false, cause);
});

test("waiver unlucky-seeds covers too few samples, although the threshold's metric is a lower bound", () => {
  assert.ok(allows("unlucky-seeds", 1, 9, [{ ...doubt("too-few-samples"), qualifiers: [{ kind: "lower-bound" }] }]));
});

test("an idle gap blocks a pass, although an earlier run had too few samples for the same threshold", () => {
  const tally = new RunTally();
  tally.add([doubt("too-few-samples")]);
  tally.add([{ ...doubt("too-few-samples"), qualifiers: [{ kind: "idle-gap" }] }]);
  assert.equal(evaluateSeries("unlucky-seeds", [...tally.runs, { evidence: [], times: 9 }]).isConclusive, false);
});

test("waiver generated-plans stops above half of the runs", () => {
  assert.deepEqual([allows("generated-plans", 5, 10), allows("generated-plans", 5, 9)], [true, false]);
});

test("waiver replaced-runs stops at the third run, however long the series is", () => {
  assert.deepEqual([allows("replaced-runs", 2, 2), allows("replaced-runs", 3, 1000)], [true, false]);
});

test("no series may contain a check that threw, an application's violation or an error, even beside a waived doubt", () => {
  const causes = ["check-threw", "harness-failed", "store-failed", "no-result", "unrecorded"] as const;
  for (const waiver of Object.keys(WAIVER_LIMITS.inconclusiveRuns) as SeriesWaiver[])
    for (const evidence of [...causes.map(doubt), { ...ABOUT_RUN, kind: "bug", summary: "bug" } as const])
      assert.equal(allows(waiver, 1, 1000, [doubt("fault-unverified"), evidence]), false, evidence.summary);
});

test("a waived doubt is counted for each run, and the failure beside it stays", () => {
  const crash = { ...ABOUT_RUN, kind: "crash", summary: "" } as const;
  const { runs } = evaluateSeries("replaced-runs", [{ evidence: [crash, doubt("missing-data")], times: 2 }]);
  assert.deepEqual(runs[0]?.evidence, [
    crash,
    { ...doubt("missing-data"), kind: "warning", waived: { by: "replaced-runs", kind: "inconclusive", count: 2 } },
  ]);
});
