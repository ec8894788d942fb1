/** The runtime as the load pod sees it: pods that the user's side has created, and that wait for their servers. */

import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { LaunchError } from "../../cluster/cluster.ts";
import { withOwnNode } from "../../host/environment.ts";
import { type Qualifier, withQualifiers } from "../../model/qualifiers.ts";
import type { Runtime, RuntimeOptions } from "../../run/launch/model.ts";
import { launchInPods } from "../../runtimes/kubernetes/hosting/host.ts";
import { layoutOf, type MemberPod } from "../../runtimes/kubernetes/hosting/layout.ts";
import { buildsOf } from "../../runtimes/kubernetes/hosting/servers.ts";
import { podResources, type RunRequest } from "./plan-task.ts";

/** `onLost` must abort `options.signal` with its argument, which ends the run early. */
export async function podRuntime(
  request: RunRequest,
  options: RuntimeOptions,
  onLost: (error: LaunchError) => void,
): Promise<Runtime> {
  const { servers, placements, token, image, kubernetesVersion } = request;
  const builds = buildsOf(options, servers);
  const layout = await layoutOf(servers, options.members, options.spares ?? 0);
  const group = layout.pods.find(({ name }) => name === "n1")?.group;
  const members = layout.pods.filter((pod) => pod.group === group);
  const nodeOf = ({ name }: MemberPod): string | undefined => placements[name]?.node;
  const nodes = new Set(members.map(nodeOf)).size;
  const crowding: readonly Qualifier[] =
    nodes < members.length ? [{ kind: "too-few-nodes", members: members.length, nodes }] : [];
  return {
    label: builds.initial.label,
    identity: builds.initial.identity,
    builds,
    async launch(runDir, seed) {
      const { cluster, machine } = await launchInPods({
        ...options,
        target: builds.initial,
        others: builds.others,
        resources: podResources(options),
        keepData: options.keep,
        connect: (url) => new ToxiproxyClient(url),
        runDir,
        seed,
        layout,
        placements,
        token,
        image,
        onLost,
      });
      return {
        cluster,
        machine: withQualifiers(withOwnNode(machine, builds.initial), crowding),
        runsAs: `pods (Kubernetes ${kubernetesVersion})`,
      };
    },
  };
}
