/** Tests the fault `grow`: real members join a single-member cluster and leave it again. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, type TestContext, test } from "node:test";
import type { LaunchedCluster, MemberExit } from "../../../../src/harness/cluster/cluster.ts";
import { keepDown } from "../../../../src/harness/faults/members/down.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { clientOf, eventually, LONG_TIMEOUT } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const timeout = 90_000;
const folder = temporaryFolder();
const key = Buffer.from("k");
const unplanned: MemberExit[] = [];
let cluster: LaunchedCluster;

before(async () => {
  const options = { members: 1, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  // Without the strict check, membership changes need no 5 s pause between them.
  const flags = { "--strict-reconfig-check": false };
  cluster = await launchCluster({ ...options, spares: 2, flags, runDir: join(folder, "run-1") });
  cluster.onExit((exit) => exit.planned || unplanned.push(exit));
});
after(async () => {
  await cluster?.stop();
});

const at = (t: TestContext, member: string) =>
  clientOf(t, cluster.members.find(({ name }) => name === member)?.directClientEndpoint ?? "");

/** Resolves when both spares serve. The result's `end` ends and heals the fault. */
async function grown(learner: boolean) {
  const fault = begin({ kind: "grow", by: 2, learner }, cluster);
  const ended = new AbortController();
  const sustained = (await fault.effect).sustain?.(ended.signal);
  await Promise.race([sustained, eventually(() => fault.metrics.has("grown after"))]);
  const end = async (): Promise<void> => {
    ended.abort();
    await sustained;
    await fault.heal();
  };
  return { ...fault, end };
}

async function assertSingleMember(t: TestContext): Promise<void> {
  assert.deepEqual(Object.keys(await cluster.revisions()), ["n1"]);
  await eventually(() => cluster.servesLinearizable("n1", 1000));
  const { members } = await at(t, "n1").cluster.memberList({}, LONG_TIMEOUT);
  assert.deepEqual([members.map(({ name }) => name), cluster.members.length, unplanned], [["n1"], 1, []]);
}

test("a cluster grows from one member to three and shrinks back with its data, even if a new member leads", {
  timeout,
}, async (t) => {
  await assertSingleMember(t);
  await at(t, "n1").kv.put({ key, value: Buffer.from("old") }, LONG_TIMEOUT);
  const { end, divergences, metrics } = await grown(false);
  const n3 = at(t, "n3");
  assert.equal(String(Buffer.from((await n3.kv.range({ key }, LONG_TIMEOUT)).kvs[0]?.value ?? [])), "old");
  const { header } = await n3.kv.put({ key, value: Buffer.from("new") }, LONG_TIMEOUT);
  await eventually(async () => {
    const { member } = (await cluster.leader()) ?? {};
    // Retried, because a busy host can cause an election at any time.
    if (member !== undefined)
      await at(t, member)
        .maintenance.moveLeader(header?.memberId ?? 0n)
        .catch(() => undefined);
    return member === "n3";
  });
  await end();
  await assertSingleMember(t);
  assert.deepEqual([divergences, metrics.has("shrunk again after")], [[], true]);
  assert.equal(String(Buffer.from((await at(t, "n1").kv.range({ key }, LONG_TIMEOUT)).kvs[0]?.value ?? [])), "new");
});

test("learners are promoted, and a member that is down when it is removed is not restarted", { timeout }, async (t) => {
  const { end } = await grown(true);
  const { members } = await at(t, "n3").cluster.memberList({}, LONG_TIMEOUT);
  assert.deepEqual(members.map(({ name, isLearner }) => `${name} ${isLearner}`).toSorted(), [
    "n1 false",
    "n2 false",
    "n3 false",
  ]);
  const start = await keepDown(cluster, ["n3"]);
  await cluster.kill("n3");
  await end();
  const restart = t.mock.method(cluster, "restart");
  await start();
  assert.equal(restart.mock.callCount(), 0);
  await assertSingleMember(t);
});

test("a learner that was added and could not be started is removed when the fault is undone", {
  timeout,
}, async (t) => {
  t.mock.method(cluster, "prepareToJoin", () => Promise.reject(new Error("no disk")));
  const { effect, heal } = begin({ kind: "grow", by: 1, learner: true }, cluster);
  await assert.rejects(async () => await (await effect).sustain?.(AbortSignal.abort()), /no disk/);
  await heal();
  await assertSingleMember(t);
});
