/** Launches a cluster in pods that are already running. */

import type { LaunchedCluster } from "../../../cluster/cluster.ts";
import { Deployment } from "../../../cluster/deployment.ts";
import { PROXY_NAME } from "../../../cluster/host.ts";
import { ClusterEvents, DrivenCluster } from "../../../cluster/launched-cluster.ts";
import type { MachineEnvironment } from "../../../model/samples.ts";
import { KubernetesDriver } from "./driver.ts";
import { type PodLaunchOptions, PodSite } from "./host.ts";
import { peerUrl } from "./layout.ts";
import { PodRoleMember } from "./role-member.ts";

/** Rejects with `LaunchError` or the signal's reason, and then no server is left running. */
export async function launchInPods(
  options: PodLaunchOptions,
): Promise<{ readonly cluster: LaunchedCluster; readonly machine: MachineEnvironment }> {
  const events = new ClusterEvents();
  const site = new PodSite(options, events);
  const cluster =
    options.layout.instances.length === 0
      ? new DrivenCluster(options, new KubernetesDriver(options, site, events), events)
      : deploymentOf(options, site, events).serving;
  try {
    await cluster.launch();
    // A pod that was lost during the last step has not been reported to any listener.
    options.signal.throwIfAborted();
    return { cluster, machine: site.machine as MachineEnvironment };
  } catch (error) {
    await cluster.stop();
    // A lost pod is the cause of whatever else went wrong.
    options.signal.throwIfAborted();
    throw error;
  }
}

function deploymentOf(options: PodLaunchOptions, site: PodSite, events: ClusterEvents): Deployment {
  const instances = options.layout.instances.map((instance) => ({
    ...instance,
    host: site.pod(instance.name).address,
    proxyHost: site.pod(PROXY_NAME).address,
    routedPeerUrl: peerUrl(instance),
  }));
  const context = { options, events, instances };
  const members = instances.map((instance) => new PodRoleMember(instance, context, site.pod(instance.name)));
  return new Deployment(options, [...new Set(instances.map(({ role }) => role))], members, site, events);
}
