/** Chooses the cluster from which the read-modes benchmark answers for each target. */
import { conclude, disturbanceOf, isDisturbed } from "./conclusions.ts";
import type { ClusterResult } from "./series.ts";

export interface Featured {
  /** The target's largest and most distant cluster, which has the sweep of rates and all partitions. */
  readonly largest: ClusterResult;
  /** The cluster that gives the answer: `largest`, or a smaller one if the host disturbed a target's largest. */
  readonly answering: ClusterResult;
}

/** A smaller cluster has no majority that outlasts the loss of a member, so it cannot stand in for one that has. */
const MEMBERS_MIN = 3;

/** One entry for each target. If a smaller cluster answers, one of the same size answers for every target. */
export function featuredOf(clusters: readonly ClusterResult[]): readonly Featured[] {
  const largests = [...new Map(clusters.map((cluster) => [cluster.target, cluster])).values()];
  const sizes = largests.some(isDisturbed) ? [...new Set(clusters.map(({ members }) => members))] : [];
  for (const members of sizes.filter((size) => size >= MEMBERS_MIN).sort((a, b) => b - a)) {
    const featured = largests.flatMap((largest) => {
      const answering = clusters.find((one) => one.members === members && isAlike(one, largest));
      return answering !== undefined && conclude(answering).isAnswered ? { largest, answering } : [];
    });
    if (featured.length === largests.length) return featured;
  }
  return largests.map((largest) => ({ largest, answering: largest }));
}

/** Whether two clusters differ only in size. A smaller cluster may leave out some of the plan's sites. */
function isAlike(a: ClusterResult, b: ClusterResult): boolean {
  const sitesOf = ({ bySite }: ClusterResult): string => bySite.map(({ name }) => name).join();
  return a.target === b.target && a.delayMs === b.delayMs && sitesOf(a) === sitesOf(b);
}

/** Says why smaller clusters give the answer. Null if the largest ones do. */
export function fallbackText(featured: readonly Featured[]): string | null {
  const replaced = featured.find(({ largest, answering }) => largest !== answering && isDisturbed(largest));
  if (replaced === undefined) return null;
  const { largest, answering } = replaced;
  const [subject, ofTarget] =
    featured.length === 1 ? ["This answer is", ""] : ["The answers for all targets are", ` of ${largest.target}`];
  const reason = `with ${largest.members} members${ofTarget}, ${disturbanceOf(largest).cause}`;
  return `${subject} from ${answering.members} members, because ${reason}.`;
}
