/**
 * Real processes with mutual TLS for clients and peers, configured by etcd's flags. Runs against etcd-ts and Go etcd.
 */
import assert from "node:assert/strict";
import https from "node:https";
import { type TestContext, test } from "node:test";
import type { EtcdClient } from "../../../src/client/client.ts";
import { tlsStreams } from "../../../src/env/node/streams-tls.ts";
import { clientOf } from "../../client/member.ts";
import { etcdctl } from "../../etcdctl/world.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { CA, CLIENT, pemFile, UNTRUSTED } from "../../support/tls.ts";

const KEY = new TextEncoder().encode("k");
const NAMES = ["a", "b", "c"];
const TLS_FLAGS = [
  `--cert-file=${pemFile("server")}`,
  `--key-file=${pemFile("server-key")}`,
  `--trusted-ca-file=${pemFile("ca")}`,
  "--client-cert-auth",
  `--peer-cert-file=${pemFile("server")}`,
  `--peer-key-file=${pemFile("server-key")}`,
  `--peer-trusted-ca-file=${pemFile("ca")}`,
  "--peer-client-cert-auth",
  // Many operators restrict the cipher suites like this.
  "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
];

function clientWith(context: TestContext, endpoint: string, secrets: Parameters<typeof tlsStreams>[0]): EtcdClient {
  const secureNetwork = tlsStreams({ ca: CA, ...secrets });
  const client = clientOf([endpoint], { secureNetwork, timeoutMs: 20_000, pinned: true });
  context.after(() => client.close());
  return client;
}

function httpsGet(url: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = https.get(url, { ca: CA, ...CLIENT, agent: false }, (response) => {
      response.setEncoding("utf8").on("data", resolve);
    });
    request.on("error", reject);
  });
}

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`${kind}: a cluster serves only clients with a certificate from its CA`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const ports = await freePorts(context, 9);
    const cluster = NAMES.map((name, i) => `${name}=https://127.0.0.1:${ports[3 + i]}`).join(",");
    const servers = NAMES.map((name, i) => {
      const [clientPort = 0, peerPort = 0, metricsPort = 0] = [ports[i], ports[3 + i], ports[6 + i]];
      const where = { clientPort, peerPort, metricsPort };
      return new ServerProcess(context, { ...where, kind, name, cluster, secure: true, flags: TLS_FLAGS });
    });
    for (const server of servers) server.start();
    await Promise.all(servers.map((server) => server.ready()));
    const [first, second] = servers as [ServerProcess, ServerProcess];
    await clientWith(context, first.clientUrl, CLIENT).kv.put({ key: KEY, value: KEY });
    const { kvs } = await clientWith(context, second.clientUrl, CLIENT).kv.range({ key: KEY });
    assert.deepEqual(kvs[0]?.value, KEY);
    for (const credentials of [{}, UNTRUSTED])
      await assert.rejects(clientWith(context, first.clientUrl, credentials).kv.range({ key: KEY }));
    assert.match(await httpsGet(`${first.clientUrl}/version`), /"etcdserver"/);
    const files = [`--cacert=${pemFile("ca")}`, `--cert=${pemFile("client")}`, `--key=${pemFile("client-key")}`];
    const accepted = await etcdctl(first.endpoint, [...files, "get", "k"]);
    assert.deepEqual([accepted.exit, accepted.stdout], [0, "k\nk\n"], accepted.stderr);
    const refused = await etcdctl(first.endpoint, ["get", "k", "--cacert=/nowhere"]);
    assert.match(refused.stderr, /^Error: ENOENT: .*\/nowhere/);
    assert.equal(await first.health("/version"), 404, "the metrics port serves only metrics and health");
  });
}
