/** Launches a cluster whose members are containers. */
import { randomBytes } from "node:crypto";
import { LaunchError } from "../../cluster/cluster.ts";
import { ClusterEvents, DrivenCluster } from "../../cluster/launched-cluster.ts";
import { Ports } from "../../host/ports.ts";
import { engineErrorText, isLocal } from "./engine/engine.ts";
import type { MemberImage } from "./images/model.ts";
import { ClusterLayout, type DockerLaunchOptions } from "./layout.ts";
import { DockerDriver } from "./star-host.ts";
import { topologyOf } from "./topology.ts";

export type DockerCluster = DrivenCluster<MemberImage, DockerDriver>;

/**
 * Launches members n1 to nN behind their proxies. If it rejects, with `LaunchError` or the signal's reason, nothing is
 * left in the engine.
 */
export async function launchInContainers(options: DockerLaunchOptions): Promise<DockerCluster> {
  const { engine, members, spares = 0, signal, log } = options;
  signal.throwIfAborted();
  if (!isLocal(engine))
    log(`the engine is not on this machine: the cluster's ports at ${engine.address} are open without authentication`);
  const topology = topologyOf(randomBytes(6).toString("hex"), members + spares);
  const ports = new Ports();
  const reserveEach = async (): Promise<ReadonlyMap<string, number>> => {
    const reserved = new Map<string, number>();
    for (const { name } of topology.members) reserved.set(name, await ports.reserve());
    return reserved;
  };
  const published = { proxyApi: await ports.reserve(), client: await reserveEach(), direct: await reserveEach() };
  const events = new ClusterEvents();
  const driver = new DockerDriver(options, new ClusterLayout(options, topology, published), ports, events);
  try {
    return await new DrivenCluster(options, driver, events).launch();
  } catch (error) {
    if (signal.aborted || error instanceof LaunchError) throw error;
    throw new LaunchError(`cannot create the cluster in ${engine.url}: ${engineErrorText(error)}`);
  }
}
