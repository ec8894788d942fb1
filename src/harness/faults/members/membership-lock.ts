/** A per-cluster mutex for faults that change the membership. */
import type { LaunchedCluster } from "../../cluster/cluster.ts";

/** The tail of each cluster's wait queue: resolves when the last waiter has unlocked. */
const LAST = new WeakMap<LaunchedCluster, Promise<void>>();

/**
 * Acquires the lock and resolves with the function that releases it. Faults take it to change the membership or to keep
 * a member down until the others have committed something: two such faults at once could lose quorum and wait for each
 * other. Never await it in `inject`: the phase's load waits for `inject`, and the lock's holder may be waiting for the
 * load.
 */
export async function lockMembership(cluster: LaunchedCluster): Promise<() => void> {
  const before = LAST.get(cluster);
  let end = (): void => undefined;
  LAST.set(cluster, new Promise((resolve) => (end = resolve)));
  await before;
  return end;
}
