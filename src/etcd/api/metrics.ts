/** The Prometheus metrics of a member, with etcd's names and help texts. */
import { Counter, Gauge, Registry } from "prom-client";
import { hex, type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Interceptor } from "../../grpc/interceptors.ts";
import type { MemoryBudget } from "../../grpc/memory-budget.ts";
import type { MemberBackend } from "./backend-interfaces.ts";
import { type CallMetrics, callMetrics } from "./interceptors/call-metrics.ts";
import type { LatencyHistograms } from "./latency-histograms.ts";
import type { LeaseBackend, LeaseCounts } from "./lease.ts";
import { CLUSTER_VERSION, minorOf, SERVER_VERSION } from "./version.ts";

export interface MetricsOptions {
  readonly member: MemberBackend;
  /** The backend quota, or null if unlimited. */
  readonly quotaBytes: number | null;
  readonly durations: LatencyHistograms;
  readonly process: ProcessStats;
}

/** Process statistics, read on each scrape. */
export interface ProcessStats {
  /** Start time in seconds since the Unix epoch. */
  readonly startedSeconds: number;
  readonly commandLine: readonly string[];
  /** Number of open file descriptors, or null if the OS does not report it. `filesMax` is their limit. */
  readonly openFiles: number | null;
  readonly filesMax: number | null;
}

export interface KeyStats {
  readonly keys: number;
  readonly puts: number;
  readonly deletes: number;
}

export interface WalStats {
  readonly writtenBytes: number;
}

/** Traffic counters between this member and one peer. */
export interface PeerStats {
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly sendFailures: number;
  readonly snapshotsSent: number;
  readonly snapshotSendFailures: number;
  readonly snapshotsInFlight: number;
  readonly snapshotsReceived: number;
  readonly snapshotReceiveFailures: number;
}

const PEER_SERIES: readonly (readonly [keyof PeerStats, "To" | "From", string, string])[] = [
  ["sentBytes", "To", "etcd_network_peer_sent_bytes_total", "The total number of bytes sent to peers."],
  ["receivedBytes", "From", "etcd_network_peer_received_bytes_total", "The total number of bytes received from peers."],
  ["sendFailures", "To", "etcd_network_peer_sent_failures_total", "The total number of send failures from peers."],
  ["snapshotsSent", "To", "etcd_network_snapshot_send_success", "Total number of successful snapshot sends"],
  ["snapshotSendFailures", "To", "etcd_network_snapshot_send_failures", "Total number of snapshot send failures"],
  ["snapshotsInFlight", "To", "etcd_network_snapshot_send_inflights_total", "Total number of inflight snapshot sends"],
  [
    "snapshotsReceived",
    "From",
    "etcd_network_snapshot_receive_success",
    "Total number of successful snapshot receives",
  ],
  [
    "snapshotReceiveFailures",
    "From",
    "etcd_network_snapshot_receive_failures",
    "Total number of snapshot receive failures",
  ],
];

/** The registry behind `/metrics`. Values are read at scrape time. */
export class Metrics {
  readonly #registry = new Registry();
  #callCounters: CallMetrics["counters"] = new Map();
  #healthy = 0;
  #unhealthy = 0;

  constructor({ member, quotaBytes, durations, process }: MetricsOptions) {
    for (const histogram of durations.all) this.#registry.registerMetric(histogram);
    this.#process(process);
    this.#server(member, quotaBytes);
    this.#store(member);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** The metrics with the given names, or all if there are none. Unknown names are ignored. */
  async text(names: readonly string[] = []): Promise<string> {
    const counters = [...this.#callCounters].filter(([name]) => names.length === 0 || names.includes(name));
    const calls = counters.map(([, text]) => text());
    if (names.length === 0) return [await this.#registry.metrics(), ...calls].join("\n");
    const named = this.#registry.getMetricsAsArray().filter(({ name }) => names.includes(name));
    const texts = await Promise.all(named.map(({ name }) => this.#registry.getSingleMetricAsString(name)));
    return [...texts.map((text) => `${text}\n`), ...calls].join("");
  }

  /** Counts one `/health` request by its result. */
  countHealthCheck(isHealthy: boolean): void {
    if (isHealthy) this.#healthy++;
    else this.#unhealthy++;
  }

  /** Registers the gRPC call metrics, and returns the interceptor that feeds them. */
  addCalls(isExtensive: boolean): Interceptor {
    const { interceptor, counters } = callMetrics(this.#registry, isExtensive);
    this.#callCounters = counters;
    return interceptor;
  }

  /** Registers the lease metrics. */
  addLeases(leases: Pick<LeaseBackend, "counts">): void {
    const counted: readonly (readonly [keyof LeaseCounts, string, string])[] = [
      ["granted", "etcd_debugging_lease_granted_total", "The total number of granted leases."],
      ["revoked", "etcd_debugging_lease_revoked_total", "The total number of revoked leases."],
      ["renewed", "etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader."],
      ["expired", "etcd_debugging_server_lease_expired_total", "The total number of expired leases."],
    ];
    for (const [key, name, help] of counted) this.#counter(name, help, () => leases.counts[key]);
  }

  /** Registers the key count and the put and delete counters. */
  addKeys(read: () => KeyStats): void {
    this.#gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", () => read().keys);
    this.#counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", () => read().puts);
    this.#counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", () => read().deletes);
  }

  /** Registers the bytes written to the WAL. Despite its name, the metric is a gauge in etcd. */
  addWal(wal: WalStats): void {
    this.#gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", () => wal.writtenBytes);
  }

  /** Registers the metrics of the memory budget, which etcd does not have. */
  addClientQueues(memory: MemoryBudget): void {
    this.#gauge("etcd_ts_client_queue_bytes", "Bytes queued for clients.", () => memory.heldBytes);
    this.#gauge(
      "etcd_ts_client_queue_limit_bytes",
      "The budget for bytes queued for clients.",
      () => memory.limitBytes,
    );
    this.#counter(
      "etcd_ts_client_queue_evictions_total",
      "Total number of streams and connections ended to stay within the budget.",
      () => memory.evictions,
    );
  }

  /** Registers the auth store's revision. */
  addAuth(read: () => { readonly revision: number }): void {
    this.#gauge("etcd_debugging_auth_revision", "The current revision of auth store.", () => read().revision);
  }

  /** Registers per-peer network metrics, for the peers that exist at scrape time. */
  addPeers(read: () => ReadonlyMap<MemberId, PeerStats>): void {
    for (const [key, label, name, help] of PEER_SERIES) {
      const Metric = key === "snapshotsInFlight" ? Gauge : Counter;
      new Metric({
        name,
        help,
        labelNames: [label],
        registers: [this.#registry],
        collect(this: Counter | Gauge) {
          this.reset();
          for (const [peer, counts] of read()) this.inc({ [label]: hex(peer) }, counts[key]);
        },
      });
    }
  }

  #process(own: ProcessStats): void {
    this.#counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    });
    this.#gauge("process_resident_memory_bytes", "Resident memory size in bytes.", () => process.memoryUsage.rss());
    this.#gauge("process_start_time_seconds", "Start time of the process since unix epoch.", () => own.startedSeconds);
    if (own.openFiles !== null)
      this.#gauge("process_open_fds", "Number of open file descriptors.", () => own.openFiles ?? 0);
    if (own.filesMax !== null)
      this.#gauge("process_max_fds", "Maximum number of open file descriptors.", () => own.filesMax ?? 0);
  }

  #server(member: MemberBackend, quotaBytes: number | null): void {
    const status = (): MemberBackend["status"] => member.status;
    this.#gauge("etcd_server_has_leader", "Whether or not a leader exists.", () =>
      status().leader === NO_MEMBER ? 0 : 1,
    );
    this.#gauge("etcd_server_is_leader", "Whether or not this member is a leader.", () =>
      status().role === "leader" ? 1 : 0,
    );
    this.#gauge("etcd_server_is_learner", "Whether or not this member is a learner.", () => (member.isLearner ? 1 : 0));
    this.#counter("etcd_server_health_success", "The total number of successful health checks", () => this.#healthy);
    this.#counter("etcd_server_health_failures", "The total number of failed health checks", () => this.#unhealthy);
    this.#counter(
      "etcd_server_leader_changes_seen_total",
      "The number of leader changes seen.",
      () => status().leaderChangesTotal,
    );
    this.#gauge(
      "etcd_server_proposals_committed_total",
      "The total number of consensus proposals committed.",
      () => status().commitIndex,
    );
    this.#gauge(
      "etcd_server_proposals_applied_total",
      "The total number of consensus proposals applied.",
      () => status().appliedIndex,
    );
    this.#gauge(
      "etcd_server_proposals_pending",
      "The current number of pending proposals to commit.",
      () => status().proposalsPending,
    );
    this.#counter(
      "etcd_server_proposals_failed_total",
      "The total number of failed proposals seen.",
      () => status().proposalsFailedTotal,
    );
    this.#gauge(
      "etcd_server_quota_backend_bytes",
      "Current backend storage quota size in bytes.",
      () => quotaBytes ?? 0,
    );
    const labels = { server_id: hex(status().identity.member), server_version: SERVER_VERSION };
    this.#label(
      "etcd_server_id",
      "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
      {
        server_id: labels.server_id,
      },
    );
    this.#label("etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", {
      server_version: labels.server_version,
    });
    new Gauge({
      name: "etcd_cluster_version",
      help: "Which version is running. 1 for 'cluster_version' label with current cluster version",
      labelNames: ["cluster_version"],
      registers: [this.#registry],
      collect() {
        this.reset();
        this.set({ cluster_version: minorOf(status().downgradeTarget ?? CLUSTER_VERSION) }, 1);
      },
    });
  }

  #store(member: MemberBackend): void {
    this.#gauge(
      "etcd_mvcc_db_total_size_in_bytes",
      "Total size of the underlying database in bytes.",
      () => member.status.sizeBytes,
    );
    this.#gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes",
      "Total size of the database logically in use in bytes.",
      () => member.status.sizeInUseBytes,
    );
    this.#gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", () => member.status.revision);
    this.#gauge(
      "etcd_debugging_mvcc_compact_revision",
      "The revision of the last compaction in store.",
      () => member.status.compactedRevision,
    );
    this.#gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", () => member.watches.watcherCount);
    this.#gauge(
      "etcd_debugging_mvcc_watch_stream_total",
      "Total number of watch streams.",
      () => member.watches.streamCount,
    );
  }

  #gauge(name: string, help: string, read: () => number): void {
    new Gauge({
      name,
      help,
      registers: [this.#registry],
      collect() {
        this.set(read());
      },
    });
  }

  #counter(name: string, help: string, read: () => number): void {
    new Counter({
      name,
      help,
      registers: [this.#registry],
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  }

  #label(name: string, help: string, labels: Readonly<Record<string, string>>): void {
    new Gauge({ name, help, labelNames: Object.keys(labels), registers: [this.#registry] }).set(labels, 1);
  }
}
