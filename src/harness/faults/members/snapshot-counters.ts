/** Tells from the members' metrics whether one of them has received a snapshot. */
import { Exposition } from "../../../base/exposition.ts";
import { type LaunchedCluster, memberOf } from "../../cluster/cluster.ts";

const RECEIVED = "etcd_network_snapshot_receive_success";
const SENT = "etcd_network_snapshot_send_success";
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
  const counters = await readCounters(cluster, sender);
  if (counters === null) return null;
  const ids = [...(cluster.nameOfId ?? [])].flatMap(([id, name]) => (name === receiver ? id.toString(16) : []));
  return ids.reduce((sum, id) => sum + counters.sum(SENT, { To: id }), 0);
}

async function readCounters(cluster: LaunchedCluster, member: string): Promise<Exposition | null> {
  if (memberOf(cluster, member) === undefined) return null;
  const response = await cluster.httpGet(member, "/metrics", METRICS_TIMEOUT_MS);
  return response?.status === 200 ? new Exposition(response.body.toString(), [RECEIVED, SENT]) : null;
}
