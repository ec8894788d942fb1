/** The fault `kill`: crashes members with SIGKILL. */

import type { FaultKind } from "../fault.ts";
import { validateMember } from "../members/choose.ts";
import { type TakeDownSettings, takeDown, takeDownSettings } from "../members/down.ts";

/** Data in the process is lost, but the OS page cache survives: see `power-loss` for losing that too. */
export const KILL: FaultKind<TakeDownSettings> = {
  name: "kill",
  description:
    "Kills a member, or all members, with SIGKILL, and restarts it on its data directory when the fault ends.",
  settings: takeDownSettings,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  inject: (settings, context) =>
    takeDown(settings, "killed", context, (members) =>
      Promise.all(members.map((member) => context.cluster.kill(member))),
    ),
};
