/** The Hodges-Lehmann estimate and its confidence interval. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { hodgesLehmann } from "../../../src/harness/stats/signed-rank.ts";

test("matches the published tranquilizer example (Hollander and Wolfe, table 3.1)", () => {
  const before = [1.83, 0.5, 1.62, 2.48, 1.68, 1.88, 1.55, 3.06, 1.3];
  const after = [0.878, 0.647, 0.598, 2.05, 1.06, 1.29, 1.06, 3.14, 1.29];
  const { median, low, high } = hodgesLehmann(
    after.map((value, i) => value - (before[i] as number)),
    0.02,
  );
  assert.deepEqual(
    [median, low, high].map((value) => value.toFixed(3)),
    ["-0.460", "-0.786", "-0.010"],
  );
});

test("too few values give an unbounded interval", () => {
  assert.deepEqual(hodgesLehmann([1, 2, 3], 0.025), { median: 2, low: -Infinity, high: Infinity });
});

test("the error rate at each end of the interval is close to the nominal one", () => {
  const prng = new Prng(5);
  const rounds = 4000;
  let below = 0;
  let above = 0;
  for (let round = 0; round < rounds; round++) {
    // The values are symmetric about 0, with long tails.
    const values = Array.from({ length: 20 }, () => (prng.float() - 0.5) ** 3);
    const { low, high } = hodgesLehmann(values, 0.05);
    if (low > 0) above++;
    if (high < 0) below++;
  }
  for (const errors of [below, above])
    assert.ok(errors / rounds > 0.03 && errors / rounds < 0.06, `${errors} of ${rounds}`);
});
