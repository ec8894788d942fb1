/** The process runtime with Go etcd. Above all, a partition must really isolate a member that dials through SOCKS5. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { peerProxy } from "../../../../src/harness/cluster/proxies.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { processStart } from "../../../../src/harness/host/pid.ts";
import { readRegistry } from "../../../../src/harness/host/pid-registry.ts";
import { NEWEST_ETCD } from "../../../../src/harness/model/newest-etcd.ts";
import { dialerEnvironment } from "../../../../src/harness/runtimes/process/dialer.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { memberEnvironment } from "../../../../src/harness/targets/command-line.ts";
import { cacheFolder } from "../../../../src/harness/targets/go-etcd-build.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import type { Program } from "../../../../src/harness/targets/target.ts";
import { ToxiproxyClient } from "../../../../src/toxiproxy/client.ts";
import { assertSampled, eventually, temporaryDirectory } from "../../cluster/support.ts";
import { begin } from "../../faults/support.ts";

const timeout = 90_000;

/** The oldest and the newest release, if they are installed. The test builds neither. */
const TARGETS: readonly { readonly title: string; readonly binary: string; readonly hint: string }[] = [
  { title: "etcd on the PATH", binary: "etcd", hint: "Go etcd is not installed (Debian package etcd-server)" },
  {
    title: `etcd ${NEWEST_ETCD}`,
    binary: join(cacheFolder(process.env), NEWEST_ETCD, "etcd"),
    hint: `no run with --target etcd@${NEWEST_ETCD} has built it yet`,
  },
];

async function find(binary: string): Promise<Program | null> {
  const options = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
  return await findProgram({ kind: "etcd", source: { kind: "binary", binary } }, TARGET_KINDS, options).catch(
    () => null,
  );
}

async function launch(t: TestContext, target: Program): Promise<{ cluster: LaunchedCluster; runDir: string }> {
  let cluster: LaunchedCluster | null = null;
  const directory = temporaryDirectory(t, () => cluster?.stop());
  const runDir = join(directory, "run-1");
  cluster = await launchCluster({ members: 3, runDir, target, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false });
  return { cluster, runDir };
}

for (const { title, binary, hint } of TARGETS) {
  test(`${title}: starts behind its proxies, responds to probes, and stops cleanly`, {
    timeout,
  }, async (t) => {
    const program = await find(binary);
    if (program === null) return t.skip(hint);
    const { cluster, runDir } = await launch(t, program);
    const leader = await cluster.leader();
    assert.ok(leader !== null && leader.term > 0 && ["n1", "n2", "n3"].includes(leader.member));
    for (const { name } of cluster.members) assert.equal(await cluster.servesLinearizable(name, 5000), true, name);
    await eventually(async () => new Set(Object.values(await cluster.revisions())).size === 1);
    await assertSampled(cluster);
    const processes = readRegistry(runDir)?.processes ?? [];
    assert.deepEqual(processes.map(({ name }) => name).sort(), ["n1", "n2", "n3", "peer-dialer", "toxiproxy"]);
    await cluster.kill("n2");
    await cluster.restart("n2");
    await eventually(async () => await cluster.servesLinearizable("n2", 1000));
    const restarted = readRegistry(runDir)?.processes ?? [];
    await cluster.stop();
    for (const { pid } of restarted) assert.equal(processStart(pid), null);
    assert.equal(existsSync(join(runDir, "processes.json")), false);
  });

  test(`${title}: a partitioned leader is verified isolated and replaced, and serves again after the heal`, {
    timeout,
  }, async (t) => {
    const program = await find(binary);
    if (program === null) return t.skip(hint);
    const { cluster } = await launch(t, program);
    const partition = begin({ kind: "partition", isolate: "leader" }, cluster);
    const { members, verifyAtEnd } = await partition.effect;
    const [cut = ""] = members;
    let other = cut;
    await eventually(async () => {
      // During the election no member knows a leader.
      other = (await cluster.leader())?.member ?? cut;
      return other !== cut;
    });
    await eventually(async () => await cluster.servesLinearizable(other, 1000));
    assert.equal(
      await cluster.servesLinearizable(cut, 1000),
      false,
      "still isolated after the others have elected a leader",
    );
    assert.equal(await verifyAtEnd?.(), null);
    await partition.heal();
    await eventually(async () => await cluster.servesLinearizable(cut, 1000));
  });
}

test("cutting only a member's outgoing connections does not isolate it, and verification fails", {
  timeout,
}, async (t) => {
  const program = await find("etcd");
  if (program === null) return t.skip(TARGETS[0]?.hint ?? "");
  const { cluster } = await launch(t, program);
  const toxiproxy = new ToxiproxyClient(cluster.proxyUrl);
  const partition = begin({ kind: "partition", isolate: "follower" }, cluster);
  const { members, verifyAtEnd } = await partition.effect;
  const [cut = ""] = members;
  for (const { name } of cluster.members)
    if (name !== cut)
      for (const toxic of await toxiproxy.toxics(peerProxy(name, cut)))
        await toxiproxy.removeToxic(peerProxy(name, cut), toxic);
  await eventually(async () => await cluster.servesLinearizable(cut, 1000));
  assert.match((await verifyAtEnd?.()) ?? "", /^\d+ bytes leaked from /);
  await partition.heal();
});

test("a member's environment has its SOCKS5 server, but no other proxies or ETCD_ variables", () => {
  const environment = { PATH: "/bin", NO_PROXY: "*", https_proxy: "x", http_proxy: "y", ETCD_NAME: "z", etcd: "kept" };
  assert.deepEqual(dialerEnvironment(memberEnvironment(environment), 1234), {
    PATH: "/bin",
    etcd: "kept",
    HTTP_PROXY: "socks5://127.0.0.1:1234",
  });
});
