/** Maps the traffic between two parties to the proxies and streams that carry it. */
import { clientProxy, peerProxy } from "../../cluster/proxies.ts";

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
    { proxy, stream: "upstream", from: "clients", to: member },
    { proxy, stream: "downstream", from: member, to: "clients" },
  ];
}

/** The distinct proxies of these links. */
export function proxiesOf(links: readonly DirectedLink[]): readonly string[] {
  return [...new Set(links.map(({ proxy }) => proxy))];
}
