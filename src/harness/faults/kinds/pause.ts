/** The fault `pause`: freezes a member, like a long GC pause or a suspended VM. */

import { z } from "zod";
import { optionalApp } from "../../apps/faults/instances.ts";
import { drawInstance, PAST_A_LEASE } from "../../apps/faults/ranges.ts";
import { type Cluster, memberOf } from "../../cluster/cluster.ts";
import type { MemberChoice } from "../../model/plan.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { hold } from "../holds.ts";
import { chooseMember, conditionsWithout, memberText, oneMemberOrInstance, validateMember } from "../members/choose.ts";

/**
 * Uses SIGSTOP or the container's freezer. The kernel still accepts connections, and the member's clocks jump on
 * resume.
 */
export const PAUSE: BuiltInFault<{ readonly member: MemberChoice }> = {
  name: "pause",
  description: "Freezes a member's process (SIGSTOP). Its connections stay open and its clock keeps running.",
  explains: EXPLAINS.absence,
  losesMembers: true,
  settings: z.strictObject({ app: optionalApp, member: oneMemberOrInstance }),
  targetCommands: ["pause"],
  endsLeases: true,
  appRanges: { weight: 20, durationMs: PAST_A_LEASE, settings: (draw) => drawInstance(draw) },
  pauses: true,
  ranges: {
    needsRunning: "throughout",
    weight: 7,
    durationMs: [500, 6000],
    until: ({ member }) => conditionsWithout(member),
    activities: [{ name: "paused member", isState: true, settings: (_, member) => ({ member }) }],
  },
  minMembers: ({ member }) => (member === "follower" ? 2 : 1),
  validate: validateMember,
  async inject({ member: choice }, context) {
    const { cluster } = context;
    const member = await chooseMember(choice, context);
    const pid = pidOf(cluster, member);
    if (pid === null) throw new Error(`${member} is down and cannot be paused`);
    context.undo(await hold(cluster, [member], "paused", () => cluster.resume(member)));
    await cluster.pause(member);
    return {
      members: [member],
      consequence: { members: [member] },
      description: `${memberText(choice, member)} paused; its connections stay open`,
      verify: () => proveSilent(cluster, member),
      // Ask the OS whether the member is frozen. Silence is no proof: a member that has exited or is restarting does
      // not respond either.
      verifyAtEnd: async () => {
        if (pidOf(cluster, member) !== pid) return `${member} exited while it was paused`;
        return (await cluster.isPaused(member)) ? null : `the OS does not report ${member} as stopped`;
      },
    };
  },
};

function pidOf(cluster: Cluster, member: string): number | null {
  return memberOf(cluster, member)?.pid ?? null;
}

async function proveSilent(cluster: Cluster, member: string): Promise<string | null> {
  const revision = (await cluster.revisions())[member] ?? null;
  return revision === null ? null : `${member} still responds, at revision ${revision}`;
}
