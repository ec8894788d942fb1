/** Appending entries while a member is away. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { appendEntries } from "../../../../src/harness/faults/members/behind.ts";

test("appending gives up when the members stall, but not while they make progress", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  /** Each request takes 1 ms, and only the first `accepted` succeed. */
  const append = (accepted: number) => {
    const txn = async () => {
      nowMs++;
      if (accepted-- <= 0) throw new Error("no quorum");
    };
    const operator = { at: () => ({ kv: { txn } }) } as never;
    const context = { interrupted: new AbortController().signal } as never;
    return appendEntries(operator, ["n1"], 1000, { untilMs: 90_000, stallMs: 200 }, context);
  };
  assert.equal(await append(1000), 1000);
  await assert.rejects(append(10), /appended only 10 entries: no quorum/);
  assert.ok(nowMs < 2000, `${nowMs} ms`);
});
