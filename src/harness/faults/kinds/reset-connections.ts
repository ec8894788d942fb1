/** The fault `reset-connections`: breaks an instance's connections, as a restarting load balancer does. */

import { plural } from "../../model/format.ts";
import { waitFor } from "../apps/instances.ts";
import { instanceFault } from "../apps/on-app.ts";
import { drawInstance, ONCE } from "../apps/ranges.ts";
import type { FaultKind } from "../fault.ts";

export const RESET_CONNECTIONS: FaultKind = instanceFault({
  name: "reset-connections",
  description: "Resets all connections of an application's instance once. It can reconnect at once.",
  appRanges: { weight: 10, durationMs: ONCE, settings: (draw) => drawInstance(draw) },
  async inject(instance, { cluster, metric, interrupted }) {
    const traffic = cluster.trafficOf(instance);
    const value = await waitFor(() => traffic.open || null, `${instance} has no connection to a member`, interrupted);
    traffic.reset();
    metric({ name: "connections cut", value, unit: "count" });
    return { description: `had ${plural(value, "connection")} reset` };
  },
});
