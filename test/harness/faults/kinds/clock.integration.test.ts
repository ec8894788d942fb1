/** Tests the fault `clock` on a member of etcd-ts, or of the target in FAULTLINE_TARGET, which `.ci/nightly` sets. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { EtcdClient } from "../../../../src/client/client.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { pollUntil } from "../../../../src/env/poll.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { readLaunchedTarget } from "../../../../src/harness/plan/target.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { begin } from "../support.ts";

const timeout = 90_000;
/** Longer than a test may take, so only a fast clock can expire it. */
const TTL_SECONDS = 100;
const folder = temporaryFolder();
let cluster: LaunchedCluster;
let client: EtcdClient;

before(async () => {
  const written = readLaunchedTarget(process.env["FAULTLINE_TARGET"] ?? "ts", TARGET_KINDS, "FAULTLINE_TARGET");
  const context = { environment: process.env, log: console.log, signal: new AbortController().signal, diskHooks: true };
  const target = await findProgram(written, TARGET_KINDS, context);
  const options = { members: 1, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false, runDir: join(folder, "run-1") };
  cluster = await launchCluster({ ...options, target, instruments: true });
  const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
  client = new EtcdClient({ endpoints, network: nodeStreams, clock: nodeClock, prng: new Prng(1) });
});
after(async () => {
  client?.close();
  await cluster?.stop();
});

test("a lease expires by a fast clock, also after a restart, and not by a wall jump", { timeout }, async (t) => {
  const { id } = await client.lease.grant({ ttl: TTL_SECONDS });
  const left = async (): Promise<number> => (await client.lease.timeToLive({ id })).ttl;
  const jump = begin({ kind: "clock", member: "n1", jump: 3_600_000 }, cluster);
  const { verifyAtEnd } = await jump.effect;
  assert.ok((await left()) > 0);
  assert.equal(await verifyAtEnd?.(), null);
  const fast = begin({ kind: "clock", member: "all", rate: 50 }, cluster);
  await fast.effect;
  await jump.heal();
  await cluster.restart("n1");
  const isGone = async (): Promise<boolean> => (await left().catch(() => 0)) < 0;
  assert.ok(await pollUntil(isGone, { clock: nodeClock, intervalMs: 50, signal: t.signal }));
  await fast.heal();
});

test("the fault is unverified on a member that never reads its clock", { timeout }, async () => {
  await cluster.kill("n1");
  const fault = begin({ kind: "clock", member: "n1", rate: 2 }, cluster);
  assert.equal(await (await fault.effect).verifyAtEnd?.(), "member n1 did not read the changed clock");
  await fault.heal();
});
