/** Gives a launched cluster the round-trip times of a plan's topology, and its first leader. */
import { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import { clientOf } from "../../cluster/client.ts";
import { allMemberNames, allProcessNames, LaunchError, type LaunchedCluster } from "../../cluster/cluster.ts";
import type { MeasuredRoundTrip } from "../../model/delays.ts";
import { membersAt, rttMsBetween, siteOf, type Topology } from "../../model/topology.ts";
import { halfTripToxic } from "./delay-toxics.ts";
import { clientLinks, type DirectedLink, linksIn, peerLinks } from "./links.ts";
import { measureSiteRoundTrips } from "./site-round-trips.ts";
import { putToxics } from "./toxics.ts";

const TRANSFER = { intervalMs: 100, timeoutMs: 30_000 } as const;

interface SiteLink extends DirectedLink {
  readonly rttMs: number;
}

/**
 * Moves the leader, if the topology says so, and then delays the links. Resolves with the measured round trips, and
 * rejects with `LaunchError`.
 */
export async function applyTopology(
  cluster: LaunchedCluster,
  topology: Topology,
  signal: AbortSignal,
): Promise<readonly MeasuredRoundTrip[]> {
  if (topology.leader !== undefined) await moveLeaderTo(topology.leader, cluster, topology, signal);
  const links = linksBetweenSites(cluster, topology);
  if (links.length === 0) return [];
  const toxiproxy = new ToxiproxyClient(cluster.proxyUrl, cluster.proxyToken);
  const rttsMs = links.map(({ rttMs }) => rttMs);
  try {
    const isEmbedded = await toxiproxy.isEmbedded();
    const roundTrips = await measureSiteRoundTrips(rttsMs, cluster, toxiproxy, isEmbedded, signal);
    await delayLinks(links, toxiproxy, isEmbedded);
    return roundTrips;
  } catch (error) {
    throw new LaunchError(`cannot delay the links between sites: ${(error as Error).message}`);
  }
}

function linksBetweenSites(cluster: LaunchedCluster, topology: Topology): readonly SiteLink[] {
  const names = allProcessNames(cluster);
  const between = names.flatMap((from) => names.flatMap((to) => (from === to ? [] : peerLinks(from, to))));
  return [...linksIn(cluster, between), ...allMemberNames(cluster).flatMap(clientLinks)]
    .map((link) => ({ ...link, rttMs: rttMsBetween(topology, link.from, link.to) }))
    .filter(({ rttMs }) => rttMs > 0);
}

/** The delays are toxics that no fault owns, so healing leaves them in place, and a fault's own follow them. */
async function delayLinks(links: readonly SiteLink[], toxiproxy: ToxiproxyClient, isEmbedded: boolean): Promise<void> {
  const delays = links.flatMap((link) => {
    const delay = halfTripToxic(link.rttMs, link, isEmbedded);
    return delay === null ? [] : [{ ...link, delay }];
  });
  for (const type of ["latency", "noop"] as const) {
    // Toxiproxy flushes a chunk from the toxic that precedes one that is added or removed. The noop takes that place.
    const toxics = delays.map(({ proxy, stream, delay }) => {
      const settings = type === "noop" ? { type, attributes: {} } : delay;
      return { proxy, toxic: { ...settings, name: `topology_${type}_${stream}`, stream, toxicity: 1 } };
    });
    await putToxics(toxiproxy, toxics);
  }
}

async function moveLeaderTo(
  site: string,
  cluster: LaunchedCluster,
  topology: Topology,
  signal: AbortSignal,
): Promise<void> {
  const options = { tls: cluster.tls, prng: new Prng(0), pinned: true, user: cluster.logins?.operator };
  const clients = new Map(cluster.members.map((one) => [one.name, clientOf([one.directClientEndpoint], options)]));
  const [successor = ""] = membersAt(site, [...clients.keys()], topology);
  let reason = "there is no leader";
  const isThere = async (): Promise<boolean> => {
    const leader = await cluster.leader();
    if (leader === null || siteOf(topology, leader.member) === site) return leader !== null;
    try {
      const status = await clients.get(successor)?.maintenance.status();
      await clients.get(leader.member)?.maintenance.moveLeader(status?.header?.memberId ?? 0n);
      reason = `${leader.member} is still the leader`;
    } catch (error) {
      reason = (error as Error).message;
    }
    return false;
  };
  try {
    if ((await pollUntil(isThere, { ...TRANSFER, clock: nodeClock, signal })) === null)
      throw new LaunchError(`cannot move the leadership to ${site}: ${reason}`);
  } finally {
    for (const client of clients.values()) client.close();
  }
}
