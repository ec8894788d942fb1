/**
 * The pods of a run and the ports between them, which the user's side and the load pod both derive from the plan.
 *
 * Peer URLs are the same for all members, as etcd's member IDs require. In n1's pod, n2's peer name is an alias of the
 * Service `from-n1`, which maps n2's peer port to the proxy `peer-n1-n2`. So every link can be cut in either direction,
 * whatever the server, and no DNS is involved.
 */
import { fileRoles } from "../../../cluster/roles/file-roles.ts";
import { reserveInstances } from "../../../cluster/roles/layout.ts";
import type { Instance } from "../../../cluster/roles/role.ts";
import { serverRole } from "../../../cluster/roles/server-role.ts";
import { IMAGE_USER } from "../pods/spec.ts";
import { type FoundServers, rolesOf } from "./servers.ts";

export const LOAD_POD = "load";
export const PROXY_API_PORT = 8474;
/** The agent of a pod's first container listens here, and each further one on the next port. */
export const AGENT_PORT = 7700;
/** Ports are counted from here, and stay below the ephemeral range. */
const FIRST_PORT = 10_000;

/** The pod of a member, of a spare, or of a process of a target file. It has the same name. */
export interface MemberPod extends Instance {
  /** The pods of one group are spread over the nodes. */
  readonly group: string;
  /** One container for each, because the image of a container cannot change without a restart by the kubelet. */
  readonly images: readonly string[];
  readonly user: number;
}

/** Where the cluster has put a pod. */
export interface Placement {
  readonly address: string;
  readonly node: string;
  /** The address of the pod's Service `from-NAME`, if it has peers. */
  readonly route?: string | undefined;
}

/** The pods have their ports, but get their addresses only when they are placed. */
export async function layoutOf(
  found: FoundServers,
  members: number,
  spares: number,
): Promise<{ readonly pods: readonly MemberPod[] }> {
  let next = FIRST_PORT;
  const roles = found.roles.length > 0 ? fileRoles(rolesOf(found), members) : [serverRole({ members, spares })];
  const builds = [...new Set([found.target, ...found.others.map(([, server]) => server)].map(({ image }) => image))];
  const pods = (await reserveInstances(roles, { reserve: async () => next++ })).map((instance) => {
    const { role, index } = instance;
    const group = role.described === undefined ? "members" : `role-${role.name}-pods`;
    return {
      ...instance,
      routedPeerUrl: `http://${peerName(instance.name)}:${instance.peerPort}`,
      group: index > role.count ? "spares" : group,
      images: role.image === undefined ? builds : [role.image],
      user: role.user?.uid ?? IMAGE_USER,
    };
  });
  return { pods };
}

export function peerName(member: string): string {
  return `${member}.peer.test`;
}

/** The ports of a pod's Service: each peer's own port, and the port of the proxy for the link to that peer. */
export function routedPorts(from: Instance, all: readonly Instance[]): readonly RoutedPort[] {
  return all.flatMap(({ name, peerPort }) => {
    const targetPort = from.dialPorts.get(name);
    return targetPort === undefined ? [] : [{ name, port: peerPort, targetPort }];
  });
}

interface RoutedPort {
  /** The peer's name. */
  readonly name: string;
  readonly port: number;
  readonly targetPort: number;
}
