/**
 * Tests the fault `failpoint` on real etcd-ts members with peer TLS. The plan `failpoints` covers every point, and
 * runs nightly on Go etcd too.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { EtcdClient } from "../../../../src/client/client.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import type { LaunchedCluster, MemberExit } from "../../../../src/harness/cluster/cluster.ts";
import { waitUntilServing } from "../../../../src/harness/faults/members/rolling.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { ETCD_TS_WITH_DISK_HOOKS } from "../../cluster/programs.ts";
import { begin } from "../support.ts";

const timeout = 90_000;
const folder = temporaryFolder();
const exits: MemberExit[] = [];
let cluster: LaunchedCluster;

before(async () => {
  cluster = await launchCluster({
    members: 3,
    target: ETCD_TS_WITH_DISK_HOOKS,
    proxy: EMBEDDED_TOXIPROXY,
    seed: 1,
    keepData: false,
    runDir: join(folder, "run-1"),
    failpoints: true,
    peerTls: true,
    flags: { "--peer-auto-tls": true, "--snapshot-count": 100, "--snapshot-catchup-entries": 100 },
    env: { ETCD_NOT_A_FLAG: 1 },
  });
  cluster.onExit((exit) => exits.push(exit));
});
after(async () => {
  await cluster?.stop();
});

/** Injects a failpoint on a follower, and heals it once `sustain` has settled. Resolves with what was observed. */
async function inject(settings: object, ended: AbortSignal = new AbortController().signal) {
  exits.length = 0;
  const fault = begin({ kind: "failpoint", member: "follower", ...settings }, cluster);
  const { members, sustain } = await fault.effect;
  const [member = ""] = members;
  const error = await sustain?.(ended).catch(({ message }: Error) => message);
  const wasDown = cluster.members.some(({ name, pid }) => name === member && pid === null);
  await fault.heal();
  await waitUntilServing(member, { cluster, recordStanding() {}, interrupted: new AbortController().signal });
  assert.deepEqual(
    exits.filter(({ planned }) => !planned),
    [],
  );
  return { member, error, wasDown, metrics: fault.metrics };
}

test("members get the plan's variables, and their peer URLs are https", { timeout }, async (t) => {
  assert.match(readFileSync(cluster.logFile("n1"), "utf8"), /ETCD_NOT_A_FLAG/);
  const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
  const client = new EtcdClient({ endpoints, network: nodeStreams, clock: nodeClock, prng: new Prng(1) });
  t.after(() => client.close());
  for (const { peerUrls } of (await client.cluster.memberList()).members) assert.match(peerUrls.join(), /^https:/);
});

test("a member that needs a snapshot panics at it, which is not a crash, and comes back", { timeout }, async () => {
  const { member, error, wasDown } = await inject({ point: "applyBeforeOpenSnapshot" });
  assert.deepEqual([error, wasDown], [undefined, true]);
  assert.match(readFileSync(cluster.logFile(member), "utf8"), /^panic: failpoint panic: applyBeforeOpenSnapshot$/m);
});

test("a sleep is verified by its count", { timeout }, async () => {
  for (const point of ["compactAfterSetFinishedCompact", "defragBeforeRename"]) {
    const { error, wasDown, metrics } = await inject({ point, sleep: 20 });
    assert.deepEqual([error, wasDown, metrics.get("sleeps")], [undefined, false, 1], point);
  }
});

test("a point that no write reaches is unproven", { timeout }, async () => {
  for (const action of [{ sleep: 20 }, {}]) {
    const { member, error } = await inject({ point: "beforeSendWatchResponse", ...action }, AbortSignal.abort());
    assert.equal(error, `beforeSendWatchResponse did not fire on ${member}`);
  }
});

test("the timeout ends the attempts, even if the fault's duration has not", { timeout }, async () => {
  const endless = new AbortController().signal;
  const { member, error } = await inject({ point: "beforeSendWatchResponse", sleep: 20, timeout: 1 }, endless);
  assert.equal(error, `beforeSendWatchResponse did not fire on ${member}`);
});
