/** The addresses of a target file's processes, the proxies between them, and the placeholders that follow from both. */
import type { Ports } from "../../host/ports.ts";
import { memberNames } from "../../model/plan.ts";
import { peerAuthority } from "../../runtimes/process/dialer.ts";
import type { FoundRole } from "../../targets/file/programs.ts";
import { authority, clientProxy, type MemberAddresses, peerProxy } from "../proxies.ts";

const HOST = "127.0.0.1";

/** One process of a role. `dialPorts` has its peers, and `linkPorts` the processes of other roles that it dials. */
export interface Instance extends MemberAddresses {
  readonly role: FoundRole;
  /** Counts from 1 within the role. */
  readonly index: number;
  readonly metricsPort: number;
  readonly linkPorts: ReadonlyMap<string, number>;
  /** The address at which the process listens, and the one at which the proxies do. */
  readonly host: string;
  readonly proxyHost: string;
  /** The peer URL, if the network routes it through the caller's proxy. SOCKS5 is then not needed. */
  readonly routedPeerUrl?: string;
}

/** The addresses of a process that may also dial the processes of other roles. */
export type LinkedAddresses = MemberAddresses & Partial<Pick<Instance, "linkPorts">>;

export interface Route {
  readonly proxy: string;
  readonly listenPort: number;
  /** The name of the process behind the proxy. */
  readonly upstream: string;
  readonly upstreamPort: number;
}

/** What the names of a role's processes start with. Those that serve clients are n1 to nN, as in any cluster. */
export function namePrefixOf(role: FoundRole, roles: readonly FoundRole[]): string {
  return role === roles.at(-1) ? "" : `${role.name}-`;
}

/** Reserves the ports of every process. `members` is the size of a role that has no count. */
export async function reserveInstances(
  roles: readonly FoundRole[],
  members: number,
  ports: Pick<Ports, "reserve">,
): Promise<readonly Instance[]> {
  const reserveEach = async (names: readonly string[]): Promise<ReadonlyMap<string, number>> =>
    new Map(await Promise.all(names.map(async (name) => [name, await ports.reserve()] as const)));
  const instances: Instance[] = [];
  for (const role of roles) {
    const { count, hasPeers, links } = role.role;
    const names = memberNames(count ?? members).map((name) => `${namePrefixOf(role, roles)}${name}`);
    const linked = instances.filter((other) => links.includes(other.role.name)).map(({ name }) => name);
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
        proxiedClientPort: await ports.reserve(),
        socksPort: await ports.reserve(),
        dialPorts: await reserveEach(hasPeers ? names.filter((other) => other !== name) : []),
        linkPorts: await reserveEach(linked),
      });
  }
  return instances;
}

/** A proxy in front of each process, and one for each process that it dials. */
export function routesOf(instances: readonly LinkedAddresses[]): readonly Route[] {
  return instances.flatMap((from) => [
    {
      proxy: clientProxy(from.name),
      listenPort: from.proxiedClientPort,
      upstream: from.name,
      upstreamPort: from.clientPort,
    },
    ...instances.flatMap(({ name, peerPort, clientPort }) => {
      const listenPort = from.dialPorts.get(name) ?? from.linkPorts?.get(name);
      const upstreamPort = from.dialPorts.has(name) ? peerPort : clientPort;
      return listenPort === undefined
        ? []
        : [{ proxy: peerProxy(from.name, name), listenPort, upstream: name, upstreamPort }];
    }),
  ]);
}

/** Implements `LaunchedCluster.proxiesFor`. The clients of a process include the other roles that dial it. */
export function proxiesFor(proxy: string, instances: readonly Instance[]): readonly string[] {
  const own = routesOf(instances).some((route) => route.proxy === proxy) ? [proxy] : [];
  const served = instances.find(({ name }) => clientProxy(name) === proxy)?.name ?? "";
  const dialling = instances.filter(({ linkPorts }) => linkPorts.has(served));
  return [...own, ...dialling.map(({ name }) => peerProxy(name, served))];
}

/** The URL at which `from` reaches its peer `to`, or at which `to` announces itself if both are the same. */
export function peerUrlFor(from: Instance, to: Instance): string {
  if (to.role.peerDialing === "socks5") return to.routedPeerUrl ?? `http://${peerAuthority(to)}`;
  const dialPort = from.dialPorts.get(to.name);
  return `http://${dialPort === undefined ? authority(to.host, to.peerPort) : authority(from.proxyHost, dialPort)}`;
}

/** The value of every placeholder for one process. */
export function valuesOf(self: Instance, all: readonly Instance[], dataDir: string): ReadonlyMap<string, string> {
  const values = new Map(self.role.values);
  const setAddress = (key: string, ports: readonly number[], host = self.host): void => {
    values.set(key, ports.map((port) => authority(host, port)).join(","));
    values.set(`${key}.port`, ports.join(","));
  };
  setAddress("client", [self.clientPort]);
  setAddress("peer", [self.peerPort]);
  setAddress("metrics", [self.metricsPort]);
  for (const link of self.role.role.links)
    setAddress(
      `link.${link}`,
      all.flatMap(({ name, role }) => (role.name === link ? (self.linkPorts.get(name) ?? []) : [])),
      self.proxyHost,
    );
  const peers = all.filter(({ role }) => role === self.role).map((peer) => `${peer.name}=${peerUrlFor(self, peer)}`);
  return values
    .set("name", self.name)
    .set("index", String(self.index))
    .set("data", dataDir)
    .set("host", self.host)
    .set("peerUrl", peerUrlFor(self, self))
    .set("peers", peers.join(","));
}
