/** The container runtime with real members: launch, faults, shutdown and cleanup. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Cluster, MemberExit } from "../../../src/harness/cluster/cluster.ts";
import type { Engine } from "../../../src/harness/runtimes/docker/engine/engine.ts";
import { LABEL, ownerOf } from "../../../src/harness/runtimes/docker/labels.ts";
import { clientOf, LONG_TIMEOUT } from "../../harness/cluster/support.ts";
import { begin } from "../../harness/faults/support.ts";
import { RELEASES } from "../../support/etcd-tools.ts";
import { nightlyCases, nightlyTest } from "../../support/nightly.ts";
import { clustersOf, engineFor, eventually, labelled, launch, put, timeout } from "./support.ts";

const served = async (cluster: Cluster, member: string): Promise<boolean> =>
  (await cluster.revisions())[member] !== null;

async function onlyCluster(engine: Engine): Promise<string> {
  const clusters = await clustersOf(engine, process.pid);
  assert.equal(clusters.length, 1);
  return clusters[0] as string;
}

test("a cluster in containers: labels, ports, isolation, faults and cleanup", {
  timeout,
}, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { dockerode } = engine;
  const { cluster, runDir } = await launch(t, engine);
  const id = await onlyCluster(engine);
  const object = (part: string): string => `faultline-${id}-${part}`;
  const names = cluster.members.map(({ name }) => name);

  await t.test("everything is labelled, and ports are published only on 127.0.0.1", async () => {
    const found = await labelled(engine, id);
    assert.equal(found.filter((each) => each.startsWith("container")).length, 4);
    assert.equal(found.filter((each) => each.startsWith("network")).length, 3);
    assert.equal(found.filter((each) => each.startsWith("volume")).length, 3);
    for (const { Id } of await dockerode.listContainers({ filters: { label: [`${LABEL.cluster}=${id}`] } })) {
      const { Config, HostConfig, NetworkSettings } = await dockerode.getContainer(Id).inspect();
      assert.equal(ownerOf(Config.Labels)?.harness.pid, process.pid);
      const bound = Object.values(NetworkSettings.Ports).flatMap((bindings) => bindings ?? []);
      assert.ok(bound.length > 0 || HostConfig.NetworkMode === "none");
      for (const { HostIp } of bound) assert.equal(HostIp, "127.0.0.1");
      assert.ok(!Object.keys(NetworkSettings.Networks).includes("bridge"), "not in the default network");
    }
  });

  await t.test("a member reaches its peers only through the proxy", async () => {
    const { NetworkSettings } = await dockerode.getContainer(object("n2")).inspect();
    const address = NetworkSettings.Networks[object("n2")]?.IPAddress ?? "";
    assert.match(address, /^\d+\./);
    // A script that prints the outcome of a connection attempt. It uses Node, which all our images have.
    const dial = (host: string): string[] => [
      "node",
      "-e",
      `const s = require("node:net").connect({ host: "${host}", port: 2382, timeout: 1500 });
       for (const how of ["connect", "timeout", "error"]) s.once(how, () => { console.log(how); process.exit(0); });`,
    ];
    const from = async (host: string): Promise<string> =>
      (await engine.client.container.exec(dockerode.getContainer(object("n1")), dial(host))).stdout.trim();
    assert.equal(await from("n2.peer.test"), "connect", "the proxy");
    assert.notEqual(await from("n2-member"), "connect", "the name that only the proxy knows");
    assert.notEqual(await from(address), "connect", "its address");
  });

  await t.test("storage and CPU are measured in the members", async () => {
    const { filesystem, fsyncP99Ns } = await cluster.host.storage();
    assert.notEqual(filesystem, "unknown");
    assert.ok(fsyncP99Ns === null || fsyncP99Ns > 0);
    for (const { name } of cluster.members) assert.ok(((await cluster.scrape(name, 60_000))?.cpuSeconds ?? 0) > 0);
  });

  const exits: MemberExit[] = [];
  const starts: string[] = [];
  cluster.onExit((exit) => exits.push(exit));
  cluster.onStart((member) => starts.push(member));
  const clients = new Map(cluster.members.map(({ name, clientEndpoint }) => [name, clientOf(t, clientEndpoint)]));
  const putAt = (member: string, value: string): Promise<number | null> =>
    put(clients.get(member) as NonNullable<ReturnType<typeof clients.get>>, "k", value);

  await t.test("a paused member does not respond, and continues when resumed", async () => {
    await cluster.pause("n1");
    assert.equal(await served(cluster, "n1"), false);
    await cluster.resume("n1");
    await eventually(() => served(cluster, "n1"));
    assert.deepEqual(exits, []);
  });

  await t.test("a member keeps its data across a kill and a restart, also when it was paused", async () => {
    await eventually(async () => (await putAt("n2", "v")) !== null);
    await eventually(async () => new Set(Object.values(await cluster.revisions())).size === 1);
    const before = (await cluster.revisions())["n2"] as number;
    await cluster.pause("n2");
    await cluster.kill("n2");
    assert.deepEqual(exits.splice(0), [{ member: "n2", code: null, signal: "SIGKILL", planned: true, crashed: false }]);
    assert.equal(cluster.members[1]?.pid, null);
    await cluster.restart("n2");
    await eventually(() => served(cluster, "n2"));
    assert.ok(((await cluster.revisions())["n2"] as number) >= before);
    assert.deepEqual(starts.splice(0), ["n2"]);
    await cluster.terminate("n2");
    assert.deepEqual(
      exits.splice(0).map(({ signal, planned }) => [signal, planned]),
      [[null, true]],
      "SIGTERM leads to a clean exit",
    );
    await cluster.restart("n2");
    await eventually(() => served(cluster, "n2"));
    assert.deepEqual(starts.splice(0), ["n2"]);
  });

  await t.test("a member killed from outside is reported and restarted", async () => {
    await dockerode.getContainer(object("n3")).kill({ signal: "SIGKILL" });
    await eventually(() => starts.length === 1);
    assert.deepEqual(exits.splice(0), [
      { member: "n3", code: null, signal: "SIGKILL", planned: false, crashed: false },
    ]);
    await eventually(() => served(cluster, "n3"));
    starts.splice(0);
  });

  await t.test("a partition isolates a member, as with processes", async () => {
    await eventually(async () => (await cluster.leader()) !== null);
    const partition = begin({ kind: "partition", isolate: "leader" }, cluster);
    const { members, verifyAtEnd } = await partition.effect;
    const [cut = ""] = members;
    assert.equal(await cluster.servesLinearizable(cut, 1000), false);
    assert.equal(await verifyAtEnd?.(), null);
    await partition.heal();
    await eventually(() => cluster.servesLinearizable(cut, 1000));
  });

  await t.test("latency can be added to peer links and to client links, as with processes", async () => {
    for (const between of ["members", "clients"]) {
      const settings = { between, member: null, direction: null, delayMs: 100, jitterMs: 0, kilobytesPerSecond: null };
      const { effect, trips, heal } = begin({ kind: "latency", ...settings }, cluster);
      assert.equal(await (await effect).prove(), null);
      assert.ok(Object.values(trips.get("during") ?? {}).every((ns) => (ns ?? 0) >= 200e6));
      await heal();
    }
  });

  await t.test("the proxy's exit is reported as a crash", async () => {
    await dockerode.getContainer(object("toxiproxy")).kill({ signal: "SIGKILL" });
    await eventually(() => exits.some(({ member }) => member === "toxiproxy"));
    assert.deepEqual(exits.splice(0), [
      { member: "toxiproxy", code: null, signal: "SIGKILL", planned: false, crashed: true },
    ]);
  });

  await t.test("after stop only the logs are left, complete across all restarts", async () => {
    await Promise.all([cluster.stop(), cluster.stop()]);
    assert.deepEqual(await labelled(engine, id), []);
    for (const name of names) {
      const log = readFileSync(join(runDir, "logs", `${name}.log`), "utf8");
      const lines = log.trimEnd().split("\n");
      assert.equal(new Set(lines).size, lines.length, "no line twice");
      const expectedStarts = { n1: 1, n2: 3, n3: 2 }[name];
      assert.equal(log.match(/"msg":"starting etcd-ts"/g)?.length, expectedStarts, name);
    }
  });
});

test("resource limits apply; a small disk keeps its data across a restart, and crashes its member when full", {
  timeout,
}, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  // The content of a tmpfs counts towards the container's memory limit.
  const resources = { cpus: 0.75, memoryMegabytes: 640, dataMegabytes: 160 };
  const { cluster } = await launch(t, engine, { members: 1, resources });
  const id = await onlyCluster(engine);
  const container = engine.dockerode.getContainer(`faultline-${id}-n1`);
  const { HostConfig } = await container.inspect();
  assert.equal(HostConfig.NanoCpus, 750_000_000);
  assert.equal(HostConfig.Memory, 640 * 1024 * 1024);
  assert.equal(HostConfig.MemorySwap, HostConfig.Memory);
  const { filesystem, qualifiers } = await cluster.host.storage();
  assert.equal(filesystem, "tmpfs");
  assert.deepEqual(qualifiers, [{ kind: "in-memory", filesystem: "tmpfs" }]);
  const client = clientOf(t, (cluster.members[0] as Cluster["members"][number]).clientEndpoint);
  await client.kv.put({ key: "before", value: "v" }, LONG_TIMEOUT);
  await cluster.kill("n1");
  await cluster.restart("n1");
  await eventually(() => served(cluster, "n1"));
  const exits: MemberExit[] = [];
  cluster.onExit((exit) => exits.push(exit));
  const value = new Uint8Array(1024 * 1024);
  for (let i = 0; exits.length === 0; i++) await put(client, `k${i % 4}`, value);
  assert.equal(exits[0]?.planned, false);
  assert.equal(exits[0]?.crashed, true, "it stays down");
  await cluster.stop();
  assert.deepEqual(await labelled(engine, id), []);
});

test("a launch that is aborted at any stage leaves nothing", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  for (const present of [...nightlyCases("network", "container"), "running"]) {
    const abort = new AbortController();
    const launching = launch(t, engine, { signal: abort.signal });
    launching.catch(() => undefined);
    await eventually(async () => {
      const [id] = await clustersOf(engine, process.pid);
      if (id === undefined) return false;
      if (present !== "running") return (await labelled(engine, id)).some((each) => each.startsWith(present));
      const filters = { label: [`${LABEL.cluster}=${id}`], status: ["running"] };
      return (await engine.dockerode.listContainers({ filters })).length > 0;
    });
    abort.abort(new Error("enough"));
    await assert.rejects(launching, /enough/);
    assert.deepEqual(await clustersOf(engine, process.pid), [], present);
  }
});

test("killAll removes the cluster through a detached process", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { cluster } = await launch(t, engine, { members: 1 });
  cluster.killAll();
  await eventually(async () => (await clustersOf(engine, process.pid)).length === 0);
});

nightlyTest("a frozen Go etcd is stopped with a goroutine dump", { timeout, skip: RELEASES[0].skip }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { cluster } = await launch(
    t,
    engine,
    { members: 1 },
    { kind: "etcd", source: { kind: "binary", binary: "etcd" } },
  );
  const exits = new Map<string, MemberExit>();
  cluster.onExit((exit) => exits.set(exit.member, exit));
  await cluster.pause("n1");
  cluster.dumpAtStop("n1");
  await cluster.stop();
  assert.deepEqual(exits.get("n1"), {
    member: "n1",
    code: 2,
    signal: null,
    planned: true,
    crashed: false,
    hasDump: true,
  });
  assert.match(readFileSync(cluster.logFile("n1"), "utf8"), /SIGQUIT: quit\n.*\(\*EtcdServer\)\.run/s);
});
