/** What cannot return after a crash, and what still can. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Injection } from "../../../../src/harness/faults/injection.ts";
import { keepDown, markRefusing } from "../../../../src/harness/faults/members/down.ts";
import { setLearner } from "../../../../src/harness/faults/members/learners.ts";
import {
  isLost,
  leaveDown,
  requireMembers,
  requireQuorum,
  setAbsence,
  whyStoreIsLost,
} from "../../../../src/harness/faults/members/lost.ts";
import { rollingRestart, waitUntilServing } from "../../../../src/harness/faults/members/rolling.ts";

/** Each letter is a member that is running, down or crashed. None serves a read. */
function clusterOf(states: string, more: object = {}, prefix = "") {
  const members = [...states].map((state, i) => ({
    name: `${prefix}n${i + 1}`,
    pid: state === "r" ? 1 : null,
    hasCrashed: state === "c",
  }));
  return { members, builds: { initial: {} }, namePrefix: prefix, servesLinearizable: async () => false, ...more };
}

test("a quorum is lost only if crashes leave no majority that could run", async () => {
  for (const states of ["crr", "cdd", "ddd", "ccrrr"]) assert.equal(await whyStoreIsLost(clusterOf(states)), null);
  assert.equal(await whyStoreIsLost(clusterOf("ccr")), "n1, n2 have crashed, which leaves no quorum");
  assert.equal(await whyStoreIsLost(clusterOf("cr")), "n1 has crashed, which leaves no quorum");
  assert.equal(await whyStoreIsLost(clusterOf("ccr", { servesLinearizable: async () => true })), null);
  const withLearner = clusterOf("crrc");
  setLearner(withLearner, "n4", true);
  assert.equal(await whyStoreIsLost(withLearner), null);
});

test("a crashed member that a fault holds down can return", async () => {
  const cluster = clusterOf("ccr");
  await keepDown(cluster, ["n1"]);
  assert.deepEqual([isLost(cluster, "n1"), isLost(cluster, "n2"), await whyStoreIsLost(cluster)], [false, true, null]);
  requireMembers(cluster, ["n1", "n3"]);
  assert.throws(() => requireMembers(cluster, ["n1", "n2"]), { message: "n2 has crashed and stays down" });
});

test("exits that a fault allows lose nothing, unless there is a crash too", async () => {
  const [excused, both] = [clusterOf("ddr"), clusterOf("cdr")];
  for (const member of ["n1", "n2"]) markRefusing(excused, member);
  markRefusing(both, "n2");
  assert.deepEqual([isLost(excused, "n2"), await whyStoreIsLost(excused)], [false, null]);
  assert.equal(await whyStoreIsLost(both), "n1 has crashed, which leaves no quorum without n2");
});

test("a member that is being replaced returns only through a quorum of the others", async () => {
  const [three, four] = [clusterOf("cdr"), clusterOf("cdrr")];
  for (const cluster of [three, four]) {
    await keepDown(cluster, ["n2"]);
    setAbsence(cluster, "n2", { isVoter: true });
    assert.notEqual(await whyStoreIsLost(cluster), null);
    setAbsence(cluster, "n2", { isVoter: false });
  }
  assert.notEqual(await whyStoreIsLost(three), null);
  assert.deepEqual([await whyStoreIsLost(four), isLost(four, "n2")], [null, false]);
  leaveDown(four, "n2");
  assert.equal(await whyStoreIsLost(four), null);
  assert.throws(() => requireMembers(four, ["n2"]), { message: "n1 has crashed, and n2 stays down" });
});

test("a fault that keeps a member away needs a quorum of the others", () => {
  requireQuorum(clusterOf("crr"), ["n1"]);
  requireQuorum(clusterOf("crrrr"), ["n2"]);
  assert.throws(() => requireQuorum(clusterOf("crr"), ["n2"]), /no quorum without n2/);
});

test("a store is lost with a role that it connects to, as far as its target file says", async () => {
  const storeOf = (states: string, mayLose: unknown, isLinked = true) => {
    const roles = new Map();
    const database = clusterOf(states, { roles, builds: { initial: { role: { mayLose } } } }, "db-");
    const linkedMembers = isLinked ? database.members.map(({ name }) => name) : [];
    const serving = clusterOf("r", { roles, linkedMembers, builds: { initial: { role: {} } } });
    roles.set("db", database).set("server", serving);
    return serving;
  };
  assert.equal(await whyStoreIsLost(storeOf("c", undefined)), "db-n1 has crashed, which leaves no quorum");
  assert.notEqual(await whyStoreIsLost(storeOf("ccr", "minority")), null);
  for (const store of [storeOf("ccr", undefined), storeOf("c", "all"), storeOf("c", undefined, false)])
    assert.equal(await whyStoreIsLost(store), null);
});

/** Injects a fault with these steps, and ends it. Resolves with its result and the order of what happened. */
async function outcomeOn(cluster: object, sustain: (context: object) => Promise<void>) {
  const steps: string[] = [];
  const inject = async (_: unknown, context) => {
    context.undo(async () => void steps.push("undone"));
    return { members: [], description: "", sustain: () => sustain(context) };
  };
  const options = { cluster, kinds: [{ name: "own", inject }], seed: 1, nowNs: () => 0, record: () => undefined };
  const planned = { name: "own", fault: { kind: "own" }, durationMs: 1 };
  const injection = await Injection.begin(planned, options, new AbortController().signal);
  await injection.finishSteps();
  steps.push("ended");
  const { unverified, healed } = await injection.end(AbortSignal.abort());
  return { reason: unverified?.reason, healed, steps };
}

test("a fault that waits for a lost quorum or member is unverified, and is undone before its end", async () => {
  const given = { healed: true, steps: ["undone", "ended"] };
  assert.deepEqual(await outcomeOn(clusterOf("ccr"), (context) => waitUntilServing("n3", context)), {
    ...given,
    reason: "n1, n2 have crashed, which leaves no quorum",
  });
  assert.deepEqual(await outcomeOn(clusterOf("crr"), (context) => waitUntilServing("n1", context)), {
    ...given,
    reason: "n1 has crashed and stays down",
  });
});

test("a fault goes on waiting for a member that can return", async () => {
  let reads = 0;
  // These reads take longer than two rounds of the watch.
  const cluster = clusterOf("crr", { servesLinearizable: async () => ++reads > 12 });
  assert.deepEqual(await outcomeOn(cluster, (context) => waitUntilServing("n3", context)), {
    reason: undefined,
    healed: true,
    steps: ["ended", "undone"],
  });
  assert.equal(reads, 13);
});

test("a rolling restart goes on after a crash, although it costs the quorum for a time", async () => {
  const restarted: string[] = [];
  const named = (member: string) => cluster.members.find(({ name }) => name === member);
  const cluster = clusterOf("rrc", {
    terminate: async (member: string) => Object.assign(named(member), { pid: null }),
    restart: async (member: string) => restarted.push(Object.assign(named(member), { pid: 1, hasCrashed: false }).name),
    servesLinearizable: async () => cluster.members.filter(({ pid }) => pid !== null).length > 1,
  });
  const turns = cluster.members.map(({ name }) => ({ member: name }));
  const { reason } = await outcomeOn(cluster, (context) => rollingRestart(turns, context, AbortSignal.abort()));
  assert.deepEqual([reason, restarted], [undefined, ["n1", "n2", "n3"]]);
});
