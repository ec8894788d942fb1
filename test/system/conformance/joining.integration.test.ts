/** Members that join a running cluster of real processes, including crashes and broken connections during the join. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { TcpLink } from "../../support/tcp-link.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const FAST_TIMING = ["--heartbeat-interval=50", "--election-timeout=500"];
const JOINING = [...FAST_TIMING, "--initial-cluster-state=existing"];
const VALUE = Buffer.alloc(1024 * 1024, "v");

function clientOf(context: TestContext, server: ServerProcess): EtcdClient {
  const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 10_000 };
  const client = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true });
  context.after(() => client.close());
  return client;
}

interface Single {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  readonly cluster: string;
  /** The peer port and URL of the member that will join. The first member dials it through `link`. */
  readonly joinerPort: number;
  readonly joinerUrl: string;
  readonly link: TcpLink;
}

/** Starts a single-member cluster that reaches the joining member through a proxy. */
async function single(context: TestContext): Promise<Single> {
  const [clientPort, peerPort, joinerPort] = (await freePorts(context, 3)) as [number, number, number];
  const link = await TcpLink.open(joinerPort);
  context.after(() => link.close());
  const joinerUrl = `http://127.0.0.1:${joinerPort}`;
  const flags = [...FAST_TIMING, `--peer-dial-override=${joinerUrl}=http://127.0.0.1:${link.port}`];
  const server = new ServerProcess(context, { name: "a", clientPort, peerPort, flags });
  server.start();
  await server.ready();
  const cluster = `a=http://127.0.0.1:${peerPort},b=${joinerUrl}`;
  return { server, client: clientOf(context, server), cluster, joinerPort, joinerUrl, link };
}

async function joinerOf(context: TestContext, { cluster, joinerPort }: Single): Promise<ServerProcess> {
  const [clientPort] = (await freePorts(context, 1)) as [number];
  return new ServerProcess(context, { name: "b", clientPort, peerPort: joinerPort, cluster, flags: JOINING });
}

async function fill(client: EtcdClient, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await client.kv.put({ key: bytes(`k${i}`), value: VALUE });
}

async function countOf(client: EtcdClient): Promise<number> {
  const request = { key: bytes("k"), rangeEnd: bytes("l"), countOnly: true, serializable: true };
  try {
    return (await client.kv.range(request, { timeoutMs: 1000 })).count;
  } catch (error) {
    assert.ok(error instanceof GrpcError, String(error));
    return -1;
  }
}

test("a member that is killed at any stage of joining resumes after a restart", async (context) => {
  const existing = await single(context);
  await fill(existing.client, 12);
  await existing.client.cluster.memberAdd({ peerUrls: [existing.joinerUrl], isLearner: true });
  const joiner = await joinerOf(context, existing);
  const stages = ["receiving database snapshot", "received database snapshot", "published local"];
  for (const stage of stages) {
    const seen = joiner.log.split(stage).length;
    joiner.start();
    // A stage that was completed before the previous kill is not logged again, so also stop waiting once the member is
    // ready.
    await eventually(
      async () => joiner.log.split(stage).length > seen || (await joiner.health("/health?serializable=true")) === 200,
      `${stage}:\n${joiner.log}`,
    );
    await joiner.kill("SIGKILL");
  }
  joiner.start();
  const client = clientOf(context, joiner);
  await eventually(async () => (await countOf(client)) === 12, `the new member has all keys:\n${joiner.log}`);
  const { members } = await existing.client.cluster.memberList();
  assert.deepEqual(members.map(({ name, isLearner }) => [name, isLearner]).sort(), [
    ["a", false],
    ["b", true],
  ]);
});

test("a snapshot is sent again after its connection breaks", async (context) => {
  const existing = await single(context);
  await fill(existing.client, 12);
  await existing.client.cluster.memberAdd({ peerUrls: [existing.joinerUrl], isLearner: true });
  const joiner = await joinerOf(context, existing);
  joiner.start();
  await eventually(
    () => joiner.log.includes("receiving database snapshot"),
    `a snapshot transfer starts:\n${joiner.log}`,
  );
  existing.link.cut();
  existing.link.heal();
  await existing.client.kv.put({ key: bytes("k-later"), value: bytes("1") });
  const client = clientOf(context, joiner);
  await eventually(async () => (await countOf(client)) === 13, `the new member has all keys:\n${joiner.log}`);
});

test("after a second voter joins a single member, writes need both", async (context) => {
  const existing = await single(context);
  const { member } = await existing.client.cluster.memberAdd({ peerUrls: [existing.joinerUrl] });
  const joiner = await joinerOf(context, existing);
  joiner.start();
  await joiner.ready();
  await existing.client.kv.put({ key: bytes("k"), value: bytes("v") });
  await joiner.kill("SIGKILL");
  await assert.rejects(existing.client.kv.put({ key: bytes("k"), value: bytes("w") }, { timeoutMs: 300 }), GrpcError);
  joiner.start();
  await joiner.ready();
  assert.equal(await countOf(clientOf(context, joiner)), 1);
  await eventually(async () => {
    const failure = await existing.client.cluster.memberRemove(member?.id ?? 0n).then(
      () => null,
      (error: GrpcError) => error.message,
    );
    assert.ok(failure === null || /unhealthy cluster|timed out|leader/.test(failure), failure ?? "");
    return failure === null;
  }, "the second member is removed");
  assert.equal(await joiner.exited(), 0, joiner.log);
  await existing.client.kv.put({ key: bytes("k"), value: bytes("x") });
});

test("a member that cannot join reports why and exits with 69", async (context) => {
  const existing = await single(context);
  const alone = await joinerOf(context, existing);
  alone.start();
  assert.equal(await alone.exited(), 69);
  assert.match(
    alone.log,
    /cannot join: error validating peerURLs: member count is unequal: the cluster has 1, .* 2\n$/,
  );
  const [clientPort, peerPort, unusedPort] = (await freePorts(context, 3)) as [number, number, number];
  const cluster = `n1=http://127.0.0.1:${peerPort},x=http://127.0.0.1:${unusedPort}`;
  const lost = new ServerProcess(context, { clientPort, peerPort, cluster, flags: JOINING });
  lost.start();
  assert.equal(await lost.exited(), 69);
  assert.match(lost.log, /cannot join: cannot fetch cluster info from peer urls: could not retrieve cluster/);
});

test("an initial member that has lost its data cannot rejoin under its old id", async (context) => {
  const ports = await freePorts(context, 5);
  const [clientA, clientB, peerA, peerB, another] = ports as [number, number, number, number, number];
  const cluster = `a=http://127.0.0.1:${peerA},b=http://127.0.0.1:${peerB}`;
  const a = new ServerProcess(context, {
    name: "a",
    clientPort: clientA,
    peerPort: peerA,
    cluster,
    flags: FAST_TIMING,
  });
  const b = new ServerProcess(context, {
    name: "b",
    clientPort: clientB,
    peerPort: peerB,
    cluster,
    flags: FAST_TIMING,
  });
  a.start();
  b.start();
  await Promise.all([a.ready(), b.ready()]);
  await b.kill("SIGKILL");
  for (const flags of [FAST_TIMING, JOINING]) {
    const wiped = new ServerProcess(context, { name: "b", clientPort: another, peerPort: peerB, cluster, flags });
    wiped.start();
    assert.equal(await wiped.exited(), 69);
    assert.match(wiped.log, /member [0-9a-f]+ has already been bootstrapped, but its data is missing/);
  }
});

test("a member that was down while another joined can rejoin when the new member is the leader", async (context) => {
  const names = ["a", "b", "c", "d"] as const;
  const ports = await freePorts(context, 8);
  const peerUrl = (i: number): string => `http://127.0.0.1:${ports[i]}`;
  const clusterOf = (count: number): string =>
    names
      .slice(0, count)
      .map((name, i) => `${name}=${peerUrl(i)}`)
      .join();
  const servers = names.map((name, i) => {
    const flags = [...(i < 3 ? FAST_TIMING : JOINING), "--strict-reconfig-check=false"];
    const cluster = clusterOf(i < 3 ? 3 : 4);
    return new ServerProcess(context, { name, clientPort: ports[4 + i] ?? 0, peerPort: ports[i] ?? 0, cluster, flags });
  });
  const [a, b, c, d] = servers as [ServerProcess, ServerProcess, ServerProcess, ServerProcess];
  for (const server of [a, b, c]) server.start();
  await Promise.all([a, b, c].map((server) => server.ready()));
  await c.kill("SIGTERM");
  await a.ready();
  const { member } = await clientOf(context, a).cluster.memberAdd({ peerUrls: [peerUrl(3)], isLearner: true });
  d.start();
  await eventually(async () => {
    const promoted = await clientOf(context, a)
      .cluster.memberPromote(member?.id ?? 0n)
      .catch((error: unknown) => {
        assert.match(String(error), /can only promote a learner member which is in sync with leader/);
        return null;
      });
    return promoted !== null;
  }, "the new member catches up and is promoted");
  const { leader } = await clientOf(context, a).maintenance.status();
  const { members } = await clientOf(context, a).cluster.memberList();
  const leading = members.find(({ id }) => id === leader)?.name === "a" ? a : b;
  await clientOf(context, leading).maintenance.moveLeader(member?.id ?? 0n);
  const term = (await clientOf(context, d).maintenance.status()).raftTerm;
  c.start();
  await c.ready();
  const status = await clientOf(context, c).maintenance.status();
  assert.deepEqual([status.leader, status.raftTerm], [member?.id, term], "the rejoin caused no election");
});
