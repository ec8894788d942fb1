/** The process runtime with real members: launch, faults, shutdown and cleanup. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { EtcdClient } from "../../../../src/client/client.ts";
import type { MemberExit } from "../../../../src/harness/cluster/cluster.ts";
import { LaunchError, type LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { MemberProbe } from "../../../../src/harness/cluster/probe.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { processStart } from "../../../../src/harness/host/pid.ts";
import { readRegistry } from "../../../../src/harness/host/pid-registry.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import type { LaunchOptions } from "../../../../src/harness/runtimes/process/local-host.ts";
import { ToxiproxyClient } from "../../../../src/toxiproxy/client.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { assertSampled, clientOf, eventually, LONG_TIMEOUT, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../../faults/support.ts";

const timeout = 90_000;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function optionsIn(runDir: string): LaunchOptions {
  return { members: 3, runDir, target: ETCD_TS, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false };
}

async function launch(t: TestContext): Promise<{ cluster: LaunchedCluster; runDir: string }> {
  let cluster: LaunchedCluster | null = null;
  const runDir = join(
    temporaryDirectory(t, () => cluster?.stop()),
    "run-1",
  );
  cluster = await launchCluster(optionsIn(runDir));
  return { cluster, runDir };
}

/** Resolves with the revision, or with null if the put was not acknowledged. */
async function put(client: EtcdClient, value: string, options = {}): Promise<number | null> {
  try {
    return (await client.kv.put({ key: bytes("k"), value: bytes(value) }, options)).header?.revision ?? null;
  } catch {
    return null;
  }
}

test("a cluster starts behind its proxies, serves, and stops cleanly", { timeout }, async (t) => {
  // A token for another Toxiproxy must not reach this one.
  t.mock.property(process, "env", { ...process.env, TOXIPROXY_TOKEN: "the-token-of-another-server" });
  const { cluster, runDir } = await launch(t);
  assert.deepEqual(
    cluster.members.map(({ name }) => name),
    ["n1", "n2", "n3"],
  );
  const proxies = await new ToxiproxyClient(cluster.proxyUrl).proxies();
  assert.equal(proxies.length, 9);
  assert.match(cluster.proxyVersion, /^embedded toxiproxy \d/);
  const leader = await cluster.leader();
  assert.ok(leader !== null && leader.term > 0);
  for (const { clientEndpoint } of cluster.members)
    assert.ok(await put(clientOf(t, clientEndpoint), "v", LONG_TIMEOUT));
  await eventually(async () => new Set(Object.values(await cluster.revisions())).size === 1);
  const revisions = await cluster.revisions();
  const probe = new MemberProbe(cluster.members[0]?.directClientEndpoint as string, new Prng(1), {});
  assert.equal(await probe.servesWrites(60_000).finally(() => probe.close()), true);
  assert.deepEqual(await cluster.revisions(), revisions, "the write probe leaves no trace");
  await assertSampled(cluster);
  const processes = readRegistry(runDir)?.processes ?? [];
  assert.deepEqual(processes.map(({ name }) => name).sort(), ["n1", "n2", "n3", "toxiproxy"]);
  const exits: MemberExit[] = [];
  cluster.onExit((exit) => exits.push(exit));
  await Promise.all([cluster.stop(), cluster.stop()]);
  assert.equal(exits.length, 4);
  assert.ok(exits.every(({ planned }) => planned));
  for (const { pid } of processes) assert.equal(processStart(pid), null);
  assert.equal(existsSync(join(runDir, "processes.json")), false);
  assert.equal(existsSync(join(runDir, "data", "n1")), true, "removing the data is up to the caller");
  assert.ok(existsSync(join(runDir, "logs", "toxiproxy.log")));
});

test("a partitioned leader is verified isolated and replaced, and rejoins after the heal", {
  timeout,
}, async (t) => {
  const { cluster } = await launch(t);
  const partition = begin({ kind: "partition", isolate: "leader" }, cluster);
  const first = await cluster.leader();
  assert.ok(first);
  const { members, verifyAtEnd } = await partition.effect;
  assert.deepEqual(members, [first.member]);
  assert.equal(await cluster.servesLinearizable(first.member, 1000), false);
  const endpointOf = (name: string): string => cluster.members.find((m) => m.name === name)?.clientEndpoint ?? "";
  const cut = clientOf(t, endpointOf(first.member));
  assert.equal(await put(cut, "lost"), null);
  const stale = await cut.kv.range({ key: bytes("k"), serializable: true }, LONG_TIMEOUT);
  assert.equal(stale.kvs.length, 0, "its clients still reach it");
  await eventually(async () => {
    const leader = await cluster.leader();
    return leader !== null && leader.member !== first.member && leader.term > first.term;
  });
  const second = await cluster.leader();
  assert.ok(second);
  assert.ok(await put(clientOf(t, endpointOf(second.member)), "kept", LONG_TIMEOUT));
  assert.equal(await verifyAtEnd?.(), null);
  await partition.heal();
  await eventually(async () => (await put(cut, "again")) !== null);
  await eventually(async () => new Set(Object.values(await cluster.revisions())).size === 1);
});

test("a member killed from outside is reported, and restarted on its data", { timeout }, async (t) => {
  const { cluster } = await launch(t);
  const exits: MemberExit[] = [];
  const starts: string[] = [];
  cluster.onExit((exit) => exits.push(exit));
  cluster.onStart((member) => starts.push(member));
  const [victim] = cluster.members;
  assert.ok(victim?.pid);
  assert.ok(await put(clientOf(t, victim.clientEndpoint), "v", LONG_TIMEOUT));
  process.kill(victim.pid, "SIGKILL");
  await eventually(() => exits.length === 1);
  assert.deepEqual(exits, [{ member: "n1", code: null, signal: "SIGKILL", planned: false, crashed: false }]);
  await eventually(() => starts.length === 1);
  const client = clientOf(t, victim.clientEndpoint);
  await eventually(async () => (await put(client, "w")) !== null);
  await cluster.kill("n2");
  assert.equal(cluster.members[1]?.pid, null);
  await cluster.restart("n2");
  await eventually(async () => (await cluster.revisions())["n2"] !== null);
  assert.deepEqual(starts, ["n1", "n2"]);
  assert.equal(exits.at(-1)?.planned, true);
});

test("killAll ends every process at once, and nothing restarts", { timeout }, async (t) => {
  const { cluster, runDir } = await launch(t);
  const processes = readRegistry(runDir)?.processes ?? [];
  assert.equal(processes.length, 4);
  cluster.killAll();
  await eventually(() => processes.every(({ pid }) => processStart(pid) === null));
  await cluster.stop();
  assert.equal(existsSync(join(runDir, "processes.json")), false);
});

test("a proxy that does not start fails the launch with the end of its log, and nothing is left", {
  timeout,
}, async (t) => {
  const runDir = join(temporaryDirectory(t), "run-1");
  const command = () => [process.execPath, "-e", "console.error('no such luck'); process.exitCode = 1"];
  const launching = launchCluster({ ...optionsIn(runDir), proxy: { ...EMBEDDED_TOXIPROXY, command } });
  await assert.rejects(launching, (error) => {
    assert.ok(error instanceof LaunchError);
    assert.match(error.message, /the proxy did not start: .*\n.*no such luck/);
    return true;
  });
  assert.equal(existsSync(join(runDir, "processes.json")), false);
});

test("a member that cannot start fails the launch with its name", {
  timeout,
}, async (t) => {
  const runDir = join(temporaryDirectory(t), "run-1");
  mkdirSync(join(runDir, "data"), { recursive: true });
  // A dangling symbolic link keeps n2's data directory from being created.
  symlinkSync("/proc/nowhere/n2", join(runDir, "data", "n2"));
  await assert.rejects(launchCluster(optionsIn(runDir)), (error) => {
    assert.ok(error instanceof Error);
    assert.match(error.message, /n2/);
    return true;
  });
  assert.equal(existsSync(join(runDir, "processes.json")), false);
});

test("an abort during the launch leaves nothing running", { timeout }, async (t) => {
  const runDir = join(temporaryDirectory(t), "run-1");
  const abort = new AbortController();
  const launching = launchCluster({ ...optionsIn(runDir), signal: abort.signal });
  await eventually(() => (readRegistry(runDir)?.processes.length ?? 0) >= 3);
  const processes = readRegistry(runDir)?.processes ?? [];
  abort.abort(new Error("enough"));
  await assert.rejects(launching);
  for (const { pid } of processes) assert.equal(processStart(pid), null);
  assert.equal(existsSync(join(runDir, "processes.json")), false);
});
