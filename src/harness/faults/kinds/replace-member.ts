/** The fault `replace-member`: removes a member and adds a new one with the same name and an empty disk. */

import { z } from "zod";
import { lastingMemberNames, whyNoMembershipChange } from "../../cluster/cluster.ts";
import { JOINING } from "../../model/activities.ts";
import { FLOOR } from "../../model/consequence.ts";
import { MEMBER_ROLES, type MemberChoice } from "../../model/plan.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { chooseMember, memberText, shuffled, validateMember, wordOrMember } from "../members/choose.ts";
import { CHANGING_MEMBERS, Membership } from "../members/membership.ts";

interface ReplaceMember {
  readonly member: MemberChoice | "all";
  readonly learner: boolean;
}

const settings: z.ZodType<ReplaceMember> = z.strictObject({
  member: wordOrMember([...MEMBER_ROLES, "all"]).describe(
    "The member to replace: its role, its name, or `all` for each in turn (about 5 s each with Go etcd).",
  ),
  learner: z
    .boolean()
    .default(false)
    .describe("Add the new member as a learner, and promote it once it has caught up."),
});

export const REPLACE_MEMBER: BuiltInFault<ReplaceMember> = {
  name: "replace-member",
  description: "Removes a member from the cluster and adds another in its place, with an empty disk.",
  explains: EXPLAINS.steps,
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: {
    weight: 2.5,
    takesDown: true,
    countsOn: "voters",
    repeats: 1,
    settings: (draw) => ({ member: draw.pick(["leader", "follower"]), learner: draw.chance(0.5) }),
    activities: [
      CHANGING_MEMBERS,
      // The new member has the name of the old one, so other faults can aim at its first start.
      {
        ...CHANGING_MEMBERS,
        name: JOINING,
        replacesMember: true,
        changesDirectory: true,
        settings: (draw, member) => ({ member, learner: draw.chance(0.5) }),
      },
    ],
  },
  minMembers: () => 3,
  refuse: (_, builds) => whyNoMembershipChange(builds),
  validate: validateMember,
  async inject({ member: choice, learner }, context) {
    const { cluster, prng, interrupted, metric } = context;
    const names = lastingMemberNames(cluster);
    const members = choice === "all" ? shuffled(names, prng) : [await chooseMember(choice, context, names)];
    const membership = new Membership(context);
    const replaced =
      choice === "all"
        ? `members ${members.join(", ")} replaced one by one, each`
        : `${memberText(choice, members[0])} replaced`;
    return {
      members,
      consequence: FLOOR,
      description: `${replaced} by a new member with an empty disk${learner ? ", added as a learner" : ""}`,
      async sustain() {
        let longestMs = 0;
        for (const member of members) {
          if (interrupted.aborted) return;
          const startMs = performance.now();
          await membership.remove(member);
          await membership.readdRemoved(learner);
          longestMs = Math.max(longestMs, performance.now() - startMs);
        }
        metric({ name: "replaced after", value: Math.round(longestMs * 1e6), unit: "ns" });
      },
    };
  },
};
