/**
 * Finds out whether the store uses the links of a network fault. Members that dial each other directly survive any
 * fault at the proxies, and our own probes pass through those either way.
 */
import { sum } from "../../../base/sum.ts";
import type { TrafficJson } from "../../../toxiproxy/traffic.ts";
import { isAppCluster } from "../../apps/cluster/applications.ts";
import { allMemberNames, isMember, type LaunchedCluster } from "../../cluster/cluster.ts";
import { ELECTION_TIMEOUT_MS } from "../../plan/effective-settings.ts";
import type { FaultContext } from "../fault.ts";
import { type DirectedLink, linksIn, peerLinks, proxiesOf } from "./links.ts";
import { probedBytes } from "./probe-link.ts";

/** Members that have heard nothing from each other for this many election timeouts no longer have a leader. */
const SILENT_ELECTIONS = 3;
const SERVES_TIMEOUT_MS = 1000;

type Context = Pick<FaultContext, "cluster" | "toxiproxy" | "storeSettings">;
/** The bytes that the proxies of some links have received since the launch. */
interface Usage {
  /** From the side that dialled, without our probes. */
  dialled(links: readonly DirectedLink[]): number;
  /** From the other side, which is how Go etcd sends most messages. It includes the responses to our probes. */
  returned(links: readonly DirectedLink[]): number;
}

/** `hasSent` says that the store has sent packets which the proxies never saw. Default: false. */
export type WhyUnused = (hasSent?: boolean) => Promise<string | null>;

/**
 * Call it when the fault begins. The result tells at the fault's end why the store did not depend on these links. It
 * resolves with null if neither the proxies' counters nor the members' sockets show that. Applications have
 * `onUsedLinks` instead.
 */
export async function watchLinkUse(links: readonly DirectedLink[], context: Context): Promise<WhyUnused> {
  const { cluster } = context;
  if (isAppCluster(cluster)) return async () => null;
  const before = await readUsage(context);
  const startMs = performance.now();
  const advice = adviceOn(cluster);
  const betweenMembers = links.filter(({ from, to }) => isMember(cluster, from) && isMember(cluster, to));
  const whyUncounted = async (hasSent: boolean): Promise<string | null> => {
    const now = before === null ? null : await readUsage(context);
    if (before === null || now === null) return null;
    if (betweenMembers.length === 0)
      return now.dialled(links) > 0 ? null : "its links have carried no traffic in the whole run";
    // Followers may never talk to each other, so their link counts if both talk to some peer through a proxy.
    const usesProxies = (member: string): boolean => now.dialled(linksAround(member, cluster)) > 0;
    if (!betweenMembers.some(({ from, to }) => usesProxies(from) && usesProxies(to)))
      return `the members have sent nothing through its proxies in the whole run; ${advice}`;
    const hasLeft = !hasSent && (await servesInSilence(before, performance.now() - startMs, context));
    return hasLeft ? `the members served, but sent nothing through any proxy while it lasted; ${advice}` : null;
  };
  return async (hasSent = false) => (await whyUncounted(hasSent)) ?? (await whyAvoided(betweenMembers, cluster));
}

/**
 * Detects a bypass by only some members. The counters cannot: in a correct store, one member of each pair may do all
 * the dialling. A connection carries data both ways, whichever end has dialled.
 */
export async function whyAvoided(links: readonly DirectedLink[], cluster: LaunchedCluster): Promise<string | null> {
  if (links.length === 0) return null;
  const isAffected = (from: string, to: string): boolean => links.some((link) => link.from === from && link.to === to);
  const connections = (await cluster.directConnections?.()) ?? [];
  const direct = connections.find(({ from, to }) => isAffected(from, to) || isAffected(to, from));
  if (direct === undefined) return null;
  return `${direct.from} is connected to ${direct.to} directly, so the members avoid its proxies; ${adviceOn(cluster)}`;
}

function adviceOn({ builds: { initial } }: LaunchedCluster): string {
  if (initial.role?.isRedirected === true)
    return "only TCP to a peer's {peer} or {client} is redirected, and only from processes that keep their primary group";
  const orRedirect = initial.role === undefined ? "" : ", or have `peerDialing: redirect`";
  return `they must dial their peers at the addresses that faultline gives them${orRedirect}`;
}

/** Detects members that use the proxies only to find each other, and then the addresses that their peers advertise. */
async function servesInSilence(before: Usage, lastedMs: number, context: Context): Promise<boolean> {
  const { cluster, storeSettings, toxiproxy } = context;
  const electionMs = Math.max(ELECTION_TIMEOUT_MS, storeSettings?.electionTimeoutMs ?? 0);
  if (lastedMs < SILENT_ELECTIONS * electionMs) return false;
  const all = allMemberNames(cluster).flatMap((member) => linksAround(member, cluster));
  const isSilent = async (): Promise<boolean> => {
    const now = await readUsage(context);
    return now !== null && now.dialled(all) <= before.dialled(all) && now.returned(all) === before.returned(all);
  };
  if (!(await isSilent())) return false;
  // A disabled proxy counts nothing, so members that it has really cut off would look the same.
  const proxies = await toxiproxy.proxies();
  if (!proxies.some(({ name, enabled }) => enabled && proxiesOf(all).includes(name))) return false;
  const leader = await cluster.leader();
  if (leader === null) return false;
  return (await cluster.servesLinearizable(leader.member, SERVES_TIMEOUT_MS)) && (await isSilent());
}

function linksAround(member: string, cluster: LaunchedCluster): readonly DirectedLink[] {
  const peers = allMemberNames(cluster).filter((name) => name !== member);
  return linksIn(
    cluster,
    peers.flatMap((peer) => peerLinks(member, peer)),
  );
}

async function readUsage({ toxiproxy }: Context): Promise<Usage | null> {
  const traffic = await toxiproxy.traffic();
  if (traffic === null) return null;
  const ownBytes = (proxy: string, { upstream }: TrafficJson): number =>
    Math.max(0, upstream.receivedBytes - probedBytes(proxy, toxiproxy));
  const byProxy = new Map(Object.entries(traffic).map(([proxy, counts]) => [proxy, ownBytes(proxy, counts)]));
  return {
    dialled: (links) => sum(proxiesOf(links).map((proxy) => byProxy.get(proxy) ?? 0)),
    returned: (links) => sum(proxiesOf(links).map((proxy) => traffic[proxy]?.downstream.receivedBytes ?? 0)),
  };
}
