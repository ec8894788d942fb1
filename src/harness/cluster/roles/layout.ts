/** The addresses of a cluster's processes, and the proxies between them. */
import { authority } from "../../../base/authority.ts";
import type { Ports } from "../../host/ports.ts";
import { memberNames } from "../../model/plan.ts";
import { LaunchError } from "../cluster.ts";
import { clientProxy, type ProxySpec, peerProxy } from "../proxies.ts";
import type { Instance, LaunchRole } from "./role.ts";

const HOST = "127.0.0.1";
/** A redirected connection arrives at 127.0.0.1 or at ::1. Its proxy is in a namespace that has no other address. */
const ANY_HOST = "0.0.0.0";

/**
 * Reserves the ports of every process and of its proxies, on 127.0.0.1. Within a role, the spares come last. With
 * `firstPort`, clients reach the members on consecutive ports; rejects with `LaunchError` if one is in use.
 */
export async function reserveInstances(
  roles: readonly LaunchRole[],
  ports: Pick<Ports, "reserve"> & Partial<Pick<Ports, "claim">>,
  firstPort?: number,
): Promise<readonly Instance[]> {
  const serving = roles.find(({ namePrefix }) => namePrefix === "");
  const fixed =
    firstPort === undefined || serving === undefined
      ? []
      : Array.from({ length: serving.count + serving.spares }, (_, i) => firstPort + i);
  for (const port of fixed)
    if (!(await ports.claim?.(port))) throw new LaunchError(`cannot listen on ${HOST}:${port}; choose another --port`);
  const reserveEach = async (names: readonly string[]): Promise<ReadonlyMap<string, number>> =>
    new Map(await Promise.all(names.map(async (name) => [name, await ports.reserve()] as const)));
  const instances: Instance[] = [];
  for (const role of roles) {
    const names = memberNames(role.count + role.spares).map((name) => `${role.namePrefix}${name}`);
    const linked = instances.filter((other) => role.links.includes(other.role.name)).map(({ name }) => name);
    for (const [i, name] of names.entries()) {
      const peers = role.hasPeers ? names.filter((other) => other !== name) : [];
      instances.push({
        name,
        role,
        index: i + 1,
        host: HOST,
        proxyHost: HOST,
        clientPort: await ports.reserve(),
        peerPort: await ports.reserve(),
        metricsPort: await ports.reserve(),
        proxiedClientPort: (role === serving ? fixed[i] : undefined) ?? (await ports.reserve()),
        socksPort: await ports.reserve(),
        dialPorts: await reserveEach(peers),
        linkPorts: await reserveEach(linked),
        ...(role.peerDialing === "redirect" && { peerClientPorts: await reserveEach(peers) }),
      });
    }
  }
  return instances;
}

/** The same processes, with addresses at which clients, peers and other roles reach them directly. */
export function withoutProxies(instances: readonly Instance[]): readonly Instance[] {
  return instances.map((instance) => {
    const linked = instances.filter(({ name }) => instance.linkPorts.has(name));
    return {
      ...instance,
      proxiedClientPort: instance.clientPort,
      dialPorts: new Map(),
      peerClientPorts: undefined,
      linkPorts: new Map(linked.map(({ name, clientPort }) => [name, clientPort])),
      routedPeerUrl: directPeerUrl(instance),
    };
  });
}

/** A proxy in front of each process, and one for each port that it dials. */
export function routesOf(instances: readonly Instance[]): readonly (ProxySpec & { readonly listenPort: number })[] {
  return instances.flatMap((from) => {
    const route = (name: string, listenHost: string, listenPort: number | undefined, upstream: string) =>
      listenPort === undefined ? [] : [{ name, listenPort, listen: authority(listenHost, listenPort), upstream }];
    const dialHost = from.peerClientPorts === undefined ? from.proxyHost : ANY_HOST;
    return [
      ...route(clientProxy(from.name), from.proxyHost, from.proxiedClientPort, authority(from.host, from.clientPort)),
      ...instances.flatMap(({ name, host, peerPort, clientPort }) => {
        const proxy = peerProxy(from.name, name);
        return [
          ...route(proxy, dialHost, from.dialPorts.get(name), authority(host, peerPort)),
          ...route(proxy, dialHost, from.linkPorts.get(name), authority(host, clientPort)),
          ...route(toClientPort(proxy), dialHost, from.peerClientPorts?.get(name), authority(host, clientPort)),
        ];
      }),
    ];
  });
}

/** Names the proxy for a peer's client port, beside the `peerProxy` for its peer port. */
function toClientPort(proxy: string): string {
  return `${proxy}-client`;
}

/** Implements `LaunchedCluster.proxiesFor`. The clients of a process include the other roles that dial it. */
export function proxiesFor(proxy: string, instances: readonly Instance[]): readonly string[] {
  const own = routesOf(instances).flatMap(({ name }) => (name === proxy || name === toClientPort(proxy) ? name : []));
  const served = instances.find(({ name }) => clientProxy(name) === proxy)?.name ?? "";
  const dialling = instances.filter(({ linkPorts }) => linkPorts.has(served));
  return [...own, ...dialling.map(({ name }) => peerProxy(name, served))];
}

/** The peer URL that a process advertises. It is not a proxy's address, so member IDs do not depend on the proxies. */
export function peerUrlOf(instance: Instance): string {
  const { role, routedPeerUrl } = instance;
  if (role.peerDialing !== "socks5") return directPeerUrl(instance);
  return routedPeerUrl ?? `${role.peerScheme}://${socksAuthority(instance)}`;
}

function directPeerUrl({ role, host, peerPort }: Instance): string {
  return `${role.peerScheme}://${authority(host, peerPort)}`;
}

/**
 * The "host:port" in the peer URL of a process that is dialled through SOCKS5. The host is an IP address because etcd
 * 3.5 resolves names at startup, and not 127.0.0.1 because Go never proxies loopback. A member that bypassed its SOCKS5
 * server would reach its peer's, which does not speak HTTP, so no traffic can avoid the proxies.
 */
export function socksAuthority({ socksPort }: Instance): string {
  return `0.0.0.0:${socksPort}`;
}
