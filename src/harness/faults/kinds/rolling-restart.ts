import { z } from "zod";
import type { FaultKind } from "../fault.ts";
import { inAnyOrder } from "../members/choose.ts";
import { restartInTurn } from "../members/rolling.ts";

export const ROLLING_RESTART: FaultKind<object> = {
  name: "rolling-restart",
  description:
    "Restarts all members one by one, evenly over its time; the next one's turn comes when the one before serves.",
  settings: z.strictObject({}),
  minMembers: () => 1,
  async inject(_, context) {
    const { cluster, prng: chance, metric: figure } = context;
    const members = inAnyOrder(
      cluster.members.map(({ name }) => name),
      chance,
    );
    return {
      members,
      description: `members restarted one by one: ${members.join(", ")}`,
      async sustain(ended) {
        const turns = members.map((member) => ({ member }));
        figure({ name: "longest restart", value: await restartInTurn(turns, context, ended), unit: "ns" });
      },
    };
  },
};
