/** The fault `stop`: shuts a member down gracefully. */

import { z } from "zod";
import { optionalApp } from "../../apps/faults/instances.ts";
import { drawInstance, ONCE } from "../../apps/faults/ranges.ts";
import type { MemberChoice } from "../../model/plan.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { chooseMember, memberText, oneMemberOrInstance, validateMember } from "../members/choose.ts";
import { keepDown, ONE_MEMBER_DOWN } from "../members/down.ts";

/** Uses SIGTERM, so a leader can transfer leadership first and the member flushes its state. */
export const STOP: BuiltInFault<{ readonly member: MemberChoice }> = {
  name: "stop",
  description:
    "Stops a member gracefully (SIGTERM), as for host maintenance, and restarts it on its data directory when the fault ends.",
  explains: EXPLAINS.absence,
  losesMembers: true,
  settings: z.strictObject({ app: optionalApp, member: oneMemberOrInstance }),
  targetCommands: ["stop"],
  endsLeases: true,
  appRanges: { weight: 5, durationMs: ONCE, repeats: 2, settings: (draw) => drawInstance(draw) },
  ranges: {
    takesDown: true,
    weight: 2,
    durationMs: [10, 2000],
    repeats: 2,
    activities: [ONE_MEMBER_DOWN],
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  async inject({ member: choice }, context) {
    const { cluster, undo, metric } = context;
    const member = await chooseMember(choice, context);
    const startMs = performance.now();
    undo(await keepDown(cluster, [member]));
    await cluster.terminate(member);
    metric({ name: "ended after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    return {
      members: [member],
      consequence: { members: [member] },
      description: `${memberText(choice, member)} stopped`,
      verifyAtEnd: async () =>
        cluster.members.some(({ name, pid }) => name === member && pid !== null) ? `${member} is still running` : null,
    };
  },
};
