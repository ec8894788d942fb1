/** The fault `grow`: adds members to the cluster and removes them again. */

import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import { whyNoMembershipChange } from "../../cluster/cluster.ts";
import { FLOOR } from "../../model/consequence.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { compareBeforeRemoval } from "../members/hashes.ts";
import { CHANGING_MEMBERS, Membership } from "../members/membership.ts";

const BY = 2;
const BY_MAX = 4;

interface Grow {
  readonly by: number;
  readonly learner: boolean;
}

const settings: z.ZodType<Grow> = z.strictObject({
  by: z
    .int()
    .min(1)
    .max(BY_MAX)
    .default(BY)
    .meta({ examples: [1, BY], description: "Number of members to add." }),
  learner: z.boolean().default(false).describe("Add each member as a learner, and promote it once it has caught up."),
});

/**
 * Exercises single-server changes (Ongaro's thesis, section 4.1) and the removal of a running member or leader (4.2.2).
 */
export const GROW: BuiltInFault<Grow> = {
  name: "grow",
  description: "Adds members with empty disks one by one, and removes them, still running, when the fault ends.",
  explains: EXPLAINS.steps,
  settings,
  clusterNeeds: ["etcd-server", "etcd-profile"],
  ranges: {
    countsOn: "spares",
    weight: 4,
    durationMs: [100, 2000],
    repeats: 1,
    settings: (draw) =>
      draw.avoids("removed-member-panics") ? null : { by: draw.integer(1, 2), learner: draw.chance(0.5) },
    activities: [CHANGING_MEMBERS],
  },
  minMembers: () => 1,
  refuse: (_, builds) => whyNoMembershipChange(builds),
  spares: ({ by = BY }) => by,
  async inject({ by, learner }, context) {
    const { cluster, interrupted, metric } = context;
    const spares = cluster.spares.slice(0, by);
    if (spares.length < by) throw new Error("the cluster was launched with too few spare members");
    const members = spares.map(({ name }) => name);
    const membership = new Membership(context);
    const timed = async (name: string, work: () => Promise<void>): Promise<void> => {
      const startMs = performance.now();
      await work();
      metric({ name, value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    };
    return {
      members,
      consequence: FLOOR,
      description: `the cluster grows by ${members.join(", ")}${learner ? ", each added as a learner" : ""}, and shrinks again`,
      async sustain(ended) {
        await timed("grown after", async () => {
          for (const spare of spares) if (!interrupted.aborted) await membership.addSpare(spare, learner);
        });
        if (!ended.aborted) await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
        await compareBeforeRemoval(members, context);
        await timed("shrunk again after", () => membership.removeSpares());
      },
    };
  },
};
