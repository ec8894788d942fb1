/** The fault `partition`: isolates one member or a group from the other members. */
import { z } from "zod";
import type { FaultKind } from "../fault.ts";
import { cutMode } from "../network/cut.ts";
import { every, withEvery } from "../network/flap.ts";
import { GROUP_CHOICES, type GroupChoice, isolate } from "../network/isolate.ts";
import { injectPartition, type PartitionSettings } from "../network/separation.ts";

interface Partition extends PartitionSettings {
  readonly isolate: GroupChoice;
}

const settings: z.ZodType<Partition> = z
  .strictObject({
    isolate: z
      .enum(GROUP_CHOICES)
      .describe("A minority is cut off as a group; of a majority each member alone, so that nobody has a quorum."),
    as: cutMode,
    way: z
      .enum(["in", "out"])
      .optional()
      .describe("Only what the cut members get from the others, or send to them; both by itself."),
    every,
  })
  .transform((read, context) => {
    if (read.way !== undefined && (read.as ?? "silence") !== "silence")
      context.addIssue({ code: "custom", path: ["way"], message: "one way alone can only be silent" });
    return withEvery(read);
  });

/** By default connections stay open and all data on them is dropped, as when a cable is pulled. */
export const PARTITION: FaultKind<Partition> = {
  name: "partition",
  description: "Partitions members from their peers. Clients still reach all members.",
  settings,
  // The remaining members must have a quorum.
  minMembers: () => 3,
  async inject({ isolate: choice, ...how }, context) {
    const isolation = await isolate(choice, how.way ?? null, context);
    const { members } = isolation;
    const direction = how.way === undefined ? "both directions" : how.way === "in" ? "inbound only" : "outbound only";
    const apart = choice === "majority" ? "each cut off" : "cut off";
    const others = members.length === 1 ? "its peers" : "the others";
    return await injectPartition(
      isolation,
      how,
      `${choice} ${members.join(", ")} ${apart} from ${others}, ${direction}`,
      context,
    );
  },
};
