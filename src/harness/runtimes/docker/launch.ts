/** Launches a cluster whose members are containers in a star of networks. */
import { LaunchError } from "../../cluster/cluster.ts";
import { launchOn } from "../../cluster/deployment.ts";
import type { RoleCluster } from "../../cluster/launched-cluster.ts";
import { reserveInstances } from "../../cluster/roles/layout.ts";
import { serverRole } from "../../cluster/roles/server-role.ts";
import { Ports } from "../../host/ports.ts";
import { engineErrorText, isLocal } from "./engine/engine.ts";
import { ClusterLayout, type DockerLaunchOptions } from "./layout.ts";
import { StarHost } from "./star-host.ts";

export type DockerCluster = RoleCluster<StarHost>;

/**
 * Launches members n1 to nN behind their proxies. If it rejects, with `LaunchError` or the signal's reason, nothing is
 * left in the engine.
 */
export async function launchInContainers(options: DockerLaunchOptions): Promise<DockerCluster> {
  const { engine, signal, log } = options;
  signal.throwIfAborted();
  if (!isLocal(engine))
    log(`the engine is not on this machine: the cluster's ports at ${engine.address} are open without authentication`);
  const ports = new Ports();
  const layout = new ClusterLayout(
    options,
    await reserveInstances([serverRole(options)], ports),
    await ports.reserve(),
  );
  const host = new StarHost(options, layout, ports);
  try {
    return await launchOn(host, options);
  } catch (error) {
    if (signal.aborted || error instanceof LaunchError) throw error;
    throw new LaunchError(`cannot create the cluster in ${engine.url}: ${engineErrorText(error)}`);
  }
}
