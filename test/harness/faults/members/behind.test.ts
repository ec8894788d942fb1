/** Appending entries while a member is away. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hold } from "../../../../src/harness/faults/holds.ts";
import { leaveBehind } from "../../../../src/harness/faults/members/behind.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";

function contextOf(names: readonly string[]) {
  const members = names.map((name) => ({ name }));
  const cluster = { members, spares: [], builds: { initial: { capabilities: ["catch-up-entries"] } } };
  return { cluster, interrupted: new AbortController().signal, undo() {}, metric() {} } as never;
}

test("leaving a member behind ends 15 s after the others stall, but not while they make progress", async (t) => {
  let [nowMs, accepted] = [0, 0];
  t.mock.method(performance, "now", () => nowMs);
  /** Each request takes 10 ms, and only the first `accepted` succeed. */
  const txn = async (): Promise<void> => {
    nowMs += 10;
    if (accepted-- <= 0) throw new Error("no quorum");
  };
  t.mock.method(Operator.prototype, "at", () => ({ kv: { txn, range: async () => undefined } }));
  const context = contextOf(["n1", "n2", "n3"]);

  accepted = Infinity;
  await leaveBehind(["n1"], context);
  assert.ok(nowMs > 20_000, `${nowMs} ms`);

  [nowMs, accepted] = [0, 10];
  await assert.rejects(leaveBehind(["n1"], context), /appended only 10 entries: no quorum/);
  assert.ok(nowMs > 15_000 && nowMs < 17_000, `${nowMs} ms`);
});

test("the entries go through the members that serve, also after one of them has been cut off", async (t) => {
  const cutOff = new Set(["n2"]);
  const lost: string[] = [];
  let appended = 0;
  t.mock.method(Operator.prototype, "at", (member: string) => {
    const range = async (): Promise<void> => assert.ok(!cutOff.has(member));
    const txn = async (): Promise<void> => {
      if (cutOff.has(member)) lost.push(member);
      await range();
      if (++appended === 100) cutOff.add("n3");
    };
    return { kv: { range, txn } };
  });
  await leaveBehind(["n1"], contextOf(["n1", "n2", "n3", "n4", "n5", "n6", "n7"]));
  assert.deepEqual(new Set(lost), new Set(["n3"]));
  assert.ok(lost.length <= 64, `${lost.length} writes went to n3`);
});

test("a member that another fault has paused is skipped without a request", async (t) => {
  const at = t.mock.method(Operator.prototype, "at", () => ({ kv: { range: async () => {}, txn: async () => {} } }));
  const context = contextOf(["n1", "n2", "n3", "n4", "n5"]);
  await hold(context.cluster, ["n2"], "paused", async () => undefined);
  await leaveBehind(["n1"], context);
  assert.deepEqual(new Set(at.mock.calls.map((call) => call.arguments[0])), new Set(["n3", "n4", "n5"]));
});
