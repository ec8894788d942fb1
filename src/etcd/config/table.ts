/**
 * Every flag that etcd 3.4 to 3.7 has, and a few of our own: what it does here, why it does nothing, or why a server that is asked for it
 * does not start. A flag that guards the store, or says who belongs to the cluster, is never overlooked.
 */

export interface WorkingFlag {
  readonly kind: "works";
  readonly placeholder: string;
  readonly help: string;
  /** Without a value it is true; the word after it is not its value. */
  readonly isSwitch?: true;
}

/** Why it has no effect, or ends the start; not so with a value that asks for nothing. */
export interface OtherFlag {
  readonly kind: "idle" | "refused";
  readonly because: string;
  readonly harmless: readonly string[];
  readonly isSwitch?: true;
}

export type FlagRow = WorkingFlag | OtherFlag;

export const DEFAULTS = {
  peerUrls: "http://localhost:2380",
  clientUrls: "http://localhost:2379",
  snapshotCount: 10_000,
  catchUpEntries: 5_000,
  batchOperations: 2_500,
  requestBytes: 1_572_864,
  txnOperations: 128,
  txnReadBytes: 134_217_728,
  streams: 4_294_967_295,
} as const;
export const CONFIG_FILE_MAX_BYTES: number = 256 * 1024;
export const LOG_LEVELS = ["debug", "info", "warn", "error", "panic", "fatal"] as const;

type Values = readonly string[];
const works = (placeholder: string, help: string): WorkingFlag => ({ kind: "works", placeholder, help });
const idle = (because: string, ...harmless: Values): OtherFlag => ({ kind: "idle", because, harmless });
const refused = (because: string, ...harmless: Values): OtherFlag => ({ kind: "refused", because, harmless });
const switched = <Row extends FlagRow>(row: Row): Row => ({ ...row, isSwitch: true });
/** Switches that are off unless somebody turns them on. */
const idleIfOn = (because: string): OtherFlag => switched(idle(because, "false"));
const refusedIfOn = (because: string): OtherFlag => switched(refused(because, "false"));

const ANCIENT = idleIfOn("etcd overlooks it, too");
const CHECKPOINTS = switched(idle("what is left of long leases is always recorded", "true"));
const FILES = "files go when nothing needs them";
const NO_DISCOVERY = "discovery asks until it is answered";
const NO_PROXY = "etcd-ts is no proxy";
const NO_DIALLING = "etcd-ts does not dial itself";
const NO_TRACES = "etcd-ts sends no traces";
const NO_V2 = "etcd-ts has nothing of the v2 API";
const PEERS = "connections of members follow --heartbeat-interval and --election-timeout";
const PINGS = "the system finds out which connections are dead";
const REMOVAL = "what a compaction removes goes in small steps anyway";

export const TABLE: Readonly<Record<string, FlagRow>> = {
  // ------------------------------------------------------------------------------------------------------------ member
  name: works("NAME", "this member's name (default)"),
  "data-dir": works("DIR", "where its data lies (NAME.etcd)"),
  "wal-dir": works("DIR", "where its log lies instead (--data-dir)"),
  "listen-peer-urls": works("URL,...", `where it listens for members (${DEFAULTS.peerUrls})`),
  "listen-client-urls": works("URL,...", `where it listens for clients (${DEFAULTS.clientUrls})`),
  "listen-client-http-urls": works("URL,...", "where it listens for HTTP, and no more at --listen-client-urls (none)"),
  "listen-metrics-urls": works("URL,...", "where it listens for /metrics, /health, /livez and /readyz, too (none)"),
  "heartbeat-interval": works("MS", "between a leader's heartbeats (100)"),
  "election-timeout": works("MS", "without a leader before an election, at least 5 heartbeats (1000)"),
  "initial-election-tick-advance": switched(idle("who starts waits for its leader as ever", "true")),
  "pre-vote": switched(idle("every election begins with a pre-vote", "true")),
  "snapshot-count": works("N", `entries after which the log is cut (${DEFAULTS.snapshotCount})`),
  "snapshot-catchup-entries": works("N", `entries kept behind the cut (${DEFAULTS.catchUpEntries})`),
  "max-snapshots": idle(FILES),
  "max-wals": idle(FILES),
  "quota-backend-bytes": works("BYTES", "refuse writes above this size; 0: 2 GiB, negative: never (0)"),
  "backend-batch-interval": works("DURATION", "how long what was applied may wait for the store's file (100ms)"),
  "backend-batch-limit": works("N", `operations that wait for it at most (${DEFAULTS.batchOperations})`),
  "backend-bbolt-freelist-type": idle("the store is no bbolt file"),
  "max-request-bytes": works("BYTES", `largest request (${DEFAULTS.requestBytes})`),
  "max-txn-ops": works("N", `operations in a transaction (${DEFAULTS.txnOperations})`),
  "max-txn-read-bytes": works("BYTES", `what one transaction may read; not in etcd (${DEFAULTS.txnReadBytes})`),
  "max-concurrent-streams": works("N", `requests and watch streams at a time on a connection (${DEFAULTS.streams})`),
  "grpc-keepalive-min-time": works("DURATION", "how rarely clients may ask whether their connection lives (any time)"),
  "grpc-keepalive-interval": idle(PINGS),
  "grpc-keepalive-timeout": idle(PINGS),
  "socket-reuse-port": idleIfOn("a port has one owner"),
  "socket-reuse-address": idleIfOn("addresses are reused anyway"),
  "raft-read-timeout": idle(PEERS),
  "raft-write-timeout": idle(PEERS),
  "memory-mlock": idleIfOn("memory is left to the system"),
  "unsafe-no-fsync": idleIfOn("what is acknowledged is on the disk all the same"),
  "watch-progress-notify-interval": works(
    "DURATION",
    "how often idle watchers that asked for it are told the progress, at least 100ms (10m)",
  ),
  "warning-apply-duration": idle("--warning-unary-request-duration logs slow requests"),
  "warning-unary-request-duration": works("DURATION", "requests that take longer are logged (300ms)"),

  // ----------------------------------------------------------------------------------------------------------- cluster
  "initial-advertise-peer-urls": works("URL,...", `where members reach it (${DEFAULTS.peerUrls})`),
  "advertise-client-urls": works("URL,...", `where clients reach it (${DEFAULTS.clientUrls})`),
  "initial-cluster": works("NAME=URL,...", "every founder with its peer URLs (this member alone)"),
  "initial-cluster-state": works("new|existing", "whether it founds the cluster or joins one (new)"),
  "initial-cluster-token": works("TOKEN", "tells clusters with equal URLs apart (etcd-cluster)"),
  "strict-reconfig-check": switched(works("BOOL", "refuse changes of members that would lose the quorum (true)")),
  "max-learners": works("N", "learners at a time (1)"),
  "force-new-cluster": switched(
    works("BOOL", "go on alone with the data that are here: the other members are lost for good (false)"),
  ),
  discovery: refused("the v2 API has gone, and its discovery: use --discovery-endpoints", ""),
  "discovery-token": works("TOKEN", "found it with those who have this token at --discovery-endpoints"),
  "discovery-endpoints": works("URL,...", "another etcd, whose /_etcd/registry/TOKEN/_config/size says how many"),
  "discovery-srv": works("DOMAIN", "found it with those whom the domain's SRV records name"),
  "discovery-srv-name": works("NAME", "behind the usual names of these records"),
  "discovery-fallback": idle(NO_DISCOVERY, "exit", "proxy"),
  "discovery-proxy": idle(NO_DISCOVERY, ""),
  "discovery-dial-timeout": idle(NO_DISCOVERY),
  "discovery-request-timeout": idle(NO_DISCOVERY),
  "discovery-keepalive-time": idle(NO_DISCOVERY),
  "discovery-keepalive-timeout": idle(NO_DISCOVERY),
  "discovery-insecure-transport": switched(
    works("BOOL", "false: use TLS for endpoints without a scheme, even without TLS files (true)"),
  ),
  "discovery-insecure-skip-tls-verify": switched(works("BOOL", "believe anybody there (false)")),
  "discovery-cert": works("FILE", "this member's certificate for them"),
  "discovery-key": works("FILE", "the key of that"),
  "discovery-cacert": works("FILE", "whose certificates count there"),
  "discovery-user": works("NAME[:PASSWORD]", "the user that logs in there (none)"),
  "discovery-password": works("PASSWORD", "that user's password"),

  // ----------------------------------------------------------------------------------------------------------- history
  "auto-compaction-mode": works("periodic|revision", "what --auto-compaction-retention counts (periodic)"),
  "auto-compaction-retention": works(
    "TIME|N",
    "keep the changes of so long, as 30m or 10 (hours), or so many revisions; 0: all of them (0)",
  ),
  "compaction-batch-limit": idle(REMOVAL),
  "compaction-sleep-interval": idle(REMOVAL),
  "bootstrap-defrag-threshold-megabytes": works(
    "N",
    "defragment at a start that so much space comes from; 0: never (0)",
  ),

  // ---------------------------------------------------------------------------------------------------------- security
  "cert-file": works("FILE", "its certificate for clients, in PEM: --listen-client-urls with https:// need it"),
  "key-file": works("FILE", "the key of that"),
  "trusted-ca-file": works("FILE", "clients must have a certificate of this authority's"),
  "client-cert-auth": switched(works("BOOL", "the same: it needs --trusted-ca-file (false)")),
  "client-cert-allowed-hostname": works("HOST,...", "and one that is valid for one of these (any)"),
  "client-cert-allowed-cn": works("NAME,...", "or one with one of these common names (any)"),
  "peer-cert-file": works("FILE", "the same for members: --listen-peer-urls with https:// need it"),
  "peer-key-file": works("FILE", "the key of that"),
  "peer-client-cert-file": works("FILE", "its certificate where it dials members (--peer-cert-file)"),
  "peer-client-key-file": works("FILE", "the key of that"),
  "peer-trusted-ca-file": works("FILE", "members must have a certificate of this authority's"),
  "peer-client-cert-auth": switched(works("BOOL", "the same: it needs --peer-trusted-ca-file (false)")),
  "peer-cert-allowed-cn": works("NAME,...", "and one of these common names (any)"),
  "peer-cert-allowed-hostname": works("HOST,...", "or one that is valid for one of these (any)"),
  "cipher-suites": works("SUITE,...", "by their standard names (Node's)"),
  "tls-min-version": works("TLS1.2|TLS1.3", "the oldest that is spoken (TLS1.2)"),
  "tls-max-version": works("TLS1.2|TLS1.3", "the newest that is spoken (TLS1.3)"),
  "client-cert-file": idle(NO_DIALLING, ""),
  "client-key-file": idle(NO_DIALLING, ""),
  "client-crl-file": works("FILE", "and none that this list names as revoked, in DER or PEM"),
  "peer-crl-file": works("FILE", "the same for members"),
  "auto-tls": switched(works("BOOL", "make a certificate for clients that nobody vouches for (false)")),
  "peer-auto-tls": switched(works("BOOL", "the same for members, who believe any (false)")),
  "self-signed-cert-validity": works("YEARS", "how long these are good (1)"),
  "peer-skip-client-san-verification": switched(
    works("BOOL", "do not check a peer's certificate against its IP address (false)"),
  ),
  "peer-enforce-client-san-verification": switched(
    works("BOOL", "reject a peer that fails that check, as etcd does; otherwise log a warning (false)"),
  ),
  cors: works("ORIGIN,...", "whose pages may read what it answers over HTTP (*)"),
  "host-whitelist": works("HOST,...", "under which names it answers over HTTP (*)"),
  "auth-token": works(
    "simple|jwt,...",
    "how users who logged in are known; jwt,sign-method=RS256,priv-key=FILE (simple)",
  ),
  "auth-token-ttl": works("SECONDS", "how long a simple token is good that nobody uses (300)"),
  "bcrypt-cost": works("N", "2 to this many rounds hash a password, 4 to 31 (10)"),
  "corrupt-check-time": works("DURATION", "how often the leader compares the members' data; 0: never (0)"),
  "experimental-initial-corrupt-check": switched(
    works("BOOL", "serve nobody when it starts with other data than another member (false)"),
  ),
  "experimental-compact-hash-check-enabled": switched(
    works("BOOL", "have the leader compare the members' data after compactions (false)"),
  ),
  "compact-hash-check-time": works("DURATION", "between two looks whether there was one (1m)"),
  "downgrade-check-time": idle("a cluster of etcd-ts has one version"),

  // ---------------------------------------------------------------------------------------------- what it says of itself
  "log-level": works("LEVEL", `${LOG_LEVELS.join(", ")} (info)`),
  "log-outputs": works("OUTPUT,...", "stderr, stdout, or files to append to (stderr)"),
  "log-format": idle("every line is a JSON object", "json"),
  logger: idle("every line is a JSON object", "zap"),
  "log-package-levels": idle("--log-level is for all", ""),
  "enable-log-rotation": switched(works("BOOL", "begin a new file when one of --log-outputs is full (false)")),
  "log-rotation-config-json": works("JSON", 'when: {"maxsize": MB, "maxage": DAYS, "maxbackups": N} (100, 0, 0)'),
  debug: idleIfOn("--log-level=debug says more"),
  metrics: works("basic|extensive", "extensive: also how long calls take (basic)"),
  "enable-pprof": idleIfOn("Node's --cpu-prof and --inspect show where time goes"),
  "enable-distributed-tracing": idleIfOn(NO_TRACES),
  "distributed-tracing-address": idle(NO_TRACES),
  "distributed-tracing-service-name": idle(NO_TRACES),
  "distributed-tracing-instance-id": idle(NO_TRACES),
  "distributed-tracing-sampling-rate": idle(NO_TRACES),

  // --------------------------------------------------------------------------------------------------- new, old and ours
  "config-file": works("FILE", "YAML or JSON with all flags: whatever else is given does not count"),
  "feature-gates": works("GATE=BOOL,...", "etcd's, each in place of the flag that says the same"),
  "experimental-enable-lease-checkpoint": CHECKPOINTS,
  "experimental-enable-lease-checkpoint-persist": CHECKPOINTS,
  "experimental-stop-grpc-service-on-defrag": idleIfOn("requests go on meanwhile"),
  "experimental-txn-mode-write-with-shared-buffer": switched(idle("transactions have no such buffer", "true")),
  "enable-grpc-gateway": switched(works("BOOL", "answer JSON at /v3/... of the client URLs, too (true)")),
  "enable-v2": idleIfOn(NO_V2),
  "experimental-enable-v2v3": idle(NO_V2, ""),
  "v2-deprecation": idle(NO_V2),
  proxy: refused(NO_PROXY, "off"),
  "proxy-dial-timeout": idle(NO_PROXY),
  "proxy-failure-wait": idle(NO_PROXY),
  "proxy-read-timeout": idle(NO_PROXY),
  "proxy-refresh-interval": idle(NO_PROXY),
  "proxy-write-timeout": idle(NO_PROXY),
  "cluster-active-size": ANCIENT,
  "cluster-remove-delay": ANCIENT,
  "cluster-sync-interval": ANCIENT,
  config: ANCIENT,
  force: ANCIENT,
  "max-result-buffer": ANCIENT,
  "max-retry-attempts": ANCIENT,
  "peer-heartbeat-interval": ANCIENT,
  "peer-election-timeout": ANCIENT,
  "retry-interval": ANCIENT,
  snapshot: ANCIENT,
  v: ANCIENT,
  vv: ANCIENT,
  "peer-dial-override": works(
    "MEMBER=URL,...",
    "dial members, given by name, peer URL or id, there instead; may be repeated",
  ),
};

/** Flags that some releases have behind `--experimental-`, too. */
export const ONCE_EXPERIMENTAL: readonly string[] = [
  "backend-bbolt-freelist-type",
  "bootstrap-defrag-threshold-megabytes",
  "compact-hash-check-time",
  "compaction-batch-limit",
  "compaction-sleep-interval",
  "corrupt-check-time",
  "distributed-tracing-address",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "distributed-tracing-service-name",
  "downgrade-check-time",
  "enable-distributed-tracing",
  "memory-mlock",
  "peer-skip-client-san-verification",
  "snapshot-catchup-entries",
  "warning-apply-duration",
  "warning-unary-request-duration",
  "watch-progress-notify-interval",
];

/** What `--feature-gates` can say: a flag that says the same, or a switch like the others. */
export const GATES: ReadonlyMap<string, string | OtherFlag> = new Map<string, string | OtherFlag>([
  ["AllAlpha", refusedIfOn("name the gates that are meant")],
  ["AllBeta", idleIfOn("what they do is always done")],
  ["CompactHashCheck", "experimental-compact-hash-check-enabled"],
  ["FastLeaseKeepAlive", switched(idle("keepalives wait for nothing they need not", "true"))],
  ["InitialCorruptCheck", "experimental-initial-corrupt-check"],
  ["LeaseCheckpoint", "experimental-enable-lease-checkpoint"],
  ["LeaseCheckpointPersist", "experimental-enable-lease-checkpoint-persist"],
  ["PriorityRequest", idleIfOn("no request goes before others")],
  ["SetMemberLocalAddr", idleIfOn("the system chooses the address from which members are dialled")],
  ["StopGRPCServiceOnDefrag", "experimental-stop-grpc-service-on-defrag"],
  ["TxnModeWriteWithSharedBuffer", "experimental-txn-mode-write-with-shared-buffer"],
]);

const SECURITY = [
  "cert-file",
  "key-file",
  "client-cert-file",
  "client-key-file",
  "client-cert-auth",
  "trusted-ca-file",
];

/** Headings of a configuration file, and the flags that stand under them by their keys there. */
export const SECTIONS: ReadonlyMap<string, ReadonlyMap<string, string>> = new Map([
  [
    "client-transport-security",
    new Map([
      ...SECURITY.map((key): [string, string] => [key, key]),
      ["auto-tls", "auto-tls"],
      ["allowed-cn", "client-cert-allowed-cn"],
      ["allowed-hostname", "client-cert-allowed-hostname"],
    ]),
  ],
  [
    "peer-transport-security",
    new Map([
      ...SECURITY.map((key): [string, string] => [key, `peer-${key}`]),
      ["auto-tls", "peer-auto-tls"],
      ["allowed-cn", "peer-cert-allowed-cn"],
      ["allowed-hostname", "peer-cert-allowed-hostname"],
      ["skip-client-san-verification", "peer-skip-client-san-verification"],
      ["enforce-client-san-verification", "peer-enforce-client-san-verification"],
    ]),
  ],
  [
    "socket-options",
    new Map([
      ["reuse-port", "socket-reuse-port"],
      ["reuse-address", "socket-reuse-address"],
    ]),
  ],
  [
    "discovery-config",
    new Map([
      ["token", "discovery-token"],
      ["client.endpoints", "discovery-endpoints"],
      ["client.secure.cert", "discovery-cert"],
      ["client.secure.key", "discovery-key"],
      ["client.secure.cacert", "discovery-cacert"],
      ["client.secure.insecure-transport", "discovery-insecure-transport"],
      ["client.secure.insecure-skip-tls-verify", "discovery-insecure-skip-tls-verify"],
      ["client.auth.username", "discovery-user"],
      ["client.auth.password", "discovery-password"],
    ]),
  ],
]);
