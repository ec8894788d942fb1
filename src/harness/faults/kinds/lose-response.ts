/** The fault `lose-response`: a write commits, but its client gets an error. A blind retry applies it twice. */

import { instanceFault } from "../../apps/faults/on-app.ts";
import { drawSender } from "../../apps/faults/ranges.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";

export const LOSE_RESPONSE: BuiltInFault = instanceFault({
  name: "lose-response",
  description:
    "Lets the next put, delete or writing transaction of an application's instance commit, and resets the connection in place of the response.",
  explains: EXPLAINS.nothing,
  appRanges: { weight: 5, durationMs: [2000, 6000], repeats: 2, settings: (draw) => drawSender(draw, "write") },
  async inject(instance, { cluster, log, name }) {
    let isLost = false;
    return {
      consequence: {},
      description: "loses the response to its next write",
      async sustain(ended) {
        isLost = await cluster.trafficOf(instance).loseResponse(ended);
        if (isLost) log(`${name}: a write of ${instance} has committed, and its response was lost`);
      },
      verifyAtEnd: async () => (isLost ? null : `${instance} made no write that changed the store`),
    };
  },
});
