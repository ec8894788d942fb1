/** Gives a launched cluster the round-trip times of a plan's topology, and its first leader. */
import { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import { clientOf } from "../../cluster/client.ts";
import { allMemberNames, allProcessNames, LaunchError, type LaunchedCluster } from "../../cluster/cluster.ts";
import { membersAt, rttMsBetween, siteOf, type Topology } from "../../model/topology.ts";
import { clientLinks, linksIn, peerLinks } from "./links.ts";
import { putToxics } from "./toxics.ts";

const TRANSFER = { intervalMs: 100, timeoutMs: 30_000 } as const;

/** Moves the leader, if the topology says so, and then delays the links. Rejects with `LaunchError`. */
export async function applyTopology(cluster: LaunchedCluster, topology: Topology, signal: AbortSignal): Promise<void> {
  if (topology.leader !== undefined) await moveLeaderTo(topology.leader, cluster, topology, signal);
  await delayLinks(cluster, topology).catch((error: Error) => {
    throw new LaunchError(`cannot delay the links between sites: ${error.message}`);
  });
}

/** The delays are toxics that no fault owns, so healing leaves them in place, and a fault's own follow them. */
async function delayLinks(cluster: LaunchedCluster, topology: Topology): Promise<void> {
  const names = allProcessNames(cluster);
  const between = names.flatMap((from) => names.flatMap((to) => (from === to ? [] : peerLinks(from, to))));
  const delays = [...linksIn(cluster, between), ...allMemberNames(cluster).flatMap(clientLinks)].flatMap((link) => {
    // Toxics take whole milliseconds, so one direction gets the odd one.
    const half = rttMsBetween(topology, link.from, link.to) / 2;
    const latency = link.from < link.to ? Math.ceil(half) : Math.floor(half);
    return latency === 0 ? [] : [{ ...link, latency }];
  });
  const toxiproxy = new ToxiproxyClient(cluster.proxyUrl);
  for (const type of ["latency", "noop"] as const) {
    // Toxiproxy flushes a chunk from the toxic that precedes one that is added or removed. The noop takes that place.
    const toxics = delays.map(({ proxy, stream, latency }) => {
      const settings = type === "noop" ? { type, attributes: {} } : { type, attributes: { latency, jitter: 0 } };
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
