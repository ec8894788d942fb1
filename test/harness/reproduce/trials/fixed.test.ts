/** The statistical test of `faultline fixed`, with scripted runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type FixedResult, testFix } from "../../../../src/harness/reproduce/trials/fixed.ts";
import type { Trial } from "../../../../src/harness/reproduce/trials/trial.ts";
import type { Rate } from "../../../../src/harness/stats/binomial.ts";

/** Runs that cycle through these failures. "" is a pass, and "?" an inconclusive run. */
function runs(...failures: readonly string[]): () => Promise<Trial> {
  let made = 0;
  return async () => {
    const failure = failures[made++ % failures.length] as string;
    return { broken: failure === "" || failure === "?" ? [] : [failure], passed: failure === "" };
  };
}

function verify(
  old: () => Promise<Trial>,
  next: () => Promise<Trial>,
  oldRate: Rate | null = null,
): Promise<FixedResult> {
  return testFix({ old, new: next, failure: null, oldRate, log: () => {} });
}

test("the old build's failure rate determines how many clean runs prove a fix", async () => {
  const result = await verify(runs("lease", ""), runs("", "?"));
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 8, runs: 15 }, { failed: 0, runs: 9 }]);
  assert.match(result.text, /0 of 9 runs .* below 29 %/);
});

test("with a known failure rate, the old build has to fail only once", async () => {
  const result = await verify(runs("", "", "lease"), runs(""), { failed: 3, runs: 20 });
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 1, runs: 3 }, { failed: 0, runs: 70 }]);
});

test("any failure of the new build ends the test", async () => {
  const still = await verify(runs("lease"), runs("", "lease"));
  assert.deepEqual([still.kind, still.new], ["broken", { failed: 1, runs: 2 }]);
  assert.match(still.text, /still fails \(lease\), in run 2/);
  assert.match((await verify(runs("lease"), runs("watch (Ordered)"))).text, /in another way \(watch \(Ordered\)\)/);
});

test("the result is unknown if the old build does not fail, or if runs are inconclusive", async () => {
  assert.equal((await verify(runs(""), runs(""))).kind, "unknown");
  assert.equal((await verify(runs("?"), runs(""))).kind, "unknown");
  assert.equal((await verify(runs("lease"), runs("?"))).kind, "unknown");
});
