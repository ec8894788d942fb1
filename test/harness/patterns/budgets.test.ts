/** When a pattern times out, on scripted clocks. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { Budgets } from "../../../src/harness/patterns/budgets.ts";
import { Searcher } from "../../../src/harness/patterns/search.ts";

/** Returns for how many batches a pattern stays within its budget, up to 1,000. */
function batchesSurvived({ cpuMs = 0, idleMs = 0, spanMs = 0, line = "a" }): number {
  const now = { cpuMs: 0, idleMs: 0 };
  const budgets = new Budgets({ cpuMs: () => now.cpuMs, idleMs: () => now.idleMs });
  const work = (): void => {
    now.cpuMs += cpuMs;
  };
  for (let batch = 0; batch < 1000; batch++) {
    if (!budgets.spend("p", [line], spanMs, work)) return batch;
    now.idleMs += idleMs;
  }
  return 1000;
}

test("a pattern that is somewhat slow on every line times out, unless it is mostly idle or searches much", () => {
  equal(batchesSurvived({ cpuMs: 50 }), 40);
  equal(batchesSurvived({ cpuMs: 50, idleMs: 100 }), 49);
  equal(batchesSurvived({ cpuMs: 50, idleMs: 500 }), 1000);
  equal(batchesSurvived({ cpuMs: 5000, spanMs: 60_000 }), 1000);
  equal(batchesSurvived({ cpuMs: 200, line: "a".repeat(1 << 20) }), 1000);
});

test("a long idle time does not raise the limit for one line", () => {
  const now = { cpuMs: 0, idleMs: 0 };
  const budgets = new Budgets({ cpuMs: () => now.cpuMs, idleMs: () => now.idleMs });
  budgets.spend("p", ["a"], 0, () => undefined);
  now.idleMs += 3_600_000;
  equal(
    budgets.spend("p", ["a"], 0, () => {
      now.cpuMs += 2100;
    }),
    false,
  );
});

test("a search that the host keeps from running is repeated until it ends", () => {
  const budgets = new Budgets({ cpuMs: () => 0, idleMs: () => 0 }, 1);
  let attempts = 0;
  const work = (): void => {
    if (++attempts <= 2) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  };
  deepEqual([budgets.spend("p", ["a"], 0, work), attempts > 2], [true, true]);
});

test("a pattern that backtracks for ever keeps its earlier matches, spares the others, and is not run again", () => {
  let cpuMs = 0;
  let isStuck = false;
  const budgets = new Budgets({ cpuMs: () => cpuMs, idleMs: () => 0 }, 5);
  // Time passes only once the search has reached the second line.
  const lines = Object.defineProperty(["ab", "", "ab", "c"], 1, {
    get() {
      if (isStuck) cpuMs += 1000;
      return "a".repeat(100);
    },
  });
  const search = (source: string) => {
    isStuck = source.startsWith("^");
    const { matches, searched, timedOut } = new Searcher().search(
      { patterns: [{ key: "k", source }], lines },
      (id, _lines, work) => budgets.spend(id, [], 0, work),
    );
    return [[...matches.keys()], searched, timedOut.length];
  };
  deepEqual(search("^(a+)+b"), [[0], 1, 1]);
  deepEqual(search("^(a+)+b"), [[], 0, 1]);
  deepEqual(search("c"), [[3], 4, 0]);
});
