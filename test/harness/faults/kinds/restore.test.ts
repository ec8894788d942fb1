/** Tests which plans may restore their cluster, and how the restored revision is found. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { restoredRevisions } from "../../../../src/harness/faults/members/restored-state.ts";
import { ETCD_MESSAGES } from "../../../../src/harness/model/etcd-errors.ts";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { whyImpossible } from "../../../../src/harness/run/launch/possible.ts";

const PHASE = { name: "load", open: { ratePerSecond: 10 }, duration: "10s", mix: { put: 1 } };
const AFTER = { ...PHASE, name: "after" };

function planWith(restore: object, more: object = {}) {
  const written = { name: "p", target: "ts", phases: [PHASE, AFTER], faults: [{ restore }], ...more };
  const faults = written.faults.map((fault) => ({ phase: PHASE.name, ...fault }));
  return parsePlan(JSON.stringify({ ...written, faults }), "p", () => 1, BUILT_IN);
}

function refusalOf(restore: object, more: object): string {
  return whyImpossible({ plan: planWith(restore, more), registry: BUILT_IN }) ?? "";
}

test("a plan with a restore gets its check, and can be stored", () => {
  for (const plan of [planWith({}), planWith({ age: "0s", bump: true }), planWith({ from: "member" })]) {
    assert.ok(plan.checks.includes("restore"));
    for (const text of [planText(plan, BUILT_IN), JSON.stringify(plan)])
      assert.deepEqual(
        parsePlan(text, "p", () => 1, BUILT_IN),
        plan,
      );
  }
});

test("a restore is refused where its histories could not be checked", () => {
  for (const [more, message] of [
    [{ faults: [{ restore: {} }, { restore: {} }] }, /only once/],
    [{ faults: [{ restore: {}, duration: "1s", every: "3s" }] }, /only once/],
    [{ faults: [{ restore: {} }, { kill: { member: "n1" } }] }, /another fault on members, such as kill-n1/],
    [{ faults: [{ nemesis: { kinds: { restore: 1 } } }] }, /restore/],
    [{ epochs: {} }, /`epochs`/],
    [{ stopEarly: ["violation"] }, /`stopEarly`/],
    [{ locks: { clients: 2 } }, /workload `locks`/],
    [{ campaigns: { clients: 2 } }, /workload `campaigns`/],
  ] as const)
    assert.throws(() => planWith({}, more), message);
  assert.throws(() => planWith({ from: "member", bump: true }), /bump: requires `from: backup`/);
  assert.throws(() => planWith({ from: "member", age: "1s" }), /age: requires `from: backup`/);
  const long = {
    phases: [{ ...PHASE, open: { ratePerSecond: 5000 }, duration: "3h" }, AFTER],
    compactions: { every: "1m" },
  };
  assert.match(refusalOf({}, long), /a restore is checked against the whole history/);
  assert.match(refusalOf({}, { runtime: "kubernetes" }), /in pods cannot be restored/);
});

test("a bump needs a release that has it", () => {
  for (const version of ["3.4.26", "3.5.9"])
    assert.match(refusalOf({ bump: true }, { target: `etcd@${version}` }), /cannot bump/);
  for (const version of ["3.4.27", "3.5.10", "3.6.0"])
    assert.equal(refusalOf({ bump: true }, { target: `etcd@${version}` }), "");
});

/** A store at revision 7. `states` has the leases of its keys at each revision that is not compacted. */
function storeOf(states: Readonly<Record<number, readonly bigint[]>>, alive: readonly bigint[] = []) {
  const range = async ({ revision = 7 }) => {
    const kvs = states[revision]?.map((lease) => ({ lease }));
    if (kvs === undefined) throw new Error(ETCD_MESSAGES.compacted);
    return { header: { revision: 7 }, kvs, count: kvs.length, more: false };
  };
  const timeToLive = async ({ id }: { id: bigint }) => ({ ttl: alive.includes(id) ? 5 : -1 });
  return { kv: { range }, lease: { timeToLive } } as never;
}

test("leases that expire before the first read do not count as restored revisions", async () => {
  const expired = { 5: [0n, 1n, 2n], 6: [0n, 2n], 7: [0n] };
  assert.deepEqual(await restoredRevisions(storeOf(expired), 1), { current: 7, restored: 5, isCompacted: true });
  const unchanged = { current: 7, restored: 7, isCompacted: false };
  assert.deepEqual(await restoredRevisions(storeOf(expired, [2n]), 1), unchanged);
  assert.deepEqual(await restoredRevisions(storeOf({ 6: [0n], 7: [] }), 1), unchanged);
});

test("a lease that had ended before the loss is part of the restored state", async () => {
  const store = storeOf({ 5: [0n, 1n, 2n], 6: [0n, 2n], 7: [0n] });
  for (const shown of [6, 7]) assert.equal((await restoredRevisions(store, shown)).restored, shown);
  assert.equal((await restoredRevisions(store, 8)).restored, 7);
});

test("a restore needs load until the loss, and a phase after it", () => {
  const late = (restore: object) => planWith({}, { faults: [{ restore, at: "9s", duration: "1s" }] });
  late({ age: "999ms" });
  late({ from: "member" });
  planWith({}, { phases: [{ ...PHASE, duration: "11m" }] });
  assert.throws(() => late({}), /`at` plus `age` is 10s, but the phase "load" lasts 10s/);
  assert.throws(() => planWith({}, { phases: [PHASE] }), /needs a phase after "load"/);
});
