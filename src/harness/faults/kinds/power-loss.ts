import type { FaultKind } from "../fault.ts";
import { type Downed, downed, takeDown } from "../members/down.ts";

/** Unlike a kill it takes the system's cache along, so it shows syncs that are missing: of the log, of the store and of folders. */
export const POWER_LOSS: FaultKind<Downed> = {
  name: "power-loss",
  description:
    "Ends a member, or all of them, and its file system loses whatever was not synced; it starts on what is left when the fault is over.",
  settings: downed,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  diskNeeds: () => ({ powerLoss: true }),
  refuse(_, { whyNoDiskFault }) {
    const why = whyNoDiskFault?.("power-loss") ?? null;
    return why === null ? null : `no loss of power: ${why}`;
  },
  inject: (settings, context) =>
    takeDown(settings, "lost power", context, async (members) => {
      const bytes = await context.cluster.disks.cutPower(members);
      if (bytes !== null) context.metric({ name: "lost", value: bytes, unit: "bytes" });
    }),
};
