/** Connecting to clusters that are already running. */
import assert from "node:assert/strict";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import {
  connectEndpoints,
  type ExternalCluster,
  ownEndpointsOf,
} from "../../../src/harness/cluster/external-cluster.ts";
import { TargetError } from "../../../src/harness/targets/target.ts";
import { Member } from "../../../src/proto/gen/etcdserverpb.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { startThree } from "../../support/three-members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

interface Connected {
  readonly cluster: ExternalCluster;
  readonly messages: readonly string[];
}

async function connect(context: TestContext, ...endpoints: readonly string[]): Promise<Connected> {
  const messages: string[] = [];
  const log = (text: string): number => messages.push(text);
  const cluster = await connectEndpoints({ endpoints, tls: {}, keyPrefix: "run/1/", prng: new Prng(1), log });
  context.after(() => cluster.stop());
  return { cluster, messages };
}

const refused = (expected: RegExp) => (error: unknown) => error instanceof TargetError && expected.test(error.message);

function clientOf(context: TestContext, ...endpoints: readonly string[]): EtcdClient {
  const client = new EtcdClient({ endpoints, network: nodeStreams, clock: nodeClock, prng: new Prng(1) });
  context.after(() => client.close());
  return client;
}

/** A round-robin TCP load balancer in front of `ports`. Resolves with its URL. */
async function balanced(context: TestContext, ports: readonly number[]): Promise<string> {
  const sockets = new Set<net.Socket>();
  let turn = 0;
  const server = net.createServer((near) => {
    const far = net.connect(ports[turn++ % ports.length] as number, "127.0.0.1");
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const) {
      sockets.add(one);
      one.on("error", () => undefined);
      one.on("close", () => other.destroy());
      one.pipe(other);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`;
}

for (const kind of ["etcd-ts", "etcd"] as const satisfies readonly ServerKind[]) {
  test(`external ${kind}: members keep their own names, and only the run's keys are deleted`, async (t) => {
    const unavailable = whyUnavailable(kind);
    if (unavailable !== null) return t.skip(unavailable);
    const servers = await startThree(t, kind);
    const { cluster, messages } = await connect(t, ...servers.map((server) => server.clientUrl));
    assert.deepEqual(
      cluster.members.map(({ name, clientEndpoint, pid }) => [name, clientEndpoint, pid]),
      servers.map((server, i) => [["a", "b", "c"][i], server.clientUrl, null]),
    );
    assert.match(cluster.version, /^3\.\d+\.\d+$/);
    assert.ok(["a", "b", "c"].includes((await cluster.leader())?.member ?? ""));
    for (const { name } of cluster.members) assert.ok(((await cluster.scrape(name, 60_000))?.cpuSeconds ?? 0) > 0);
    assert.equal(await cluster.servesLinearizable("b", 5000), true);
    const urls = servers.map(({ clientUrl }) => clientUrl).sort();
    const balancer = await balanced(
      t,
      urls.map((url) => Number(new URL(url).port)),
    );
    await assert.rejects(() => connect(t, balancer), refused(new RegExp(`--target endpoints=${urls.join(",")}$`)));

    const client = clientOf(t, ...servers.map((server) => server.clientUrl));
    for (const key of ["run/1", "run/1.", "run/1/a", "run/1/b", "run/10", "run/2/a", "z"])
      await client.kv.put({ key: bytes(key), value: bytes("v") });
    const { header } = await client.kv.range({ key: bytes("z") });
    await eventually(async () => {
      const seen = Object.values(await cluster.revisions());
      return seen.every((revision) => revision === header?.revision);
    }, "every member has the writes");
    await cluster.stop();
    const left = await client.kv.range({ key: bytes("\0"), rangeEnd: bytes("\0") });
    assert.deepEqual(
      left.kvs.map(({ key }) => new TextDecoder().decode(key)),
      ["run/1", "run/1.", "run/10", "run/2/a", "z"],
    );
    assert.deepEqual(messages, ["removed 2 keys with the prefix run/1/"]);
    cluster.killAll();
    assert.equal(messages.length, 1, "no warning once the keys are removed");
  });
}

test("killAll leaves external members running, and reports the keys that remain", async (t) => {
  const [clientPort] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort: clientPort as number });
  server.start();
  await server.ready();
  const { cluster, messages } = await connect(t, server.clientUrl);
  const [member] = cluster.members;
  assert.equal(cluster.launched, null, "faults cannot be injected");
  cluster.killAll();
  assert.match(
    messages.join(),
    /^keys with the prefix run\/1\/ remain \(.*\); remove them: etcdctl del --prefix run\/1\/$/,
  );
  assert.equal(await cluster.servesLinearizable(member?.name ?? "", 5000), true);
  // Once the server is gone, removing the keys would wait for its timeout.
  await cluster.stop();
});

test("endpoints that are not distinct members of one cluster are rejected by name", async (t) => {
  const ports = await freePorts(t, 3);
  const servers = ports.slice(0, 2).map((clientPort, i) => {
    // Different tokens give different cluster and member IDs.
    const flags = [`--initial-cluster-token=${i}`];
    return new ServerProcess(t, { clientPort, flags });
  });
  for (const server of servers) server.start();
  await Promise.all(servers.map((server) => server.ready()));
  const [first, second] = servers.map((server) => server.clientUrl) as [string, string];
  const local = first.replace("127.0.0.1", "localhost");
  const nowhere = `http://127.0.0.1:${ports[2]}`;
  await assert.rejects(() => connect(t, first, second), refused(/ belong to different clusters$/));
  await assert.rejects(
    () => connect(t, first, local),
    refused(/localhost:\d+ and .* are the same member: name it once$/),
  );
  await assert.rejects(() => connect(t, nowhere), refused(new RegExp(`^${nowhere} does not respond: `)));
  const both = await balanced(t, ports.slice(0, 2));
  await assert.rejects(() => connect(t, both), refused(/ leads to several members: list the members, /));
});

test("the target instead of a load balancer has no learner, and no address that members share", () => {
  const member = (...hosts: string[]) => Member.create({ clientUrls: hosts.map((host) => `http://${host}:2379`) });
  const members = [member("service", "b"), member("service", "a"), { ...member("c"), isLearner: true }, member()];
  assert.deepEqual(ownEndpointsOf(members, "http://balancer:2379"), ["http://a:2379", "http://b:2379"]);
  assert.equal(ownEndpointsOf([...members, member("service")], "http://balancer:2379"), null);
});
