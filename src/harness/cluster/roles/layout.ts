/** The addresses of a cluster's processes, and the proxies between them. */
import { authority } from "../../../base/authority.ts";
import type { Ports } from "../../host/ports.ts";
import { memberNames } from "../../model/plan.ts";
import { LaunchError } from "../cluster.ts";
import { clientProxy, type ProxySpec, peerProxy } from "../proxies.ts";
import type { Instance, LaunchRole } from "./role.ts";

const HOST = "127.0.0.1";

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
    for (const [i, name] of names.entries())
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
        dialPorts: await reserveEach(role.hasPeers ? names.filter((other) => other !== name) : []),
        linkPorts: await reserveEach(linked),
      });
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
      linkPorts: new Map(linked.map(({ name, clientPort }) => [name, clientPort])),
      routedPeerUrl: directPeerUrl(instance),
    };
  });
}

/** A proxy in front of each process, and one for each process that it dials. */
export function routesOf(instances: readonly Instance[]): readonly (ProxySpec & { readonly listenPort: number })[] {
  return instances.flatMap((from) => {
    const route = (name: string, listenPort: number, upstream: string) =>
      ({ name, listenPort, listen: authority(from.proxyHost, listenPort), upstream }) as const;
    return [
      route(clientProxy(from.name), from.proxiedClientPort, authority(from.host, from.clientPort)),
      ...instances.flatMap(({ name, host, peerPort, clientPort }) => {
        const listenPort = from.dialPorts.get(name) ?? from.linkPorts.get(name);
        const upstream = authority(host, from.dialPorts.has(name) ? peerPort : clientPort);
        return listenPort === undefined ? [] : [route(peerProxy(from.name, name), listenPort, upstream)];
      }),
    ];
  });
}

/** Implements `LaunchedCluster.proxiesFor`. The clients of a process include the other roles that dial it. */
export function proxiesFor(proxy: string, instances: readonly Instance[]): readonly string[] {
  const own = routesOf(instances).some(({ name }) => name === proxy) ? [proxy] : [];
  const served = instances.find(({ name }) => clientProxy(name) === proxy)?.name ?? "";
  const dialling = instances.filter(({ linkPorts }) => linkPorts.has(served));
  return [...own, ...dialling.map(({ name }) => peerProxy(name, served))];
}

/** The peer URL that a process advertises. It is not a proxy's address, so member IDs do not depend on the proxies. */
export function peerUrlOf(instance: Instance): string {
  const { role, routedPeerUrl } = instance;
  if (role.peerDialing === "direct") return directPeerUrl(instance);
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
