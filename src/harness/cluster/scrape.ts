/** Extracts the few series that a run records from a member's /metrics. */
import type { Durations, RaftState } from "../model/server.ts";

/** The recorded metrics, under the names that Go etcd has used since 3.4. */
const NAMES = {
  started: "process_start_time_seconds",
  cpu: "process_cpu_seconds_total",
  resident: "process_resident_memory_bytes",
  hasLeader: "etcd_server_has_leader",
  isLeader: "etcd_server_is_leader",
  isLearner: "etcd_server_is_learner",
  pending: "etcd_server_proposals_pending",
  db: "etcd_mvcc_db_total_size_in_bytes",
  dbInUse: "etcd_mvcc_db_total_size_in_use_in_bytes",
  walFsync: "etcd_disk_wal_fsync_duration_seconds",
  backendCommit: "etcd_disk_backend_commit_duration_seconds",
} as const;
/** Asks for only these metrics. Servers without the filter ignore it, and send about 150 KB. */
export const SCRAPE_PATH: string = `/metrics?${Object.values(NAMES)
  .map((name) => `name%5B%5D=${name}`)
  .join("&")}`;
/** Matches a line of one of these metrics, and captures its name, labels and value. */
const SERIES = new RegExp(`\\n((?:${Object.values(NAMES).join("|")})\\w*)(?:\\{(.*)\\})? +(\\S+)`, "g");

/** One reading of /metrics. Counters are totals since the process started. What the server lacks is undefined. */
export interface Scrape {
  /** The start time of the process, which tells a restart from counters that merely grew. */
  readonly startedSeconds: number | undefined;
  readonly cpuSeconds: number | undefined;
  readonly residentBytes: number | undefined;
  readonly role: RaftState | undefined;
  readonly dbBytes: number | undefined;
  readonly dbInUseBytes: number | undefined;
  readonly pendingProposals: number | undefined;
  readonly walFsync: Durations | undefined;
  readonly backendCommit: Durations | undefined;
}

/** Parses Prometheus's text format. Skips all other series in one pass, to spare the load generator. */
export function parseScrape(text: string): Scrape {
  const values = new Map<string, number>();
  const cumulative = new Map<string, [bound: string, count: number][]>();
  for (const [, name = "", labels = "", written] of `\n${text}`.matchAll(SERIES)) {
    const value = Number(written);
    if (!Number.isFinite(value)) continue;
    const bound = /\ble="([^"]+)"/.exec(labels)?.[1];
    if (bound === undefined) values.set(name, value);
    else cumulative.set(name, [...(cumulative.get(name) ?? []), [bound, value]]);
  }
  const durations = (name: string): Durations | undefined => {
    const [count, sumSeconds] = [values.get(`${name}_count`), values.get(`${name}_sum`)];
    if (count === undefined || sumSeconds === undefined) return undefined;
    // The format lists buckets in increasing order.
    const buckets = (cumulative.get(`${name}_bucket`) ?? [])
      .map(([bound, upTo], i, all) => [bound, upTo - (all[i - 1]?.[1] ?? 0)] as const)
      .filter(([, inside]) => inside > 0);
    return { count, sumSeconds, buckets: Object.fromEntries(buckets) };
  };
  return {
    startedSeconds: values.get(NAMES.started),
    cpuSeconds: values.get(NAMES.cpu),
    residentBytes: values.get(NAMES.resident),
    role: roleOf(values),
    dbBytes: values.get(NAMES.db),
    dbInUseBytes: values.get(NAMES.dbInUse),
    pendingProposals: values.get(NAMES.pending),
    walFsync: durations(NAMES.walFsync),
    backendCommit: durations(NAMES.backendCommit),
  };
}

function roleOf(values: ReadonlyMap<string, number>): RaftState | undefined {
  const hasLeader = values.get(NAMES.hasLeader);
  if (hasLeader === undefined) return undefined;
  if (hasLeader === 0) return "leaderless";
  if (values.get(NAMES.isLeader) === 1) return "leader";
  return values.get(NAMES.isLearner) === 1 ? "learner" : "follower";
}
