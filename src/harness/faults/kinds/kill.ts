/** The fault `kill`: crashes members with SIGKILL. */

import { z } from "zod";
import { optionalApp } from "../../apps/faults/instances.ts";
import { drawInstance } from "../../apps/faults/ranges.ts";
import { START } from "../../model/activities.ts";
import { MEMBER_ROLES } from "../../model/plan.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { someMembers, validateMember, wordMemberOrSite } from "../members/choose.ts";
import { ONE_MEMBER_DOWN, type TakeDownSettings, takeDown } from "../members/down.ts";

/** Sends SIGKILL. The process's memory is lost, but the OS page cache survives: `power-loss` discards that too. */
export const KILL: BuiltInFault<TakeDownSettings> = {
  name: "kill",
  description:
    "Kills a member, or all members, with SIGKILL, and restarts it on its data directory when the fault ends.",
  explains: EXPLAINS.absence,
  losesMembers: true,
  settings: z.strictObject({
    app: optionalApp,
    member: wordMemberOrSite([...MEMBER_ROLES, "all"], true).describe(someMembers.description ?? ""),
  }),
  targetCommands: ["kill"],
  endsLeases: true,
  appRanges: {
    weight: 15,
    durationMs: [500, 10_000],
    // One in three takes down the whole store instead.
    settings: (draw) => (draw.chance(1 / 3) ? { member: "all" } : drawInstance(draw)),
  },
  ranges: {
    takesDown: true,
    weight: 5,
    durationMs: [10, 3000],
    crashes: true,
    activities: [
      ONE_MEMBER_DOWN,
      { name: START, shownBy: "start", settings: (_, member) => ({ member }), usesLinks: true, changesDirectory: true },
    ],
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  inject: (settings, context) =>
    takeDown(settings, "killed", context, (members) =>
      Promise.all(members.map((member) => context.cluster.kill(member))),
    ),
};
