import { z } from "zod";
import { MEMBER_CHOICES, type MemberChoice } from "../../model/plan.ts";
import type { FaultKind } from "../fault.ts";
import { chooseMember } from "../members/choose.ts";
import { keepDown } from "../members/down.ts";

/** SIGTERM: a leader may hand over before it ends, and everything it has is written. */
export const STOP: FaultKind<{ readonly member: MemberChoice }> = {
  name: "stop",
  description:
    "Tells a member to end, as for maintenance of its machine, and starts it on its data again when the fault is over.",
  settings: z.strictObject({ member: z.enum(MEMBER_CHOICES) }),
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  async inject({ member: choice }, context) {
    const { cluster, undo, metric: figure } = context;
    const member = await chooseMember(choice, context);
    const startMs = performance.now();
    undo(await keepDown(cluster, [member]));
    await cluster.terminate(member);
    figure({ name: "ended after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    return {
      members: [member],
      description: `${choice} ${member} stopped`,
      verifyAtEnd: async () =>
        cluster.members.some(({ name, pid }) => name === member && pid !== null) ? `${member} runs` : null,
    };
  },
};
