/** When the warm-up of a pair ends, for builds whose CPU per request is known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nextWarmUpCount } from "../../../../src/harness/bench/costs/warm-up.ts";

/** The requests of each kind until the warm-up ends. `a` and `b` give the CPU of a request after that many. */
function sentUntilWarm(a, b, { msPerRequest = 0, areInGo = false } = {}) {
  const rounds = [];
  let sent = 0;
  const next = () => nextWarmUpCount(rounds, sent * msPerRequest, areInGo);
  for (let count = next(); count !== null; count = next()) {
    rounds.push({ count, cpuNs: { a: count * a(sent), b: count * b(sent) } });
    sent += count;
  }
  return sent;
}

const steady = () => 1;
const compiling = (sent) => (sent < 1000 ? 3 : 1);
const everFaster = (sent) => 1 / (sent + 100);

test("two builds that are warm from the start get two rounds, and two builds in Go a short one", () => {
  assert.equal(sentUntilWarm(steady, steady), 2000);
  assert.equal(sentUntilWarm(steady, everFaster, { areInGo: true }), 100);
});

test("the warm-up goes on while the CPU of either build falls", () => {
  assert.deepEqual([sentUntilWarm(compiling, steady), sentUntilWarm(steady, compiling)], [4000, 4000]);
});

test("a build that becomes more costly does not prolong the warm-up", () => {
  assert.equal(
    sentUntilWarm(steady, (sent) => 1 + sent),
    2000,
  );
});

test("the warm-up ends at a number of requests, and sooner on a slow host", () => {
  assert.equal(sentUntilWarm(steady, everFaster), 8000);
  assert.equal(sentUntilWarm(steady, everFaster, { msPerRequest: 10 }), 2000);
});
