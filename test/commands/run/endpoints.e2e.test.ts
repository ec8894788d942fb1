/** Tests runs against an external cluster (`--target endpoints=...`) that other clients write to at the same time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import tls from "node:tls";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { TlsOptions } from "../../../src/env/node/streams-tls.ts";
import { connectEndpoints } from "../../../src/harness/cluster/external-cluster.ts";
import { handshakeAdvice } from "../../../src/harness/host/handshake.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkHistory } from "../../../src/harness/run/evaluate/evaluate.ts";
import { openHistory } from "../../../src/harness/stored/reader.ts";
import { readEvents, readSamples, readServer, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { TargetError } from "../../../src/harness/targets/target.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { Workspace } from "../../support/faultline.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { assertShows, shows, startOf } from "../../support/shown.ts";
import { startThree } from "../../support/three-members.ts";
import { CA, CLIENT, SERVER, UNTRUSTED } from "../../support/tls.ts";

const PLAN = `
name: calm
seed: 7
keys: { prefix: calm/, count: 20, valueBytes: 32 }
clients: { connectionsPerMember: 1, deadline: 2s }
leases: { count: 5, ttl: 1h, keepAliveEvery: 200ms }
phases:
  - name: capacity
    closed: { concurrency: 6 }
    duration: 300ms
    mix: { get-serializable: 1, get-linearizable: 1 }
  - name: steady
    open: { ratePerSecond: 150 }
    duration: 1s
    mix: { get-linearizable: 4, get-serializable: 4, put: 2, delete: 1 }
checks: [linearizable, serializable, watch, converged, lease]
`;

const place = new Workspace(PLAN);
after(() => place.remove());

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/**
 * Starts a foreign client that keeps writing keys next to the run's. The returned function stops it and resolves with
 * its number of writes.
 */
function startForeignWriter(context: TestContext, servers: readonly ServerProcess[]): () => Promise<number> {
  const endpoints = servers.map(({ clientUrl }) => clientUrl);
  const client = new EtcdClient({ endpoints, network: nodeStreams, clock: nodeClock, prng: new Prng(1) });
  let stopped = false;
  const written = (async () => {
    let writes = 0;
    for (const prng = new Prng(2); !stopped; writes++) {
      const key = bytes(prng.pick(["calm", "calm/", "calm/0", "calm/1", "calm0", "zebra"]));
      if (writes > 10 && prng.below(3) === 0) await client.kv.deleteRange({ key });
      else await client.kv.put({ key, value: bytes(`${writes}`) });
    }
    return writes;
  })();
  context.after(async () => {
    stopped = true;
    await written.catch(() => 0);
    client.close();
  });
  return () => {
    stopped = true;
    return written;
  };
}

/** Returns all keys in the store except the foreign writer's. */
async function keysLeft(context: TestContext, { clientUrl }: ServerProcess): Promise<readonly string[]> {
  const client = new EtcdClient({ endpoints: [clientUrl], network: nodeStreams, clock: nodeClock, prng: new Prng(3) });
  context.after(() => client.close());
  const { kvs } = await client.kv.range({ key: bytes("\0"), rangeEnd: bytes("\0") });
  const others = ["calm", "calm/", "calm/0", "calm/1", "calm0", "zebra"];
  return kvs.map(({ key }) => new TextDecoder().decode(key)).filter((key) => !others.includes(key));
}

/** Returns the number of leases in the store. In these tests only the run grants leases. */
async function leasesLeft(context: TestContext, { clientUrl }: ServerProcess): Promise<number> {
  const client = new EtcdClient({ endpoints: [clientUrl], network: nodeStreams, clock: nodeClock, prng: new Prng(4) });
  context.after(() => client.close());
  return (await client.lease.list()).leases.length;
}

const targetOf = (servers: readonly ServerProcess[]): string =>
  `endpoints=${servers.map((server) => server.endpoint).join(",")}`;

/** The line of progress that counts the removed keys. */
const REMOVED = /\b\d+ [a-z ]+calm\/\d{8}-\d{6}-calm-7-[0-9a-f]{6}\//;
/** Starts a long run and interrupts it with SIGINT during the load. */
async function interrupt(servers: readonly ServerProcess[]): Promise<void> {
  const long = new Workspace(PLAN.replace("1s", "60s"));
  const running = long.run("--target", targetOf(servers));
  await running.waitForStderr(startOf("steady"));
  running.process.kill("SIGINT");
  const { code, stderr } = await running.ended;
  long.remove();
  assert.equal(code, 130, stderr);
  assert.match(stderr, REMOVED);
}

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`an external ${kind} with a foreign writer passes every check, and only the run's keys are removed`, async (t) => {
    const unavailable = whyUnavailable(kind);
    if (unavailable !== null) return t.skip(unavailable);
    const servers = await startThree(t, kind);
    const stop = startForeignWriter(t, servers);
    const before = place.runs().length;
    const { code, stdout, stderr } = await place.run("--target", targetOf(servers), "--seed", "7").ended;
    const writes = await stop();
    assert.equal(code, 0, stderr + stdout);
    assert.match(stdout, /^VERDICT PASS /m);
    assert.match(stdout, /^repeat .* --target endpoints=\S+ --seed 7 --out \S+$/m);
    const run = place.runs()[before] as string;
    assert.deepEqual(
      readVerdict(run).checks.map(({ verdict }) => verdict),
      Array(5).fill("valid"),
    );
    const { header } = await openHistory(join(run, "history.jsonl.gz"));
    assert.equal(header.exclusive, false);
    assert.equal(header.implementation, kind === "etcd" ? "go-etcd" : "other");
    assert.deepEqual(header.members, ["a", "b", "c"]);
    assert.deepEqual(await keysLeft(t, servers[0] as ServerProcess), []);
    assert.equal(await leasesLeft(t, servers[0] as ServerProcess), 0);
    assert.match(stderr, REMOVED);

    const events = readEvents(run);
    const converged = events.find((event) => event.kind === "converged");
    assert.ok(converged?.converged && converged.needed !== undefined, JSON.stringify(converged));
    const { environment, capacity } = readSamples(run);
    assert.match(environment.target, /\b3\.\d+\.\d+\b/);
    assertShows(environment.target, ...servers.map(({ clientUrl }) => clientUrl));
    assert.deepEqual([environment.path, environment.buildName], ["direct", undefined]);
    assert.notEqual(capacity[0]?.serverCpuMicrosPerOperation ?? null, null);
    assertShows(readFileSync(join(run, "report.html"), "utf8"), environment.target);
    assert.equal(existsSync(join(run, "data")), false);

    // The foreign writes create revisions that the history cannot explain, which must not count as a violation.
    assert.ok(writes > 10, `${writes} foreign writes`);
    assert.equal((await checkHistory(join(run, "history.jsonl.gz"), BUILT_IN)).verdict, "valid");

    if (kind === "etcd") return;
    await interrupt(servers);
    assert.deepEqual(await keysLeft(t, servers[0] as ServerProcess), [], "an interrupted run removes its keys too");
    assert.equal(await leasesLeft(t, servers[0] as ServerProcess), 0, "an interrupted run revokes its leases");
  });
}

/** Starts a TLS-terminating proxy that requires client certificates in front of a member, and returns its port. */
async function startTlsProxy(context: TestContext, port: number): Promise<number> {
  const server = tls.createServer({
    ...SERVER,
    ca: CA,
    requestCert: true,
    rejectUnauthorized: true,
    ALPNProtocols: ["h2", "http/1.1"],
  });
  const open = new Set<net.Socket>();
  server.on("tlsClientError", () => undefined);
  server.on("secureConnection", (near) => {
    const far = net.connect(port, "127.0.0.1");
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const) {
      open.add(one);
      one.on("error", () => undefined);
      one.on("close", () => other.destroy());
      one.pipe(other);
    }
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  context.after(() => {
    for (const socket of open) socket.destroy();
    server.close();
  });
  return (server.address() as net.AddressInfo).port;
}

function pem(name: string, text: string): string {
  const file = join(place.folder, `${name}.pem`);
  writeFileSync(file, text);
  return file;
}

const CERTIFICATES = ["--cacert", pem("ca", CA), "--cert", pem("cert", CLIENT.cert), "--key", pem("key", CLIENT.key)];

async function runSecurely(endpoint: string, ...flags: readonly string[]): Promise<void> {
  const before = place.runs().length;
  const { code, stdout, stderr } = await place.run("--target", `endpoints=${endpoint}`, ...CERTIFICATES, ...flags)
    .ended;
  assert.equal(code, 0, stderr + stdout);
  const { capacity } = readSamples(place.runs()[before] as string);
  assert.notEqual(capacity[0]?.serverCpuMicrosPerOperation ?? null, null, "metrics are scraped over TLS too");
  const [member] = readServer(place.runs()[before] as string)?.members ?? [];
  assert.ok(member?.process.length && member.metrics.some(({ walFsync }) => walFsync?.count));
}

test("TLS options make a schemeless endpoint https, and both certificates are verified", async (t) => {
  const [clientPort] = (await freePorts(t, 1)) as [number];
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  const port = await startTlsProxy(t, clientPort);
  await runSecurely(`127.0.0.1:${port}`);
  assert.deepEqual(await keysLeft(t, server), []);
  const connectWith = (trusted: TlsOptions) =>
    connectEndpoints({
      endpoints: [`https://127.0.0.1:${port}`],
      keyPrefix: "x/",
      prng: new Prng(1),
      log: () => undefined,
      tls: trusted,
    });
  const refused = (code: string, given: TlsOptions) => (error: unknown) =>
    error instanceof TargetError && shows(error.message, handshakeAdvice(Object.assign(new Error(), { code }), given));
  const [distrusting, anonymous] = [{ ...CLIENT, ca: UNTRUSTED.cert }, { ca: CA }];
  await assert.rejects(() => connectWith(distrusting), refused("CERT_UNTRUSTED", distrusting));
  await assert.rejects(() => connectWith(anonymous), refused("ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", anonymous));
});

test("a run passes against Go etcd's native TLS, also from worker threads", async (t) => {
  const unavailable = whyUnavailable("etcd");
  if (unavailable !== null) return t.skip(unavailable);
  const [clientPort, metricsPort] = (await freePorts(t, 2)) as [number, number];
  const url = `https://127.0.0.1:${clientPort}`;
  const server = new ServerProcess(t, {
    kind: "etcd",
    clientPort: metricsPort,
    advertiseClientUrl: url,
    flags: [
      `--listen-client-urls=${url}`,
      `--listen-metrics-urls=http://127.0.0.1:${metricsPort}`,
      "--client-cert-auth",
      `--trusted-ca-file=${pem("ca", CA)}`,
      `--cert-file=${pem("server", SERVER.cert)}`,
      `--key-file=${pem("server-key", SERVER.key)}`,
    ],
  });
  server.start();
  await server.ready();
  await runSecurely(url, "--workers", "2");
});

test("unreachable endpoints give a one-line error and exit code 69", async () => {
  const { code, stderr } = await place.run("--target", "endpoints=127.0.0.1:1").ended;
  assert.equal(code, 69, stderr);
  assert.match(stderr, /^http:\/\/127\.0\.0\.1:1 .*ECONNREFUSED/m);
});
