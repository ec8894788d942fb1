/** Tests the parsing of etcd-ts's flags and environment variables. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { checkInitialCluster } from "../../../src/etcd/config/cluster.ts";
import { type Config, parseConfig } from "../../../src/etcd/config/config.ts";
import { addressesOf } from "../../../src/etcd/config/dialling.ts";

function config(argv: readonly string[], env: Record<string, string> = {}): Config {
  const result = parseConfig(argv, env);
  assert.ok(result.kind === "config", JSON.stringify(result));
  return result.config;
}

function errorOf(argv: readonly string[], env: Record<string, string> = {}): string {
  const result = parseConfig(argv, env);
  assert.ok(result.kind === "error", `${argv.join(" ")} was accepted`);
  return result.message;
}

test("without flags the configuration is etcd's default", () => {
  const defaults = config([]);
  assert.equal(defaults.name, "default");
  assert.equal(defaults.dataDir, "default.etcd");
  assert.deepEqual(
    defaults.listenClientUrls.map((url) => [url.host, url.port]),
    [["localhost", 2379]],
  );
  assert.deepEqual([...defaults.initialCluster.keys()], ["default"]);
  assert.equal(defaults.initialCluster.get("default")?.[0]?.text, "http://localhost:2380");
  assert.equal(defaults.initialClusterToken, "etcd-cluster");
  assert.deepEqual([defaults.heartbeatMs, defaults.electionMs], [100, 1000]);
  assert.equal(defaults.quotaBytes, 2 * 1024 ** 3);
  assert.equal(defaults.requestMaxBytes, 1572864);
});

test("the client rate limit is off by default, and its burst defaults to its rate", () => {
  const of = (...argv: string[]): unknown => config(argv).clientRateLimit;
  assert.deepEqual([of(), of("--client-rate-limit=0")], [null, null]);
  assert.deepEqual(of("--client-rate-limit=5"), { perSecond: 5, burst: 5 });
  assert.deepEqual(of("--client-rate-limit=5", "--client-rate-limit-burst=2"), { perSecond: 5, burst: 2 });
  assert.equal(errorOf(["--client-rate-limit-burst=2"]), "--client-rate-limit-burst requires --client-rate-limit");
  assert.equal(errorOf(["--client-rate-limit=-1"]), '--client-rate-limit: "-1" must not be negative');
  assert.equal(errorOf(["--client-rate-limit=0.5"]), '--client-rate-limit: "0.5" must be an integer');
});

test("an empty data directory is the default one, as in etcd", () => {
  for (const argv of [[], ["--data-dir="], ["--data-dir", ""]])
    assert.equal(config([...argv, "--name=a", "--initial-cluster=a=http://localhost:2380"]).dataDir, "a.etcd");
  assert.equal(config(["--data-dir=", "--data-dir=x"]).dataDir, "x");
  assert.equal(config([], { ETCD_DATA_DIR: "" }).dataDir, "default.etcd");
});

test("the watch progress interval is a Go duration, under the flag's old or new name", () => {
  const of = (...argv: string[]): number => config(argv).watchProgressMs;
  assert.equal(of(), 600_000);
  assert.equal(of("--watch-progress-notify-interval=1h2m3.5s"), 3_723_500);
  assert.equal(of("--experimental-watch-progress-notify-interval", "250ms"), 250);
  assert.equal(of("--watch-progress-notify-interval=0"), 600_000, "as in etcd");
  assert.equal(of("--watch-progress-notify-interval=5000us"), 100, "as in etcd");
  for (const wrong of ["5", "-1s", "1s!", "s", ""])
    assert.match(errorOf([`--watch-progress-notify-interval=${wrong}`]), /is not a duration/);
  const both = ["--watch-progress-notify-interval=1s", "--experimental-watch-progress-notify-interval=1s"];
  assert.match(errorOf(both), /remove one/);
});

test("flags are read as Go reads them", () => {
  for (const argv of [["-name", "a"], ["--name", "a"], ["-name=a"], ["--name=a"], ["--name=b", "--name=a"]])
    assert.equal(config(argv).name, "a");
});

test("environment variables set flags, and setting both is an error", () => {
  assert.equal(config([], { ETCD_NAME: "env", ETCD_ELECTION_TIMEOUT: "900" }).electionMs, 900);
  assert.equal(config(["--name=a"], { ETCD_NAME: "" }).name, "a");
  assert.match(errorOf(["--name=a"], { ETCD_NAME: "b" }), /both ETCD_NAME and --name are set/);
  const result = parseConfig([], { ETCD_NONSENSE: "1", PATH: "/bin" });
  assert.ok(result.kind === "config");
  assert.deepEqual(result.warnings, ["unrecognized environment variable ETCD_NONSENSE"]);
});

const THREE = "--initial-cluster=a=http://127.0.0.1:1,b=http://127.0.0.1:2,c=http://[::1]:3,c=http://h.example:4";
const OWN = ["--name=a", "--initial-advertise-peer-urls=http://127.0.0.1:1", THREE];

test("--initial-cluster lists the initial members, some with several URLs", () => {
  const { initialCluster } = config(OWN);
  assert.deepEqual([...initialCluster.keys()], ["a", "b", "c"]);
  assert.deepEqual(
    initialCluster.get("c")?.map((url) => [url.text, url.host, url.port]),
    [
      ["http://[::1]:3", "::1", 3],
      ["http://h.example:4", "h.example", 4],
    ],
  );
});

test("dial overrides may be given as repeated flags or as a list", () => {
  const overrides = config([
    ...OWN,
    "--peer-dial-override=b=http://127.0.0.1:12",
    "--peer-dial-override=c=http://127.0.0.1:13",
  ]);
  const listed = config([...OWN, "--peer-dial-override", "b=http://127.0.0.1:12,c=http://127.0.0.1:13"]);
  assert.deepEqual(overrides.peerDialOverrides, listed.peerDialOverrides);
  assert.equal(overrides.peerDialOverrides.get("c")?.port, 13);
});

test("a dial override matches by name, peer URL or id, and otherwise the peer URLs are dialled", () => {
  const url = (port: number): string => `http://127.0.0.1:${port}`;
  const [later, known] = [0x8e9e05c52164694dn as MemberId, 0x1n as MemberId];
  const given = config([...OWN, `--peer-dial-override=b=${url(11)},${url(7)}=${url(12)},8e9e05c52164694d=${url(13)}`]);
  const dialled = (id: MemberId, ...urls: string[]): readonly number[] =>
    addressesOf(given, id, urls).map(({ port }) => port);
  const [b] = given.initialCluster.get("b") ?? [];
  assert.deepEqual(dialled(known, b?.text ?? ""), [11]);
  assert.deepEqual(dialled(known, url(7)), [12]);
  assert.deepEqual(dialled(later, url(8)), [13]);
  assert.deepEqual(dialled(known, url(8), url(9)), [8, 9]);
  assert.deepEqual(dialled(known, "https://127.0.0.1:8", "ftp://x:1"), [8], "unsupported URLs are skipped");
});

test("boolean flags need no value, and accept Go's spellings", () => {
  assert.equal(config([]).strictReconfigCheck, true);
  assert.equal(config(["--strict-reconfig-check=f", "--name=default"]).strictReconfigCheck, false);
  assert.equal(config(["--strict-reconfig-check", "--max-learners=2"]).learnersMax, 2);
  assert.match(errorOf(["--strict-reconfig-check=maybe"]), /must be true or false/);
});

test("an invalid flag gets a one-line error with its name and the fix", () => {
  const refused: readonly (readonly [readonly string[], RegExp])[] = [
    [["--nmae=a"], /unknown flag --nmae: did you mean --name\?/],
    [["--nonsense", "--version"], /unknown flag --nonsense: --help lists the flags/],
    // The message must not suggest the flag that skips this check.
    [["--peer-enforce-client-san-verification"], /unknown flag --peer-enforce-.*: --help lists the flags/],
    [["serve"], /unexpected argument "serve"/],
    [["--name"], /--name needs a value/],
    [["--name=a,b"], /--name/],
    [["--listen-peer-urls=http://example.com:1"], /must name an IP address or localhost/],
    [["--listen-peer-urls=127.0.0.1:1"], /not of the form http:\/\/HOST:PORT/],
    [["--listen-peer-urls=http://127.0.0.1:1/x"], /not of the form/],
    [["--listen-peer-urls=http://127.0.0.1:65536"], /invalid port/],
    [["--listen-peer-urls=ftp://127.0.0.1:1"], /has the scheme ftp: use http, https, unix or unixs/],
    [["--listen-client-urls=http://127.0.0.1:1"], /--advertise-client-urls is required/],
    [["--initial-cluster-state=old"], /must be one of new, existing/],
    [["--heartbeat-interval=1e2"], /must be an integer/],
    [["--heartbeat-interval=0"], /must be positive/],
    [["--election-timeout=400"], /at least 5 times/],
    [["--election-timeout=50001"], /at most 50000/],
    [["--log-level=loud"], /must be one of debug/],
    [[...OWN, "--peer-dial-override=d=http://127.0.0.1:1"], /has no member d/],
    [[...OWN, "--peer-dial-override=b=http://127.0.0.1:1,b=http://127.0.0.1:2"], /more than one URL/],
  ];
  for (const [argv, pattern] of refused) {
    const message = errorOf(argv);
    assert.match(message, pattern);
    assert.ok(!message.includes("\n"), "one line");
  }
});

test("an initial cluster that does not fit this member is parsed, and refused by the check of a first start", () => {
  const refused: readonly (readonly [string, RegExp])[] = [
    ["b=http://127.0.0.1:1", /no entry for --name a/],
    ["a=http://127.0.0.1:2", /--initial-cluster lacks a=http:\/\/127.0.0.1:1/],
    ["a=http://127.0.0.1:1,a=http://127.0.0.1:9", /advertise-peer-urls lacks http:\/\/127.0.0.1:9/],
    ["a=http://127.0.0.1:1,b=http://127.0.0.1:1", /share the URL/],
    ["http://127.0.0.1:1", /not of the form NAME=/],
  ];
  checkInitialCluster(config(OWN));
  for (const [cluster, message] of refused) {
    const parsed = config([...OWN, `--initial-cluster=${cluster}`]);
    assert.throws(() => checkInitialCluster(parsed), { name: "ConfigError", message });
  }
});

test("a negative quota disables the quota, and 0 selects etcd's default", () => {
  assert.equal(config(["--quota-backend-bytes=-1"]).quotaBytes, null);
  assert.equal(config(["--quota-backend-bytes", "4096"]).quotaBytes, 4096);
});

test("backend batch flags: 0 selects the default, as in etcd", () => {
  const limits = (argv: readonly string[]): readonly number[] => {
    const { backendCommitMs, backendOperationsMax } = config(argv);
    return [backendCommitMs, backendOperationsMax];
  };
  assert.deepEqual(limits([]), [100, 2500]);
  assert.deepEqual(limits(["--backend-batch-interval=0", "--backend-batch-limit=0"]), [100, 2500]);
  assert.deepEqual(limits(["--backend-batch-interval=1m500ms", "--backend-batch-limit=7"]), [60_500, 7]);
  assert.match(errorOf(["--backend-batch-interval=100"]), /is not a duration/);
  assert.match(errorOf(["--backend-batch-limit=-1"]), /must not be negative/);
});

test("a retention is a duration, or a number of hours or of revisions; without one the cluster compacts nothing", () => {
  const of = (retention: string, ...argv: string[]) =>
    config([`--auto-compaction-retention=${retention}`, ...argv]).retention;
  assert.equal(config([]).retention, null);
  for (const none of ["0", "", "0s"]) assert.equal(of(none), null);
  assert.deepEqual(of("10"), { kind: "time", ms: 36_000_000 });
  assert.deepEqual(of("10h", "--auto-compaction-mode=periodic"), { kind: "time", ms: 36_000_000 });
  assert.deepEqual(of("30m"), { kind: "time", ms: 1_800_000 });
  assert.deepEqual(of("1000", "--auto-compaction-mode=revision"), { kind: "revisions", count: 1000 });
  const environment = { ETCD_AUTO_COMPACTION_MODE: "revision", ETCD_AUTO_COMPACTION_RETENTION: "5" };
  assert.deepEqual(config([], environment).retention, { kind: "revisions", count: 5 });
  for (const wrong of ["-1h", "1d", "x", "99999999999999999"])
    assert.match(
      errorOf([`--auto-compaction-retention=${wrong}`]),
      /must be a duration such as 30m, or a number of hours/,
    );
  assert.match(errorOf(["--auto-compaction-retention=1h", "--auto-compaction-mode=revision"]), /number of revisions/);
  assert.match(errorOf(["--auto-compaction-mode=both"]), /must be one of periodic, revision/);
});

/** Returns the warnings for a valid configuration. */
function warningsOf(argv: readonly string[], env: Readonly<Record<string, string>> = {}): readonly string[] {
  const result = parseConfig(argv, env);
  assert.ok(result.kind === "config", result.kind === "error" ? result.message : result.kind);
  return result.warnings;
}

test("an ignored flag is accepted with a warning, unless its value is harmless", () => {
  assert.deepEqual(warningsOf(["--max-wals=5", "--pre-vote=0"], { ETCD_DEBUG: "true" }), [
    "--max-wals has no effect: files are deleted as soon as they are no longer needed",
    "--pre-vote has no effect: pre-vote is always enabled",
    "--debug has no effect: use --log-level=debug",
  ]);
  const harmless = ["--logger=zap", "--pre-vote", "--debug=f", "--log-format=json", "--feature-gates="];
  assert.deepEqual(warningsOf(harmless), []);
});

test("an unsupported security or membership flag is rejected unless it is off", () => {
  for (const flag of ["--discovery=x", "--proxy=on", "--feature-gates=AllAlpha=true"])
    assert.match(errorOf([flag]), /^--[^\n]*; remove the flag$/);
  assert.match(errorOf([], { ETCD_PROXY: "on" }), /^--proxy: /);
  for (const program of ["gateway", "grpc-proxy"])
    assert.match(errorOf([program, "start"]), new RegExp(`^the "${program}" subcommand is not supported[^\\n]*$`));
  const off = ["--client-cert-auth=false", "--cert-file=", "--wal-dir=", "--discovery-srv=", "--proxy=off"];
  assert.deepEqual(warningsOf([...off, "--force-new-cluster=F", "--feature-gates=AllAlpha=false"]), []);
});

test("an https URL enables TLS and requires its flags", () => {
  const secure = ["--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1"];
  const files = ["--cert-file=c", "--key-file=k"];
  assert.equal(config([]).clientTls, null);
  const plain = config([...secure, ...files]).clientTls;
  assert.deepEqual([plain?.requireClientCert, plain?.minVersion, plain?.ciphers], [false, "TLSv1.2", []]);
  // As in etcd, a CA bundle requires client certificates even without --client-cert-auth.
  assert.equal(config([...secure, ...files, "--trusted-ca-file=a"]).clientTls?.requireClientCert, true);
  const suites =
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,TLS_AES_128_GCM_SHA256";
  assert.deepEqual(config([...secure, ...files, `--cipher-suites=${suites}`]).clientTls?.ciphers, [
    "ECDHE-RSA-AES128-GCM-SHA256",
    "ECDHE-ECDSA-CHACHA20-POLY1305",
    "TLS_AES_128_GCM_SHA256",
  ]);
  assert.match(errorOf(secure), /"https:\/\/127.0.0.1:1" requires --cert-file and --key-file/);
  assert.match(errorOf([...secure, "--cert-file=c"]), /requires --cert-file and --key-file/);
  assert.match(
    errorOf([...secure, ...files, "--client-cert-auth"]),
    /--trusted-ca-file is required to verify certificates/,
  );
  assert.match(errorOf([...secure, ...files, "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"]), /above/);
  const made = config([...secure, "--auto-tls", "--data-dir=d", "--self-signed-cert-validity=3"]).clientTls;
  assert.deepEqual(made?.selfSigned, { hosts: ["127.0.0.1"], years: 3 });
  assert.deepEqual([made?.certFile, made?.keyFile], ["d/fixtures/client/cert.pem", "d/fixtures/client/key.pem"]);
  assert.equal(
    config([...secure, ...files, "--auto-tls"]).clientTls?.selfSigned,
    null,
    "explicit files override auto-TLS",
  );
  assert.match(errorOf([...secure, ...files, "--client-crl-file=x"]), /--trusted-ca-file is required/);
  for (const alone of [
    "--cert-file=c",
    "--trusted-ca-file=a",
    "--client-cert-auth",
    "--auto-tls",
    "--client-crl-file=c",
  ])
    assert.match(errorOf([alone]), /requires an https:\/\/ URL in --listen-client-urls/);
  for (const alone of ["--peer-cert-file=c", "--peer-cert-allowed-cn=c"])
    assert.match(errorOf([alone]), /requires an https:\/\/ URL in --listen-peer-urls/);
});

test("HTTP can have separate URLs, and be restricted to some origins and host names", () => {
  const own = config(["--listen-metrics-urls=http://0.0.0.0:2381", "--cors=http://a,http://b", "--host-whitelist=a"]);
  assert.equal(own.listenMetricsUrls[0]?.port, 2381);
  assert.deepEqual([...(own.httpOrigins ?? [])], ["http://a", "http://b"]);
  assert.deepEqual([...(own.httpHosts ?? [])], ["a"]);
  const { listenHttpUrls, listenMetricsUrls, httpOrigins, httpHosts } = config(["--cors=", "--host-whitelist=*"]);
  assert.deepEqual([listenHttpUrls, listenMetricsUrls, httpOrigins, httpHosts], [[], [], null, null]);
});

test("the flags of kubeadm and of etcd's container guide are accepted without warnings", () => {
  const pki = "/etc/kubernetes/pki/etcd";
  const kubeadm = `--advertise-client-urls=https://192.0.2.1:2379 --cert-file=${pki}/server.crt --client-cert-auth=true
    --data-dir=/var/lib/etcd --experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s
    --initial-advertise-peer-urls=https://192.0.2.1:2380 --initial-cluster=node=https://192.0.2.1:2380 --name=node
    --key-file=${pki}/server.key --listen-client-urls=https://127.0.0.1:2379,https://192.0.2.1:2379
    --listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://192.0.2.1:2380 --snapshot-count=10000
    --peer-cert-file=${pki}/peer.crt --peer-client-cert-auth=true --peer-key-file=${pki}/peer.key
    --peer-trusted-ca-file=${pki}/ca.crt --trusted-ca-file=${pki}/ca.crt`;
  const container = `--name s1 --data-dir /etcd-data --listen-client-urls http://0.0.0.0:2379
    --advertise-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380
    --initial-advertise-peer-urls http://0.0.0.0:2380 --initial-cluster s1=http://0.0.0.0:2380
    --initial-cluster-token tkn --initial-cluster-state new --log-level info --logger zap --log-outputs stderr`;
  for (const line of [kubeadm, container]) assert.deepEqual(warningsOf(line.split(/\s+/)), []);
});

test("feature gates match etcd's", () => {
  assert.deepEqual(warningsOf(["--feature-gates=LeaseCheckpoint=true, PriorityRequest=true"]), [
    "--feature-gates PriorityRequest has no effect: requests are not prioritized",
  ]);
  const { corruption } = config(["--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true"]);
  assert.deepEqual(corruption, { atStart: true, everyMs: null, afterCompactionsMs: 60_000 });
  const both = ["--feature-gates=InitialCorruptCheck=true", "--experimental-initial-corrupt-check"];
  assert.match(
    errorOf(both),
    /both --experimental-initial-corrupt-check and --feature-gates InitialCorruptCheck are set/,
  );
  assert.match(errorOf(["--feature-gates=Nonsense=true"]), /"Nonsense" must be one of AllAlpha/);
  assert.match(errorOf(["--feature-gates=LeaseCheckpoint"]), /not of the form LeaseCheckpoint=true/);
  assert.match(errorOf(["--feature-gates=LeaseCheckpoint=x"]), /must be true or false/);
});

test("log outputs are deduplicated, and default to stderr", () => {
  const of = (text: string): readonly string[] => config([`--log-outputs=${text}`]).logOutputs;
  assert.deepEqual(config([]).logOutputs, ["stderr"]);
  assert.deepEqual(of("default"), ["stderr"]);
  assert.deepEqual(of("stdout,/tmp/log, stdout"), ["stdout", "/tmp/log"]);
});

test("the startup defragmentation threshold is in megabytes, and off by default", () => {
  assert.equal(config([]).defragmentThresholdBytes, Number.POSITIVE_INFINITY);
  assert.equal(
    config(["--experimental-bootstrap-defrag-threshold-megabytes=2"]).defragmentThresholdBytes,
    2 * 1024 ** 2,
  );
  assert.match(errorOf(["--bootstrap-defrag-threshold-megabytes=-1"]), /must not be negative/);
});

test("--help and --version override all other flags", () => {
  assert.equal(parseConfig(["--nonsense", "--help"], {}).kind, "help");
  assert.equal(parseConfig(["-version"], {}).kind, "version");
});

test("log rotation is configured with etcd's JSON format", () => {
  const rotation = (json: string): unknown =>
    config(["--enable-log-rotation", "--log-outputs=stderr,x.log", `--log-rotation-config-json=${json}`]).logRotation;
  const usual = {
    maxBytes: 100 * 1024 ** 2,
    maxAgeMs: null,
    maxBackups: null,
    isLocalTime: false,
    isCompressed: false,
  };
  assert.equal(config(["--log-outputs=x.log"]).logRotation, null);
  assert.deepEqual(rotation("{}"), usual);
  const rules = { maxsize: 1, maxage: 2, maxbackups: 3, localtime: true, compress: true };
  assert.deepEqual(rotation(JSON.stringify(rules)), {
    maxBytes: 1024 ** 2,
    maxAgeMs: 2 * 86_400_000,
    maxBackups: 3,
    isLocalTime: true,
    isCompressed: true,
  });
  assert.match(errorOf(["--enable-log-rotation"]), /requires a file in --log-outputs/);
  const wrong = {
    "[": "not valid JSON",
    "1": "an object",
    '{"size":1}': '"size" must be one of',
    '{"maxsize":-1}': "a non-negative integer",
  };
  for (const [json, why] of Object.entries(wrong)) {
    const flags = ["--enable-log-rotation", "--log-outputs=x.log", `--log-rotation-config-json=${json}`];
    assert.match(errorOf(flags), new RegExp(why));
  }
});

test("listen URLs may be Unix sockets", () => {
  const [url] = config([
    "--listen-client-urls=unixs:///run/etcd.sock",
    "--cert-file=c",
    "--key-file=k",
    "--advertise-client-urls=unixs:///run/etcd.sock",
  ]).listenClientUrls;
  assert.deepEqual(url, {
    text: "unixs:///run/etcd.sock",
    host: "/run/etcd.sock",
    port: 0,
    path: "/run/etcd.sock",
    secure: true,
  });
});

test("the initial members come from exactly one source", () => {
  const found = ["--discovery-token=t", "--discovery-endpoints=http://a:1,http://b:1"];
  assert.equal(config([]).discovery, null);
  assert.deepEqual(config(["--discovery-srv=d", "--discovery-srv-name=n"]).discovery, {
    kind: "dns",
    domain: "d",
    suffix: "-n",
  });
  const { discovery } = config(found);
  assert.ok(discovery?.kind === "etcd");
  assert.deepEqual([discovery.token, discovery.endpoints], ["t", ["http://a:1", "http://b:1"]]);
  for (const two of [
    [...found, "--discovery-srv=d"],
    ["--discovery-srv=d", "--initial-cluster=default=http://localhost:2380"],
  ])
    assert.match(errorOf(two), /are mutually exclusive/);
  assert.match(errorOf(["--discovery-token=t"]), /must be set together/);
  assert.match(errorOf(["--discovery-srv-name=n"]), /requires --discovery-srv/);
});
