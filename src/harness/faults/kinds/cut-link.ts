/** The fault `cut-link`: cuts one link between two members or sites. */

import { z } from "zod";
import { PARTIAL_PARTITION } from "../../model/activities.ts";
import { linkName } from "../../plan/topology.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { cutMode, isBlackhole } from "../network/cut.ts";
import { drawCut, every, withEvery } from "../network/flap.ts";
import { namedLink } from "../network/named-link.ts";
import { selectionErrors } from "../network/selection.ts";
import { injectPartition, type PartitionSettings } from "../network/separation.ts";

interface CutLink extends PartitionSettings {
  readonly between: string;
}

const settings: z.ZodType<CutLink> = z
  .strictObject({
    between: linkName().meta({
      title: "a link",
      examples: ["n1/n2"],
      description:
        "The [two ends](#naming-a-link), each a role, a member or a site: `leader/follower`, `n1/n3`, `east/west`.",
    }),
    as: cutMode,
    every,
  })
  .transform(withEvery);

/** A partial partition: Raft does not route around it, so an end that loses its leader keeps campaigning. */
export const CUT_LINK: BuiltInFault<CutLink> = {
  name: "cut-link",
  description: "Cuts one link. Both ends still reach all other members.",
  explains: EXPLAINS.links,
  flaps: true,
  settings,
  dropsPackets: isBlackhole,
  clusterNeeds: ["peers"],
  ranges: {
    countsOn: "voters",
    weight: 2.5,
    settings: (draw) =>
      draw.members < 3 ? null : { between: `n1/n${draw.integer(2, draw.members)}`, ...drawCut(draw) },
    activities: [{ name: PARTIAL_PARTITION, isState: true }],
  },
  minMembers: () => 2,
  validate: selectionErrors,
  async inject({ between, ...how }, context) {
    const link = await namedLink(between, context);
    return await injectPartition(link, how, link.texts.join(" cut off from "), context);
  },
};
