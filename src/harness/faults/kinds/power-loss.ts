/** The fault `power-loss`: kills members and discards what their file systems had not synced. */

import type { ClusterBuilds } from "../../cluster/cluster.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { validateMember } from "../members/choose.ts";
import { whyNoData } from "../members/data.ts";
import { type TakeDownSettings, takeDown, takeDownSettings } from "../members/down.ts";

/** Unlike `kill` it also drops the page cache, which exposes missing fsyncs of the WAL, the backend and directories. */
export const POWER_LOSS: BuiltInFault<TakeDownSettings> = {
  name: "power-loss",
  description:
    "Kills a member, or all members, and discards everything that its file system had not synced. It restarts on the remaining data when the fault ends.",
  explains: EXPLAINS.absence,
  losesMembers: true,
  settings: takeDownSettings,
  ranges: {
    takesDown: true,
    weight: 2.5,
    durationMs: [10, 1000],
    crashes: true,
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  diskNeeds: () => ({ powerLoss: true }),
  refuse: (_, builds) => whyNoPowerLoss(builds),
  validate: validateMember,
  async inject(settings, context) {
    let noData: Error | null = null;
    const fault = await takeDown(settings, "lost power", context, async (members) => {
      noData = await whyNoData(context.cluster, members);
      const bytes = await context.cluster.disks.cutPower(members);
      if (bytes !== null) context.metric({ name: "lost", value: bytes, unit: "bytes" });
    });
    const verifyAtEnd = async (): Promise<string | null> => {
      const seen = (await fault.verifyAtEnd?.()) ?? null;
      if (seen === null && noData !== null) throw noData;
      return seen;
    };
    return { ...fault, powerLoss: "at-once", verifyAtEnd };
  },
};

/** Returns why these builds cannot lose power here, or null if they can. */
export function whyNoPowerLoss({ whyNoDiskFault }: ClusterBuilds): string | null {
  const why = whyNoDiskFault?.("power-loss") ?? null;
  return why === null ? null : `cannot simulate power loss: ${why}`;
}
