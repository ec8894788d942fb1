/** The fault `reset-connections`: breaks an instance's connections, as a restarting load balancer does. */

import { waitFor } from "../../apps/faults/instances.ts";
import { instanceFault } from "../../apps/faults/on-app.ts";
import { drawInstance, ONCE } from "../../apps/faults/ranges.ts";
import { plural } from "../../model/format.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";

export const RESET_CONNECTIONS: BuiltInFault = instanceFault({
  name: "reset-connections",
  description: "Resets all connections of an application's instance once. It can reconnect at once.",
  explains: EXPLAINS.nothing,
  appRanges: { weight: 10, durationMs: ONCE, settings: (draw) => drawInstance(draw) },
  async inject(instance, { cluster, metric, interrupted }) {
    const traffic = cluster.trafficOf(instance);
    const value = await waitFor(() => traffic.open || null, `${instance} has no connection to a member`, interrupted);
    traffic.reset();
    metric({ name: "connections cut", value, unit: "count" });
    return { consequence: {}, description: `had ${plural(value, "connection")} reset` };
  },
});
