import type { LaunchedCluster } from "../../cluster/cluster.ts";

/** By cluster: resolves when the last in line has had its turn. */
const LAST = new WeakMap<LaunchedCluster, Promise<void>>();

/**
 * For faults that change who belongs to a cluster, or keep a member away until the others have decided something: two of them at a time
 * might leave no quorum, and each would wait for the other. Resolves with what ends the turn. Not to be awaited in `inject`: a phase's
 * load waits for that, and the fault whose turn it is may wait for the load.
 */
export async function takeTurn(cluster: LaunchedCluster): Promise<() => void> {
  const before = LAST.get(cluster);
  let end = (): void => undefined;
  LAST.set(cluster, new Promise((resolve) => (end = resolve)));
  await before;
  return end;
}
