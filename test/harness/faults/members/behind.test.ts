/** Appending entries while a member is away. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { leaveBehind } from "../../../../src/harness/faults/members/behind.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";

test("leaving a member behind ends 15 s after the others stall, but not while they make progress", async (t) => {
  let [nowMs, accepted] = [0, 0];
  t.mock.method(performance, "now", () => nowMs);
  /** Each request takes 10 ms, and only the first `accepted` succeed. */
  const txn = async (): Promise<void> => {
    nowMs += 10;
    if (accepted-- <= 0) throw new Error("no quorum");
  };
  t.mock.method(Operator.prototype, "at", () => ({ kv: { txn } }));
  const members = ["n1", "n2", "n3"].map((name) => ({ name }));
  const cluster = { members, spares: [], builds: { initial: { capabilities: ["catch-up-entries"] } } };
  const context = { cluster, interrupted: new AbortController().signal, undo() {}, metric() {} } as never;

  accepted = Infinity;
  await leaveBehind(["n1"], context);
  assert.ok(nowMs > 20_000, `${nowMs} ms`);

  [nowMs, accepted] = [0, 10];
  await assert.rejects(leaveBehind(["n1"], context), /appended only 10 entries: no quorum/);
  assert.ok(nowMs > 15_000 && nowMs < 17_000, `${nowMs} ms`);
});
