/** Launches a cluster whose members are processes on 127.0.0.1. */

import { MemberFailpoints } from "../../cluster/failpoints.ts";
import { ClusterEvents, DrivenCluster } from "../../cluster/launched-cluster.ts";
import { reserveAddresses } from "../../cluster/proxies.ts";
import { Ports } from "../../host/ports.ts";
import type { Program } from "../../targets/target.ts";
import { ProcessDriver } from "./driver.ts";
import type { LaunchOptions } from "./host.ts";

export type ProcessCluster = DrivenCluster<Program, ProcessDriver>;

/** Launches members n1 to nN behind their proxies. Rejects as `DrivenCluster.launch` does. */
export async function launchCluster(options: LaunchOptions): Promise<ProcessCluster> {
  options.signal?.throwIfAborted();
  const ports = new Ports();
  const events = new ClusterEvents();
  let driver: ProcessDriver;
  try {
    const addresses = await reserveAddresses(options.members + (options.spares ?? 0), ports);
    const failpoints = options.failpoints === true ? await MemberFailpoints.reserve(addresses, ports) : undefined;
    driver = new ProcessDriver(options, { ports, addresses, failpoints, proxyPort: await ports.reserve() }, events);
  } catch (error) {
    await ports.close();
    throw error;
  }
  return await new DrivenCluster(options, driver, events).launch();
}
