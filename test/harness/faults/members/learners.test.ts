/** Maintenance faults leave a learner alone until it is promoted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFRAGMENT } from "../../../../src/harness/faults/kinds/defragment.ts";
import { setLearner } from "../../../../src/harness/faults/members/learners.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";

test("`defragment` picks only voters, in turn and all at once", async (t) => {
  const picked: string[] = [];
  t.mock.method(Operator.prototype, "at", (member: string) => ({
    kv: { range: async () => ({}) },
    maintenance: { status: async () => ({ dbSize: 0 }), defragment: async () => picked.push(member) },
  }));
  const cluster = { members: ["n1", "n2", "n3"].map((name) => ({ name, pid: 1 })), revisions: async () => ({}) };
  const context = {
    cluster,
    interrupted: t.signal,
    undo: () => undefined,
    metric: () => undefined,
    maintain: (call) => call(),
  };
  const firstRound = async (concurrency?: number): Promise<readonly string[]> => {
    const fault = await DEFRAGMENT.inject({ everyMs: 1, concurrency }, context);
    await fault.sustain(AbortSignal.abort());
    return picked.splice(0);
  };
  setLearner(cluster, "n1", true);
  assert.deepEqual(await firstRound(), ["n2"]);
  assert.deepEqual(await firstRound(1), ["n2", "n3"]);
  setLearner(cluster, "n1", false);
  assert.deepEqual(await firstRound(1), ["n1", "n2", "n3"]);
});
