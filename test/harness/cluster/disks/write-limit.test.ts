/** The controller of a slow disk's write limit, step by step and against a model of Go etcd on a throttled disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  adjusted,
  type DiskSample,
  initialLimit,
  nominalWritesPerSecond,
  sampleEveryMs,
  type WriteLimit,
  writesPerSecond,
} from "../../../../src/harness/cluster/disks/write-limit.ts";

const IDLE: DiskSample = { elapsedMs: 100, syncs: 0, syncedMs: 0, writes: 0, hasWalGrown: false };
const oneSync = (syncedMs: number): DiskSample => ({ ...IDLE, syncs: 1, syncedMs, writes: 2 });
const times = (count: number, sample: DiskSample): DiskSample[] => Array(count).fill(sample);
const limitAfter = (limit: WriteLimit, samples: readonly DiskSample[]): number =>
  writesPerSecond(samples.reduce(adjusted, limit));

test("the limit starts at two writes for each delay, and is at least one", () => {
  assert.deepEqual([15, 33, 100, 500, 60_000].map(nominalWritesPerSecond), [133, 61, 20, 4, 1]);
  assert.equal(writesPerSecond(initialLimit(100, 5)), 20);
});

test("slow syncs raise the limit and quick ones lower it, measured from the usual duration of a sync", () => {
  const limit = initialLimit(100, 50);
  assert.ok(limitAfter(limit, [oneSync(300)]) > 20);
  assert.ok(limitAfter(limit, [oneSync(100)]) < 20);
  assert.equal(limitAfter(limit, times(10, oneSync(150))), 20);
});

test("one outlier has a bounded effect, and a target out of reach leaves the limit within what the kernel takes", () => {
  const limit = initialLimit(100, 0);
  assert.equal(limitAfter(limit, [oneSync(60_000)]), 80);
  assert.equal(limitAfter(limit, times(1000, oneSync(1000))), 100_000);
  assert.equal(limitAfter(limit, times(1000, oneSync(0))), 1);
});

test("an idle member keeps its limit, also after a burst of other writes", () => {
  assert.equal(limitAfter(initialLimit(500, 0), times(100, IDLE)), 4);
  assert.equal(limitAfter(initialLimit(500, 0), [{ ...IDLE, writes: 8 }, ...times(20, IDLE)]), 4);
});

test("an overdue sync raises the limit until it ends, up to a maximum", () => {
  const limit = initialLimit(500, 0);
  const blocked = (count: number): DiskSample[] => times(count, { ...IDLE, writes: 1 });
  assert.deepEqual(
    [5, 6, 7, 100].map((count) => limitAfter(limit, blocked(count))),
    [4, 16, 32, 64],
  );
  assert.equal(limitAfter(limit, [...blocked(8), oneSync(500)]), 16, "the steady limit has proved too low");
  assert.equal(limitAfter(limit, [...blocked(8), { ...IDLE, writes: 1, hasWalGrown: true }]), 4, "no sync was waiting");
  assert.equal(limitAfter(initialLimit(100, 0), blocked(100)), 20, "a short delay needs no relief");
});

interface Load {
  readonly putsPerSecond: number;
  /** cgroup v1 counts a write when it is queued, and v2 when it passes. */
  readonly countsQueued: boolean;
}

/**
 * Returns the durations of the WAL syncs in 10 s. A sync is three device writes in turn, as Go etcd's timings on ext4
 * suggest. A commit of the database writes its pages at once, and then a flush, the meta page and another flush. All
 * share one queue.
 */
function simulate(delayMs: number, { putsPerSecond, countsQueued }: Load, isRegulated: boolean): number[] {
  const durations: number[] = [];
  const wal = { puts: 0, steps: [] as number[], queued: 0, startMs: 0 };
  const database = { puts: 0, steps: [] as number[], queued: 0, startMs: 0 };
  const queue: (typeof wal)[] = [];
  let limit = initialLimit(delayMs, 0);
  let sample = { ...IDLE };
  let credit = 0;
  for (let nowMs = 1; nowMs <= 10_000; nowMs++) {
    if (nowMs % (1000 / putsPerSecond) === 7) wal.puts++;
    if (wal.steps.length + wal.queued === 0 && wal.puts > 0) {
      database.puts += wal.puts;
      sample.hasWalGrown = true;
      Object.assign(wal, { puts: 0, steps: [1, 1, 1], startMs: nowMs });
    }
    if (nowMs % 100 === 50 && database.steps.length + database.queued === 0 && database.puts > 0)
      Object.assign(database, { puts: 0, steps: [5, 1, 1, 1] });
    for (const writer of [wal, database].filter(({ queued }) => queued === 0)) {
      writer.queued = writer.steps.shift() ?? 0;
      queue.push(...Array(writer.queued).fill(writer));
      if (countsQueued) sample.writes += writer.queued;
    }
    if (nowMs % 100 === 1) credit = (credit % 1) + writesPerSecond(limit) / 10;
    for (; credit >= 1 && queue.length > 0; credit--) {
      const writer = queue.shift() as typeof wal;
      if (!countsQueued) sample.writes++;
      if (--writer.queued > 0 || writer !== wal || wal.steps.length > 0) continue;
      durations.push(nowMs - wal.startMs);
      sample.syncs++;
      sample.syncedMs += nowMs - wal.startMs;
    }
    if (!isRegulated || nowMs % sampleEveryMs(limit) !== 0) continue;
    limit = adjusted(limit, { ...sample, elapsedMs: sampleEveryMs(limit) });
    sample = { ...IDLE };
  }
  return durations;
}

const meanOf = (values: readonly number[]): number => values.reduce((a, b) => a + b) / values.length;

test("in the model, a fixed limit misses the delay in both directions", () => {
  assert.ok(meanOf(simulate(33, { putsPerSecond: 2, countsQueued: true }, false)) < 33 / 2);
  assert.ok(meanOf(simulate(500, { putsPerSecond: 25, countsQueued: true }, false)) > 2 * 500);
});

test("in the model, the mean sync of 10 s is within a third of the delay, and none lasts an election timeout", () => {
  for (const delayMs of [33, 100, 500])
    for (const putsPerSecond of [2, 25])
      for (const countsQueued of [true, false]) {
        const durations = simulate(delayMs, { putsPerSecond, countsQueued }, true);
        const text = JSON.stringify({ delayMs, putsPerSecond, countsQueued, durations });
        assert.ok(Math.abs(meanOf(durations) - delayMs) <= delayMs / 3, text);
        assert.ok(Math.max(...durations) < 1000, text);
      }
});
