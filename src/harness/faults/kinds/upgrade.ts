/** The fault `upgrade`: a rolling upgrade or downgrade to another build, in place or by replacing the members. */

import { z } from "zod";
import { lastingMemberNames, whyNoMembershipChange } from "../../cluster/cluster.ts";
import { FLOOR } from "../../model/consequence.ts";
import { NEWEST_ETCD } from "../../model/newest-etcd.ts";
import { MEMBERSHIP_TRIGGERS } from "../../model/plan.ts";
import { UPGRADE_KIND } from "../../plan/faults.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { shuffled } from "../members/choose.ts";
import { membersAddedBy, sequenceErrors } from "../members/planned-sequences.ts";
import { rollOut } from "../members/rollout.ts";
import { chainOf } from "../members/upgrade-chain.ts";
import { isReplacement, type Route, whyFormatsDiffer, whyNoUpgrade } from "../members/upgrades.ts";

interface Upgrade extends Route {
  /** The target to upgrade to, in plan syntax. */
  readonly to: string;
}

const settings: z.ZodType<Upgrade> = z.strictObject({
  to: z.string().meta({
    title: "a target",
    examples: ["ts"],
    description: `The build to upgrade to, written like \`target\`: \`etcd@${NEWEST_ETCD}\`. From a target file, another one with the same roles.`,
  }),
  by: z
    .enum(["restart", "replacement"])
    .optional()
    .describe(
      "`restart`: restart each member on its data. `replacement`: for each member, the oldest first, add a learner with an empty disk, promote it, and remove that member. Default: `restart`.",
    ),
  rollback: z
    .boolean()
    .default(false)
    .describe("Return to the build before this fault in the same way, in the second half of the fault's duration."),
});

/** The cluster runs mixed versions from the first step to the last, and an older member may lead newer ones. */
export const UPGRADE: BuiltInFault<Upgrade> = {
  name: UPGRADE_KIND,
  description:
    "Rolling upgrade: takes the members to another build one by one, spread evenly over the fault's duration.",
  explains: EXPLAINS.steps,
  settings,
  // Of two voters, neither can be removed safely.
  minMembers: (upgrade) => (isReplacement(upgrade) ? 2 : 1),
  programs: ({ to }) => [to],
  addsMembers: (upgrade, plan) => (isReplacement(upgrade) ? membersAddedBy(upgrade, plan) : 0),
  membershipTriggers: (upgrade) => (isReplacement(upgrade) ? MEMBERSHIP_TRIGGERS : []),
  replacesAllMembers: isReplacement,
  validate: (upgrade, plan) => (isReplacement(upgrade) ? sequenceErrors(upgrade, plan) : []),
  refuseRole: (upgrade) =>
    isReplacement(upgrade) ? "`by: replacement` needs etcd's own flags, so it does not work on a target file" : null,
  // The versions depend on the plan's earlier upgrades, so `whyNoChain` checks them.
  refuse(upgrade, builds) {
    const into = builds.others.get(upgrade.to) as ServerBuild;
    const fixed = whyNoMembershipChange(builds) ?? whyNoMembershipChange({ ...builds, initial: into });
    return whyFormatsDiffer(builds.initial, into) ?? (isReplacement(upgrade) ? fixed : null);
  },
  async inject(upgrade, context) {
    const { to, rollback } = upgrade;
    const { cluster, prng } = context;
    const chain = chainOf(cluster);
    const from = chain.last;
    const into = { key: to, build: cluster.builds.others.get(to) as ServerBuild };
    // Faults may begin in another order than the plan's times say.
    const reason = whyNoUpgrade(from.build, into.build, upgrade);
    if (reason !== null) throw new Error(reason);
    const lasting = lastingMemberNames(cluster);
    const order = isReplacement(upgrade) ? null : shuffled(lasting, prng);
    const description = descriptionOf(upgrade, order, chain.lastUnfinished);
    const inTurn = chain.takeTurn(context.name, rollback ? from : into);
    return {
      members: order === null ? lasting : [...cluster.spares.map(({ name }) => name), ...order],
      consequence: FLOOR,
      description,
      sustain: (ended) => inTurn(() => rollOut(rollback ? [from, into, from] : [from, into], order, context, ended)),
    };
  },
};

export function descriptionOf(
  { to, rollback }: Upgrade,
  order: readonly string[] | null,
  awaited: string | undefined,
): string {
  const how = order === null ? "replaced one by one by new members" : "restarted one by one";
  const text = `members ${how} with ${to}${rollback ? ", then rolled back" : ""}`;
  // The awaited upgrade may yet replace the members that are known now.
  if (awaited !== undefined) return `${text}, once ${awaited} has ended`;
  return order === null ? text : `${text}: ${order.join(", ")}`;
}
