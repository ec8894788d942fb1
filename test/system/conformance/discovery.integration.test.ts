/** Cluster bootstrap by discovery: through another etcd (v3 discovery) and through DNS SRV records. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { resolveInitialCluster } from "../../../src/etcd/server/discovery.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test("v3 discovery forms a cluster of the registered size and rejects an extra member", async (context) => {
  const ports = await freePorts(context, 7);
  const registry = new ServerProcess(context, { clientPort: ports[6] as number });
  registry.start();
  await registry.ready();
  const client = clientOf([registry.endpoint]);
  context.after(() => client.close());
  const flags = ["--discovery-token=t", `--discovery-endpoints=${registry.clientUrl}`];
  const servers = [0, 1, 2].map((i) => {
    const [clientPort = 0, peerPort = 0] = [ports[i], ports[3 + i]];
    return new ServerProcess(context, { name: `n${i}`, clientPort, peerPort, cluster: null, flags });
  });
  const [first, second, late] = servers as [ServerProcess, ServerProcess, ServerProcess];
  await client.kv.put({ key: bytes("/_etcd/registry/t/_config/size"), value: bytes("2") });
  first.start();
  await eventually(
    () => /waiting for the other initial members/.test(first.log),
    () => first.log,
  );
  second.start();
  await Promise.all([first.ready(), second.ready()]);
  late.start();
  assert.equal(await late.exited(), 69);
  assert.match(late.log, /discovery: the cluster is full/);
  const own = clientOf([first.endpoint]);
  context.after(() => own.close());
  const { members } = await own.cluster.memberList();
  assert.deepEqual(members.map(({ name }) => name).sort(), ["n0", "n1"]);
  await registry.kill("SIGKILL");
  await second.kill("SIGKILL");
  second.start();
  await second.ready();
});

test("SRV records list the initial members, and a member recognizes its own record by address", async () => {
  const parsed = parseConfig(
    ["--name=me", "--discovery-srv=example.test", "--initial-advertise-peer-urls=http://b.example.test:2380"],
    {},
  );
  assert.ok(parsed.kind === "config");
  const records: Readonly<Record<string, readonly { name: string; port: number }[]>> = {
    "_etcd-server._tcp.example.test": [
      { name: "a.example.test.", port: 2380 },
      { name: "b.example.test.", port: 2380 },
      { name: "gone.example.test.", port: 2380 },
    ],
  };
  const names = {
    resolveSrv: async (name: string) => records[name] ?? Promise.reject(new Error("ENOTFOUND")),
    lookup: async (host: string) =>
      host.startsWith("gone") ? Promise.reject(new Error("ENOTFOUND")) : { address: `address of ${host}` },
  };
  const { initialCluster } = await resolveInitialCluster(parsed.config, SILENT, names);
  assert.deepEqual(
    [...initialCluster].map(([name, urls]) => [name, ...urls.map(({ text }) => text)]),
    [
      ["0", "http://a.example.test:2380"],
      ["me", "http://b.example.test:2380"],
    ],
  );
  await assert.rejects(
    resolveInitialCluster(parsed.config, SILENT, { ...names, resolveSrv: async () => [] }),
    /no SRV records/,
  );
});

test("on first start, the advertised URL may differ from the --initial-cluster entry if both resolve to the same address", async () => {
  const names = { resolveSrv: async () => [], lookup: async () => ({ address: "127.0.0.7" }) };
  const start = async (advertised: string): Promise<readonly string[]> => {
    const flags = ["--name=me", "--initial-cluster=me=http://me.test:1", `--initial-advertise-peer-urls=${advertised}`];
    const parsed = parseConfig(flags, {});
    assert.ok(parsed.kind === "config");
    return (await resolveInitialCluster(parsed.config, SILENT, names)).advertisePeerUrls;
  };
  assert.deepEqual(await start("http://127.0.0.7:1"), ["http://me.test:1"]);
  for (const other of ["http://127.0.0.8:1", "http://127.0.0.7:2", "https://127.0.0.7:1"])
    await assert.rejects(start(other), /--initial-cluster lacks/);
});
