/** Costs per request, from counters whose true rates are known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { countFor, fullBurst } from "../../../../src/harness/bench/costs/measure.ts";
import { burstCosts, floored, overheadOf, remainsOf } from "../../../../src/harness/bench/costs/readings.ts";

const IDLE = { cpu: 20e6, allocated: 1e5, "peer-bytes": 2000, "wal-bytes": 0, syncs: 0 };
const SCRAPE = { cpu: 0, allocated: 3e6, "peer-bytes": 0, "wal-bytes": 0, syncs: 0 };
const REQUEST = { cpu: 1e6, allocated: 40_000, "peer-bytes": 1300, "wal-bytes": 1800, syncs: 3 };

function interval(seconds: number, requests: number) {
  const names = Object.keys(IDLE);
  const values = (rise) => Object.fromEntries(names.map((name) => [name, 1e9 + rise(name)]));
  return [
    { atMs: 5000, values: values(() => 0) },
    {
      atMs: 5000 + seconds * 1000,
      values: values((name) => IDLE[name] * seconds + SCRAPE[name] + REQUEST[name] * requests),
    },
  ];
}

const OVERHEAD = overheadOf(interval(0.25, 0), interval(2.25, 0), 5e6, 3);
const costs = (values, resolution = {}) => ({ values, resolution });

test("a burst's costs leave out the idle rate and the scrape", () => {
  assert.deepEqual(OVERHEAD.perSecond, IDLE);
  assert.deepEqual(burstCosts(...interval(0.5, 200), 200, OVERHEAD).values, REQUEST);
});

test("a counter that one reading lacks stays missing", () => {
  const [before, after] = interval(0.5, 200);
  const burst = burstCosts({ ...before, values: { ...before.values, syncs: undefined } }, after, 200, OVERHEAD);
  assert.equal(floored("syncs", burst, costs(REQUEST)), null);
  assert.equal(floored("syncs", costs(REQUEST), burst), null);
});

test("a rise from zero has a ratio", () => {
  assert.deepEqual(floored("syncs", costs({ syncs: -0.01 }), costs({ syncs: 3 })), { a: 0.1, b: 3, floor: 0.1 });
});

test("a slow burst, whose idle share is larger, does not look more costly than a fast one", () => {
  const [fast, slow] = [0.1, 5].map((seconds) => burstCosts(...interval(seconds, 0), 10, OVERHEAD));
  assert.deepEqual(floored("peer-bytes", fast, slow), { a: 1000, b: 1000, floor: 1000 });
});

test("the resolution of a costly build's long burst does not raise the cheap build's value", () => {
  const { a, b } = floored("cpu", costs({ cpu: 2e5 }, { cpu: 1e5 }), costs({ cpu: 30e6 }, { cpu: 2e6 }));
  assert.equal(b / a, 150);
});

test("the commits of a timer do not count, however slow the burst, but a commit after each write does", () => {
  const burst = (seconds: number, commits: number) => {
    const [before, after] = [0, 1].map((end) => ({ atMs: end * seconds * 1000, values: { commits: end * commits } }));
    return burstCosts(before, after, 100, { ...OVERHEAD, perSecond: { commits: 0 }, perReading: { commits: 0 } });
  };
  const ratio = (other) => {
    const { a, b } = floored("commits", burst(0.3, 9), other);
    return Math.round(b / a);
  };
  assert.deepEqual([ratio(burst(10, 303)), ratio(burst(0.6, 300))], [1, 20]);
});

test("what remains is the rise of each gauge that the store reports", () => {
  const before = { heap: 40e6, goroutines: 400 };
  assert.deepEqual(remainsOf(before, { heap: 70e6, goroutines: 430, "open-files": 9 }), { heap: 30e6, goroutines: 30 });
});

test("the cheaper build sets the length of a burst, until the slower one would take too long", () => {
  const aim = { cpuMs: 300, wallMs: 600 };
  const a = { cpuMs: 1, wallMs: 1 };
  assert.equal(countFor(aim, { a, b: { cpuMs: 1.5, wallMs: 1.5 } }), 300);
  assert.equal(countFor(aim, { a, b: { cpuMs: 30, wallMs: 30 } }), 20);
  assert.equal(countFor(aim, { a, b: { cpuMs: 100, wallMs: 100 } }), 24);
  assert.equal(countFor(aim, { a, b: a }, 40), 40);
});

test("a burst that a stalled warm-up has made too short is repeated at its full length", async () => {
  const counts = [];
  const each = costs({ cpu: 1e6, latency: 1e6 });
  await fullBurst(3, async (count) => {
    counts.push(count);
    return { a: each, b: each };
  });
  assert.deepEqual(counts, [3, 250]);
});
