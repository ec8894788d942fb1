/** The load and the verdict of `check perf`, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type LoadResult, perfVerdict, runLoad } from "../../src/etcdctl/check-load.ts";
import { ManualClock } from "../support/manual-clock.ts";

const RATE = 100;

/** Runs 10 clients for 10 s. `latencyOf` gives a write's latency from its start time, or throws to fail it. */
async function simulate(latencyOf: (nowMs: number) => number): Promise<LoadResult> {
  const clock = new ManualClock();
  const write = async (): Promise<void> => {
    const ms = latencyOf(clock.nowMs);
    await new Promise<void>((resume) => clock.after(ms, resume));
  };
  const running = runLoad(clock, {
    clients: Array(10).fill(write),
    rate: RATE,
    durationMs: 10_000,
    isOver: () => false,
  });
  do await new Promise(setImmediate);
  while (clock.runNext(Number.POSITIVE_INFINITY));
  return running;
}

test("a fast cluster gets exactly the rate, and passes", async () => {
  const result = await simulate(() => 10);
  assert.deepEqual([result.writes, result.elapsedMs], [1000, 10_000]);
  assert.deepEqual(perfVerdict(result, RATE), {
    passed: true,
    lines: ["PASS: Throughput is 100 writes/s", "PASS: Slowest request took 0.010000s", "PASS: Stddev is 0.000000s"],
  });
});

test("each criterion fails the check, and a slow cluster does not prolong it", async () => {
  const failures = async (latencyOf: (nowMs: number) => number): Promise<readonly string[]> => {
    const result = await simulate(latencyOf);
    const { passed, lines } = perfVerdict(result, RATE);
    assert.ok(!passed && result.elapsedMs <= 10_000 + result.maxMs);
    return lines.filter((line) => !line.startsWith("PASS"));
  };
  assert.deepEqual(await failures(() => 200), ["FAIL: Throughput too low: 50 writes/s"]);
  assert.deepEqual(await failures((nowMs) => (nowMs === 1000 ? 501 : 1)), ["Slowest request took too long: 0.501000s"]);
  assert.match(String(await failures((nowMs) => (nowMs % 100 === 0 ? 400 : 1))), /^Stddev too high: 0\.1\d+s$/);
  const once = (nowMs: number): number => (nowMs === 1000 ? assert.fail("full") : 1);
  assert.deepEqual(await failures(once), ["FAIL: too many errors", "FAIL: ERROR(full) -> 1"]);
});

test("the writes missed during a stall are not made up for", async () => {
  const result = await simulate((nowMs) => (nowMs >= 1000 && nowMs < 4000 ? 4000 - nowMs : 1));
  assert.equal(result.writes, 720);
});

test("without a successful write nothing passes, and the kinds of errors are limited", async () => {
  const result = await simulate((nowMs) => assert.fail(`at ${nowMs}`));
  assert.equal(result.errors.get("other errors"), 980);
  assert.ok(perfVerdict(result, RATE).lines.every((line) => line.startsWith("FAIL")));
});
