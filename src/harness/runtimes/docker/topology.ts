/**
 * The network topology of a containerized cluster, a star. Each member has its own network, shared only with the
 * proxy's container, which has the peer names of all other members as aliases there. n1's connection to n2 therefore
 * reaches the proxy at its address in n1's network and on n2's peer port, and that pair selects the proxy `peer-n1-n2`.
 * The networks are isolated, so no member can bypass the proxy. Peer URLs are the same for all members, as etcd's
 * member IDs require.
 */
import { clientProxy, type ProxySpec, peerProxy } from "../../cluster/proxies.ts";

export interface Topology {
  /** The cluster's ID, unique on the engine. */
  readonly id: string;
  readonly proxyContainer: string;
  readonly members: readonly MemberNode[];
}

export interface MemberNode {
  readonly name: string;
  /** The name of the member's container, and also of its network and its volume. */
  readonly objectName: string;
  /** The host name by which the proxy reaches the member. It has no dot, so that Podman never forwards a lookup. */
  readonly alias: string;
  /** The host name in the member's peer URL. In the other members' networks it resolves to the proxy. */
  readonly peerName: string;
  readonly peerPort: number;
  /** The port of the member's client proxy, inside the proxy's container. */
  readonly proxiedClientPort: number;
}

/** The mount point of the data volume in each member's container. */
export const DATA_DIR = "/data";
export const CLIENT_PORT = 2379;
export const PROXY_API_PORT = 8474;
/** Member nK listens for peers on this port plus K. */
const PEER_PORT_BASE = 2380;
const PROXIED_CLIENT_PORT_BASE = 12_379;

export function topologyOf(id: string, count: number): Topology {
  const members = Array.from({ length: count }, (_, index): MemberNode => {
    const name = `n${index + 1}`;
    return {
      name,
      objectName: `faultline-${id}-${name}`,
      alias: `${name}-member`,
      peerName: `${name}.peer.test`,
      peerPort: PEER_PORT_BASE + index + 1,
      proxiedClientPort: PROXIED_CLIENT_PORT_BASE + index + 1,
    };
  });
  return { id, proxyContainer: `faultline-${id}-toxiproxy`, members };
}

export function peerUrl({ peerName, peerPort }: MemberNode): string {
  return `http://${peerName}:${peerPort}`;
}

/**
 * A member's aliases in its own network. etcd 3.4 resolves its own peer name when it joins, and would wait 30 s without
 * it.
 */
export function memberAliases({ alias, peerName }: MemberNode): readonly string[] {
  return [alias, peerName];
}

/** The proxy's aliases in a member's network. */
export function proxyAliases(member: MemberNode, { members }: Topology): readonly string[] {
  return members.filter((other) => other !== member).map(({ peerName }) => peerName);
}

/**
 * All proxies: N client proxies and N(N-1) peer proxies for N members. `addressIn` returns the proxy's IP address in a
 * member's network.
 */
export function proxySpecs({ members }: Topology, addressIn: (member: MemberNode) => string): readonly ProxySpec[] {
  return members.flatMap((member) => [
    {
      name: clientProxy(member.name),
      listen: `0.0.0.0:${member.proxiedClientPort}`,
      upstream: `${member.alias}:${CLIENT_PORT}`,
    },
    ...members
      .filter((other) => other !== member)
      .map((other) => ({
        name: peerProxy(member.name, other.name),
        listen: `${addressIn(member)}:${other.peerPort}`,
        upstream: `${other.alias}:${other.peerPort}`,
      })),
  ]);
}
