/** Estimates a cluster's load from the rates of some or all of its members. */
import { formatRate } from "../model/format.ts";
import { ACTIVE_PEERS, ClusterRates } from "./cluster-rates.ts";
import { DELETES, type MemberRates, PEER_BYTES, PUTS, RANGES } from "./member-rates.ts";
import { exceeds, LEASES_GRANTED, LEASES_REVOKED, type Requests, requestsOf } from "./requests.ts";

const PUT_BYTES = "etcd_debugging_mvcc_total_put_size_in_bytes";
const RECEIVED_BYTES = "etcd_network_client_grpc_received_bytes_total";
const KEYS = "etcd_debugging_mvcc_keys_total";
/** etcd-ts exports none of these. There are several, because a scrape may be filtered. */
const GO_METRICS = ["etcd_server_go_version", "go_goroutines", ACTIVE_PEERS, RANGES, PUT_BYTES];
/** Roughly what a request without a value takes: a key and the protobuf framing. */
const SMALL_REQUEST_BYTES = 24;

/** Rates are per second, for the whole cluster. Null means that the members do not export it. */
export interface ObservedLoad {
  readonly isGo: boolean;
  /** The oldest release that a member reports. */
  readonly version: string | null;
  readonly members: number;
  /** The number of members whose metrics were read. The others are assumed to have as many clients. */
  readonly scraped: number;
  readonly restarts: number;
  readonly seconds: number;
  readonly mix: Requests["mix"];
  readonly keys: number;
  /** The mean size of a written key and its value. Null if no written bytes were counted. */
  readonly putBytes: number | null;
  /** Whether the members count those bytes. Otherwise they are estimated from the sizes of all requests. */
  readonly countsPutBytes: boolean;
  /** The bytes sent to clients for each read, without watch events. Null without reads. */
  readonly bytesPerRead: number | null;
  readonly watchers: number;
  /** The number of watchers that a change reaches. Null without changes. */
  readonly fanOut: number | null;
  readonly leases: {
    readonly keepalives: number;
    readonly grants: number;
    /** Grants less revocations since a member started. Too low if leases are older than that. */
    readonly live: number;
    readonly ttlSeconds: number | null;
  };
  readonly compactions: number;
  readonly peerRttMs: number | null;
  /** Where the metrics are incomplete or disagree. They quote no free text, so they are safe in a plan's comments. */
  readonly warnings: readonly string[];
}

/** Throws `PlanError` unless these are different members of one cluster, whose metrics count requests. */
export function observedLoad(all: readonly MemberRates[]): ObservedLoad {
  const cluster = new ClusterRates(all);
  const mean = (histogram: string): number | null =>
    ratio(
      cluster.total(({ last }) => last.sum(`${histogram}_sum`)),
      cluster.total(({ last }) => last.sum(`${histogram}_count`)),
    );
  const requests = requestsOf(cluster);
  const puts = cluster.replicated(PUTS);
  const countsPutBytes = all.some(({ last }) => last.has(PUT_BYTES));
  const putBytes = countsPutBytes ? ratio(cluster.replicated(PUT_BYTES), puts) : estimatedPutBytes(cluster, requests);
  const events =
    cluster.served("etcd_debugging_mvcc_events_total") || cluster.served("grpc_server_msg_sent_total", "Watch");
  const readBytes = cluster.served("etcd_network_client_grpc_sent_bytes_total") - events * (putBytes ?? 0);
  const rttSeconds = mean("etcd_network_peer_round_trip_time_seconds");
  return {
    isGo: GO_METRICS.some((name) => cluster.has(name)),
    version: versionsOf(cluster)[0] ?? null,
    members: cluster.members,
    scraped: all.length,
    restarts: all.filter(({ hasRestarted }) => hasRestarted).length,
    seconds: cluster.most(({ seconds }) => seconds),
    mix: requests.mix,
    keys: cluster.most(({ last }) => last.sum(KEYS)),
    putBytes,
    countsPutBytes,
    bytesPerRead: ratio(Math.max(0, readBytes), requests.mix["get-linearizable"]),
    watchers: cluster.total(({ last }) => last.sum("etcd_debugging_mvcc_watcher_total")),
    fanOut: ratio(events, puts + cluster.replicated(DELETES)),
    leases: {
      keepalives: requests.keepalives,
      grants: requests.grants,
      live: cluster.most(({ last }) => last.sum(LEASES_GRANTED) - last.sum(LEASES_REVOKED)),
      ttlSeconds: mean("etcd_debugging_lease_ttl_total"),
    },
    compactions: requests.compactions,
    peerRttMs: rttSeconds === null ? null : rttSeconds * 1000,
    warnings: [...memberWarnings(cluster), ...requests.warnings],
  };
}

/** etcd-ts and early releases do not count the bytes that are put, so those come from the requests' sizes. */
function estimatedPutBytes(cluster: ClusterRates, { mix, keepalives, writesReceived }: Requests): number | null {
  const otherBytes = SMALL_REQUEST_BYTES * (mix["get-linearizable"] + mix.delete + mix.remove + keepalives / 2);
  const receivedBytes = cluster.served(RECEIVED_BYTES);
  return receivedBytes === 0 ? null : ratio(Math.max(0, receivedBytes - otherBytes), writesReceived);
}

/** The releases that the members report, oldest first. */
function versionsOf({ scraped }: ClusterRates): readonly string[] {
  const versions = new Set(scraped.flatMap(({ last }) => last.values("etcd_server_version", "server_version")));
  return [...versions]
    .filter((version) => /^\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(version))
    .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

function memberWarnings(cluster: ClusterRates): readonly string[] {
  const warnings: string[] = [];
  const versions = versionsOf(cluster);
  if (versions.length > 1) warnings.push(`the members run ${versions.join(" and ")}; the plan names the oldest`);
  const applied = cluster.scraped
    .filter(({ last, hasRestarted }) => last.has(PUTS) && !hasRestarted)
    .map((member) => member.rate(PUTS));
  const fastest = Math.max(...applied);
  const slowest = Math.min(...applied);
  if (applied.length > 1 && exceeds(fastest, slowest))
    warnings.push(
      `the members applied between ${formatRate(slowest)} and ${formatRate(fastest)} puts: one lags, or the scrapes are of different times or clusters`,
    );
  const hasFollower = cluster.scraped.some(({ last }) => last.get("etcd_server_is_leader") === 0);
  if ((hasFollower || cluster.members > 1) && !cluster.scraped.some(({ last }) => last.has(PEER_BYTES)))
    warnings.push(`the metrics lack ${PEER_BYTES}, so the plan has as many members as were scraped`);
  if (!cluster.scraped.some(({ last }) => last.has(KEYS)))
    warnings.push(`the metrics lack ${KEYS}, so the number of keys is a guess`);
  return warnings;
}

function ratio(part: number, whole: number): number | null {
  return whole > 0 ? part / whole : null;
}
