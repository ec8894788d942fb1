/** The recovery probe against a real server on which each shape of request is broken in turn. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { parse } from "yaml";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/node.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { Link } from "../../../src/harness/load/link.ts";
import { probeRecovery, type RecoveryProbeOptions } from "../../../src/harness/load/recovery/probe.ts";
import { PROBES } from "../../../src/harness/load/recovery/probes.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { toleranceOf } from "../../../src/harness/run/observe/recovery.ts";
import { AlarmAction, AlarmType } from "../../../src/proto/gen/etcdserverpb.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { BREAKAGES, type Breakage, CONTROL_KEY, SHAPES } from "./breakages.ts";
import { writeBrokenPackage } from "./broken-store.ts";

const owner = new Cleanups();
let client: EtcdClient;
let member: RecoveryProbeOptions["members"][number];
let probes = 0;

before(async () => {
  const folder = temporaryFolder(owner);
  const [port, peerPort] = await freePorts(owner, 2);
  const server = new ServerProcess(owner, { kind: "etcd-ts", name: "n1", clientPort: port, peerPort });
  server.start([], writeBrokenPackage(folder, null));
  await server.ready();
  client = new EtcdClient({ endpoints: [server.endpoint], timeoutMs: 60_000 });
  const address = { host: "127.0.0.1", port };
  member = {
    name: "n1",
    address,
    link: new Link({ address, network: nodeStreams, clock: nodeClock, prng: new Prng(1) }),
  };
  owner.after(() => member.link.close());
  owner.after(() => client.close());
  await eventually(() => member.link.connection !== null, "the probe's connection");
});
after(() => owner.run());

async function probe(breakage: Breakage | null, options: Partial<RecoveryProbeOptions>) {
  await client.kv.put({ key: CONTROL_KEY, value: JSON.stringify(breakage) });
  return await probeAsItIs(options);
}

async function probeAsItIs(options: Partial<RecoveryProbeOptions>) {
  return await probeRecovery({
    members: [member],
    shapes: Object.keys(PROBES),
    otherProbes: {},
    reads: [],
    writes: [],
    servedPerSecond: 1000,
    isPaced: false,
    isThorough: true,
    profile: "etcd",
    prefix: `probe${probes++}/`,
    deadlineMs: 60_000,
    timeoutMs: 0,
    expiryBacklogMs: 60_000,
    tolerates: () => false,
    network: nodeStreams,
    clock: nodeClock,
    prng: new Prng(1),
    nowNs: () => Math.round(nodeClock.monotonicMs() * 1e6),
    signal: new AbortController().signal,
    ...options,
  });
}

test("every shape that has a probe can be broken, and a plan of the release suite is run on it", () => {
  assert.deepEqual(Object.keys(SHAPES).sort(), [...Object.keys(PROBES), "watch-event"].sort());
  const { plans } = parse(readFileSync("workloads/release.yaml", "utf8"));
  const names = plans.map((entry) => entry.plan ?? entry);
  for (const [, , plan] of Object.values(SHAPES)) assert.ok(names.includes(plan), plan);
});

test("a correct store passes every probe at the first try", async () => {
  assert.deepEqual(await probe(null, {}), { shapes: Object.keys(PROBES), failures: [] });
});

for (const breakage of BREAKAGES.filter(({ from }) => from === "start"))
  test(`the probe finds ${breakage.how} in ${breakage.shape}`, async () => {
    const { shape, how } = breakage;
    // The lease shapes share a probe, and that of the grant would also wait for an expiry.
    const probed = { "watch-event": "watch-from-now", "lease-grant": "lease-revoke" }[shape] ?? shape;
    // On a slow machine the short deadline also fails other requests, so only errors can show which one was broken.
    const deadlineMs = how === "silence" ? 150 : 60_000;
    const { failures } = await probe(breakage, { shapes: [probed, ...(shape === "put" ? [] : ["put"])], deadlineMs });
    assert.notDeepEqual(failures, []);
    if (how === "errors") for (const { reason } of failures) assert.equal(reason, "internal: broken on purpose");
  });

test("a brief probe makes one batch of attempts instead of eight", async () => {
  const attempts = async (isBrief: boolean): Promise<number> => {
    let sent = 0;
    const otherProbes = {
      counted: async () => {
        sent++;
        return null;
      },
    };
    await probe(null, { shapes: ["counted"], otherProbes, isBrief });
    return sent;
  };
  assert.deepEqual([await attempts(true), await attempts(false)], [8, 64]);
});

test("the load's keys are written again, and their final state survives the probe's compactions", async () => {
  const key = "load/1";
  await client.kv.put({ key, value: "final" });
  const writes = [{ key, shape: "update", member: "a member that has left" }] as const;
  const { failures, finalRevision } = await probe(null, { shapes: ["update", "compaction"], writes, isBrief: true });
  assert.deepEqual(failures, []);
  const valueAt = async (revision) => Buffer.from((await client.kv.range({ key, revision })).kvs[0].value).toString();
  assert.deepEqual([await valueAt(finalRevision), await valueAt(0)], ["final", "probe"]);
});

test("a store that recovers in time passes, and the result has its last error", async () => {
  let errors = 0;
  const tolerates = (): boolean => {
    if (++errors === 1) void client.kv.put({ key: CONTROL_KEY, value: "null" });
    return false;
  };
  const breakage = { shape: "delete", how: "errors", from: "start" } as const;
  const { failures, lastErrorNs } = await probe(breakage, { shapes: ["delete"], timeoutMs: 60_000, tolerates });
  assert.deepEqual(failures, []);
  assert.ok(errors > 0 && lastErrorNs !== undefined);
});

test("an error that the plan asks for is no failure", async () => {
  const breakage = { shape: "put", how: "errors", from: "start" } as const;
  assert.deepEqual((await probe(breakage, { shapes: ["put"], tolerates: () => true })).failures, []);
});

test("with a quota, a lack of space is a failure unless the NOSPACE alarm is raised", async () => {
  const phases = [{ name: "p", open: { ratePerSecond: 1 }, duration: "9s", mix: { put: 1 } }];
  const written = { name: "q", phases, faults: [{ quota: {}, phase: "p" }], checks: ["converged"] };
  const tolerates = toleranceOf(
    parsePlan(JSON.stringify(written), "q.yaml", () => 1, BUILT_IN),
    BUILT_IN,
  );
  const options = { shapes: ["put"], tolerates };
  const { failures } = await probe({ shape: "put", how: "no-space", from: "start" }, options);
  assert.deepEqual(
    failures.map(({ shape }) => shape),
    ["put"],
  );

  const { header } = await client.kv.put({ key: CONTROL_KEY, value: "null" });
  const alarm = { memberId: header.memberId, alarm: AlarmType.NOSPACE };
  await client.maintenance.alarm({ ...alarm, action: AlarmAction.ACTIVATE });
  try {
    assert.deepEqual(await probeAsItIs(options), { shapes: ["put"], failures: [], noSpaceErrors: 64 });
    assert.notDeepEqual((await probeAsItIs({ shapes: ["put"] })).failures, []);
  } finally {
    await client.maintenance.alarm({ ...alarm, action: AlarmAction.DEACTIVATE });
  }
});

test("the probe of a plan that only reads and watches writes nothing", async () => {
  const shapes = ["get-linearizable", "range", "later-page", "watch-from-now", "watch-from-revision", "watch-progress"];
  assert.deepEqual((await probe(null, { shapes, prefix: "read-only/" })).failures, []);
  assert.equal((await client.kv.range({ key: "read-only/", rangeEnd: "read-only0" })).count, 0);
});
