/** The mutant that goes wrong only after minutes, on a clock that the test moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { agingOf } from "../../src/mutants/aging.ts";

test("late-loss stores every put for five minutes, and then loses one in a hundred", () => {
  let nowMs = 0;
  const server = agingOf("late-loss", { monotonicMs: () => nowMs }).requests({ put: ({ key }) => key });
  const lostAt = (atMs: number): number => {
    nowMs = atMs;
    return Array.from({ length: 200 }, () => server.put({ key: "k" })).filter((key) => key !== "k").length;
  };
  assert.deepEqual([1000, 300_999, 301_000].map(lostAt), [0, 0, 2]);
});
