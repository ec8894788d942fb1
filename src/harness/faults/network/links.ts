/** Maps the traffic between two parties to the proxies and streams that carry it. */

import { allMemberNames, type LaunchedCluster } from "../../cluster/cluster.ts";
import { clientProxy, peerProxy } from "../../cluster/proxies.ts";
import { CLIENTS, type LinkFault } from "../../model/consequence.ts";

/** One direction of the connections through one proxy. */
export interface DirectedLink {
  readonly proxy: string;
  readonly stream: "upstream" | "downstream";
  readonly from: string;
  readonly to: string;
}

/** The links that carry data from one member to another: on connections that either of the two dialled. */
export function peerLinks(from: string, to: string): readonly DirectedLink[] {
  return [
    { proxy: peerProxy(from, to), stream: "upstream", from, to },
    { proxy: peerProxy(to, from), stream: "downstream", from, to },
  ];
}

/** The links between a member and its clients, in both directions. */
export function clientLinks(member: string): readonly DirectedLink[] {
  const proxy = clientProxy(member);
  return [
    { proxy, stream: "upstream", from: CLIENTS, to: member },
    { proxy, stream: "downstream", from: member, to: CLIENTS },
  ];
}

/** These links as the cluster has them: a target file's processes are not all connected, and dial other roles. */
export function linksIn(cluster: LaunchedCluster, links: readonly DirectedLink[]): readonly DirectedLink[] {
  return links.flatMap((link) =>
    (cluster.proxiesFor?.(link.proxy) ?? [link.proxy]).map((proxy) => ({ ...link, proxy })),
  );
}

/** Everything that a member may connect to: the other members, spares, and the roles that its own depends on. */
export function reachableNames(cluster: LaunchedCluster): readonly string[] {
  return [...allMemberNames(cluster), ...(cluster.linkedMembers ?? [])];
}

/** The distinct proxies of these links. */
export function proxiesOf(links: readonly DirectedLink[]): readonly string[] {
  return [...new Set(links.map(({ proxy }) => proxy))];
}

/** For example "n1 to n2, n2 to n1". */
export function endsText(links: readonly DirectedLink[]): string {
  return [...new Set(links.map(({ from, to }) => `${from} to ${to}`))].join(", ");
}

/** Groups directed pairs by their first end. */
export function receiversOf(pairs: readonly (readonly [string, string])[]): LinkFault["receivers"] {
  const bySender = [...Map.groupBy(pairs, ([sender]) => sender)];
  return Object.fromEntries(bySender.map(([sender, own]) => [sender, [...new Set(own.map(([, to]) => to))]]));
}

/** The ends of these links, as a consequence states them. */
export function receiversOn(links: readonly DirectedLink[]): LinkFault["receivers"] {
  return receiversOf(links.map(({ from, to }) => [from, to]));
}
