/** Which missed thresholds a shared node excuses, on the metrics of a stored run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { evaluateRunThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { thresholdEvidence } from "../../../src/harness/run/evaluate/gate.ts";
import { readSamples } from "../../../src/harness/stored/run-files.ts";
import { asNoisy } from "../../../src/harness/suite/result/noise.ts";

const SAMPLES = { ...readSamples("reports/example"), restore: { lostWrites: 40, lostRevisions: 50, downtimeNs: 9e9 } };

/** The exit code on a shared node of a run that misses a threshold on `figure`. */
function exitCodeAfterMiss(figure: string): number {
  const threshold = { text: `${figure} < 0`, figure, comparison: "<", limit: 0 } as const;
  const [result] = evaluateRunThresholds([threshold], SAMPLES, { staleness: [] });
  assert.equal(result.verdict, "missed", figure);
  const missed = [threshold.text];
  const missedBeyondTiming = result.beyondTiming ? missed : [];
  return asNoisy({ exitCode: 1, evidence: [thresholdEvidence(result)], missed, missedBeyondTiming }).exitCode;
}

test("a shared node excuses no measure that is not timed", () => {
  const untimed = [
    "cluster.run.lost-writes",
    "cluster.run.lost-revisions",
    "request.run.hit-rate",
    "member.run.memory",
  ];
  for (const figure of untimed) assert.equal(exitCodeAfterMiss(figure), 1, figure);
});

test("a shared node excuses a timed measure of any unit", () => {
  for (const figure of ["cluster.run.downtime", "cluster.run.elections", "put.run.throughput"])
    assert.equal(exitCodeAfterMiss(figure), 0, figure);
});
