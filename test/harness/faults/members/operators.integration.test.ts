/** Tests the maintenance faults on real members: each does its work, reports a metric, and loses no data. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { EtcdClient } from "../../../../src/client/client.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { readMetrics } from "../../../../src/harness/host/own-metrics.ts";
import type { Fault } from "../../../../src/harness/model/plan.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { startServer } from "../../../toxiproxy/support.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { eventually } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const timeout = 90_000;
const KEYS = 150;
const folder = temporaryFolder();
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
let cluster: LaunchedCluster;
let client: EtcdClient;

const clientOf = (members: LaunchedCluster["members"]) =>
  new EtcdClient({
    endpoints: members.map(({ directClientEndpoint }) => directClientEndpoint),
    network: nodeStreams,
    clock: nodeClock,
    prng: new Prng(1),
  });

before(async () => {
  const options = { members: 3, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false } as const;
  // Short logs, so that a stopped member soon needs a snapshot.
  const flags = { "--snapshot-count": 300, "--snapshot-catchup-entries": 300 };
  cluster = await launchCluster({ ...options, flags, runDir: join(folder, "run-1") });
  client = clientOf(cluster.members);
  for (let i = 0; i < KEYS; i++) await client.kv.put({ key: bytes(`k${i}`), value: bytes("v") });
});
after(async () => {
  client?.close();
  await cluster?.stop();
});

const WORK: readonly (readonly [Fault, string])[] = [
  [{ kind: "compact", everyMs: 1, keep: 10 }, "compactions"],
  [{ kind: "defragment", everyMs: 1 }, "defragmentations"],
  [{ kind: "defragment", everyMs: 1, concurrency: 3 }, "defragmentations"],
  [{ kind: "save-snapshots", everyMs: 1 }, "snapshots"],
  [{ kind: "move-leader", everyMs: 1 }, "handovers"],
  [{ kind: "replace-member", member: "follower", learner: true }, "replaced after"],
  [{ kind: "shrink", to: 2 }, "grown again after"],
  [{ kind: "rolling-restart" }, "longest restart"],
  [{ kind: "stop", member: "leader" }, "ended after"],
  [{ kind: "fall-behind", member: "follower", transferMs: 50 }, "entries behind"],
];

for (const [fault, metric] of WORK)
  test(`${fault.kind}${"together" in fault ? " together" : ""} reports its work and loses no keys`, {
    timeout,
  }, async () => {
    await eventually(async () => (await cluster.leader()) !== null);
    const { effect, metrics, divergences, heal } = begin(fault, cluster);
    const { sustain, verifyAtEnd } = await effect;
    // With an aborted signal, the fault does its work exactly once.
    await sustain?.(AbortSignal.abort());
    assert.equal((await verifyAtEnd?.()) ?? null, null);
    assert.ok((metrics.get(metric) ?? 0) > 0, JSON.stringify([...metrics]));
    assert.deepEqual(divergences, []);
    await heal();
    await eventually(async () => {
      const serve = await Promise.all(cluster.members.map(({ name }) => cluster.servesLinearizable(name, 1000)));
      return serve.every((each) => each);
    });
    const { count } = await client.kv.range({ key: bytes("k"), rangeEnd: bytes("l"), countOnly: true });
    assert.equal(Number(count), KEYS);
  });

test("two faults that remove members run one after the other", { timeout }, async () => {
  await eventually(async () => (await cluster.leader()) !== null);
  const faults = [1, 2].map((seed) =>
    begin({ kind: "replace-member", member: "follower", learner: true }, cluster, seed),
  );
  await Promise.all(faults.map(async ({ effect }) => (await effect).sustain?.(AbortSignal.abort())));
  for (const { metrics } of faults) assert.ok((metrics.get("replaced after") ?? 0) > 0);
  await Promise.all(faults.map(({ heal }) => heal()));
});

test("fall-behind waits until a shrunk cluster has grown again", { timeout }, async () => {
  await eventually(async () => (await cluster.leader()) !== null);
  const faults = [
    begin({ kind: "shrink", to: 2 }, cluster),
    begin({ kind: "fall-behind", member: "leader", transferMs: 50 }, cluster),
  ];
  const effects = await Promise.all(faults.map(({ effect }) => effect));
  await Promise.all(effects.map(({ sustain }) => sustain?.(AbortSignal.abort())));
  assert.deepEqual([faults[0]?.metrics.has("grown again after"), faults[1]?.metrics.has("back after")], [true, true]);
  await Promise.all(faults.map(({ heal }) => heal()));
});

test("all members can be replaced, one after the other", { timeout }, async () => {
  await eventually(async () => (await cluster.leader()) !== null);
  const ids = async () => (await client.cluster.memberList()).members.map(({ id }) => id);
  const before = await ids();
  const { effect, heal } = begin({ kind: "replace-member", member: "all", learner: true }, cluster);
  const { sustain, members } = await effect;
  assert.deepEqual(members.toSorted(), ["n1", "n2", "n3"]);
  await sustain?.(AbortSignal.abort());
  await heal();
  assert.equal(new Set([...before, ...(await ids())]).size, 6);
  const { count } = await client.kv.range({ key: bytes("k"), rangeEnd: bytes("l"), countOnly: true });
  assert.equal(Number(count), KEYS);
});

test("a member that stopped and could not be removed restarts with its data", { timeout }, async () => {
  await eventually(async () => (await cluster.leader()) !== null);
  const interrupted = new AbortController();
  const emptied: string[] = [];
  // Makes the removal fail: an interrupted run does not retry, and with no member running no request is sent.
  let seemsDown = false;
  const failing = new Proxy(cluster, {
    get(target, name) {
      if (name === "members") return target.members.map((member) => (seemsDown ? { ...member, pid: null } : member));
      if (name === "prepareToJoin") return async (member: string) => void emptied.push(member);
      if (name === "terminate")
        return async (member: string) => {
          await target.terminate(member);
          seemsDown = true;
          interrupted.abort();
        };
      const value = Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  const fault: Fault = { kind: "replace-member", member: "follower", learner: false };
  const { effect, heal } = begin(fault, failing, 1, interrupted.signal);
  const { sustain } = await effect;
  await assert.rejects(
    sustain?.(interrupted.signal) ?? Promise.resolve(),
    /could not be removed: no member is running/,
  );
  assert.ok(cluster.members.some(({ pid }) => pid === null));
  seemsDown = false;
  await heal();
  assert.deepEqual(emptied, []);
  await eventually(async () => {
    const serve = await Promise.all(cluster.members.map(({ name }) => cluster.servesLinearizable(name, 1000)));
    return serve.every((each) => each);
  });
});

test("a snapshot that never ends does not outlive an interrupted run", { timeout }, async (t) => {
  let isContacted = false;
  const silent = await startServer(t, (socket) => socket.on("data", () => (isContacted = true)));
  const [member] = cluster.members;
  const members = [{ ...member, directClientEndpoint: `http://${silent.address}` }];
  const interrupted = new AbortController();
  const unresponsive = { members, proxyUrl: cluster.proxyUrl } as unknown as LaunchedCluster;
  const { effect, heal } = begin({ kind: "save-snapshots", everyMs: 1 }, unresponsive, 1, interrupted.signal);
  const { sustain } = await effect;
  const sustained = assert.rejects(sustain?.(interrupted.signal) ?? Promise.resolve(), /no snapshot succeeded: /);
  await eventually(() => isContacted);
  interrupted.abort();
  await sustained;
  await heal();
});

test("a member that fell behind catches up even if the writes exceed its bandwidth limit", {
  timeout,
}, async (t) => {
  const restart = cluster.restart.bind(cluster);
  t.mock.method(
    cluster,
    "restart",
    async (member: string) => {
      const running = clientOf(cluster.members.filter(({ pid }) => pid !== null));
      t.after(() => running.close());
      for (let i = 0; i < 12; i++) await running.kv.put({ key: bytes("large"), value: new Uint8Array(1_000_000) });
      await restart(member);
    },
    { times: 1 },
  );
  const { effect, metrics, heal } = begin({ kind: "fall-behind", member: "follower", transferMs: 2000 }, cluster);
  t.after(heal);
  await (await effect).sustain?.(AbortSignal.abort());
  assert.ok(metrics.has("back after"));
});

test("a member that is restarted right after its snapshot is not left behind a second time", { timeout }, async (t) => {
  await eventually(async () => (await cluster.leader()) !== null);
  const serves = cluster.servesLinearizable.bind(cluster);
  const terminate = t.mock.method(cluster, "terminate");
  const received = "etcd_network_snapshot_receive_success";
  let stopsBefore: number | null = null;
  t.mock.method(cluster, "servesLinearizable", async (member: string, timeoutMs: number) => {
    const isBack = await serves(member, timeoutMs);
    if (!isBack || stopsBefore !== null) return isBack;
    const endpoint = cluster.members.find(({ name }) => name === member)?.directClientEndpoint ?? "";
    if (((await readMetrics(endpoint, [received]))?.get(received) ?? 0) === 0) return true;
    stopsBefore = terminate.mock.callCount();
    await cluster.kill(member);
    await cluster.restart(member);
    return false;
  });
  const { effect, heal } = begin({ kind: "fall-behind", member: "follower", transferMs: 50 }, cluster);
  t.after(heal);
  await (await effect).sustain?.(AbortSignal.abort());
  assert.equal(terminate.mock.callCount(), stopsBefore);
});
