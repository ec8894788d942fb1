/** Tells from the members' metrics whether a snapshot is under way to one of them, has failed, or has arrived. */
import { Exposition } from "../../../base/exposition.ts";
import { type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";

const RECEIVED = "etcd_network_snapshot_receive_success";
const SENT = "etcd_network_snapshot_send_success";
const FAILED = "etcd_network_snapshot_send_failures";
const IN_FLIGHT = "etcd_network_snapshot_send_inflights_total";
const METRICS_TIMEOUT_MS = 2000;

/**
 * Call it while `receiver` is down. The returned function says whether it has received a snapshot since, or resolves
 * with null if its metrics cannot be read and no sender has counted one.
 */
export async function expectSnapshot(
  cluster: LaunchedCluster,
  receiver: string,
): Promise<() => Promise<boolean | null>> {
  const senders = cluster.members.filter(({ name }) => name !== receiver);
  const baselines = await Promise.all(
    senders.map(async ({ name, pid }) => ({ name, pid, count: await countSent(cluster, name, receiver) })),
  );
  return async () => {
    const received = (await readCounters(cluster, receiver))?.sum(RECEIVED) ?? null;
    if (received !== null && received > 0) return true;
    // Another fault may have restarted the receiver or a sender, which then counts from zero again.
    for (const { name, pid, count } of baselines) {
      const before = memberOf(cluster, name)?.pid === pid ? count : 0;
      const now = await countSent(cluster, name, receiver);
      if (before !== null && now !== null && now > before) return true;
    }
    return received === null ? null : false;
  };
}

async function countSent(cluster: LaunchedCluster, sender: string, receiver: string): Promise<number | null> {
  return (await readTransfers(cluster, sender, receiver))?.sent ?? null;
}

/** The sender's counts of its transfers to `receiver` since it started. Null if its metrics cannot be read. */
export async function readTransfers(
  cluster: LaunchedCluster,
  sender: string,
  receiver: string,
): Promise<Readonly<Record<"sent" | "failed" | "inFlight", number>> | null> {
  const counters = await readCounters(cluster, sender);
  if (counters === null) return null;
  const ids = [...(cluster.nameOfId ?? [])].flatMap(([id, name]) => (name === receiver ? id.toString(16) : []));
  const total = (metric: string): number => ids.reduce((sum, id) => sum + counters.sum(metric, { To: id }), 0);
  return { sent: total(SENT), failed: total(FAILED), inFlight: total(IN_FLIGHT) };
}

async function readCounters(cluster: LaunchedCluster, member: string): Promise<Exposition | null> {
  if (memberOf(cluster, member) === undefined) return null;
  const response = await cluster.httpGet(member, "/metrics", METRICS_TIMEOUT_MS);
  return response?.status === 200
    ? new Exposition(response.body.toString(), [RECEIVED, SENT, FAILED, IN_FLIGHT])
    : null;
}
