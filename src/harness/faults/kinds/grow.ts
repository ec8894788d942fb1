import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { FaultKind } from "../fault.ts";
import { compareHashes } from "../members/hashes.ts";
import { Membership } from "../members/membership.ts";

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
    .meta({ examples: [1, BY], description: "So many members join: three become five." }),
  learner: z.boolean().default(false).describe("Each learns the store first, and is promoted when it has it."),
});

/** Single-server changes both ways (Ongaro's thesis, section 4.1), and the removal of a member that runs and may lead (4.2.2). */
export const GROW: FaultKind<Grow> = {
  name: "grow",
  description: "Adds members with empty disks one by one, and removes them, running, when its time is over.",
  settings,
  minMembers: () => 1,
  spares: ({ by = BY }) => by,
  async inject({ by, learner }, context) {
    const { cluster, interrupted, metric: figure } = context;
    const spares = cluster.spares.slice(0, by);
    if (spares.length < by) throw new Error("the cluster was launched without room for them");
    const members = spares.map(({ name }) => name);
    const membership = new Membership(context);
    const timed = async (name: string, work: () => Promise<void>): Promise<void> => {
      const startMs = performance.now();
      await work();
      figure({ name, value: Math.round((performance.now() - startMs) * 1e6), unit: "ns" });
    };
    return {
      members,
      description: `the cluster grows by ${members.join(", ")}${learner ? ", each a learner at first" : ""}, and shrinks again`,
      async sustain(ended) {
        await timed("grown after", async () => {
          for (const spare of spares) if (!interrupted.aborted) await membership.letIn(spare, learner);
        });
        if (!ended.aborted) await delay(2 ** 31 - 1, undefined, { signal: ended }).catch(() => undefined);
        // They are gone when the run's last hashes are compared.
        await compareHashes(context);
        await timed("shrunk again after", () => membership.sendAway());
      },
    };
  },
};
