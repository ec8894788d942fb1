/** etcd's configuration file, as its documentation has it and as people write it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Config, parseConfig } from "../../src/etcd/config/config.ts";
import { parseConfigFile } from "../../src/etcd/config/file.ts";

function read(text: string): { readonly config: Config; readonly warnings: readonly string[] } {
  const result = parseConfigFile(text, "etcd.yaml");
  assert.ok(result.kind === "config", result.kind === "error" ? result.message : result.kind);
  return result;
}

function refusal(text: string): string {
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

test("every flag has its name there; durations are Go's numbers of nanoseconds, or words", () => {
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

test("JSON will do, and nothing at all is etcd's default member", () => {
  assert.equal(read('{"name": "a", "max-learners": 2}').config.learnersMax, 2);
  assert.equal(read("").config.name, "default");
  assert.equal(read("\ufeffname: a\r\n").config.name, "a");
  assert.equal(read("listen-client-urls: http://127.0.0.1:1").config.listenClientUrls[0]?.port, 1);
});

test("what has no effect is said, and what would guard the store is refused, under headings too", () => {
  assert.deepEqual(read("enable-pprof: true\nnmae: a").warnings, [
    '"nmae" in the configuration file is no flag of etcd\'s and has no effect',
    "--enable-pprof has no effect: Node's --cpu-prof and --inspect show where time goes",
  ]);
  assert.match(refusal("peer-transport-security:\n  auto-tls: true"), /^etcd.yaml: --peer-auto-tls asks for TLS/);
  assert.match(refusal("client-transport-security:\n  alowed-cn: [x]"), /"alowed-cn" is none of cert-file,/);
  assert.match(
    refusal("discovery-config:\n  client: { nonsense: x }"),
    /"client.nonsense" is none of token, client.end/,
  );
});

test("what is no such file is told in a line", () => {
  assert.match(refusal("name: a\nname: b"), /^etcd.yaml: Map keys must be unique at line 2, column 1$/);
  assert.match(refusal("name: [a"), /^etcd.yaml: .* at line 1/);
  assert.equal(read("constructor: a").warnings.length, 1);
  assert.match(refusal("- name"), /flags and their values are expected/);
  assert.match(refusal("election-timeout: soon"), /^etcd.yaml: --election-timeout: "soon" is not a whole number/);
});

test("a file stands for all flags and the environment", () => {
  const found = parseConfig(["--config-file=f", "--name=a", "--cert-file=x"], { ETCD_NAME: "b", ETCD_NONSENSE: "c" });
  assert.deepEqual(found, { kind: "file", path: "f", others: ["--name", "--cert-file", "ETCD_NAME"] });
  assert.deepEqual(parseConfig([], { ETCD_CONFIG_FILE: "g" }), { kind: "file", path: "g", others: [] });
  assert.equal(parseConfig([], { ETCD_CONFIG_FILE: "" }).kind, "config");
});
