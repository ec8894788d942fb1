/** Tests of the series runner, with a fake clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RunError } from "../../../../src/harness/run/error.ts";
import { resultOf, Series } from "../../../../src/harness/run/series/series.ts";
import { FakeContext } from "./series-context.ts";

/** Takes steps of one second each, and returns how many there were. */
function countSteps(context: FakeContext, steps: Iterable<number>, interruptAt = -1): number {
  let count = 0;
  for (const step of steps) {
    assert.equal(step, count++);
    context.clockMs += 1000;
    if (step === interruptAt) context.interruption.by = "SIGINT";
  }
  return count;
}

test("steps end at the count, the budget, the reserve or an interrupt, whichever comes first", () => {
  const context = new FakeContext();
  const budgetMs = 10_000;
  assert.equal(countSteps(context, new Series(context, { budgetMs }).steps(4)), 4);
  assert.equal(countSteps(context, new Series(context, { budgetMs }).steps()), 10);
  assert.equal(countSteps(context, new Series(context, { budgetMs, spentMs: 7000 }).steps()), 3);
  const reserved = new Series(context, { budgetMs }).steps(Infinity, () => 2500);
  assert.equal(countSteps(context, reserved), 8);
  assert.equal(countSteps(context, new Series(context).steps(), 1), 2);
});

test("seeds are consecutive", () => {
  const series = new Series(new FakeContext(), { firstSeed: 7 });
  assert.deepEqual([series.nextSeed(), series.nextSeed()], [7, 8]);
});

test("the highest seed is used as it is, and 0 follows it", () => {
  const highest = Number.MAX_SAFE_INTEGER;
  const seedsFrom = (firstSeed: number, seedStep: number): number[] => {
    const series = new Series(new FakeContext(), { firstSeed, seedStep });
    return Array.from({ length: 5 }, () => series.nextSeed());
  };
  assert.deepEqual(seedsFrom(highest - 1, 1), [highest - 1, highest, 0, 1, 2]);
  assert.deepEqual(seedsFrom(highest - 1, 3), [highest - 1, 1, 4, 7, 10]);
});

test("a run is timed and counted, and its label precedes its progress on the status line", async () => {
  const context = new FakeContext();
  const series = new Series(context);
  for (const label of ["run 1", null]) {
    const end = await series.run(label, async (progress) => {
      progress.log("launching");
      context.clockMs += 250;
      return "done";
    });
    assert.deepEqual(end, { result: "done", error: null, tookMs: 250 });
  }
  assert.deepEqual([context.statuses, context.logged], [["run 1: launching"], ["launching"]]);
  assert.deepEqual([series.runs, series.runningMs], [2, 500]);
});

test("an error becomes a run without a result; only a bug keeps its stack", async () => {
  const series = new Series(new FakeContext());
  const cause = new RunError("no etcd", "environment");
  const expected = await series.run(null, () => Promise.reject(cause));
  assert.deepEqual(expected.error, { cause, exitCode: 69, text: "no etcd" });
  assert.throws(() => resultOf(expected), cause);
  const { error } = await series.run(null, () => Promise.reject(new TypeError("oops")));
  assert.equal(error?.exitCode, 70);
  assert.match(error?.text ?? "", /^TypeError: oops\n +at /);
});

test("lanes open one by one while cores are free, up to the limit, and close when the host is busy", async () => {
  const context = new FakeContext();
  const series = new Series(context, { lanesMax: 3 });
  const atStart: number[] = [];
  let running = 0;
  context.spare = 1;
  await series.sideBySide(() => {
    if (atStart.length === 16) return null;
    if (atStart.length === 8) context.spare = 0;
    atStart.push(++running);
    return context.sleep(5000).then(() => running--);
  });
  assert.deepEqual([atStart.slice(0, 3), Math.max(...atStart), atStart.at(-1), running], [[1, 1, 2], 3, 1, 0]);
});

test("after a task has rejected, no other starts, and those under way are awaited", async () => {
  const context = new FakeContext();
  context.spare = 1;
  let [started, ended] = [0, 0];
  const all = new Series(context, { lanesMax: 2 }).sideBySide(async () => {
    if (++started === 3) throw new Error("broken");
    await context.sleep(5000);
    ended++;
  });
  await assert.rejects(all, /broken/);
  assert.deepEqual([started, ended], [3, 2]);
});
