/** Partitions a cluster that has no proxies, with the commands of its target file. */
import type { Clock } from "../../../env/clock.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Cluster, Isolator } from "../../cluster/cluster.ts";
import type { FaultContext, StatedFault } from "../fault.ts";
import { hold, isHeld } from "../holds.ts";

const POLL_MS = 100;
/** A connected member applies some of the others' writes within this time. */
const REPLICATION_MS = 3000;

/** Isolates each member alone. With no traffic counters to read, the members' status must show the cut. */
export async function isolateByCommand(
  isolator: Isolator,
  members: readonly string[],
  description: string,
  { cluster, undo }: FaultContext,
): Promise<StatedFault> {
  for (const member of members) {
    // A firewall rule that is added twice would have to be removed twice.
    const isIsolated = isHeld(cluster, member, "closed");
    undo(await hold(cluster, [member], "closed", isolator.rejoin));
    if (!isIsolated) await isolator.isolate(member);
  }
  const areLeftBehind = watchReplication(cluster, members, nodeClock);
  const areCutOff = async (): Promise<boolean> =>
    (await Promise.all(members.map(isolator.isCutOff))).every(Boolean) || (await areLeftBehind());
  let wasSeen = false;
  return {
    members,
    description: `${description}, by the target file's command`,
    // The command may leave a direction open, or cut off the clients too.
    consequence: { demands: "floor", members },
    async sustain(signal) {
      wasSeen = (await pollUntil(areCutOff, { clock: nodeClock, intervalMs: POLL_MS, signal })) === true;
    },
    verifyAtEnd: async () =>
      wasSeen ? null : `${members.join(", ")} never noticed being cut off, or another fault explains that it did`,
  };
}

/**
 * A broken member may never notice that it is cut off. The result, which is to be polled, tells whether each of
 * `members` was behind and has stayed at its revision, while the others have gone on.
 */
export function watchReplication(
  cluster: Pick<Cluster, "revisions">,
  members: readonly string[],
  clock: Pick<Clock, "monotonicMs">,
): () => Promise<boolean> {
  type Revisions = Awaited<ReturnType<Cluster["revisions"]>>;
  const newest = (all: Revisions): number => Math.max(0, ...Object.values(all).map((revision) => revision ?? 0));
  let latest: Revisions = {};
  let dueMs = clock.monotonicMs();
  return async () => {
    if (clock.monotonicMs() < dueMs) return false;
    const before = latest;
    latest = await cluster.revisions();
    dueMs = clock.monotonicMs() + REPLICATION_MS;
    const isStuck = (member: string): boolean => {
      const revision = before[member] ?? null;
      return revision !== null && revision < newest(before) && revision === latest[member];
    };
    return newest(latest) > newest(before) && members.every(isStuck);
  };
}
