/** Tests how commands reach a running cluster over TLS: the advice after a failed handshake, and renewed keys. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import tls from "node:tls";
import { type Issued, issue } from "../../../src/env/node/pki.ts";
import type { TlsOptions } from "../../../src/env/node/streams-tls.ts";
import { handshakeAdvice } from "../../../src/harness/host/handshake.ts";
import { DOUBTS } from "../../../src/harness/model/doubts.ts";
import type { Metric } from "../../../src/harness/model/metric.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { assertShows, shows, startOf } from "../../support/shown.ts";

const place = new Workspace(`
name: brief
keys: { count: 4 }
phases:
  - { name: steady, open: { ratePerSecond: 60 }, duration: 1s, mix: { put: 1, get-linearizable: 1 } }
`);
after(() => place.remove());

const authority = issue("authority");
const expired = issue("expired", { by: authority, expiresMs: Date.UTC(2020, 0, 2), startsMs: Date.UTC(2020, 0, 1) });

function write(name: string, text: string): string {
  const file = join(place.folder, name);
  writeFileSync(file, text);
  return file;
}

function keyPair(name: string, { cert, key }: Issued): readonly string[] {
  return ["--cert", write(`${name}.crt`, cert), "--key", write(`${name}.key`, key)];
}

const CACERT = ["--cacert", write("ca.crt", authority.cert)];
const CLIENT = keyPair("client", issue("client", { by: authority }));

interface Front {
  readonly port: number;
  /** The member's own port, without TLS. */
  readonly plainPort: number;
  /** The protocols and the common names of the clients that have connected, as in "h2 client". */
  readonly seen: Set<string>;
  /** Ends all connections, and from now on turns away the client with this common name. */
  revoke(commonName: string): void;
}

/** Starts a member behind mutual TLS, with a certificate for localhost alone. */
async function startFront(t: TestContext, { servesHttp = true } = {}): Promise<Front> {
  const [plainPort] = (await freePorts(t, 1)) as [number];
  const member = new ServerProcess(t, { clientPort: plainPort });
  member.start();
  await member.ready();
  const { cert, key } = issue("server", { by: authority, hosts: ["localhost"] });
  const options = { cert, key, ca: authority.cert, requestCert: true, ALPNProtocols: ["h2"] };
  const [open, seen, revoked] = [new Set<net.Socket>(), new Set<string>(), new Set<string>()];
  const server = tls.createServer(options, (near) => {
    near.on("error", () => undefined);
    const [protocol, name] = [near.alpnProtocol || "http", String(near.getPeerCertificate().subject.CN)];
    if (revoked.has(name) || (protocol === "http" && !servesHttp)) return void near.destroy();
    seen.add(`${protocol} ${name}`);
    const far = net.connect(plainPort, "127.0.0.1").on("error", () => undefined);
    near.on("close", () => far.destroy()).pipe(far);
    far.on("close", () => near.destroy()).pipe(near);
    open.add(near);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const reset = (): void => {
    for (const socket of open) socket.destroy();
  };
  t.after(() => {
    reset();
    server.close();
  });
  const revoke = (name: string): void => {
    revoked.add(name);
    reset();
  };
  return { port: (server.address() as net.AddressInfo).port, plainPort, seen, revoke };
}

const UNTRUSTED = "CERT_UNTRUSTED";
const REFUSED = "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED";

/** The advice for a handshake that fails with this code of Node's. */
function adviceFor(code: string, options: TlsOptions = {}): string {
  return handshakeAdvice(Object.assign(new Error(), { code }), options) ?? assert.fail(code);
}
test("a failed handshake names the likely option, and etcdctl's variables that are set", async (t) => {
  const { port, plainPort } = await startFront(t);
  const secure = `https://localhost:${port}`;
  const stranger = issue("stranger");
  const refuses = async (command: readonly string[], ...texts: readonly string[]): Promise<void> => {
    const { code, stderr } = await faultlineInProcess(...command);
    assert.equal(code, 69, stderr);
    assertShows(stderr, ...texts);
  };
  const at = (endpoint: string): readonly string[] => ["--target", `endpoints=${endpoint}`, "--out", place.reports];
  const ca = authority.cert;
  const cases: readonly (readonly [endpoint: string, flags: readonly string[], ...texts: string[]])[] = [
    [secure, [], secure, adviceFor(UNTRUSTED)],
    [secure, ["--cacert", write("stranger.crt", stranger.cert)], adviceFor(UNTRUSTED, { ca })],
    [secure, CACERT, adviceFor(REFUSED)],
    [secure, [...CACERT, ...keyPair("stranger", stranger)], adviceFor(REFUSED, stranger)],
    [secure, [...CACERT, ...keyPair("expired", expired)], adviceFor(REFUSED, expired), "2020-01-02T00:00:00Z"],
    [`https://127.0.0.1:${port}`, [...CACERT, ...CLIENT], adviceFor("ERR_TLS_CERT_ALTNAME_INVALID")],
    [`localhost:${port}`, [], `http://localhost:${port}`, "https://", "--cacert"],
  ];
  for (const [endpoint, flags, ...texts] of cases)
    await refuses(["run", place.plan, ...at(endpoint), ...flags], ...texts);
  await refuses(["init", "-", "--from", secure], adviceFor(UNTRUSTED));
  const conformance = await faultlineInProcess("conformance", ...at(secure), ...CACERT);
  assertShows(conformance.stdout + conformance.stderr, adviceFor(REFUSED));
  const plain = await faultlineInProcess("run", place.plan, ...at(`https://localhost:${plainPort}`));
  assert.doesNotMatch(plain.stderr, /--cacert|--cert/);

  const variables = { ETCDCTL_CACERT: CACERT[1], ETCDCTL_CERT: CLIENT[1], ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "true" };
  Object.assign(process.env, variables);
  t.after(() => {
    for (const name of Object.keys(variables)) delete process.env[name];
  });
  await refuses(["run", place.plan, ...at(secure)], adviceFor(UNTRUSTED), "ETCDCTL_CACERT, ETCDCTL_CERT,");
  await refuses(["run", place.plan, ...at(secure), ...CACERT], adviceFor(REFUSED, { ca }), "ETCDCTL_CERT,");
});

test("--insecure-skip-tls-verify implies https, and holds for gRPC, HTTP and worker threads", async (t) => {
  const { port } = await startFront(t);
  const flags = ["--target", `endpoints=127.0.0.1:${port}`, "--insecure-skip-tls-verify", ...CLIENT];
  const run = await place.run(...flags, "--workers", "2", "--threshold", "member.run.memory < 100GiB").ended;
  assert.equal(run.code, 0, run.stderr + run.stdout);
  assert.match(run.stdout, /--insecure-skip-tls-verify/);
  const http = await faultline("bench", "http", ...flags, "--duration", "1s", "--connections", "1");
  assert.equal(http.code, 0, http.stderr + http.stdout);
});

test("new connections show the renewed client certificate", async (t) => {
  const front = await startFront(t);
  const phase = (name: string, duration: string) => ({ name, duration, open: { ratePerSecond: 60 }, mix: { put: 1 } });
  const phases = [{ ...phase("renewal", "4s"), measured: false }, phase("later", "1s")];
  const plan = write("renewal.json", JSON.stringify({ name: "renewal", clients: { workers: 2 }, phases }));
  const flags = [...CACERT, ...keyPair("renewed", issue("first", { by: authority })), "--out", place.reports];
  const running = new Faultline(["run", plan, "--target", `endpoints=localhost:${front.port}`, "--json", ...flags]);
  await running.waitForStderr(startOf("renewal"));
  keyPair("renewed", issue("second", { by: authority }));
  front.revoke("first");
  const { stdout, stderr } = await running.ended;
  // The reset itself fails some requests, so only the later phase counts.
  const figures: readonly Metric[] = JSON.parse(stdout).figures;
  assert.equal(figures.find(({ name }) => name === "put.later.errors")?.value, 0, stderr);
  assert.match(stderr, /\b\d+ [a-z ]+\S*\d{8}-\d{6}-renewal-\S+\/$/m, "the run's keys are removed");
  assert.ok(front.seen.has("h2 second") && front.seen.has("http second"), [...front.seen].join());
});

nightlyTest("a client certificate that has expired in the run is not the store's failure", async (t) => {
  const front = await startFront(t);
  const flags = [...CACERT, ...keyPair("lapsed", issue("first", { by: authority })), "--duration", "6s"];
  const running = place.run("--target", `endpoints=localhost:${front.port}`, "--json", ...flags);
  await running.waitForStderr(startOf("steady"));
  keyPair("lapsed", expired);
  front.revoke("first");
  const { outcome } = JSON.parse((await running.ended).stdout);
  assert.equal(outcome.status, "INCONCLUSIVE");
  assertShows(JSON.stringify(outcome.reasons), "2020-01-02T00:00:00Z");
});

test("a threshold that needs /metrics says that the member does not serve it", async (t) => {
  const { port } = await startFront(t, { servesHttp: false });
  const needing = ["member.run.memory < 1GiB", "request.steady.cpu < 1s", "member.run.db-size-growth < 1GB/h"];
  const others = ["put.steady.p99.9 < 1s", "harness.run.memory-growth < 1GB/h"];
  const flags = ["--target", `endpoints=localhost:${port}`, ...CACERT, ...CLIENT];
  const gating = (texts: readonly string[]): readonly string[] => texts.flatMap((text) => ["--threshold", text]);
  const run = await place.run(...flags, ...gating(needing)).ended;
  const checked = await faultline("check", place.runs().at(-1) as string);
  for (const { code, stdout } of [run, checked]) {
    assert.equal(code, 3, stdout);
    assert.match(stdout, /\/metrics\b[^.]*\bn1\b/);
    assertShows(stdout, "k3s", "RKE2");
    assert.equal(shows(stdout, DOUBTS["too-few-samples"].advice), false);
  }
  const { verdict } = JSON.parse(
    (await place.run(...flags, ...gating([...needing, ...others]), "--json").ended).stdout,
  );
  assert.deepEqual(
    verdict.thresholds.map(({ qualifiers = [] }) => qualifiers.some(({ kind }) => kind === "no-metrics")),
    [true, true, true, false, false],
  );
});
