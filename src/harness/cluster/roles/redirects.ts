/**
 * `peerDialing: redirect`, for a store that dials the addresses that its peers advertise. Each process has a primary
 * group of its own, which its children inherit, and NAT rules send that group's connections to the process's proxies.
 */
import { FIRST_MEMBER_GROUP } from "../../host/private-network.ts";
import type { Instance } from "./role.ts";

/** The process's own group, or null if its connections are not redirected. */
export function groupOf(instance: Instance, instances: readonly Instance[]): number | null {
  // Clusters that run side by side share the groups, but no ports.
  return instance.peerClientPorts === undefined ? null : FIRST_MEMBER_GROUP + instances.indexOf(instance);
}

/** The lines of the cluster's table, or none if nothing is redirected. */
export function redirectRules(instances: readonly Instance[]): readonly string[] {
  const rules = instances.flatMap((from) => {
    const group = groupOf(from, instances);
    if (group === null) return [];
    const rule = (port: number, proxyPort: number | undefined): readonly string[] =>
      proxyPort === undefined ? [] : [`meta skgid ${group} tcp dport ${port} redirect to :${proxyPort}`];
    return instances.flatMap(({ name, peerPort, clientPort }) => [
      ...rule(peerPort, from.dialPorts.get(name)),
      ...rule(clientPort, from.peerClientPorts?.get(name) ?? from.linkPorts.get(name)),
    ]);
  });
  return rules.length === 0 ? [] : ["chain output {", "type nat hook output priority -100", ...rules, "}"];
}
