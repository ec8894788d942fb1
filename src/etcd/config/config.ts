/** etcd's flags and environment -> one Config, or a sentence that says what is wrong, where, and what to do. */
import { parseDurationMs } from "../../base/duration.ts";
import type { Retention } from "../model.ts";
import { type AuthConfig, authConfig } from "./auth.ts";
import { type ClusterConfig, clusterConfig } from "./cluster.ts";
import { type Discovery, discoveryOf } from "./discovery.ts";
import { ConfigError, configFile, type Environment, type FlagValues, readArguments, readFlags } from "./flags.ts";
import { helpText } from "./help.ts";
import { type LogRotation, logRotation } from "./log-rotation.ts";
import { DEFAULTS, LOG_LEVELS } from "./table.ts";
import { type TlsConfig, tlsConfig } from "./tls.ts";
import { parseListenUrls, parseUrls, type Url } from "./url.ts";
import { Values } from "./values.ts";

export interface Config extends ClusterConfig {
  /** Null: `initialCluster` has every founder. */
  readonly discovery: Discovery | null;
  readonly dataDir: string;
  /** Where the log lies instead; null: with the rest. */
  readonly walDir: string | null;
  /** This member goes on alone with its data, whoever belonged to its cluster. */
  readonly forceNewCluster: boolean;
  readonly listenPeerUrls: readonly Url[];
  readonly listenClientUrls: readonly Url[];
  /** HTTP alone; empty: at `listenClientUrls` with all else. */
  readonly listenHttpUrls: readonly Url[];
  /** More places for those who watch over this member. */
  readonly listenMetricsUrls: readonly Url[];
  /** Null: nobody speaks TLS there. */
  readonly clientTls: TlsConfig | null;
  readonly peerTls: TlsConfig | null;
  readonly auth: AuthConfig;
  readonly hasGateway: boolean;
  /** Whose pages may read what is answered over HTTP, and under which names it is asked. Null: all. */
  readonly httpOrigins: ReadonlySet<string> | null;
  readonly httpHosts: ReadonlySet<string> | null;
  readonly advertiseClientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Calls of clients are timed. */
  readonly extensiveMetrics: boolean;
  readonly logLevel: LogLevel;
  /** "stderr", "stdout", or a file to append to. */
  readonly logOutputs: readonly string[];
  /** Null: its files grow. */
  readonly logRotation: LogRotation | null;
  /** Whether changes of the membership that would endanger the quorum are refused. */
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  /** The log is cut after so many entries. */
  readonly snapshotCount: number;
  /** Entries kept behind the cut, for followers that lag a little. */
  readonly catchUpEntries: number;
  /** Null: no quota. */
  readonly quotaBytes: number | null;
  /** What the cluster keeps of its history; null: all that nobody compacts. */
  readonly retention: Retention | null;
  /** Whether members hold the same. */
  readonly corruption: CorruptionConfig;
  readonly requestMaxBytes: number;
  readonly txnOperationsMax: number;
  readonly txnReadMaxBytes: number;
  /** Calls at a time on one connection of a client. */
  readonly streamsMax: number;
  /** Requests that take longer are logged. */
  readonly slowRequestMs: number;
  /** Clients may ask whether their connection lives this often; null: as often as they like. */
  readonly pingMinMs: number | null;
  /** At a start the store is defragmented when the disk gets so much back. */
  readonly defragmentFromBytes: number;
  /** What was applied goes into the store's file after so long, or so many operations. */
  readonly backendCommitMs: number;
  readonly backendOperationsMax: number;
  /** How often watchers that asked for it and were sent nothing are told how far they are. */
  readonly watchProgressMs: number;
}

export interface CorruptionConfig {
  readonly atStart: boolean;
  /** How often the leader compares everybody's data; null: never. */
  readonly everyMs: number | null;
  /** How often it looks whether there was a compaction, to do so after it; null: never. */
  readonly afterCompactionsMs: number | null;
}

export type LogLevel = (typeof LOG_LEVELS)[number];

export type ConfigResult =
  | { readonly kind: "config"; readonly config: Config; readonly warnings: readonly string[] }
  /** All is in a file; `others`: flags and variables that were given beside it, and do not count. */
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
/** What etcd's program can be beside a server. */
const OTHER_PROGRAMS: ReadonlySet<string> = new Set(["gateway", "grpc-proxy"]);

/** `argv` without node and script. Never touches the system. */
export function parseConfig(argv: readonly string[], env: Environment): ConfigResult {
  if (argv.some((word) => /^--?(help|h)$/.test(word))) return { kind: "help", text: helpText() };
  if (argv.some((word) => /^--?version$/.test(word))) return { kind: "version" };
  return orError(() => {
    const [word = ""] = argv;
    if (OTHER_PROGRAMS.has(word)) throw new ConfigError(`etcd-ts is a server, and has no "${word}": run etcd's own`);
    const given = readArguments(argv);
    const file = configFile(given, env);
    if (file !== null) return { kind: "file", ...file };
    const flags = readFlags(given, env);
    if (flags.values.has("listen-client-urls") && !flags.values.has("advertise-client-urls"))
      throw new ConfigError("--advertise-client-urls is required when --listen-client-urls is set explicitly");
    return configOf(flags);
  });
}

/** In etcd's words. */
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

/** Throws `ConfigError`. */
export function configOf(flags: FlagValues): ConfigResult {
  return { kind: "config", config: buildConfig(new Values(flags)), warnings: [...new Set(flags.warnings)] };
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
  // An empty value is etcd's default too: nobody means a directory without a name.
  const dataDir = values.text("data-dir", "") || `${cluster.name}.etcd`;
  const advertised = values.text("advertise-client-urls", DEFAULTS.clientUrls);
  const outputs = logOutputs(values.text("log-outputs", "default"));
  return {
    ...cluster,
    discovery: discoveryOf(values),
    dataDir,
    walDir: values.text("wal-dir", "") || null,
    forceNewCluster: values.bool("force-new-cluster", false),
    listenPeerUrls,
    listenClientUrls: clientUrls,
    listenHttpUrls: httpUrls,
    listenMetricsUrls: metricsUrls,
    clientTls: tlsConfig(values, "client", [...clientUrls, ...httpUrls, ...metricsUrls], dataDir),
    peerTls: tlsConfig(values, "peer", listenPeerUrls, dataDir),
    auth: authConfig(values),
    hasGateway: values.bool("enable-grpc-gateway", true),
    httpOrigins: allowed(values, "cors"),
    httpHosts: allowed(values, "host-whitelist"),
    advertiseClientUrls: parseUrls("advertise-client-urls", advertised).map((url) => url.text),
    heartbeatMs,
    electionMs: electionMs(values, heartbeatMs),
    extensiveMetrics: values.oneOf("metrics", ["basic", "extensive"], "basic") === "extensive",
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
    txnReadMaxBytes: values.positive("max-txn-read-bytes", DEFAULTS.txnReadBytes),
    streamsMax: streamsMax(values),
    slowRequestMs: values.durationMs("warning-unary-request-duration", "300ms"),
    pingMinMs: values.durationMs("grpc-keepalive-min-time", "0") || null,
    defragmentFromBytes:
      values.natural("bootstrap-defrag-threshold-megabytes", 0) * 1024 ** 2 || Number.POSITIVE_INFINITY,
    // 0: the default, as in etcd; so with the next ones.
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

/** Each once. "default" is the journal under systemd in etcd, which also keeps what is said on stderr. */
function logOutputs(text: string): readonly string[] {
  const outputs = text.split(",").map((output) => output.trim());
  return [...new Set(outputs.map((output) => (/^(default|systemd\/journal|)$/.test(output) ? "stderr" : output)))];
}

function quotaBytes(values: Values): number | null {
  const bytes = values.integer("quota-backend-bytes", 0);
  if (bytes < 0) return null;
  return bytes === 0 ? DEFAULT_QUOTA_BYTES : bytes;
}

/** A number counts hours, or revisions; anything else is a duration. */
function retention(values: Values): Retention | null {
  const flag = "auto-compaction-retention";
  const text = values.text(flag, "0") || "0";
  const isNumber = /^\d+$/.test(text);
  const mode = values.oneOf("auto-compaction-mode", ["periodic", "revision"], "periodic");
  const kept = isNumber ? Number(text) * (mode === "periodic" ? HOUR_MS : 1) : parseDurationMs(text);
  if (mode === "revision" && !isNumber)
    throw new ConfigError(
      `--${flag}: "${text}" is no number of revisions, which --auto-compaction-mode=revision wants`,
    );
  if (kept === null || !Number.isSafeInteger(Math.ceil(kept)))
    throw new ConfigError(`--${flag}: "${text}" is neither a duration like 30m nor a number of hours`);
  if (kept === 0) return null;
  return mode === "periodic" ? { kind: "time", ms: kept } : { kind: "revisions", count: kept };
}

/** As many as HTTP/2 can say. */
function streamsMax(values: Values): number {
  const count = values.positiveOrDefault("max-concurrent-streams", DEFAULTS.streams);
  if (count <= DEFAULTS.streams) return count;
  throw new ConfigError(`--max-concurrent-streams: "${count}" must be at most ${DEFAULTS.streams}`);
}

/** Too short is as short as allowed. */
function watchProgressMs(values: Values): number {
  const ms = values.durationMs("watch-progress-notify-interval", "0");
  return ms === 0 ? DEFAULT_WATCH_PROGRESS_MS : Math.max(ms, WATCH_PROGRESS_MIN_MS);
}
