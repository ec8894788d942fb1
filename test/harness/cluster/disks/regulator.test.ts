/** The loop that applies the write limit's controller to a cgroup, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Syncs } from "../../../../src/harness/cluster/disk-faults.ts";
import { Regulator } from "../../../../src/harness/cluster/disks/regulator.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

/** Regulates a delay of 100 ms on a member that has made ten syncs before. */
function setUp(writes: () => number = () => 0) {
  const clock = new ManualClock();
  const limits: number[] = [];
  const reads: { readonly signal: AbortSignal; readonly resolve: (syncs: Syncs | null) => void }[] = [];
  const regulator = new Regulator({
    throttle: { writes, setLimit: (limit) => limits.push(limit) },
    delayMs: 100,
    usualSyncMs: 0,
    feedback: {
      atStart: { count: 10, sumSeconds: 1 },
      read: (signal) => new Promise((resolve) => reads.push({ signal, resolve })),
    },
    clock,
  });
  const report = async (syncs: Syncs | null): Promise<void> => {
    clock.runNext(Number.POSITIVE_INFINITY);
    reads.at(-1)?.resolve(syncs);
    await new Promise(setImmediate);
  };
  return { regulator, clock, limits, reads, report };
}

test("the limit is set only when it changes, and a failed scrape loses no sync", async () => {
  const { limits, report } = setUp();
  await report({ count: 11, sumSeconds: 1.1 });
  await report(null);
  assert.deepEqual(limits, []);
  await report({ count: 12, sumSeconds: 11 });
  assert.deepEqual(limits, [80]);
});

test("the status tells for how long writes have waited", async () => {
  const { regulator, clock, report } = setUp(() => 100);
  await report({ count: 10, sumSeconds: 1 });
  await report(null);
  assert.deepEqual(regulator.status(), { usualSyncMs: 0, waitedMs: clock.nowMs });
});

test("stopping cancels the timer, or else aborts the scrape and ignores its result", async () => {
  const waiting = setUp();
  waiting.regulator.stop();
  assert.equal(waiting.clock.hasTimers, false);

  const { regulator, clock, limits, reads, report } = setUp();
  clock.runNext(Number.POSITIVE_INFINITY);
  regulator.stop();
  await report({ count: 11, sumSeconds: 11 });
  assert.deepEqual([reads[0]?.signal.aborted, limits, clock.hasTimers], [true, [], false]);
});

test("an error of the cgroup ends the regulation, and reaches the caller of `status`", async () => {
  const { regulator, clock, report } = setUp(() => assert.fail("the cgroup is gone"));
  await report(null);
  assert.equal(clock.hasTimers, false);
  assert.throws(() => regulator.status(), /the cgroup is gone/);
});
