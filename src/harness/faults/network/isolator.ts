/** Partitions a cluster that has no proxies, with the commands of its target file. */
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Isolator } from "../../cluster/cluster.ts";
import type { FaultContext, StatedFault } from "../fault.ts";
import { hold, isHeld } from "../holds.ts";

const POLL_MS = 100;

/** Isolates each member alone. With no traffic counters to read, it takes a member's own word that it is cut off. */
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
  const areCutOff = async (): Promise<boolean> => (await Promise.all(members.map(isolator.isCutOff))).every(Boolean);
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
