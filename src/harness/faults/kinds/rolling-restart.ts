/** The fault `rolling-restart`: restarts every member gracefully, one at a time. */
import { z } from "zod";
import { FLOOR } from "../../model/consequence.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { shuffled } from "../members/choose.ts";
import { rollingRestart } from "../members/rolling.ts";

export const ROLLING_RESTART: BuiltInFault<object> = {
  name: "rolling-restart",
  description:
    "Restarts all members one by one, spread evenly over the fault's duration. Each restart waits until the previous member serves again.",
  explains: EXPLAINS.steps,
  settings: z.strictObject({}),
  targetCommands: ["stop"],
  ranges: {
    takesDown: true,
    weight: 2,
    durationMs: [500, 5000],
    repeats: 1,
  },
  minMembers: () => 1,
  async inject(_, context) {
    const { cluster, prng, metric } = context;
    const members = shuffled(
      cluster.members.map(({ name }) => name),
      prng,
    );
    return {
      members,
      consequence: FLOOR,
      description: `members restarted one by one: ${members.join(", ")}`,
      async sustain(ended) {
        const turns = members.map((member) => ({ member }));
        metric({ name: "longest restart", value: await rollingRestart(turns, context, ended), unit: "ns" });
      },
    };
  },
};
