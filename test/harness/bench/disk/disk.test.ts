/** Tests of the disk benchmark's write patterns, time limit and verdict, on a simulated disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { timeOperations } from "../../../../src/harness/bench/disk/benchmark.ts";
import { DISK_TESTS, type DiskTest, evidenceOfTest, resultOfTest } from "../../../../src/harness/bench/disk/tests.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { FakeContext } from "../../run/series/series-context.ts";

const [WAL, COMMIT] = DISK_TESTS as [DiskTest, DiskTest];

/** Runs a test for at most 30 s on a disk whose n-th sync takes `syncMs(n)`. */
async function measure(one: DiskTest, syncMs: (index: number, context: FakeContext) => number) {
  const context = new FakeContext();
  const written = { bytes: 0, end: 0, syncs: 0 };
  const file = {
    write(offset: number, bytes: number) {
      written.bytes += bytes;
      written.end = Math.max(written.end, offset + bytes);
    },
    sync() {
      context.clockMs += syncMs(written.syncs++, context);
    },
  };
  const result = resultOfTest(one, await timeOperations(one, file, new Series(context, { budgetMs: 30_000 }), 0));
  return {
    ...written,
    ...evidenceOfTest(result),
    count: result.latency.count,
    p99Ns: result.latency.p99Ns,
    tookMs: context.clockMs,
  };
}

test("a fast disk passes, and the tests write a bounded amount inside their files", async () => {
  const [wal, commit] = [await measure(WAL, () => 1), await measure(COMMIT, () => 1)];
  assert.deepEqual([wal.kind, wal.syncs, wal.bytes, wal.end], ["pass", 10_000, 23e6, WAL.fileBytes]);
  assert.deepEqual([commit.kind, commit.syncs, commit.end], ["pass", 2000, COMMIT.fileBytes]);
  assert.ok(wal.bytes + commit.bytes + COMMIT.fileBytes <= 102e6);
});

test("the p99 decides: one slow sync in a hundred passes, and one more fails", async () => {
  assert.equal((await measure(WAL, (i) => (i < 100 ? 10 : 1))).kind, "pass");
  const { kind, count, p99Ns } = await measure(WAL, (i) => (i < 101 ? 12 : 1));
  assert.deepEqual([kind, count, Math.round((p99Ns ?? 0) / 1e6)], ["threshold", 10_000, 12]);
  assert.equal((await measure(COMMIT, () => 12)).kind, "pass");
  assert.equal((await measure(COMMIT, () => 13)).kind, "threshold");
});

test("a disk too slow to finish enough syncs fails within the budget", async () => {
  const { kind, summary, tookMs } = await measure(WAL, () => 200);
  assert.deepEqual([kind, tookMs], ["threshold", 30_000]);
  assert.equal(summary, "WAL fsync took 10.0 ms or more in 150 of 150 operations; etcd allows 1 %");
});

test("too few samples are inconclusive, whether a stall or an interrupt cut the test short", async () => {
  const stalled = await measure(WAL, (i) => (i === 500 ? 60_000 : 1));
  assert.deepEqual([stalled.count, stalled.p99Ns], [501, null]);
  const interrupted = await measure(WAL, (i, { interruption }) => {
    if (i === 9) interruption.by = "SIGINT";
    return 1;
  });
  assert.deepEqual([stalled.kind, interrupted.kind, interrupted.count], ["inconclusive", "inconclusive", 10]);
});
