/** The fault `ring`: Jepsen's majorities-ring partition. */

import { z } from "zod";
import { PARTIAL_PARTITION } from "../../model/activities.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { cutMode, isBlackhole } from "../network/cut.ts";
import { drawCut, every, withEvery } from "../network/flap.ts";
import { ring } from "../network/isolate.ts";
import { injectPartition, type PartitionSettings } from "../network/separation.ts";

const settings: z.ZodType<PartitionSettings> = z.strictObject({ as: cutMode, every }).transform(withEvery);

export const RING: BuiltInFault<PartitionSettings> = {
  name: "ring",
  description: "Each member reaches only its neighbours in a ring, so that every member sees a different majority.",
  explains: EXPLAINS.links,
  flaps: true,
  settings,
  dropsPackets: isBlackhole,
  clusterNeeds: ["peers"],
  // Only one plan in ten has enough members.
  ranges: { weight: 12, settings: drawCut, activities: [{ name: PARTIAL_PARTITION, isState: true }] },
  // In a ring of three, all members are neighbours and nothing would be cut.
  minMembers: () => 4,
  async inject(how, context) {
    const { cluster, prng } = context;
    const isolation = ring(
      cluster.members.map(({ name }) => name),
      prng,
    );
    return await injectPartition(
      isolation,
      how,
      `members reach only their neighbours: ${isolation.members.join(", ")}`,
      context,
    );
  },
};
