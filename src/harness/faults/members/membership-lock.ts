/** The per-cluster mutexes for faults that change the membership. */
import type { LaunchedCluster } from "../../cluster/cluster.ts";

/** The tail of each cluster's wait queue: resolves when the last waiter has unlocked. */
type Queues = WeakMap<LaunchedCluster, Promise<void>>;

const MEMBERSHIP: Queues = new WeakMap();
const CONFIGURATION: Queues = new WeakMap();

/**
 * Acquires the lock and resolves with the function that releases it. Faults take it to change the membership or to keep
 * a member down until the others have committed something: two such faults at once could lose quorum and wait for each
 * other. Never await it in `inject`: the phase's load waits for `inject`, and the lock's holder may be waiting for the
 * load.
 */
export function lockMembership(cluster: LaunchedCluster): Promise<() => void> {
  return lock(MEMBERSHIP, cluster);
}

/** Like `lockMembership`, but held for a single configuration change. Its holder must not wait for that other lock. */
export function lockConfiguration(cluster: LaunchedCluster): Promise<() => void> {
  return lock(CONFIGURATION, cluster);
}

async function lock(queues: Queues, cluster: LaunchedCluster): Promise<() => void> {
  const before = queues.get(cluster);
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  queues.set(cluster, ended);
  await before;
  return end;
}
