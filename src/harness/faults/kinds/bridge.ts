/** The fault `bridge`: Jepsen's bridge partition. */

import { z } from "zod";
import { allMemberNames, isMember } from "../../cluster/cluster.ts";
import { PARTIAL_PARTITION } from "../../model/activities.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { waitForLeader } from "../members/leaders.ts";
import { cutMode, isBlackhole } from "../network/cut.ts";
import { drawCut, every, withEvery } from "../network/flap.ts";
import { bridge } from "../network/isolate.ts";
import { injectPartition, type PartitionSettings } from "../network/separation.ts";

const settings: z.ZodType<PartitionSettings> = z.strictObject({ as: cutMode, every }).transform(withEvery);

/**
 * Two halves that are connected only through one follower. The half without the leader can start elections that disrupt
 * the other half through that follower.
 */
export const BRIDGE: BuiltInFault<PartitionSettings> = {
  name: "bridge",
  description: "Partitions the members into two halves that are connected only through one follower, the bridge.",
  explains: EXPLAINS.links,
  flaps: true,
  settings,
  dropsPackets: isBlackhole,
  clusterNeeds: ["leader", "peers"],
  ranges: { weight: 2.5, settings: drawCut, activities: [{ name: PARTIAL_PARTITION, isState: true }] },
  minMembers: () => 3,
  async inject(how, context) {
    const { cluster, prng, interrupted } = context;
    const leader = (await waitForLeader(cluster, interrupted, context.storeSettings))?.member ?? "";
    const names = cluster.members.map(({ name }) => name);
    const later = allMemberNames(cluster).filter((name) => !isMember(cluster, name));
    const isolation = bridge(names, leader, prng, later);
    return await injectPartition(
      isolation,
      how,
      `cluster split into two halves, bridged only by ${isolation.members[0]}`,
      context,
    );
  },
};
