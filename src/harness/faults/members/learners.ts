/** Tracks the learners that faults have added, because a learner refuses maintenance requests and cannot lead. */
import type { ClusterMember, LaunchedCluster } from "../../cluster/cluster.ts";

const learnersOf = new WeakMap<LaunchedCluster, Set<string>>();

export function setLearner(cluster: LaunchedCluster, member: string, isLearner: boolean): void {
  const learners = learnersOf.get(cluster) ?? new Set();
  if (isLearner) learners.add(member);
  else learners.delete(member);
  learnersOf.set(cluster, learners);
}

/** The current members, except the learners. */
export function votersOf(cluster: LaunchedCluster): readonly ClusterMember[] {
  return cluster.members.filter(({ name }) => learnersOf.get(cluster)?.has(name) !== true);
}
