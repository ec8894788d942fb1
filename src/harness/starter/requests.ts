/** Estimates a cluster's requests from three sources that check each other: gRPC, the store and the Raft log. */
import { formatRate } from "../model/format.ts";
import { PlanError } from "../plan/error.ts";
import type { ClusterRates } from "./cluster-rates.ts";
import { CALL_COUNTERS, COMMITTED, DELETES, PUTS, RANGES } from "./member-rates.ts";

/** Newer releases count Range requests here, whereas `RANGES` also counts each comparison on every member. */
const RANGE_REQUESTS = "etcd_server_range_duration_seconds_count";
export const LEASES_GRANTED = "etcd_debugging_lease_granted_total";
export const LEASES_REVOKED = "etcd_debugging_lease_revoked_total";
const LEASES_RENEWED = "etcd_debugging_lease_renewed_total";
const STREAM_MESSAGES = "grpc_server_msg_received_total";
/** Counters are not read at the same instant, so two rates agree unless they differ by more than both of these. */
const TOLERANCE = { share: 0.15, perSecond: 0.5 } as const;

/** Rates are per second, for the whole cluster. */
export interface Requests {
  readonly mix: Readonly<Record<"get-linearizable" | "put" | "delete" | "update" | "remove", number>>;
  /** The requests with a value that the members' received bytes stand for. With uneven clients, `mix` differs. */
  readonly writesReceived: number;
  readonly keepalives: number;
  readonly grants: number;
  readonly compactions: number;
  /** Where the sources are missing or disagree, and what the plan makes of that. */
  readonly warnings: readonly string[];
}

/** Whether the first rate per second is higher than the second by more than the timing of scrapes explains. */
export function exceeds(rate: number, other: number): boolean {
  return rate - other > Math.max(TOLERANCE.share * other, TOLERANCE.perSecond);
}

/** Throws `PlanError` if neither gRPC nor the store counts the requests. */
export function requestsOf(cluster: ClusterRates): Requests {
  const isWritten = !cluster.isPartial && cluster.replicated(PUTS) > 0;
  const isStuck = (name: string): boolean => isWritten && cluster.most(({ last }) => last.sum(name)) === 0;
  const counter = CALL_COUNTERS.find((name) => cluster.has(name) && !isStuck(name));
  return counter === undefined ? fromStore(cluster) : fromCalls(cluster, (method) => cluster.served(counter, method));
}

function fromStore(cluster: ClusterRates): Requests {
  const reads = [RANGE_REQUESTS, RANGES].find((name) => cluster.has(name));
  if (reads === undefined || !cluster.has(PUTS))
    throw new PlanError(`the metrics count no requests: they need ${CALL_COUNTERS[0]}, or ${RANGES} and ${PUTS}`);
  const transactions = reads === RANGES ? "their comparisons count as reads" : "their reads are left out";
  return {
    mix: {
      "get-linearizable": cluster.served(reads),
      put: cluster.replicated(PUTS),
      delete: cluster.replicated(DELETES),
      update: 0,
      remove: 0,
    },
    writesReceived: cluster.replicated(PUTS),
    keepalives: keepalivesOf(cluster),
    grants: cluster.replicated(LEASES_GRANTED),
    compactions: cluster.replicated("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"),
    warnings: [
      `the metrics lack gRPC counts, so the mix is that of the store: transactions become puts and deletes, and ${transactions}`,
    ],
  };
}

function fromCalls(cluster: ClusterRates, calls: (method: string) => number): Requests {
  const transactions = calls("Txn");
  const appliedPuts = cluster.replicated(PUTS);
  const put = putsOf(cluster, calls("Put"), transactions);
  const deletes = calls("DeleteRange");
  // Transactions that write are divided like the changes that the other calls do not explain.
  const otherPuts = Math.max(0, appliedPuts - put);
  const otherDeletes = Math.max(0, cluster.replicated(DELETES) - deletes);
  const changes = otherPuts + otherDeletes;
  const entries = transactionEntries(cluster, put + deletes + calls("Compact") + calls("Authenticate"));
  const writing = Math.min(transactions, entries ?? (cluster.has(PUTS) ? changes : transactions));
  const readOnly = transactions - writing;
  const remove = changes === 0 ? 0 : Math.min(otherDeletes, (writing * otherDeletes) / changes);
  const update = writing - remove;
  const warnings: string[] = [];
  if (exceeds(transactions, writing)) {
    const proviso = cluster.isPartial ? ", if the other members receive as many" : "";
    warnings.push(
      `${formatRate(readOnly)} of ${formatRate(transactions)} transactions wrote nothing${proviso}; the plan has them as reads`,
    );
  }
  if (exceeds(appliedPuts, put + update))
    warnings.push(
      `the store applied ${formatRate(appliedPuts)} puts, but the plan has ${formatRate(put + update)}: transactions write several keys, or other members receive more`,
    );
  if (cluster.has(PUTS) && exceeds(calls("Put"), appliedPuts))
    warnings.push(
      `the gRPC counts suggest ${formatRate(calls("Put"))} puts, but the store applied ${formatRate(appliedPuts)}: ${cluster.isPartial ? "other members receive fewer, so the reads may be too high" : "the rest failed"}`,
    );
  if (exceeds(put, calls("Put")))
    warnings.push(
      `the gRPC counts explain ${formatRate(calls("Put"))} of the ${formatRate(put)} puts that the store applied, so reads may be missing too`,
    );
  return {
    mix: { "get-linearizable": calls("Range") + calls("RangeStream") + readOnly, put, delete: deletes, update, remove },
    writesReceived: calls("Put") + update,
    keepalives: keepalivesOf(cluster),
    grants: calls("LeaseGrant"),
    compactions: calls("Compact"),
    warnings,
  };
}

/** The puts that members received without being scraped show only in what was applied. */
function putsOf(cluster: ClusterRates, putCalls: number, transactions: number): number {
  if (!cluster.has(PUTS)) return putCalls;
  const applied = cluster.replicated(PUTS);
  if (cluster.isPartial) return transactions === 0 ? applied : Math.min(putCalls, applied);
  // A member that has restarted counts the puts that it caught up with, too.
  const isUnexplained = transactions === 0 && cluster.scraped.every((member) => exceeds(member.rate(PUTS), putCalls));
  return isUnexplained ? applied : putCalls;
}

/**
 * The log entries per second that neither leases nor `otherCalls` explain; null if the metrics do not show the log. A
 * transaction takes an entry if it could write, even if its comparison fails, and a read-only one takes none.
 */
function transactionEntries(cluster: ClusterRates, otherCalls: number): number | null {
  const witnesses = cluster.scraped.filter(({ last, hasRestarted }) => last.has(COMMITTED) && !hasRestarted);
  if (witnesses.length === 0) return null;
  const rates = witnesses.map(
    (member) => member.rate(COMMITTED) - member.rate(LEASES_GRANTED) - member.rate(LEASES_REVOKED),
  );
  return Math.max(0, Math.max(...rates) - otherCalls);
}

/** Without gRPC counts, only the leader's metrics show keepalives. */
function keepalivesOf(cluster: ClusterRates): number {
  return cluster.served(STREAM_MESSAGES, "LeaseKeepAlive") || cluster.most((member) => member.rate(LEASES_RENEWED));
}
