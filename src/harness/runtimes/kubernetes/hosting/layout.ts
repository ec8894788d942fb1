/**
 * The pods of a run and the ports between them, which the user's side and the load pod both derive from the plan.
 *
 * Peer URLs are the same for all members, as etcd's member IDs require. In n1's pod, n2's peer name is an alias of the
 * Service `from-n1`, which maps n2's peer port to the proxy `peer-n1-n2`. So every link can be cut in either direction,
 * whatever the server, and no DNS is involved.
 */
import { type MemberAddresses, reserveAddresses } from "../../../cluster/proxies.ts";
import { type Instance, type LinkedAddresses, reserveInstances } from "../../../cluster/roles/layout.ts";
import { IMAGE_USER } from "../pods/spec.ts";
import { type FoundServers, rolesOf } from "./servers.ts";

export const LOAD_POD = "load";
export const PROXY_API_PORT = 8474;
/** The agent of a pod's first container listens here, and each further one on the next port. */
export const AGENT_PORT = 7700;
/** Ports are counted from here, and stay below the ephemeral range. */
const FIRST_PORT = 10_000;

/** The pod of a member, of a spare, or of a process of a target file. It has the same name. */
export interface MemberPod extends LinkedAddresses {
  /** The pods of one group are spread over the nodes. */
  readonly group: string;
  /** One container for each, because the image of a container cannot change without a restart by the kubelet. */
  readonly images: readonly string[];
  readonly user: number;
}

export interface PodLayout {
  readonly pods: readonly MemberPod[];
  /** The same pods as the processes of a target file, with local addresses. Empty for other targets. */
  readonly instances: readonly Instance[];
}

/** Where the cluster has put a pod. */
export interface Placement {
  readonly address: string;
  readonly node: string;
  /** The address of the pod's Service `from-NAME`, if it has peers. */
  readonly route?: string | undefined;
}

export async function layoutOf(found: FoundServers, members: number, spares: number): Promise<PodLayout> {
  let next = FIRST_PORT;
  const ports = { reserve: async () => next++ };
  if (found.roles.length > 0) {
    const instances = await reserveInstances(rolesOf(found), members, ports);
    const pods = instances.map(({ role, ...addresses }) => ({
      ...addresses,
      group: `role-${role.name}-pods`,
      images: [role.image as string],
      user: role.account?.uid ?? IMAGE_USER,
    }));
    return { pods, instances };
  }
  const images = [...new Set([found.target, ...found.others.map(([, server]) => server)].map(({ image }) => image))];
  const pods = (await reserveAddresses(members + spares, ports)).map((addresses, index) => ({
    ...addresses,
    group: index < members ? "members" : "spares",
    images,
    user: IMAGE_USER,
  }));
  return { pods, instances: [] };
}

export function peerName(member: string): string {
  return `${member}.peer.test`;
}

export function peerUrl({ name, peerPort }: MemberAddresses): string {
  return `http://${peerName(name)}:${peerPort}`;
}

/** The ports of a pod's Service: each peer's own port, and the port of the proxy for the link to that peer. */
export function routedPorts(from: MemberAddresses, all: readonly MemberAddresses[]): readonly RoutedPort[] {
  return all.flatMap(({ name, peerPort }) => {
    const targetPort = from.dialPorts.get(name);
    return targetPort === undefined ? [] : [{ name, port: peerPort, targetPort }];
  });
}

export interface RoutedPort {
  /** The peer's name. */
  readonly name: string;
  readonly port: number;
  readonly targetPort: number;
}
