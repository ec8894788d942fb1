/** The fault `shrink`: removes members from the cluster and adds new ones afterwards. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { lastingMemberNames, whyNoMembershipChange } from "../../cluster/cluster.ts";
import { FLOOR } from "../../model/consequence.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { shuffled } from "../members/choose.ts";
import { Membership } from "../members/membership.ts";

/** Changes the quorum size while clients write, for example from five members to three and back. */
export const SHRINK: BuiltInFault<{ readonly to?: number | undefined }> = {
  name: "shrink",
  description: "Removes members one by one, and adds as many new ones with empty disks when the fault ends.",
  explains: EXPLAINS.steps,
  settings: z.strictObject({
    to: z
      .int()
      // A member is stopped before its removal, so the last of two would have no quorum to remove the other.
      .min(2)
      .max(6)
      .meta({
        examples: [2, 3],
        description: "Number of members that remain. Default: a quorum of the original cluster.",
      })
      .optional(),
  }),
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: { takesDown: true, countsOn: "voters", weight: 2, repeats: 1 },
  minMembers: ({ to = 2 }) => to + 1,
  refuse: (_, builds) => whyNoMembershipChange(builds),
  async inject({ to: wanted }, context) {
    const { cluster, prng, metric } = context;
    const all = lastingMemberNames(cluster);
    const to = wanted ?? Math.floor(all.length / 2) + 1;
    const leaving = shuffled(all, prng).slice(to);
    const membership = new Membership(context);
    return {
      members: leaving,
      consequence: FLOOR,
      description: `the cluster shrinks from ${all.length} members to ${to} by removing ${leaving.join(", ")}, and grows again`,
      async sustain(ended) {
        for (const member of leaving) await membership.remove(member);
        if (!ended.aborted) await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
        const startMs = performance.now();
        await membership.readdRemoved(false);
        metric({ name: "grown again after", value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
      },
    };
  },
};
