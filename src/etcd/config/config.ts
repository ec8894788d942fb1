/**
 * Parses etcd's flags and environment variables into a `Config`, or into a one-line error that names the flag and the
 * fix.
 */
import { parseDurationMs } from "../../base/duration.ts";
import type { RateLimit, Retention } from "../model.ts";
import { type AuthConfig, authConfig } from "./auth.ts";
import { type ClusterConfig, clusterConfig } from "./cluster.ts";
import { type Discovery, discoveryOf } from "./discovery.ts";
import { ConfigError, configFile, type Environment, type FlagValues, readArguments, readFlags } from "./flags.ts";
import { helpText } from "./help.ts";
import { type LogRotation, logRotation } from "./log-rotation.ts";
import { type StatefulSetPod, statefulSetPod } from "./statefulset.ts";
import { DEFAULTS, LOG_LEVELS } from "./table.ts";
import { type TlsConfig, tlsConfig } from "./tls.ts";
import { parseListenUrls, parseUrls, type Url } from "./url.ts";
import { Values } from "./values.ts";

export interface Config extends ClusterConfig {
  /** How to discover the initial members. Null if `initialCluster` lists them. */
  readonly discovery: Discovery | null;
  /** This member's place in a StatefulSet whose pods the membership follows, or null. */
  readonly pod: StatefulSetPod | null;
  /** How long the member keeps serving after it is told to stop, while load balancers take it out of rotation. */
  readonly shutdownDelayMs: number;
  readonly dataDir: string;
  /** Separate directory for the WAL, or null to keep it in `dataDir`. */
  readonly walDir: string | null;
  /** Acknowledge writes without syncing them (--unsafe-no-fsync). */
  readonly skipsSync: boolean;
  /** Restart from the existing data as a single-member cluster, removing all other members. */
  readonly forceNewCluster: boolean;
  readonly listenPeerUrls: readonly Url[];
  readonly listenClientUrls: readonly Url[];
  /** URLs that serve only HTTP. If empty, HTTP is served on `listenClientUrls`. */
  readonly listenHttpUrls: readonly Url[];
  /** Additional URLs for metrics and health probes. */
  readonly listenMetricsUrls: readonly Url[];
  /** TLS settings for clients, or null if no client URL uses TLS. `peerTls` is the same for peers. */
  readonly clientTls: TlsConfig | null;
  readonly peerTls: TlsConfig | null;
  readonly auth: AuthConfig;
  readonly hasGateway: boolean;
  readonly servesV2: boolean;
  /** Allowed CORS origins, or null for any. `httpHosts` is the same for the Host header. */
  readonly httpOrigins: ReadonlySet<string> | null;
  readonly httpHosts: ReadonlySet<string> | null;
  readonly advertiseClientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Whether a new cluster holds its first election early. */
  readonly advancesElection: boolean;
  /** Whether client call durations are measured (--metrics=extensive). */
  readonly extensiveMetrics: boolean;
  /** Whether CPU profiles and the heap's size are served on the client port (--enable-pprof). */
  readonly servesProfiles: boolean;
  readonly logLevel: LogLevel;
  /** "stderr", "stdout", or a file to append to. */
  readonly logOutputs: readonly string[];
  /** Null if log files are not rotated. */
  readonly logRotation: LogRotation | null;
  /** Whether to reject membership changes that would cause quorum loss. */
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  /** Number of applied entries that triggers log compaction. */
  readonly snapshotCount: number;
  /** Entries retained after log compaction, so that slow followers can catch up without a snapshot. */
  readonly catchUpEntries: number;
  /** The backend quota, or null if unlimited. */
  readonly quotaBytes: number | null;
  /** How much history auto-compaction keeps. Null disables auto-compaction. */
  readonly retention: Retention | null;
  /** When to compare the members' data hashes. */
  readonly corruption: CorruptionConfig;
  readonly requestMaxBytes: number;
  readonly txnOperationsMax: number;
  /** The budget for all that is queued for clients. Null derives it from the container's memory limit. */
  readonly clientQueueMaxBytes: number | null;
  readonly txnReadMaxBytes: number;
  /** Maximum number of connections to `listenClientUrls`, and likewise to `listenHttpUrls`. */
  readonly connectionsMax: number;
  /** Maximum number of concurrent streams per client connection. */
  readonly streamsMax: number;
  /** Null if clients are not rate-limited. */
  readonly clientRateLimit: RateLimit | null;
  /** Unary requests that take longer than this are logged. */
  readonly slowRequestMs: number;
  /** Minimum interval between a client's keepalive pings, or null for no limit. */
  readonly minPingIntervalMs: number | null;
  /** Defragment at startup if that would free at least this many bytes. */
  readonly defragmentThresholdBytes: number;
  /** Maximum time before applied writes are committed to the backend. `backendOperationsMax` limits their number. */
  readonly backendCommitMs: number;
  readonly backendOperationsMax: number;
  /** Interval of progress notifications to idle watchers that requested them. */
  readonly watchProgressMs: number;
}

export interface CorruptionConfig {
  readonly atStart: boolean;
  /** Interval at which the leader compares all members' hashes, or null to disable. */
  readonly everyMs: number | null;
  /** Interval at which the leader checks for a new compaction and then compares hashes, or null to disable. */
  readonly afterCompactionsMs: number | null;
}

export type LogLevel = (typeof LOG_LEVELS)[number];

export type ConfigResult =
  | { readonly kind: "config"; readonly config: Config; readonly warnings: readonly string[] }
  /** The configuration is in a file. `others` lists the flags and variables that are ignored as a result. */
  | { readonly kind: "file"; readonly path: string; readonly others: readonly string[] }
  | { readonly kind: "help"; readonly text: string }
  | { readonly kind: "version" }
  | { readonly kind: "error"; readonly message: string };

const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;
const DEFAULT_WATCH_PROGRESS_MS = 600_000;
const WATCH_PROGRESS_MIN_MS = 100;
const DEFAULT_BATCH_INTERVAL_MS = 100;
const DEFAULT_COMPACT_HASH_CHECK_MS = 60_000;
const ELECTION_MAX_MS = 50_000;
const TICKS_PER_ELECTION_MIN = 5;
const HOUR_MS = 3_600_000;
const NO_SYNC_WARNING =
  "--unsafe-no-fsync: acknowledged writes are not synced, so a crash of the host can lose them and corrupt the data";
/** Subcommands of the etcd binary that etcd-ts does not implement. */
const OTHER_PROGRAMS: ReadonlySet<string> = new Set(["gateway", "grpc-proxy"]);

/** Parses the configuration without any I/O. `argv` excludes the Node executable and the script. */
export function parseConfig(argv: readonly string[], env: Environment): ConfigResult {
  if (argv.some((word) => /^--?(help|h)$/.test(word))) return { kind: "help", text: helpText() };
  return orError(() => {
    const [word = ""] = argv;
    if (OTHER_PROGRAMS.has(word))
      throw new ConfigError(`the "${word}" subcommand is not supported: use Go etcd for it`);
    const others = argv.filter((one) => !/^--?version$/.test(one));
    const given = readArguments(others);
    // As in etcd, an unknown flag is an error even beside --version.
    if (others.length < argv.length) return { kind: "version" };
    const file = configFile(given, env);
    if (file !== null) return { kind: "file", ...file };
    const flags = readFlags(given, env);
    if (flags.values.has("listen-client-urls") && !flags.values.has("advertise-client-urls"))
      throw new ConfigError("--advertise-client-urls is required when --listen-client-urls is set explicitly");
    return configOf(flags);
  });
}

/** Requires a certificate for https metrics URLs, with etcd's error text. */
function checkMetrics(values: Values, urls: readonly Url[]): void {
  const isNamed = values.text("cert-file", "") !== "" && values.text("key-file", "") !== "";
  if (urls.some(({ secure }) => secure) && !isNamed && !values.bool("auto-tls", false))
    throw new ConfigError("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
}

export function orError(make: () => ConfigResult): ConfigResult {
  try {
    return make();
  } catch (error) {
    if (error instanceof ConfigError) return { kind: "error", message: error.message };
    throw error;
  }
}

/** Builds the configuration from resolved flags. Throws `ConfigError`. */
export function configOf(flags: FlagValues): ConfigResult {
  const config = buildConfig(new Values(flags));
  const warnings = new Set(flags.warnings);
  if (config.skipsSync) warnings.add(NO_SYNC_WARNING);
  return { kind: "config", config, warnings: [...warnings] };
}

function buildConfig(values: Values): Config {
  const cluster = clusterConfig(values);
  const listenPeerUrls = parseListenUrls("listen-peer-urls", values.text("listen-peer-urls", DEFAULTS.peerUrls));
  const clientUrls = parseListenUrls("listen-client-urls", values.text("listen-client-urls", DEFAULTS.clientUrls));
  const [httpUrls, metricsUrls] = ["listen-client-http-urls", "listen-metrics-urls"].map((flag) =>
    values.text(flag, "") === "" ? [] : parseListenUrls(flag, values.text(flag, "")),
  ) as [readonly Url[], readonly Url[]];
  checkMetrics(values, metricsUrls);
  const heartbeatMs = values.positive("heartbeat-interval", 100);
  // As in etcd, an empty --data-dir means the default.
  const dataDir = values.text("data-dir", "") || `${cluster.name}.etcd`;
  const advertised = values.text("advertise-client-urls", DEFAULTS.clientUrls);
  const outputs = logOutputs(values.text("log-outputs", "default"));
  return {
    ...cluster,
    discovery: discoveryOf(values),
    pod: statefulSetPod(values, cluster.name, cluster.advertisePeerUrls),
    shutdownDelayMs: values.durationMs("shutdown-delay", "0"),
    dataDir,
    walDir: values.text("wal-dir", "") || null,
    skipsSync: values.bool("unsafe-no-fsync", false),
    forceNewCluster: values.bool("force-new-cluster", false),
    listenPeerUrls,
    listenClientUrls: clientUrls,
    listenHttpUrls: httpUrls,
    listenMetricsUrls: metricsUrls,
    clientTls: tlsConfig(values, "client", [...clientUrls, ...httpUrls, ...metricsUrls], dataDir),
    peerTls: tlsConfig(values, "peer", listenPeerUrls, dataDir),
    auth: authConfig(values),
    hasGateway: values.bool("enable-grpc-gateway", true),
    servesV2: values.bool("enable-v2", false),
    httpOrigins: allowed(values, "cors"),
    httpHosts: allowed(values, "host-whitelist"),
    advertiseClientUrls: parseUrls("advertise-client-urls", advertised).map((url) => url.text),
    heartbeatMs,
    electionMs: electionMs(values, heartbeatMs),
    advancesElection: values.bool("initial-election-tick-advance", true),
    extensiveMetrics: values.oneOf("metrics", ["basic", "extensive"], "basic") === "extensive",
    servesProfiles: values.bool("enable-pprof", false),
    logLevel: values.oneOf("log-level", LOG_LEVELS, "info"),
    logOutputs: outputs,
    logRotation: logRotation(values, outputs),
    strictReconfigCheck: values.bool("strict-reconfig-check", true),
    learnersMax: values.natural("max-learners", 1),
    snapshotCount: values.positiveOrDefault("snapshot-count", DEFAULTS.snapshotCount),
    catchUpEntries: values.positiveOrDefault("snapshot-catchup-entries", DEFAULTS.catchUpEntries),
    quotaBytes: quotaBytes(values),
    retention: retention(values),
    corruption: {
      atStart: values.bool("experimental-initial-corrupt-check", false),
      everyMs: values.durationMs("corrupt-check-time", "0") || null,
      afterCompactionsMs: values.bool("experimental-compact-hash-check-enabled", false)
        ? values.durationMs("compact-hash-check-time", "0") || DEFAULT_COMPACT_HASH_CHECK_MS
        : null,
    },
    requestMaxBytes: values.positive("max-request-bytes", DEFAULTS.requestBytes),
    txnOperationsMax: values.positive("max-txn-ops", DEFAULTS.txnOperations),
    clientQueueMaxBytes: values.natural("max-client-queue-bytes", 0) || null,
    txnReadMaxBytes: values.positive("max-txn-read-bytes", DEFAULTS.txnReadBytes),
    connectionsMax: values.positive("max-client-connections", DEFAULTS.connections),
    streamsMax: streamsMax(values),
    clientRateLimit: clientRateLimit(values),
    slowRequestMs: values.durationMs("warning-unary-request-duration", "300ms"),
    minPingIntervalMs: values.durationMs("grpc-keepalive-min-time", "0") || null,
    defragmentThresholdBytes:
      values.natural("bootstrap-defrag-threshold-megabytes", 0) * 1024 ** 2 || Number.POSITIVE_INFINITY,
    // As in etcd, 0 selects the default for the batch interval, the batch limit and the watch progress interval.
    backendCommitMs: values.durationMs("backend-batch-interval", "0") || DEFAULT_BATCH_INTERVAL_MS,
    backendOperationsMax: values.positiveOrDefault("backend-batch-limit", DEFAULTS.batchOperations),
    watchProgressMs: watchProgressMs(values),
  };
}

function allowed(values: Values, flag: string): ReadonlySet<string> | null {
  const list = values.list(flag);
  return list.length === 0 || list.includes("*") ? null : new Set(list);
}

function electionMs(values: Values, heartbeatMs: number): number {
  const ms = values.positive("election-timeout", 1000);
  if (ms < TICKS_PER_ELECTION_MIN * heartbeatMs)
    throw new ConfigError(
      `--election-timeout ${ms} must be at least ${TICKS_PER_ELECTION_MIN} times --heartbeat-interval ${heartbeatMs}`,
    );
  if (ms > ELECTION_MAX_MS) throw new ConfigError(`--election-timeout ${ms} must be at most ${ELECTION_MAX_MS} ms`);
  return ms;
}

/**
 * Parses and deduplicates --log-outputs. etcd's "default" and "systemd/journal" map to stderr, which the journal
 * captures.
 */
function logOutputs(text: string): readonly string[] {
  const outputs = text.split(",").map((output) => output.trim());
  return [...new Set(outputs.map((output) => (/^(default|systemd\/journal|)$/.test(output) ? "stderr" : output)))];
}

function quotaBytes(values: Values): number | null {
  const bytes = values.integer("quota-backend-bytes", 0);
  if (bytes < 0) return null;
  return bytes === 0 ? DEFAULT_QUOTA_BYTES : bytes;
}

/**
 * Parses the auto-compaction retention. A bare number means hours or revisions, depending on the mode. Anything else is
 * a duration.
 */
function retention(values: Values): Retention | null {
  const flag = "auto-compaction-retention";
  const text = values.text(flag, "0") || "0";
  const isNumber = /^\d+$/.test(text);
  const mode = values.oneOf("auto-compaction-mode", ["periodic", "revision"], "periodic");
  const kept = isNumber ? Number(text) * (mode === "periodic" ? HOUR_MS : 1) : parseDurationMs(text);
  if (mode === "revision" && !isNumber)
    throw new ConfigError(`--${flag}: "${text}" must be a number of revisions with --auto-compaction-mode=revision`);
  if (kept === null || !Number.isSafeInteger(Math.ceil(kept)))
    throw new ConfigError(`--${flag}: "${text}" must be a duration such as 30m, or a number of hours`);
  if (kept === 0) return null;
  return mode === "periodic" ? { kind: "time", ms: kept } : { kind: "revisions", count: kept };
}

/** Parses --max-concurrent-streams, whose maximum is the largest value of an HTTP/2 setting. */
function streamsMax(values: Values): number {
  const count = values.positiveOrDefault("max-concurrent-streams", DEFAULTS.streams);
  if (count <= DEFAULTS.streams) return count;
  throw new ConfigError(`--max-concurrent-streams: "${count}" must be at most ${DEFAULTS.streams}`);
}

function clientRateLimit(values: Values): RateLimit | null {
  const perSecond = values.natural("client-rate-limit", 0);
  const burst = values.positiveOrDefault("client-rate-limit-burst", perSecond);
  if (perSecond > 0) return { perSecond, burst };
  if (burst > 0) throw new ConfigError("--client-rate-limit-burst requires --client-rate-limit");
  return null;
}

/** Parses the progress interval, raising it to the minimum if it is shorter. */
function watchProgressMs(values: Values): number {
  const ms = values.durationMs("watch-progress-notify-interval", "0");
  return ms === 0 ? DEFAULT_WATCH_PROGRESS_MS : Math.max(ms, WATCH_PROGRESS_MIN_MS);
}
