/**
 * Every client in this project reaches a member that has an intermediate CA, given only that CA and a bare HOST:PORT.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/node.ts";
import { issue } from "../../../src/env/node/pki.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { resolveInitialCluster } from "../../../src/etcd/server/discovery.ts";
import { MemberProbe } from "../../../src/harness/cluster/probe.ts";
import { targetOf } from "../../../src/harness/run/launch/access.ts";
import { etcdctl } from "../../etcdctl/world.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

const ca = issue("issuing", { by: issue("root CA"), isCa: true });
const own = issue("member", { by: ca, hosts: ["127.0.0.1"] });
const tls = { ca: ca.cert, cert: own.cert, key: own.key };
const folder = temporaryFolder();
for (const [name, text] of Object.entries({ ...tls, empty: "" })) writeFileSync(join(folder, name), text);

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const clientFlags = (prefix: string, bundle = "ca"): readonly string[] => [
  `${prefix}cacert=${folder}/${bundle}`,
  `${prefix}cert=${folder}/cert`,
  `${prefix}key=${folder}/key`,
];

function discover(endpoint: string, ...flags: readonly string[]): ReturnType<typeof resolveInitialCluster> {
  const where = [`--data-dir=${folder}/data`, "--discovery-token=t", `--discovery-endpoints=${endpoint}`];
  const parsed = parseConfig([...where, ...flags], {});
  assert.ok(parsed.kind === "config");
  // Discovery retries forever, so fail the test at its first warning.
  return resolveInitialCluster(parsed.config, { ...SILENT, warn: (_, fields) => assert.fail(JSON.stringify(fields)) });
}

test("the library, etcdctl-ts, the harness and discovery connect", async (context) => {
  const [clientPort = 0, metricsPort = 0] = await freePorts(context, 2);
  const flags = ["--", "--peer-"].flatMap((side) => [
    `${side}cert-file=${folder}/cert`,
    `${side}key-file=${folder}/key`,
    `${side}trusted-ca-file=${folder}/ca`,
  ]);
  const server = new ServerProcess(context, {
    clientPort,
    metricsPort,
    secure: true,
    flags: [...flags, "--bcrypt-cost=4"],
  });
  server.start();
  await server.ready();
  const client = new EtcdClient({ endpoints: [server.endpoint], tls });
  context.after(() => client.close());
  await client.kv.put({ key: bytes("/_etcd/registry/t/_config/size"), value: bytes("1") });

  assert.deepEqual(targetOf(`endpoints=${server.endpoint}`, { cacert: "ca" }), {
    kind: "endpoints",
    endpoints: [server.clientUrl],
  });
  const probe = new MemberProbe(server.clientUrl, new Prng(1), { tls });
  context.after(() => probe.close());
  assert.equal(await probe.servesLinearizable(20_000), true);

  for (const command of ["user add root:pw", "user grant-role root root", "auth enable"]) {
    const { exit, stderr } = await etcdctl(server.endpoint, [...clientFlags("--"), ...command.split(" ")]);
    assert.equal(exit, 0, stderr);
  }
  const { initialCluster } = await discover(
    server.endpoint,
    ...clientFlags("--discovery-"),
    "--discovery-user=root:pw",
  );
  assert.deepEqual([...initialCluster.keys()], ["default"]);
});

test("an empty CA file is an error for the library, etcdctl-ts and discovery", async () => {
  assert.throws(() => new EtcdClient({ endpoints: ["127.0.0.1:1"], tls: { ca: "" } }), /no PEM certificate/);
  const { stderr } = await etcdctl("127.0.0.1:1", [...clientFlags("--", "empty"), "get", "k"]);
  assert.match(stderr, /^Error: .*empty: no PEM data found/);
  await assert.rejects(discover("127.0.0.1:1", ...clientFlags("--discovery-", "empty")), /no PEM data found/);
});

test("with `tls` the library's first byte is a TLS handshake, unless the endpoint says http://", async (context) => {
  const server = net.createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  const isHandshake = async (endpoint: string): Promise<boolean> => {
    const client = new EtcdClient({ endpoints: [endpoint], tls: {}, pinned: true });
    const call = client.kv.range({ key: bytes("k") }).catch(() => null);
    const [socket] = (await once(server, "connection")) as [net.Socket];
    const [first] = (await once(socket, "data")) as [Buffer];
    client.close();
    socket.destroy();
    await call;
    return first[0] === 22;
  };
  for (const endpoint of [`127.0.0.1:${port}`, ` :${port}`, `HTTPS://127.0.0.1:${port}`])
    assert.equal(await isHandshake(endpoint), true, endpoint);
  assert.equal(await isHandshake(`http://127.0.0.1:${port}`), false);
});
