/** Which of a run's notes are displayed as warnings. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { warmingQualifiers } from "../../../src/harness/metrics/warm-up.ts";
import { caveatOf } from "../../../src/harness/model/caveats.ts";
import { rowOf } from "../../../src/harness/model/qualifier-kinds.ts";
import { requalified } from "../../../src/harness/model/qualifiers.ts";
import { waive } from "../../../src/harness/policy/waivers.ts";
import { environmentRemarks } from "../../../src/harness/report/text/environment.ts";
import { isActionable } from "../../../src/harness/report/text/warnings.ts";
import { missWarnings } from "../../../src/harness/run/evaluate/misses.ts";

test("missed reads are a warning in a benchmark, also under delays, but not in a fault test", () => {
  const samples = { stretches: [{ name: "steady", reads: { count: 100, hits: 1 } }] };
  const shown = (...events) =>
    missWarnings({ keys: {}, phases: [] }, samples, events).map((note) => [note.kind, isActionable(note)]);
  assert.deepEqual(shown(), [["warning", true]]);
  assert.deepEqual(shown({ kind: "fault-injected", onlyDelays: true }), [["warning", true]]);
  assert.deepEqual(shown({ kind: "fault-injected", onlyDelays: false }), [["warning", false]]);
});

test("waived evidence is a warning only if it leaves something to do", () => {
  const isShown = (waiver, kind, cause) => isActionable(waive(waiver, { subject: "s", summary: "s", kind, cause }));
  assert.ok(isShown("ungated-metric", "regression"));
  assert.ok(isShown("unrelated-result", "violation"));
  assert.ok(isShown("optional-entry", "inconclusive", "no-result"));
  assert.ok(!isShown("ungated-metric", "inconclusive", "too-few-samples"));
  assert.ok(!isShown("declared-deviation", "violation"));
});

test("warming up and a saturated generator are notes, data in memory is a caveat, and a kill is a warning", () => {
  const environment = requalified({}, [
    { kind: "in-memory", filesystem: "tmpfs" },
    { kind: "killed" },
    { kind: "generator-saturated", phase: "capacity", busyPercent: 99 },
    ...warmingQualifiers({ stretches: [{ name: "steady", warmingRatio: 1.3 }] }),
  ]);
  const [inMemory, killed, ...notes] = environment.qualifiers.map((one) => rowOf(one).text);
  assert.deepEqual(environmentRemarks(environment), {
    caveats: [caveatOf("in-memory", inMemory)],
    warnings: [killed],
    notes,
  });
});
