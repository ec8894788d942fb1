/**
 * Every flag of etcd 3.4 to 3.7, plus a few of our own. Each is supported, ignored with a warning, or rejected at
 * startup. Flags that affect security or cluster membership are never ignored.
 */

export interface SupportedFlag {
  readonly kind: "supported";
  readonly placeholder: string;
  readonly help: string;
  /** A boolean flag: true if given without a value, and it never consumes the next argument. */
  readonly isSwitch?: true;
}

/** An ignored or rejected flag. `because` gives the reason, and the values in `harmless` are accepted silently. */
export interface UnsupportedFlag {
  readonly kind: "ignored" | "rejected";
  readonly because: string;
  readonly harmless: readonly string[];
  readonly isSwitch?: true;
}

export type FlagRow = SupportedFlag | UnsupportedFlag;

export const DEFAULTS = {
  peerUrls: "http://localhost:2380",
  clientUrls: "http://localhost:2379",
  snapshotCount: 10_000,
  catchUpEntries: 5_000,
  batchOperations: 2_500,
  requestBytes: 1_572_864,
  txnOperations: 128,
  txnReadBytes: 134_217_728,
  connections: 10_000,
  streams: 4_294_967_295,
} as const;
export const CONFIG_FILE_MAX_BYTES: number = 256 * 1024;
export const LOG_LEVELS = ["debug", "info", "warn", "error", "panic", "fatal"] as const;

type Values = readonly string[];
const supported = (placeholder: string, help: string): SupportedFlag => ({ kind: "supported", placeholder, help });
const ignored = (because: string, ...harmless: Values): UnsupportedFlag => ({ kind: "ignored", because, harmless });
const rejected = (because: string, ...harmless: Values): UnsupportedFlag => ({ kind: "rejected", because, harmless });
const switched = <Row extends FlagRow>(row: Row): Row => ({ ...row, isSwitch: true });
/** Helpers for boolean flags that are off by default, and harmless while they stay off. */
const ignoredIfOn = (because: string): UnsupportedFlag => switched(ignored(because, "false"));
const rejectedIfOn = (because: string): UnsupportedFlag => switched(rejected(because, "false"));

const OBSOLETE = ignoredIfOn("it is obsolete, and etcd ignores it too");
const CHECKPOINTS = switched(ignored("the remaining TTL of long leases is always checkpointed", "true"));
const FILES = "files are deleted as soon as they are no longer needed";
const NO_DISCOVERY = "discovery retries until it succeeds";
const NO_PROXY = "etcd-ts has no proxy mode";
const NO_DIALLING = "etcd-ts does not dial itself";
const NO_TRACES = "etcd-ts does not support distributed tracing";
const NO_V2 = "the v2 API is controlled by --enable-v2 alone";
const PEERS = "peer timeouts are derived from --heartbeat-interval and --election-timeout";
const PINGS = "dead connections are detected by the operating system";
const COMPACTION = "compaction always deletes in small batches";

export const TABLE: Readonly<Record<string, FlagRow>> = {
  // Flags for this member alone.
  name: supported("NAME", "member name (default: default)"),
  "data-dir": supported("DIR", "data directory (default: NAME.etcd)"),
  "wal-dir": supported("DIR", "separate directory for the WAL (default: inside --data-dir)"),
  "listen-peer-urls": supported("URL,...", `URLs to listen on for peers (default: ${DEFAULTS.peerUrls})`),
  "listen-client-urls": supported("URL,...", `URLs to listen on for clients (default: ${DEFAULTS.clientUrls})`),
  "listen-client-http-urls": supported("URL,...", "serve HTTP on these URLs instead of on --listen-client-urls"),
  "listen-metrics-urls": supported("URL,...", "additional URLs for /metrics, /health, /livez and /readyz"),
  "heartbeat-interval": supported("MS", "interval between the leader's heartbeats (default: 100)"),
  "election-timeout": supported("MS", "election timeout, at least 5 heartbeat intervals (default: 1000)"),
  "initial-election-tick-advance": switched(
    supported("BOOL", "shorten the first election timeout of a new cluster (default: true)"),
  ),
  "pre-vote": switched(ignored("pre-vote is always enabled", "true")),
  "snapshot-count": supported("N", `entries that trigger log compaction (default: ${DEFAULTS.snapshotCount})`),
  "snapshot-catchup-entries": supported("N", `entries kept after log compaction (default: ${DEFAULTS.catchUpEntries})`),
  "max-snapshots": ignored(FILES),
  "max-wals": ignored(FILES),
  "quota-backend-bytes": supported("BYTES", "reject writes above this store size; negative: no quota (default: 2 GiB)"),
  "backend-batch-interval": supported("DURATION", "maximum time between backend commits (default: 100ms)"),
  "backend-batch-limit": supported("N", `maximum operations per backend commit (default: ${DEFAULTS.batchOperations})`),
  "backend-bbolt-freelist-type": ignored("the backend is LMDB, not bbolt"),
  "max-request-bytes": supported("BYTES", `maximum request size (default: ${DEFAULTS.requestBytes})`),
  "max-txn-ops": supported("N", `maximum operations per transaction (default: ${DEFAULTS.txnOperations})`),
  "max-client-queue-bytes": supported(
    "BYTES",
    "memory for unread responses; not in etcd (default: 1/8 of container, or 512 MiB)",
  ),
  "max-txn-read-bytes": supported(
    "BYTES",
    `maximum bytes read per transaction; not in etcd (default: ${DEFAULTS.txnReadBytes})`,
  ),
  "max-client-connections": supported(
    "N",
    `maximum client connections; not in etcd (default: ${DEFAULTS.connections})`,
  ),
  "max-concurrent-streams": supported("N", `maximum streams per client connection (default: ${DEFAULTS.streams})`),
  "client-rate-limit": supported("N", "requests per second for each user or address; not in etcd (default: no limit)"),
  "client-rate-limit-burst": supported("N", "requests that a client may send at once (default: --client-rate-limit)"),
  "grpc-keepalive-min-time": supported("DURATION", "minimum interval between a client's pings (default: no limit)"),
  "grpc-keepalive-interval": ignored(PINGS),
  "grpc-keepalive-timeout": ignored(PINGS),
  "shutdown-delay": supported("DURATION", "keep serving this long after SIGTERM; not in etcd (default: 0)"),
  "socket-reuse-port": ignoredIfOn("SO_REUSEPORT is not supported"),
  "socket-reuse-address": ignoredIfOn("SO_REUSEADDR is always set"),
  "raft-read-timeout": ignored(PEERS),
  "raft-write-timeout": ignored(PEERS),
  "memory-mlock": ignoredIfOn("memory is never locked"),
  "unsafe-no-fsync": switched(
    supported("BOOL", "do not sync writes, so a power loss can destroy the data (default: false)"),
  ),
  "watch-progress-notify-interval": supported(
    "DURATION",
    "interval of watch progress notifications, at least 100ms (default: 10m)",
  ),
  "warning-apply-duration": ignored("use --warning-unary-request-duration to log slow requests"),
  "warning-unary-request-duration": supported("DURATION", "log requests slower than this (default: 300ms)"),

  // Flags for forming and joining a cluster.
  "initial-advertise-peer-urls": supported("URL,...", `URLs to advertise to peers (default: ${DEFAULTS.peerUrls})`),
  "advertise-client-urls": supported("URL,...", `URLs to advertise to clients (default: ${DEFAULTS.clientUrls})`),
  "initial-cluster": supported("NAME=URL,...", "initial members and their peer URLs (default: only this member)"),
  "initial-cluster-state": supported("new|existing", "bootstrap a new cluster or join an existing one (default: new)"),
  "initial-cluster-token": supported("TOKEN", "distinguishes clusters with the same URLs (default: etcd-cluster)"),
  "strict-reconfig-check": switched(
    supported("BOOL", "reject membership changes that would lose quorum (default: true)"),
  ),
  "max-learners": supported("N", "maximum number of learners (default: 1)"),
  "force-new-cluster": switched(
    supported("BOOL", "keep the data but permanently remove all other members (default: false)"),
  ),
  statefulset: switched(
    supported("BOOL", "the members follow the pods of this pod's StatefulSet; not in etcd (default: false)"),
  ),
  discovery: rejected("v2 discovery is not supported (use --discovery-endpoints)", ""),
  "discovery-token": supported("TOKEN", "token that the initial members share at --discovery-endpoints"),
  "discovery-endpoints": supported(
    "URL,...",
    "discovery etcd; its /_etcd/registry/TOKEN/_config/size is the cluster size",
  ),
  "discovery-srv": supported("DOMAIN", "discover the initial members from this domain's SRV records"),
  "discovery-srv-name": supported("NAME", "suffix for the SRV service names"),
  "discovery-fallback": ignored(NO_DISCOVERY, "exit", "proxy"),
  "discovery-proxy": ignored(NO_DISCOVERY, ""),
  "discovery-dial-timeout": ignored(NO_DISCOVERY),
  "discovery-request-timeout": ignored(NO_DISCOVERY),
  "discovery-keepalive-time": ignored(NO_DISCOVERY),
  "discovery-keepalive-timeout": ignored(NO_DISCOVERY),
  "discovery-insecure-transport": switched(
    supported("BOOL", "if false, use TLS for discovery endpoints without a scheme (default: true)"),
  ),
  "discovery-insecure-skip-tls-verify": switched(
    supported("BOOL", "do not verify the discovery service's certificate (default: false)"),
  ),
  "discovery-cert": supported("FILE", "client certificate for the discovery service"),
  "discovery-key": supported("FILE", "private key for --discovery-cert"),
  "discovery-cacert": supported("FILE", "CA bundle for verifying the discovery service"),
  "discovery-user": supported("NAME[:PASSWORD]", "user name for the discovery service"),
  "discovery-password": supported("PASSWORD", "password for --discovery-user"),

  // Flags for compaction and defragmentation.
  "auto-compaction-mode": supported(
    "periodic|revision",
    "how to interpret --auto-compaction-retention (default: periodic)",
  ),
  "auto-compaction-retention": supported(
    "TIME|N",
    "history to keep: a duration, hours, or revisions; 0 disables auto-compaction (default: 0)",
  ),
  "compaction-batch-limit": ignored(COMPACTION),
  "compaction-sleep-interval": ignored(COMPACTION),
  "bootstrap-defrag-threshold-megabytes": supported(
    "N",
    "defragment at startup if that frees at least this much; 0 disables (default: 0)",
  ),

  // Flags for TLS, authentication and access control.
  "cert-file": supported("FILE", "server certificate (PEM), required for https:// client URLs"),
  "key-file": supported("FILE", "private key for --cert-file"),
  "trusted-ca-file": supported("FILE", "CA bundle; clients must present a certificate that it verifies"),
  "client-cert-auth": switched(
    supported("BOOL", "authenticate clients by certificate; requires --trusted-ca-file (default: false)"),
  ),
  "client-cert-allowed-hostname": supported("HOST,...", "accept only client certificates valid for one of these hosts"),
  "client-cert-allowed-cn": supported("NAME,...", "accept only client certificates with one of these common names"),
  "peer-cert-file": supported("FILE", "peer certificate (PEM), required for https:// peer URLs"),
  "peer-key-file": supported("FILE", "private key for --peer-cert-file"),
  "peer-client-cert-file": supported("FILE", "certificate for dialling peers (default: --peer-cert-file)"),
  "peer-client-key-file": supported("FILE", "private key for --peer-client-cert-file"),
  "peer-trusted-ca-file": supported("FILE", "CA bundle; peers must present a certificate that it verifies"),
  "peer-client-cert-auth": switched(
    supported("BOOL", "require peer certificates; requires --peer-trusted-ca-file (default: false)"),
  ),
  "peer-cert-allowed-cn": supported("NAME,...", "accept only peer certificates with one of these common names"),
  "peer-cert-allowed-hostname": supported("HOST,...", "accept only peer certificates valid for one of these hosts"),
  "cipher-suites": supported("SUITE,...", "TLS 1.2 cipher suites by IANA name (default: Node's list)"),
  "tls-min-version": supported("TLS1.2|TLS1.3", "minimum TLS version (default: TLS1.2)"),
  "tls-max-version": supported("TLS1.2|TLS1.3", "maximum TLS version (default: TLS1.3)"),
  "client-cert-file": ignored(NO_DIALLING, ""),
  "client-key-file": ignored(NO_DIALLING, ""),
  "client-crl-file": supported("FILE", "revocation list for client certificates (DER or PEM)"),
  "peer-crl-file": supported("FILE", "revocation list for peer certificates (DER or PEM)"),
  "auto-tls": switched(supported("BOOL", "generate a self-signed certificate for client TLS (default: false)")),
  "peer-auto-tls": switched(
    supported("BOOL", "generate a self-signed peer certificate; dialled peers are not verified (default: false)"),
  ),
  "self-signed-cert-validity": supported("YEARS", "validity of generated certificates (default: 1)"),
  "peer-skip-client-san-verification": switched(
    supported("BOOL", "accept a peer whose certificate does not match its IP address (default: false)"),
  ),
  cors: supported("ORIGIN,...", "origins allowed by CORS (default: *)"),
  "host-whitelist": supported("HOST,...", "Host header values accepted over plain HTTP (default: *)"),
  "auth-token": supported(
    "simple|jwt,...",
    "auth token type, such as jwt,sign-method=RS256,priv-key=FILE (default: simple)",
  ),
  "auth-token-ttl": supported("SECONDS", "lifetime of an unused simple token (default: 300)"),
  "bcrypt-cost": supported("N", "bcrypt cost for password hashes, 4 to 31 (default: 10)"),
  "corrupt-check-time": supported("DURATION", "interval of the leader's corruption check; 0 disables (default: 0)"),
  "experimental-initial-corrupt-check": switched(
    supported("BOOL", "exit at startup if the data differs from a peer's (default: false)"),
  ),
  "experimental-compact-hash-check-enabled": switched(
    supported("BOOL", "compare the members' hashes after each compaction (default: false)"),
  ),
  "compact-hash-check-time": supported(
    "DURATION",
    "how often the leader looks for a compaction to check (default: 1m)",
  ),
  "downgrade-check-time": ignored("an etcd-ts cluster has a single version"),

  // Flags for logging and monitoring.
  "log-level": supported("LEVEL", `${LOG_LEVELS.join(", ")} (default: info)`),
  "log-outputs": supported("OUTPUT,...", "stderr, stdout, or files to append to (default: stderr)"),
  "log-format": ignored("logs are always JSON", "json"),
  logger: ignored("logs are always JSON", "zap"),
  "log-package-levels": ignored("--log-level applies to all packages", ""),
  "enable-log-rotation": switched(supported("BOOL", "rotate the files in --log-outputs (default: false)")),
  "log-rotation-config-json": supported(
    "JSON",
    '{"maxsize": MB, "maxage": DAYS, "maxbackups": N} (default: 100, 0, 0)',
  ),
  debug: ignoredIfOn("use --log-level=debug"),
  metrics: supported("basic|extensive", "extensive adds gRPC latency histograms (default: basic)"),
  "enable-pprof": switched(supported("BOOL", "serve /debug/pprof/cpuprofile and /debug/pprof/heap (default: false)")),
  "enable-distributed-tracing": ignoredIfOn(NO_TRACES),
  "distributed-tracing-address": ignored(NO_TRACES),
  "distributed-tracing-service-name": ignored(NO_TRACES),
  "distributed-tracing-instance-id": ignored(NO_TRACES),
  "distributed-tracing-sampling-rate": ignored(NO_TRACES),

  // Miscellaneous, experimental and obsolete flags.
  "config-file": supported("FILE", "YAML or JSON configuration; all other flags and variables are then ignored"),
  "feature-gates": supported("GATE=BOOL,...", "etcd's feature gates, an alternative to the equivalent flags"),
  "experimental-enable-lease-checkpoint": CHECKPOINTS,
  "experimental-enable-lease-checkpoint-persist": CHECKPOINTS,
  "experimental-stop-grpc-service-on-defrag": ignoredIfOn("requests are served during defragmentation"),
  "experimental-txn-mode-write-with-shared-buffer": switched(
    ignored("transactions do not use a shared buffer", "true"),
  ),
  "enable-grpc-gateway": switched(supported("BOOL", "serve the JSON gateway at /v3/... (default: true)")),
  "enable-v2": switched(supported("BOOL", "serve the v2 API at /v2/... (default: false)")),
  "experimental-enable-v2v3": ignored(NO_V2, ""),
  "v2-deprecation": ignored(NO_V2),
  proxy: rejected(NO_PROXY, "off"),
  "proxy-dial-timeout": ignored(NO_PROXY),
  "proxy-failure-wait": ignored(NO_PROXY),
  "proxy-read-timeout": ignored(NO_PROXY),
  "proxy-refresh-interval": ignored(NO_PROXY),
  "proxy-write-timeout": ignored(NO_PROXY),
  "cluster-active-size": OBSOLETE,
  "cluster-remove-delay": OBSOLETE,
  "cluster-sync-interval": OBSOLETE,
  config: OBSOLETE,
  force: OBSOLETE,
  "max-result-buffer": OBSOLETE,
  "max-retry-attempts": OBSOLETE,
  "peer-heartbeat-interval": OBSOLETE,
  "peer-election-timeout": OBSOLETE,
  "retry-interval": OBSOLETE,
  snapshot: OBSOLETE,
  v: OBSOLETE,
  vv: OBSOLETE,
  "peer-dial-override": supported(
    "MEMBER=URL,...",
    "dial a member (by name, peer URL or id) at this URL instead; repeatable",
  ),
};

/** Flags that some etcd releases accept with an `--experimental-` prefix. */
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

/** The gates of `--feature-gates`. Each maps to its equivalent flag, or is itself ignored or rejected. */
export const GATES: ReadonlyMap<string, string | UnsupportedFlag> = new Map<string, string | UnsupportedFlag>([
  ["AllAlpha", rejectedIfOn("alpha gates must be enabled individually")],
  ["AllBeta", ignoredIfOn("the beta features are always enabled")],
  ["CompactHashCheck", "experimental-compact-hash-check-enabled"],
  ["FastLeaseKeepAlive", switched(ignored("keepalives always take the fast path", "true"))],
  ["InitialCorruptCheck", "experimental-initial-corrupt-check"],
  ["LeaseCheckpoint", "experimental-enable-lease-checkpoint"],
  ["LeaseCheckpointPersist", "experimental-enable-lease-checkpoint-persist"],
  ["PriorityRequest", ignoredIfOn("requests are not prioritized")],
  ["SetMemberLocalAddr", ignoredIfOn("the operating system chooses the source address of peer connections")],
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

/** The sections of a configuration file, each with the flag that its keys stand for. */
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
