/** The proxies in front of each member and on each peer link: their names, their ports, and their creation. */
import type { Ports } from "../host/ports.ts";
import { memberNames } from "../model/plan.ts";

export interface ProxySpec {
  readonly name: string;
  readonly listen: string;
  readonly upstream: string;
}

/** The part of Toxiproxy's API that a cluster needs. */
export interface ProxyControl {
  version(): Promise<string>;
  populate(proxies: readonly ProxySpec[]): Promise<unknown>;
  /** Enables all proxies and removes all toxics. */
  reset(): Promise<void>;
}

/** How to start a Toxiproxy server and connect to it. */
export interface ProxyProgram {
  readonly name: string;
  /** Overrides the version that the server reports. Null uses the reported one. */
  readonly version: string | null;
  /** Program and arguments that serve the HTTP API on 127.0.0.1:`port`. */
  command(port: number, seed: number): readonly string[];
  connect(url: string): ProxyControl;
}

/** The name of the proxy between a member and its clients. */
export function clientProxy(member: string): string {
  return `client-${member}`;
}

/**
 * The name of the proxy for the connections that `from` opens to `to`. etcd-ts sends only on connections that it
 * opened; Go etcd sends in both directions.
 */
export function peerProxy(from: string, to: string): string {
  return `peer-${from}-${to}`;
}

export interface MemberAddresses {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The proxy's port for the member's clients. */
  readonly proxiedClientPort: number;
  /** For each peer, the proxy port that this member dials to reach it. */
  readonly dialPorts: ReadonlyMap<string, number>;
  /** The port of this member's SOCKS5 server (targets/dialer.ts), if its target needs one. */
  readonly socksPort: number;
}

/** "HOST:PORT", with brackets around an IPv6 address. */
export function authority(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

export const localUrl = (port: number): string => `http://127.0.0.1:${port}`;
const localAddress = (port: number): string => `127.0.0.1:${port}`;

/** Reserves ports for members n1 to nN, for a client proxy each, and for a peer proxy for each ordered pair. */
export async function reserveAddresses(
  count: number,
  ports: Pick<Ports, "reserve">,
): Promise<readonly MemberAddresses[]> {
  const names = memberNames(count);
  const addresses: MemberAddresses[] = [];
  for (const name of names) {
    const dialPorts = new Map<string, number>();
    for (const other of names) if (other !== name) dialPorts.set(other, await ports.reserve());
    addresses.push({
      name,
      clientPort: await ports.reserve(),
      peerPort: await ports.reserve(),
      proxiedClientPort: await ports.reserve(),
      dialPorts,
      socksPort: await ports.reserve(),
    });
  }
  return addresses;
}

/** Creates all proxies: N client proxies and N(N-1) peer proxies for N members. */
export async function createProxies(
  members: readonly MemberAddresses[],
  ports: Ports,
  control: ProxyControl,
): Promise<void> {
  const peerPort = new Map(members.map((member) => [member.name, member.peerPort]));
  const specs: ProxySpec[] = [];
  const add = async (name: string, listenPort: number, upstreamPort: number): Promise<void> => {
    await ports.release(listenPort);
    specs.push({ name, listen: localAddress(listenPort), upstream: localAddress(upstreamPort) });
  };
  for (const member of members) {
    await add(clientProxy(member.name), member.proxiedClientPort, member.clientPort);
    for (const [to, dialPort] of member.dialPorts)
      await add(peerProxy(member.name, to), dialPort, peerPort.get(to) as number);
  }
  await control.populate(specs);
}
