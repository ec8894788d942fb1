/**
 * Where a member comes from: it founds a cluster, joins one, or goes on with the data it has; and who it is then. Flags decide only
 * while there is no data, as in etcd.
 */
import { hex } from "../../base/ids.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { SILENT } from "../../env/trace.ts";
import { bootstrapStateOf } from "../cluster/bootstrap.ts";
import { clusterIdOf, memberIdOf } from "../cluster/ids.ts";
import { clusterToJoin, joinCluster, whyNotBootstrap } from "../cluster/joining.ts";
import { initialMember } from "../cluster/members.ts";
import { type ClusterConfig, checkInitialCluster } from "../config/cluster.ts";
import type { Config } from "../config/config.ts";
import { addressesOf } from "../config/dialling.ts";
import type { Url } from "../config/url.ts";
import type { BootstrapState } from "../member/storage.ts";
import type { ClusterMember, Identity } from "../model.ts";
import { type Description, fetchDescription } from "../peer/describe.ts";
import { EnvironmentError } from "./environment.ts";
import { networkOf } from "./network.ts";

export interface Origin {
  readonly identity: Identity;
  /** Whom it is told of; its log knows better. */
  readonly members: readonly ClusterMember[];
  /** Null: it founds nothing. */
  readonly founding: BootstrapState | null;
  /** Set when an initial member joins instead: the cluster's initial state, as a peer has described it. */
  readonly joins?: string;
}

/** For the other members' answers. A founder must not wait long: the others may not have begun. */
const JOINING_ASK_MS = 5_000;
const FOUNDING_ASK_MS = 1_000;

/** `log`: whose log the data directory holds. Rejects with `EnvironmentError` or `ConfigError`. */
export async function originOf(config: Config, log: Identity | null): Promise<Origin> {
  // A log folder without a log passes for a restart until here.
  if (log === null) checkInitialCluster(config);
  else if (!config.initialCluster.has(config.name)) return { identity: log, members: [], founding: null };
  const founder = foundersIdentity(config);
  const isFounding = config.initialClusterState === "new";
  if (log !== null && !(isFounding && isSame(log, founder))) return { identity: log, members: [], founding: null };
  if (!isFounding) return join(config);
  const members = foundersOf(config);
  const running = log === null ? clusterToJoin(await checkNeverRun(config, founder)) : null;
  if (running !== null) return { identity: founder, members, founding: null, joins: running.initialState };
  return { identity: founder, members, founding: bootstrapStateOf(members) };
}

/** Whom a member is to be told of that joined, and was ended before anything had come from the leader. */
export async function membersOf(config: Config, { cluster, member }: Identity): Promise<readonly ClusterMember[]> {
  const descriptions = await describeAll(config, JOINING_ASK_MS);
  const own = descriptions.find((told) => told.cluster === cluster && told.members.some(({ id }) => id === member));
  if (own !== undefined) return own.members;
  throw new EnvironmentError(
    `cannot fetch cluster info from peer urls: the data in ${config.dataDir} are of member ${hex(member)} of cluster ` +
      `${hex(cluster)}, which has not got the cluster's state yet, and no member at a URL of --initial-cluster knows it`,
  );
}

async function join(config: Config): Promise<Origin> {
  const descriptions = await describeAll(config, JOINING_ASK_MS);
  const named = new Map([...config.initialCluster].map(([name, urls]) => [name, textsOf(urls)]));
  const answers = descriptions.map((description) => joinCluster(config.name, named, description));
  for (const answer of answers) {
    if (answer.kind === "joins") return { identity: answer.identity, members: answer.members, founding: null };
  }
  const [first] = answers;
  const reason =
    first?.kind === "refused"
      ? first.reason
      : "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs";
  throw new EnvironmentError(`--initial-cluster-state existing, but this member cannot join: ${reason}`);
}

/** A founder that has lost its data must not vote again. Resolves with the answers of its own cluster's members that are up. */
async function checkNeverRun(config: Config, { cluster, member }: Identity): Promise<readonly Description[]> {
  const descriptions = (await describeAll(config, FOUNDING_ASK_MS)).filter((each) => each.cluster === cluster);
  for (const description of descriptions) {
    const reason = whyNotBootstrap(member, description);
    if (reason !== null) throw new EnvironmentError(reason);
  }
  return descriptions;
}

/** What the others named by the flags answer, all asked at once. */
async function describeAll(config: Config, timeoutMs: number): Promise<readonly Description[]> {
  const world = { network: networkOf(config.peerTls, SILENT), clock: nodeClock };
  const { initialCluster, initialClusterToken, name } = config;
  const others = [...initialCluster].filter(([other]) => other !== name).map(([, urls]) => textsOf(urls));
  const addresses = others.flatMap((urls) => addressesOf(config, memberIdOf(urls, initialClusterToken), urls));
  const answers = await Promise.all(addresses.map((address) => fetchDescription(world, address, timeoutMs)));
  return answers.filter((answer) => answer !== null);
}

/** `config` must have an entry for this member. */
export function foundersIdentity(config: ClusterConfig): Identity {
  const ids = foundersOf(config).map(({ id }) => id);
  const own = textsOf(config.initialCluster.get(config.name) ?? []);
  return { cluster: clusterIdOf(ids), member: memberIdOf(own, config.initialClusterToken) };
}

export function foundersOf(config: ClusterConfig): readonly ClusterMember[] {
  return [...config.initialCluster.values()].map((urls) =>
    initialMember(memberIdOf(textsOf(urls), config.initialClusterToken), textsOf(urls)),
  );
}

function textsOf(urls: readonly Url[]): readonly string[] {
  return urls.map(({ text }) => text);
}

function isSame(some: Identity, other: Identity): boolean {
  return some.cluster === other.cluster && some.member === other.member;
}
