/** The sensitivity that calibration estimates from simulated rounds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { calibrationOf, type Round } from "../../../../src/harness/bench/compare/calibration.ts";

/** Rounds on a host where each run's CPU cost is uniformly spread over a range of width `noise`. */
function rounds(noise: number, count: number): readonly Round[] {
  const prng = new Prng(9);
  const run = (): number => 1 + noise * (prng.float() - 0.5);
  return Array.from({ length: count }, () => ({ unchanged: run() / run() - 1, slower: (1.1 * run()) / run() - 1 }));
}

test("a quiet host detects 10 % more CPU and passes tight limits; a noisy host does neither", () => {
  const quiet = calibrationOf(rounds(0.05, 40), 1);
  assert.ok(quiet.spread > 0.015 && quiet.spread < 0.025, String(quiet.spread));
  assert.ok(Math.abs(quiet.planted - 0.1) < 0.01, String(quiet.planted));
  assert.ok(quiet.smallestLimit < 0.03, String(quiet.smallestLimit));
  assert.equal(quiet.found, 100);
  const noisy = calibrationOf(rounds(0.6, 40), 1);
  assert.ok(noisy.smallestLimit > 0.1, String(noisy.smallestLimit));
  assert.ok(noisy.found < 50, String(noisy.found));
});
