/** The fault `kill`: crashes members with SIGKILL. */

import type { FaultKind } from "../fault.ts";
import { validateMember } from "../members/choose.ts";
import { type TakeDownSettings, takeDown, takeDownSettings } from "../members/down.ts";

/** Sends SIGKILL. The process's memory is lost, but the OS page cache survives: `power-loss` discards that too. */
export const KILL: FaultKind<TakeDownSettings> = {
  name: "kill",
  description:
    "Kills a member, or all members, with SIGKILL, and restarts it on its data directory when the fault ends.",
  settings: takeDownSettings,
  ranges: { weight: 5, durationMs: [10, 3000] },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  inject: (settings, context) =>
    takeDown(settings, "killed", context, (members) =>
      Promise.all(members.map((member) => context.cluster.kill(member))),
    ),
};
