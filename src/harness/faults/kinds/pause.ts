import { z } from "zod";
import type { Cluster } from "../../cluster/cluster.ts";
import { MEMBER_CHOICES, type MemberChoice } from "../../model/plan.ts";
import type { FaultKind } from "../fault.ts";
import { hold } from "../holds.ts";
import { chooseMember } from "../members/choose.ts";

/** SIGSTOP, or the freezer of its container: the kernel goes on accepting for the member, and its clocks jump when it wakes up. */
export const PAUSE: FaultKind<{ readonly member: MemberChoice }> = {
  name: "pause",
  description: "Freezes a member: it does nothing, its connections stay open, time goes on.",
  settings: z.strictObject({ member: z.enum(MEMBER_CHOICES) }),
  // The others must have a quorum.
  minMembers: () => 3,
  async inject({ member: choice }, context) {
    const { cluster } = context;
    const member = await chooseMember(choice, context);
    const pid = pidOf(cluster, member);
    if (pid === null) throw new Error(`${member} is down, and what does not run cannot be paused`);
    context.undo(await hold(cluster, [member], "paused", () => cluster.resume(member)));
    await cluster.pause(member);
    return {
      members: [member],
      description: `${choice} ${member} paused: it does nothing and its connections stay open`,
      verify: () => proveSilent(cluster, member),
      // One that ended meanwhile is silent, too, and so is one that was started again and has not come up.
      verifyAtEnd: async () => {
        if (pidOf(cluster, member) !== pid) return `${member} ended while it was paused`;
        return (await cluster.isPaused(member)) ? null : `the system does not say that it stopped ${member}`;
      },
    };
  },
};

function pidOf(cluster: Cluster, member: string): number | null {
  return cluster.members.find(({ name }) => name === member)?.pid ?? null;
}

async function proveSilent(cluster: Cluster, member: string): Promise<string | null> {
  const revision = (await cluster.revisions())[member] ?? null;
  return revision === null ? null : `${member} still answers, with revision ${revision}`;
}
