/** Extracts the few series that a run records from a member's /metrics. */
import { Exposition } from "../../base/exposition.ts";
import { type Counters, countersOf, type Durations, type RaftState } from "../model/server.ts";

/** The recorded metrics, under the names that Go etcd has used since 3.4. */
const NAMES = {
  started: "process_start_time_seconds",
  cpu: "process_cpu_seconds_total",
  resident: "process_resident_memory_bytes",
  openFiles: "process_open_fds",
  goroutines: "go_goroutines",
  watchers: "etcd_debugging_mvcc_watcher_total",
  compactRevision: "etcd_debugging_mvcc_compact_revision",
  hasLeader: "etcd_server_has_leader",
  isLeader: "etcd_server_is_leader",
  isLearner: "etcd_server_is_learner",
  pending: "etcd_server_proposals_pending",
  db: "etcd_mvcc_db_total_size_in_bytes",
  dbInUse: "etcd_mvcc_db_total_size_in_use_in_bytes",
  walFsync: "etcd_disk_wal_fsync_duration_seconds",
  backendCommit: "etcd_disk_backend_commit_duration_seconds",
  peerSentBytes: "etcd_network_peer_sent_bytes_total",
  clientSentBytes: "etcd_network_client_grpc_sent_bytes_total",
  walBytes: "etcd_disk_wal_write_bytes_total",
  allocatedBytes: "go_memstats_alloc_bytes_total",
  gcCycles: "go_gc_duration_seconds_count",
  gcPauseSeconds: "go_gc_duration_seconds_sum",
} as const;
/** How a store reports that it has never been compacted. `Exposition` skips negative values. */
const NEVER_COMPACTED = `${NAMES.compactRevision} -1\n`;
/** Asks for only these metrics. Servers without the filter ignore it, and send about 150 KB. */
export const SCRAPE_PATH: string = `/metrics?${Object.values(NAMES)
  .map((name) => `name%5B%5D=${name}`)
  .join("&")}`;

/** One reading of /metrics. Counters are totals since the process started. What the server lacks is undefined. */
export interface Scrape {
  /** The start time of the process, which tells a restart from counters that merely grew. */
  readonly startedSeconds: number | undefined;
  readonly cpuSeconds: number | undefined;
  readonly residentBytes: number | undefined;
  readonly openFiles: number | undefined;
  readonly goroutines: number | undefined;
  readonly watchers: number | undefined;
  /** 0 before the first compaction. */
  readonly compactRevision: number | undefined;
  readonly role: RaftState | undefined;
  readonly dbBytes: number | undefined;
  readonly dbInUseBytes: number | undefined;
  readonly pendingProposals: number | undefined;
  readonly walFsync: Durations | undefined;
  readonly backendCommit: Durations | undefined;
  readonly counters: Counters | undefined;
}

/** Skips all other series, to spare the load generator. */
export function parseScrape(text: string): Scrape {
  const values = new Exposition(text, Object.values(NAMES));
  const durations = (name: string): Durations | undefined => {
    const [count, sumSeconds] = [values.get(`${name}_count`), values.get(`${name}_sum`)];
    if (count === undefined || sumSeconds === undefined) return undefined;
    // The format lists buckets in increasing order.
    const buckets = values
      .values(`${name}_bucket`, "le")
      .map((le) => [le, values.sum(`${name}_bucket`, { le })] as const)
      .map(([bound, upTo], i, all) => [bound, upTo - (all[i - 1]?.[1] ?? 0)] as const)
      .filter(([, inside]) => inside > 0);
    return { count, sumSeconds, buckets: Object.fromEntries(buckets) };
  };
  return {
    startedSeconds: values.get(NAMES.started),
    cpuSeconds: values.get(NAMES.cpu),
    residentBytes: values.get(NAMES.resident),
    openFiles: values.get(NAMES.openFiles),
    goroutines: values.get(NAMES.goroutines),
    watchers: values.get(NAMES.watchers),
    compactRevision: text.includes(NEVER_COMPACTED) ? 0 : values.get(NAMES.compactRevision),
    role: roleOf(values),
    dbBytes: values.get(NAMES.db),
    dbInUseBytes: values.get(NAMES.dbInUse),
    pendingProposals: values.get(NAMES.pending),
    walFsync: durations(NAMES.walFsync),
    backendCommit: durations(NAMES.backendCommit),
    counters: countersOf((counter) => values.get(NAMES[counter])),
  };
}

function roleOf(values: Exposition): RaftState | undefined {
  const hasLeader = values.get(NAMES.hasLeader);
  if (hasLeader === undefined) return undefined;
  if (hasLeader === 0) return "leaderless";
  if (values.get(NAMES.isLeader) === 1) return "leader";
  return values.get(NAMES.isLearner) === 1 ? "learner" : "follower";
}
