import type { FaultKind } from "../fault.ts";
import { type Downed, downed, takeDown } from "../members/down.ts";

/** SIGKILL: what the member had not handed to the system is lost, its disk keeps what the system has. */
export const KILL: FaultKind<Downed> = {
  name: "kill",
  description:
    "Ends a member's process, or all of them, at once, and starts it on its data again when the fault is over.",
  settings: downed,
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  inject: (settings, context) =>
    takeDown(settings, "killed", context, (members) =>
      Promise.all(members.map((member) => context.cluster.kill(member))),
    ),
};
