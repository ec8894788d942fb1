/**
 * The members whose restart has timed out. The timeout alone is inconclusive, because the load or a large store may
 * explain it. The recovery check after the load decides. No planned fault begins while a member is stuck, because
 * another restart could hide the hang from that check.
 */
import { isMember, type LaunchedCluster } from "../cluster/cluster.ts";

/** Timeout for one read that tests whether a restarted member serves. */
export const SERVES_TIMEOUT_MS = 1000;

const STUCK = new WeakMap<LaunchedCluster, Set<string>>();

export function markStuck(cluster: LaunchedCluster, member: string): void {
  STUCK.set(cluster, (STUCK.get(cluster) ?? new Set<string>()).add(member));
}

/** Rejects if a marked member still does not serve. Forgets those that serve again or have left the cluster. */
export async function requireNoStuckMember(cluster: LaunchedCluster): Promise<void> {
  const stuck = STUCK.get(cluster) ?? new Set();
  for (const member of stuck) {
    if (isMember(cluster, member) && !(await cluster.servesLinearizable(member, SERVES_TIMEOUT_MS)))
      throw new Error(`${member} still does not serve after its restart`);
    stuck.delete(member);
  }
}
