/** Tests the configuration file, both as etcd documents it and as users write it in practice. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Config, parseConfig } from "../../../src/etcd/config/config.ts";
import { parseConfigFile } from "../../../src/etcd/config/file.ts";

function read(text: string): { readonly config: Config; readonly warnings: readonly string[] } {
  const result = parseConfigFile(text, "etcd.yaml");
  assert.ok(result.kind === "config", result.kind === "error" ? result.message : result.kind);
  return result;
}

function errorOf(text: string): string {
  const result = parseConfigFile(text, "etcd.yaml");
  assert.ok(result.kind === "error");
  assert.ok(!result.message.includes("\n"), "one line");
  return result.message;
}

const WHOLE = `
# A member of a cluster of one.
name: 'n1'
data-dir: /var/lib/etcd
wal-dir:
snapshot-count: 5000
quota-backend-bytes: 8589934592
listen-peer-urls: http://127.0.0.1:12380
listen-client-urls: http://127.0.0.1:12379, http://127.0.0.1:12378
initial-advertise-peer-urls: http://127.0.0.1:12380
advertise-client-urls: http://127.0.0.1:12379
discovery:
discovery-fallback: 'proxy'
initial-cluster: n1=http://127.0.0.1:12380
initial-cluster-state: 'new'
strict-reconfig-check: false
watch-progress-notify-interval: 5000000000
backend-batch-interval: 50ms
auto-compaction-mode: periodic
auto-compaction-retention: 1
proxy: 'off'
client-transport-security:
  cert-file:
  client-cert-auth: false
peer-transport-security: {}
cipher-suites: []
logger: zap
log-outputs: [stderr, /tmp/log]
force-new-cluster: false
`;

test("keys are flag names, and durations are nanoseconds or Go duration strings", () => {
  const { config, warnings } = read(WHOLE);
  assert.deepEqual(warnings, []);
  assert.deepEqual([config.name, config.dataDir, config.snapshotCount], ["n1", "/var/lib/etcd", 5000]);
  assert.equal(config.quotaBytes, 8_589_934_592);
  assert.deepEqual(
    config.listenClientUrls.map(({ port }) => port),
    [12379, 12378],
  );
  assert.equal(config.strictReconfigCheck, false);
  assert.deepEqual([config.watchProgressMs, config.backendCommitMs], [5000, 50]);
  assert.deepEqual(config.retention, { kind: "time", ms: 3_600_000 });
  assert.deepEqual(config.logOutputs, ["stderr", "/tmp/log"]);
});

test("JSON is accepted, and an empty file gives etcd's defaults", () => {
  assert.equal(read('{"name": "a", "max-learners": 2}').config.learnersMax, 2);
  assert.equal(read("").config.name, "default");
  assert.equal(read("\ufeffname: a\r\n").config.name, "a");
  assert.equal(read("listen-client-urls: http://127.0.0.1:1").config.listenClientUrls[0]?.port, 1);
});

test("ignored keys cause warnings and ineffective security keys cause errors, also in sections", () => {
  assert.deepEqual(read("debug: true\nnmae: a").warnings, [
    '"nmae" in the configuration file is not an etcd flag; ignoring it',
    "--debug has no effect: use --log-level=debug",
  ]);
  assert.match(
    errorOf("peer-transport-security:\n  auto-tls: true"),
    /^etcd.yaml: --peer-auto-tls requires an https:\/\/ URL/,
  );
  assert.match(errorOf("client-transport-security:\n  alowed-cn: [x]"), /"alowed-cn" must be one of cert-file,/);
  assert.match(
    errorOf("discovery-config:\n  client: { secure: { server-name: x } }"),
    /"client.secure.server-name" must be one of/,
  );
});

test("an invalid file gets a one-line error", () => {
  assert.match(errorOf("name: [a"), /^etcd.yaml: .* at line 1/);
  assert.equal(read("constructor: a").warnings.length, 1);
  assert.match(errorOf("- name"), /expected a map of flags and values/);
  assert.match(errorOf("election-timeout: soon"), /^etcd.yaml: --election-timeout: "soon" must be an integer/);
});

const PEERS = `listen-peer-urls: https://127.0.0.1:1
peer-transport-security:
  cert-file: c
  key-file: k
`;
const TRUSTING = `${PEERS}  trusted-ca-file: ca\n`;

test("security keys that Go etcd ignores are warnings if they are redundant, and errors otherwise", () => {
  for (const line of ["peer-client-cert-auth: true", "ca-file: ca", "peer-cert-file: c", "unknown: false"]) {
    const { config, warnings } = read(`${TRUSTING}  ${line}`);
    assert.deepEqual([config.peerTls?.requireClientCert, warnings.length], [true, 1], line);
  }
  assert.equal(read(`${PEERS}  peer-client-cert-auth: no`).config.peerTls?.requireClientCert, false);
  assert.equal(read("socket-options: { linger: 1 }\nclient-transport-security: { ca-file: }").warnings.length, 1);
  const refused: readonly (readonly [string, RegExp])[] = [
    [`${PEERS}  peer-client-cert-auth: yes`, /has no effect in etcd: use "client-cert-auth"/],
    [`${PEERS}  ca-file: ca`, /use "trusted-ca-file"/],
    [`${TRUSTING}  crl-file: list`, /"crl-file" must be one of/],
    [`${TRUSTING}  client-cert-auth: true\n  client-cert-auth: false`, /--peer-client-cert-auth is set twice/],
    [`${TRUSTING}peer-trusted-ca-file: other`, /--peer-trusted-ca-file is set twice/],
    [`${PEERS}---\npeer-transport-security: { trusted-ca-file: ca }`, /in a second YAML document/],
  ];
  for (const [text, pattern] of refused) assert.match(errorOf(text), pattern);
  assert.equal(read(`${PEERS}Peer-Transport-Security: { Trusted-CA-File: ca }`).config.peerTls?.caFile, "ca");
});

test("YAML is read as Go etcd reads it", () => {
  const { config } = read(`
base: &base { name: merged, election-timeout: 2000 }
<<: *base
name: no
force-new-cluster: No
strict-reconfig-check: off
enable-grpc-gateway: y
max-txn-ops: 5
max-txn-ops: 1_000
quota-backend-bytes: 8.589934592e+09
max-request-bytes: 9223372036854775807
snapshot-count: 0
max-concurrent-streams: 0
grpc-keepalive-min-time: -1
log-level: WARN
experimental-watch-progress-notify-interval: 5000000000
watch-progress-notify-interval: 5000000000
experimental-initial-corrupt-check: true
feature-gates: InitialCorruptCheck=true
---
max-txn-ops: 7
`);
  assert.deepEqual([config.name, config.electionMs, config.txnOperationsMax], ["no", 2000, 1000]);
  assert.deepEqual([config.forceNewCluster, config.strictReconfigCheck, config.hasGateway], [false, false, true]);
  assert.deepEqual([config.quotaBytes, config.requestMaxBytes], [2 ** 33, Number.MAX_SAFE_INTEGER]);
  assert.deepEqual([config.snapshotCount, config.streamsMax, config.minPingIntervalMs], [10_000, 2 ** 32 - 1, null]);
  assert.deepEqual([config.logLevel, config.watchProgressMs, config.corruption.atStart], ["warn", 5000, true]);
  const suites = "cipher-suites: [TLS_RSA_WITH_3DES_EDE_CBC_SHA, TLS_RSA_WITH_AES_128_GCM_SHA256]";
  assert.deepEqual(read(PEERS + suites).config.peerTls?.ciphers, ["AES128-GCM-SHA256"]);
});

test("an invalid value that Go etcd tolerates causes a warning and keeps the default", () => {
  const lines = ["max-txn-ops: 0", "backend-batch-limit: -1", "metrics: none", "v: 2"];
  for (const line of [...lines, "auto-compaction-mode: revision\nauto-compaction-retention: 1h"]) {
    const { config, warnings } = read(line);
    assert.deepEqual(config, read("").config, line);
    assert.match(warnings.join("\n"), /^[^\n]* is not a valid value; using the default$/);
  }
  assert.match(errorOf("force-new-cluster: maybe"), /must be true or false/);
  const rotation = `enable-log-rotation: true\nlog-outputs: [f]\nlog-rotation-config-json: '{"MaxSize":1,"filename":"x"}'`;
  const { logLevel, logRotation } = read(`${rotation}\nlog-level: warning`).config;
  assert.deepEqual([logLevel, logRotation?.maxBytes], ["warn", 1024 ** 2]);
});

test("discovery's TLS settings and user are read, and any TLS setting makes a bare endpoint https", () => {
  const of = (client: string): unknown => {
    const { discovery } = read(`discovery-config: { token: t, client: { endpoints: ["a:1"], ${client} } }`).config;
    return discovery?.kind === "etcd" && [discovery.scheme, discovery.user?.password];
  };
  assert.deepEqual(of("dial-timeout: 5, auth: { username: 'u:p:q' }, secure: { insecure-transport: true }"), [
    "http",
    "p:q",
  ]);
  for (const secure of ["cacert: ca", "cert: c, key: k", "insecure-transport: false", "insecure-skip-tls-verify: true"])
    assert.deepEqual(of(`secure: { ${secure} }`), ["https", undefined], secure);
});

test("a file replaces all flags and the environment", () => {
  const found = parseConfig(["--config-file=f", "--name=a", "--cert-file=x"], { ETCD_NAME: "b", ETCD_NONSENSE: "c" });
  assert.deepEqual(found, { kind: "file", path: "f", others: ["--name", "--cert-file", "ETCD_NAME"] });
  assert.deepEqual(parseConfig([], { ETCD_CONFIG_FILE: "g" }), { kind: "file", path: "g", others: [] });
  assert.equal(parseConfig([], { ETCD_CONFIG_FILE: "" }).kind, "config");
});
