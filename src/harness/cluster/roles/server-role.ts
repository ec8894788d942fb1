/** The only role of a built-in or a plugin's target. Its command is the build's `flags` function. */

import { basename } from "node:path";
import { authority } from "../../../base/authority.ts";
import { clientSchemeOf } from "../../model/security.ts";
import { withoutOverridden } from "../../targets/command-line.ts";
import { expand } from "../../targets/file/placeholders.ts";
import { argumentsFor, ETCD_ARGUMENTS } from "../../targets/security.ts";
import type { ServerBuild } from "../../targets/target.ts";
import type { ClusterOptions } from "../options.ts";
import type { Command } from "../supervisor.ts";
import { peerUrlOf } from "./layout.ts";
import type { LaunchRole, RoleMember } from "./role.ts";
import { securityValues } from "./security.ts";

/** Omit `peerDialing` where the network routes the peer URLs. */
export function serverRole(
  { members, spares = 0, peerTls }: Pick<ClusterOptions, "members" | "spares" | "peerTls">,
  peerDialing?: ServerBuild["peerDialing"],
): LaunchRole {
  return {
    name: "server",
    namePrefix: "",
    count: members,
    spares,
    hasApi: true,
    hasLeader: true,
    hasPeers: true,
    links: [],
    peerDialing: peerDialing === "routes" ? "direct" : "socks5",
    peerScheme: peerTls === true ? "https" : "http",
    command,
    healthAt: ({ server, instance }) =>
      server.capabilities.includes("health") ? { port: instance.clientPort, path: "/health" } : null,
  };
}

function command(member: RoleMember): Command {
  const { instance, server, joins, options } = member;
  const { name, role, host, proxyHost, dialPorts } = instance;
  const all = member.instances.filter((each) => each.role === role);
  const current = joins === null ? all.slice(0, role.count) : all.filter((each) => joins.includes(peerUrlOf(each)));
  const environment = withoutOverridden(member.environment, member.extraFlags);
  const values = securityValues(member);
  const securityFlags = argumentsFor(options.security ?? [], ETCD_ARGUMENTS).map((flag) => expand(flag, values));
  const flags = server.flags({
    name,
    token: basename(options.runDir),
    dataDir: member.dataDir,
    listenPeerUrl: `${role.peerScheme}://${authority(host, instance.peerPort)}`,
    listenClientUrl: `${clientSchemeOf(options.security)}://${authority(host, instance.clientPort)}`,
    ...instance.listenUrls,
    advertiseClientUrl: options.advertised?.get(name) ?? member.clientEndpoint,
    initialCluster: new Map(current.map((peer) => [peer.name, peerUrlOf(peer)])),
    initialClusterState: joins === null ? "new" : "existing",
    peerRoutes: all.flatMap((peer) => {
      const port = dialPorts.get(peer.name);
      if (port === undefined || peer.routedPeerUrl !== undefined) return [];
      const proxyUrl = `${role.peerScheme}://${authority(proxyHost, port)}`;
      return [{ name: peer.name, peerUrl: peerUrlOf(peer), proxyUrl }];
    }),
    logLevel: options.logLevel ?? "info",
    extraFlags: [...securityFlags, ...member.extraFlags],
    environment,
  });
  return { argv: [...server.command, ...flags], environment, image: server.reference };
}
