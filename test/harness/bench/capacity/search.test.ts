/** Tests of the search algorithm alone, against stores that hold or miss by a rule. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { type RateRange, type RateTrial, Search } from "../../../../src/harness/bench/capacity/search.ts";

const RANGE = { min: 20, max: 200_000 };

function search(holds: (rate: number, step: number) => boolean, steps = 60, range: RateRange = RANGE) {
  const trials: RateTrial[] = [];
  for (let rate = new Search(range, []).next(1000); rate !== null && trials.length < steps;) {
    assert.ok(rate >= range.min && rate <= range.max);
    const held = holds(rate, trials.length);
    trials.push({ rate, verdict: held ? "held" : "missed", limiter: held ? null : "server" });
    rate = new Search(range, trials).next(1000);
  }
  return { ...new Search(range, trials).bracket, rates: trials.map(({ rate }) => rate) };
}

test("a cliff anywhere in the range is bracketed within 5%, confirmed, and overshot by at most a factor of two", () => {
  for (let limit = 21; limit < 190_000; limit *= 1.37) {
    const { rate, missedAt, isConfirmed, limitedBy, overlap, rates } = search((one) => one <= limit);
    assert.ok(rate !== null && missedAt !== null && rate <= limit && limit < missedAt && missedAt / rate <= 1.055);
    assert.deepEqual([isConfirmed, limitedBy, overlap], [true, "server", null]);
    assert.ok(rates.length <= 20 && Math.max(...rates) <= Math.max(1000, 2.02 * limit), `${limit}: ${rates}`);
    assert.ok(rates.some((one) => one >= Math.min(1.08 * rate, RANGE.max) && one <= 1.5 * rate));
  }
});

test("one false step at any point does not change the result", () => {
  const truth = search((rate) => rate <= 7000);
  for (let lie = 0; lie < truth.rates.length; lie++) {
    const found = search((rate, step) => rate <= 7000 !== (step === lie));
    assert.deepEqual([found.rate, found.missedAt, found.isConfirmed], [truth.rate, truth.missedAt, true], `${lie}`);
    assert.notEqual(found.overlap, null);
  }
});

test("with a limit that varies by 5% and a stall in one step of twenty, two searches agree within 10%", () => {
  const prng = new Prng(1);
  const pairs = Array.from({ length: 40 }, (_, i) => {
    const holds = (rate: number): boolean =>
      rate < (2000 + 700 * i) * (0.95 + 0.1 * prng.float()) && prng.float() > 0.05;
    const [a, b] = [Number(search(holds, 22).rate), Number(search(holds, 22).rate)];
    return Math.max(a, b) / Math.min(a, b);
  });
  assert.ok(pairs.filter((ratio) => ratio <= 1.1).length >= 38, String(pairs));
});

test("the ends of the range are results of their own", () => {
  const never = search(() => false);
  assert.deepEqual([never.rate, never.missedAt, never.isConfirmed], [null, 20, true]);
  const always = search(() => true, 60, { min: 20, max: 5555 });
  assert.deepEqual([always.rate, always.missedAt, always.limitedBy], [5555, null, "max-rate"]);
  assert.deepEqual(search(() => true, 60, { min: 50, max: 50 }).rates, [50, 50, 50]);
  const justBelow = search((rate) => rate < 5555, 60, { min: 20, max: 5555 });
  assert.deepEqual([justBelow.rate, justBelow.missedAt, justBelow.isConfirmed], [5420, 5555, true]);
});

test("a search that is cut short is not confirmed, and one on pure noise ends", () => {
  const short = search((rate) => rate <= 7000, 3);
  assert.deepEqual([short.rate, short.missedAt, short.limitedBy, short.isConfirmed], [4000, null, null, false]);
  assert.equal(search((rate) => rate <= 7000, 8).isConfirmed, false);
  assert.ok(search((_, step) => step % 2 === 0, 1000).rates.length <= 60);
});
