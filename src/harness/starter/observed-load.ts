/** Estimates a cluster's load from the rates of some or all of its members. */
import { PlanError } from "../plan/error.ts";
import { CALLS, idOf, type MemberRates } from "./member-rates.ts";

const PUTS = "etcd_mvcc_put_total";
const PUT_BYTES = "etcd_debugging_mvcc_total_put_size_in_bytes";
const PEER_BYTES = "etcd_network_peer_sent_bytes_total";
/** Roughly what a request without a value takes: a key and the protobuf framing. */
const SMALL_REQUEST_BYTES = 24;

/** Rates are per second, for the whole cluster. Null means that the members do not export it. */
export interface ObservedLoad {
  readonly version: string | null;
  readonly members: number;
  /** The number of members whose metrics were read. The others are assumed to have as many clients. */
  readonly scraped: number;
  readonly restarts: number;
  readonly seconds: number;
  readonly mix: Readonly<Record<"get-linearizable" | "put" | "delete" | "update" | "remove", number>>;
  readonly keys: number;
  /** The mean size of a written key and its value. Null if nothing was written. */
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
}

/** Throws `PlanError` if a member is there twice. */
export function observedLoad(all: readonly MemberRates[]): ObservedLoad {
  const ids = all.map(({ last }) => idOf(last));
  const twice = all.find((_, i) => ids[i] !== "" && ids.indexOf(ids[i] as string) < i);
  if (twice !== undefined) throw new PlanError(`${twice.source}: this member is named twice`);
  // Go etcd, which alone has this gauge, keeps a removed peer's series, but they no longer grow. etcd-ts drops them,
  // and counts no bytes between two followers.
  const isCurrent = (one: MemberRates, To: string): boolean =>
    !one.last.has("etcd_network_active_peers") || one.rate(PEER_BYTES, { To }) > 0;
  const peers = (one: MemberRates): number =>
    one.last.values(PEER_BYTES, "To").filter((To) => isCurrent(one, To)).length;
  /** For what every member sees in full. */
  const most = (read: (one: MemberRates) => number): number => Math.max(...all.map(read));
  const members = Math.max(all.length, 1 + most(peers));
  /** For what each member sees of its own clients. */
  const total = (read: (one: MemberRates) => number): number =>
    (all.reduce((sum, one) => sum + read(one), 0) * members) / all.length;
  const rate = (name: string, grpc_method?: string): number =>
    total((one) => one.rate(name, grpc_method === undefined ? {} : { grpc_method }));
  const mean = (histogram: string): number | null =>
    ratio(
      total(({ last }) => last.sum(`${histogram}_sum`)),
      total(({ last }) => last.sum(`${histogram}_count`)),
    );
  const [puts, deletes] = [most((one) => one.rate(PUTS)), most((one) => one.rate("etcd_mvcc_delete_total"))];
  const mix = mixOf((method) => rate(CALLS, method), { puts, deletes }, all.length < members);
  const keepalives = rate("grpc_server_msg_received_total", "LeaseKeepAlive");
  const sent = rate(CALLS, "Put") + mix.update;
  // etcd-ts and early releases do not count the bytes that are put, so those come from the requests' sizes.
  const otherBytes = SMALL_REQUEST_BYTES * (rate(CALLS, "Range") + mix.delete + mix.remove + keepalives / 2);
  const countsPutBytes = all.some(({ last }) => last.has(PUT_BYTES));
  const putBytes = countsPutBytes
    ? ratio(
        most((one) => one.rate(PUT_BYTES)),
        puts,
      )
    : ratio(Math.max(0, rate("etcd_network_client_grpc_received_bytes_total") - otherBytes), sent);
  const events = rate("etcd_debugging_mvcc_events_total") || rate("grpc_server_msg_sent_total", "Watch");
  const readBytes = rate("etcd_network_client_grpc_sent_bytes_total") - events * (putBytes ?? 0);
  const rttSeconds = mean("etcd_network_peer_round_trip_time_seconds");
  return {
    version: /^\d+\.\d+\.\d+$/.exec(all[0]?.last.values("etcd_server_version", "server_version")[0] ?? "")?.[0] ?? null,
    members,
    scraped: all.length,
    restarts: all.filter(({ hasRestarted }) => hasRestarted).length,
    seconds: most(({ seconds }) => seconds),
    mix,
    keys: most(({ last }) => last.sum("etcd_debugging_mvcc_keys_total")),
    putBytes,
    countsPutBytes,
    bytesPerRead: ratio(Math.max(0, readBytes), mix["get-linearizable"]),
    watchers: total(({ last }) => last.sum("etcd_debugging_mvcc_watcher_total")),
    fanOut: ratio(events, puts + deletes),
    leases: {
      keepalives,
      grants: rate(CALLS, "LeaseGrant"),
      live: most(
        ({ last }) => last.sum("etcd_debugging_lease_granted_total") - last.sum("etcd_debugging_lease_revoked_total"),
      ),
      ttlSeconds: mean("etcd_debugging_lease_ttl_total"),
    },
    compactions: rate(CALLS, "Compact"),
    peerRttMs: rttSeconds === null ? null : rttSeconds * 1000,
  };
}

/** `applied` are the changes per second that every member applies, whichever member received them. */
function mixOf(
  calls: (method: string) => number,
  applied: { readonly puts: number; readonly deletes: number },
  isPartial: boolean,
): ObservedLoad["mix"] {
  const [put, txn, deleted] = [calls("Put"), calls("Txn"), calls("DeleteRange")];
  // Transactions are divided like the changes that the other calls do not explain.
  const [txnPuts, txnDeletes] = [Math.max(0, applied.puts - put), Math.max(0, applied.deletes - deleted)];
  const remove = Math.min(txnDeletes, txn * (ratio(txnDeletes, txnPuts + txnDeletes) ?? 0));
  // What the members that were not scraped received shows only in what was applied.
  const allPuts = txn === 0 ? applied.puts : Math.min(put, applied.puts);
  return {
    "get-linearizable": calls("Range") + calls("RangeStream"),
    put: isPartial ? allPuts : put,
    delete: deleted,
    update: txn - remove,
    remove,
  };
}

function ratio(part: number, whole: number): number | null {
  return whole > 0 ? part / whole : null;
}
