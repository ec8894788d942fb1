/**
 * Tests which certificates a member accepts on incoming and outgoing TLS connections, including after its files change.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { writePem } from "../../../src/env/node/pem.ts";
import { PendingHandshakes } from "../../../src/env/node/pending-handshakes.ts";
import { type Issued, issue, revocationList } from "../../../src/env/node/pki.ts";
import { tlsStreams } from "../../../src/env/node/streams-tls.ts";
import type { ByteStream, StreamAddress } from "../../../src/env/streams.ts";
import { SILENT, type TraceFields } from "../../../src/env/trace.ts";
import { networkOf } from "../../../src/etcd/boot/network.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { eventually } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

type Pair = Pick<Issued, "cert" | "key">;
type Files = Readonly<Record<string, string | Uint8Array>>;

const ANY = { host: "127.0.0.1", port: 0 };
const HERE = ["127.0.0.1"];
const root = issue("root");
const ca = issue("issuing", { by: root, isCa: true });
const sibling = issue("sibling", { by: root, isCa: true });
const own = issue("member", { by: ca, hosts: HERE });
const good = issue("good", { by: ca, hosts: HERE });

const chained = (leaf: Issued, ...issuers: readonly Issued[]): Pair => ({
  key: leaf.key,
  cert: [leaf, ...issuers].map(({ cert }) => cert).join(""),
});

function echo(stream: ByteStream): void {
  stream.handle({ data: (bytes) => stream.write(bytes), closed() {} });
}

/** Whether the other end echoes a byte. */
function echoes(stream: ByteStream): Promise<boolean> {
  return new Promise((resolve) => {
    let isEchoed = false;
    const data = (): void => {
      isEchoed = true;
      stream.destroy();
    };
    stream.handle({ data, closed: () => resolve(isEchoed) });
    stream.write(Buffer.of(1));
  });
}

/**
 * Starts a member's TLS network with an echo listener. `files` overrides the default `cert`, `key` and `ca`, and may
 * add a `crl`.
 */
async function start(context: TestContext, side: "client" | "peer", files: Files = {}, ...flags: readonly string[]) {
  const folder = temporaryFolder(context);
  const write = (changed: Files): void => {
    for (const [name, content] of Object.entries(changed)) writeFileSync(join(folder, name), content);
  };
  write({ cert: own.cert, key: own.key, ca: ca.cert, ...files });
  const prefix = side === "peer" ? "--peer-" : "--";
  const parsed = parseConfig(
    [
      `--listen-${side}-urls=https://127.0.0.1:1`,
      "--advertise-client-urls=https://127.0.0.1:1",
      `${prefix}cert-file=${folder}/cert`,
      `${prefix}key-file=${folder}/key`,
      `${prefix}trusted-ca-file=${folder}/ca`,
      ...("crl" in files ? [`--${side}-crl-file=${folder}/crl`] : []),
      ...flags,
    ],
    {},
  );
  assert.ok(parsed.kind === "config", JSON.stringify(parsed));
  const log: string[] = [];
  const warn = (message: string, fields?: TraceFields): number => log.push(`${message} ${JSON.stringify(fields)}`);
  const network = networkOf(parsed.config[`${side}Tls`], { ...SILENT, warn });
  const listener = await network.listen({ ...ANY, secure: true }, echo);
  context.after(() => listener.close());
  const { address } = listener;
  return {
    address,
    write,
    remove: (name: string): void => rmSync(join(folder, name)),
    logged: (pattern: RegExp): number => log.filter((line) => pattern.test(line)).length,
    admits: ({ cert, key }: Pair) => echoes(tlsStreams({ cert, key, verifyServer: false }).connect(address)),
    async dials({ cert, key }: Pair): Promise<boolean> {
      const other = await tlsStreams({ cert, key }).listen(ANY, echo);
      return echoes(network.connect({ ...other.address, secure: true })).finally(() => other.close());
    },
  };
}

/**
 * Connects with a key pair, offering `session` for resumption. Resolves to whether it was served, and the new session.
 */
function resume(address: StreamAddress, { cert, key }: Pair, maxVersion: tls.SecureVersion, session?: Buffer) {
  return new Promise<{ isServed: boolean; session: Buffer | undefined }>((resolve) => {
    const result = { isServed: false, session };
    const socket = tls.connect({ ...address, cert, key, maxVersion, session, rejectUnauthorized: false });
    socket.on("session", (next) => Object.assign(result, { session: next }));
    socket.on("data", () => {
      result.isServed = true;
      socket.end();
    });
    socket.on("error", () => {}).on("close", () => resolve(result));
    socket.write("x");
  });
}

const BAD_BUNDLES = [
  "",
  "\n# to be filled in\n",
  own.key,
  writePem("CERTIFICATE", Buffer.from("garbage")),
  ca.cert + sibling.cert.slice(0, 200),
  ca.cert + writePem("CERTIFICATE", sibling.der.subarray(0, 100)),
];

test("a CA bundle without a certificate, or with a damaged one, is refused at the start and by clients", async (context) => {
  for (const bundle of BAD_BUNDLES) {
    for (const side of ["client", "peer"] as const)
      await assert.rejects(start(context, side, { ca: bundle }), { name: "EnvironmentError", message: /\/ca: / });
    assert.throws(() => tlsStreams({ ca: bundle }), /CA bundle|truncated/);
  }
});

test("a CA bundle that becomes unusable leaves the previous one in force; a valid one replaces it", async (context) => {
  const member = await start(context, "peer");
  for (const bundle of BAD_BUNDLES) {
    member.write({ ca: bundle });
    assert.deepEqual([await member.admits(good), await member.dials(good)], [true, true]);
  }
  member.write({ ca: `\ufeff# comment\r\n${sibling.cert.replaceAll("\n", "\r\n")}${own.key}`, key: "" });
  assert.equal(await member.admits(good), false, "although the key pair fails to reload");
  assert.equal(await member.admits(issue("other", { by: sibling })), true);
  assert.equal(member.logged(/keeping the previous ones.*\/key: /), 1);
});

test("an intermediate CA alone is trusted, but neither its siblings nor its root's other children", async (context) => {
  const member = await start(context, "peer");
  const below = issue("below", { by: ca, isCa: true });
  const impostor = issue("issuing", { by: root, keyId: ca.keyId, isCa: true });
  const leaf = (by: Issued): Issued => issue("leaf", { by, hosts: HERE });
  const cases: readonly (readonly [string, Pair, boolean])[] = [
    ["its leaf", good, true],
    ["its leaf with the whole chain", chained(good, ca, root), true],
    ["a leaf of a CA below it", chained(leaf(below), below), true],
    ["a sibling's leaf", chained(leaf(sibling), sibling, root), false],
    ["a sibling's leaf that also presents it", chained(leaf(sibling), sibling, ca, root), false],
    ["the root's leaf", chained(leaf(root), root), false],
    ["a leaf of a sibling with the same name", chained(leaf(impostor), impostor, root), false],
    ["a leaf's leaf", chained(leaf(good), good), false],
  ];
  for (const [name, pair, expected] of cases)
    assert.deepEqual([await member.admits(pair), await member.dials(pair)], [expected, expected], name);
  const expired = issue("expired", { by: root, isCa: true, expiresMs: Date.now() - 60_000 });
  member.write({ ca: expired.cert + sibling.cert });
  assert.equal(await member.admits(leaf(sibling)), true, "also after a reload");
  assert.deepEqual([await member.admits(leaf(expired)), await member.dials(leaf(expired))], [false, false]);
});

test("a revocation takes effect whatever other file is broken, in DER and in PEM, in both directions", async (context) => {
  const member = await start(context, "peer", { crl: revocationList(ca) });
  const breakages = [() => member.write({ key: good.key }), () => member.remove("cert"), () => member.remove("ca")];
  for (const [index, breakFile] of breakages.entries()) {
    // The third certificate's serial number starts with 0xff, which is negative in DER.
    const victim = issue("victim", { by: ca, hosts: HERE, serial: Buffer.of([0x7f, 0x02, 0xff][index] ?? 0, 0x35) });
    assert.equal(await member.admits(victim), true);
    breakFile();
    const list = revocationList(ca, victim);
    member.write({ crl: index === 0 ? list : writePem("X509 CRL", revocationList(root)) + writePem("X509 CRL", list) });
    assert.deepEqual([await member.admits(victim), await member.dials(victim)], [false, false]);
    assert.equal(await member.admits(good), true);
  }
});

test("an unreadable CRL rejects every certificate until it is replaced", async (context) => {
  const list = revocationList(ca, own);
  await assert.rejects(start(context, "client", { crl: "" }), /crl: not a certificate revocation list/);
  const member = await start(context, "client", { crl: list });
  for (const crl of ["", "garbage", list.subarray(0, -1), ca.der, writePem("X509 CRL", list).slice(0, -30), null]) {
    if (crl === null) member.remove("crl");
    else member.write({ crl });
    assert.deepEqual([await member.admits(good), await member.admits(good)], [false, false]);
    member.write({ crl: list });
    assert.equal(await member.admits(good), true);
  }
  assert.equal(member.logged(/revocation list cannot be used/), 6, "one line for each breakage");
});

test("a decoy certificate with the name of a revoked intermediate CA does not hide the revocation", async (context) => {
  const member = await start(context, "peer", { ca: root.cert, crl: revocationList(root) });
  const leaf = issue("leaf", { by: sibling, hosts: HERE });
  assert.equal(await member.admits(chained(leaf, root, sibling)), true, "in any order");
  member.write({ crl: revocationList(root, sibling) });
  // An expired certificate with the revoked CA's name. OpenSSL skips it and verifies the real chain.
  const decoy = issue("sibling", { keyId: sibling.keyId, expiresMs: Date.now() - 60_000 });
  for (const pair of [chained(leaf, sibling), chained(leaf, decoy, sibling)])
    assert.deepEqual([await member.admits(pair), await member.dials(pair)], [false, false]);
  assert.notEqual(member.logged(/rejected connection.*was revoked/), 0);
});

test("a revoked CA of the bundle rejects the certificates below it, although they do not present it", async (context) => {
  const below = issue("below", { by: sibling, isCa: true });
  const leaf = issue("leaf", { by: below, hosts: HERE });
  const member = await start(context, "peer", { ca: root.cert + sibling.cert + below.cert, crl: revocationList(root) });
  assert.deepEqual([await member.admits(leaf), await member.dials(leaf)], [true, true]);
  for (const revoked of [below, sibling]) {
    member.write({ crl: revocationList(root, revoked) });
    assert.deepEqual([await member.admits(leaf), await member.dials(leaf)], [false, false]);
  }
});

test("session resumption does not admit a certificate that has since expired or been revoked", async (context) => {
  const member = await start(context, "client", { crl: revocationList(ca) });
  const unchanged = await start(context, "client");
  for (const version of ["TLSv1.2", "TLSv1.3"] as const) {
    const victim = issue("victim", { by: ca });
    const first = await resume(member.address, victim, version);
    member.write({ crl: revocationList(ca, victim) });
    const second = await resume(member.address, victim, version, first.session);
    assert.deepEqual([first.isServed, second.isServed], [true, false], version);
    // Offer an expired certificate instead of waiting for an expiry: a resumed session would ignore it.
    const expired = issue("victim", { by: ca, expiresMs: Date.now() - 60_000 });
    const valid = await resume(unchanged.address, victim, version);
    const late = await resume(unchanged.address, expired, version, valid.session);
    assert.deepEqual([valid.isServed, late.isServed], [true, false], version);
  }
});

test("an allowed hostname matches no common name and no partial wildcard", async (context) => {
  const cases: readonly (readonly [string, readonly string[], boolean])[] = [
    ["x", ["node1.example.test"], true],
    ["x", ["*.example.test"], true],
    ["node1.example.test", [], false],
    ["node1.example.test", HERE, false],
    ["x", ["node*.example.test"], false],
  ];
  for (const side of ["client", "peer"] as const) {
    const member = await start(context, side, {}, `--${side}-cert-allowed-hostname=other.test,node1.example.test`);
    for (const [name, hosts, expected] of cases) {
      const pair = issue(name, { by: ca, hosts: side === "peer" && hosts.length > 0 ? [...hosts, ...HERE] : hosts });
      assert.equal(await member.admits(pair), expected, `${side} ${name} ${hosts}`);
      if (side === "peer") assert.equal(await member.dials(pair), expected, `dialling ${name} ${hosts}`);
    }
  }
});

test("an allowed common name is also required of a dialled peer, which is sent nothing", async (context) => {
  const member = await start(context, "peer", {}, "--peer-cert-allowed-cn=good");
  assert.deepEqual([await member.admits(good), await member.dials(good)], [true, true]);
  assert.deepEqual([await member.admits(own), await member.dials(own)], [false, false]);
  assert.equal(member.logged(/rejected the certificate of a dialled peer.*CN=member/), 1);
  assert.equal(
    await member.dials(issue("good", { by: ca, hosts: ["127.0.0.2"] })),
    false,
    "its address is still verified",
  );
});

test("a peer whose certificate names another address is rejected, unless the check is skipped", async (context) => {
  const elsewhere = issue("elsewhere", { by: ca, hosts: ["127.0.0.2"] });
  const strict = await start(context, "peer");
  assert.deepEqual([await strict.admits(good), await strict.admits(elsewhere)], [true, false]);
  assert.equal(
    strict.logged(/rejected connection on peer endpoint.*does not match any of the certificate's IP addresses/),
    1,
  );
  for (const flag of ["--peer-skip-client-san-verification", "--experimental-peer-skip-client-san-verification"])
    assert.equal(await (await start(context, "peer", {}, flag)).admits(elsewhere), true, flag);
  assert.equal(await (await start(context, "client")).admits(elsewhere), true);
});

test("1,050 idle connections do not lock out a client, and their eviction is logged", async (context) => {
  const member = await start(context, "client");
  const silent: net.Socket[] = [];
  context.after(() => {
    for (const socket of silent) socket.destroy();
  });
  while (silent.length < 1_050) {
    const socket = net.connect(member.address.port, member.address.host).on("error", () => {});
    silent.push(socket);
    await once(socket, "connect");
  }
  assert.equal(await member.admits(good), true);
  assert.equal(member.logged(/too many pending TLS handshakes on client endpoint.*"limit":1000/), 1);
  await eventually(
    () => silent.slice(0, 51).every(({ destroyed }) => destroyed),
    () => "the oldest are closed",
  );
});

test("one host's flood of handshakes evicts only its own", () => {
  const pending = new PendingHandshakes<string>(3);
  const add = (host: string, port: number): string | null => pending.add(host, String(port), `${host}:${port}`);
  assert.deepEqual([add("slow", 1), add("flood", 1), add("flood", 2)], [null, null, null]);
  assert.deepEqual([add("flood", 3), add("flood", 4), add("new", 1)], ["flood:1", "flood:2", "flood:3"]);
  pending.delete("slow", "1");
  pending.delete("slow", "1");
  assert.deepEqual([add("flood", 5), add("flood", 6)], [null, "flood:4"]);
});

test("a verified certificate without a common name is distinguished from no certificate", async (context) => {
  const names: (string | undefined)[] = [];
  for (const requireClientCert of [true, false]) {
    const listener = await tlsStreams({ cert: own.cert, key: own.key, ca: ca.cert, requireClientCert }).listen(
      ANY,
      (stream) => {
        names.push(stream.commonName);
        echo(stream);
      },
    );
    context.after(() => listener.close());
    const { cert, key } = issue("", { by: ca });
    assert.ok(await echoes(tlsStreams({ cert, key, verifyServer: false }).connect(listener.address)));
  }
  assert.deepEqual(names, ["", undefined]);
});
