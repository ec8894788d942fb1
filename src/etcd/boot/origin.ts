/**
 * Decides whether a member bootstraps a new cluster, joins an existing one or restarts from its data, and derives its
 * member and cluster ids. As in etcd, the flags apply only while there is no data.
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
  /** The members known at startup. The membership in the log overrides this list. */
  readonly members: readonly ClusterMember[];
  /** The state to bootstrap a new cluster with, or null when joining or restarting. */
  readonly bootstrap: BootstrapState | null;
  /** Set if an initial member joins instead of bootstrapping: the cluster's initial state as reported by a peer. */
  readonly joins?: string;
}

/** How a member finds its cluster. */
export interface Origins {
  /** `log` is the identity stored in the WAL, or null if there is none. */
  originOf(log: Identity | null): Promise<Origin>;
  /** Called once the WAL holds the identity. */
  opened?(): Promise<void>;
  /** For a member that joined, but stopped before it received the leader's state. */
  fetchMembers(identity: Identity): Promise<readonly ClusterMember[]>;
}

/** Finds the cluster by the --initial-* flags. */
export function configuredOrigins(config: Config): Origins {
  return { originOf: (log) => originOf(config, log), fetchMembers: (identity) => fetchMembers(config, identity) };
}

/** Timeouts for querying the other members. Short when bootstrapping, because they may not have started yet. */
const JOIN_TIMEOUT_MS = 5_000;
const BOOTSTRAP_TIMEOUT_MS = 1_000;

/**
 * Determines this member's identity and whether it bootstraps, joins or restarts. `log` is the identity stored in the
 * WAL, or null if there is none. Rejects with `EnvironmentError` or `ConfigError`.
 */
async function originOf(config: Config, log: Identity | null): Promise<Origin> {
  // Earlier startup steps take an empty WAL folder for a restart, so --initial-cluster may not have been validated yet.
  if (log === null) checkInitialCluster(config);
  else if (!config.initialCluster.has(config.name)) return { identity: log, members: [], bootstrap: null };
  const initial = initialIdentity(config);
  const isNewCluster = config.initialClusterState === "new";
  if (log !== null && !(isNewCluster && isSame(log, initial))) return { identity: log, members: [], bootstrap: null };
  if (!isNewCluster) return join(config);
  const members = initialMembersOf(config);
  const running = log === null ? clusterToJoin(await checkNeverRun(config, initial)) : null;
  if (running !== null) return { identity: initial, members, bootstrap: null, joins: running.initialState };
  return { identity: initial, members, bootstrap: bootstrapStateOf(members) };
}

/**
 * Fetches the membership from the peers, for a member that joined but stopped before it received the leader's state.
 * Rejects with `EnvironmentError`.
 */
async function fetchMembers(config: Config, { cluster, member }: Identity): Promise<readonly ClusterMember[]> {
  const descriptions = await describeAll(config, JOIN_TIMEOUT_MS);
  const own = descriptions.find(
    (description) => description.cluster === cluster && description.members.some(({ id }) => id === member),
  );
  if (own !== undefined) return own.members;
  throw new EnvironmentError(
    `cannot fetch cluster info from peer urls: the data in ${config.dataDir} belongs to member ${hex(member)} of cluster ` +
      `${hex(cluster)}, which has not received the cluster's state yet, and no member in --initial-cluster knows it`,
  );
}

async function join(config: Config): Promise<Origin> {
  const descriptions = await describeAll(config, JOIN_TIMEOUT_MS);
  const named = new Map([...config.initialCluster].map(([name, urls]) => [name, textsOf(urls)]));
  const results = descriptions.map((description) => joinCluster(config.name, named, description));
  for (const result of results) {
    if (result.kind === "joins") return { identity: result.identity, members: result.members, bootstrap: null };
  }
  const [first] = results;
  const reason =
    first?.kind === "refused"
      ? first.reason
      : "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs";
  throw new EnvironmentError(`--initial-cluster-state existing, but this member cannot join: ${reason}`);
}

/**
 * Rejects if this member has run before and lost its data, because it must not vote again. Otherwise resolves to the
 * descriptions from the reachable members of its cluster.
 */
async function checkNeverRun(config: Config, { cluster, member }: Identity): Promise<readonly Description[]> {
  const descriptions = (await describeAll(config, BOOTSTRAP_TIMEOUT_MS)).filter((each) => each.cluster === cluster);
  for (const description of descriptions) {
    const reason = whyNotBootstrap(member, description);
    if (reason !== null) throw new EnvironmentError(reason);
  }
  return descriptions;
}

/** Queries all other members of --initial-cluster concurrently, and returns the descriptions that arrive in time. */
async function describeAll(config: Config, timeoutMs: number): Promise<readonly Description[]> {
  const world = { network: networkOf(config.peerTls, SILENT), clock: nodeClock };
  const { initialCluster, initialClusterToken, name } = config;
  const others = [...initialCluster].filter(([other]) => other !== name).map(([, urls]) => textsOf(urls));
  const addresses = others.flatMap((urls) => addressesOf(config, memberIdOf(urls, initialClusterToken), urls));
  const results = await Promise.all(addresses.map((address) => fetchDescription(world, address, timeoutMs)));
  return results.filter((result) => result !== null);
}

/** Derives the cluster and member ids from --initial-cluster, which must have an entry for this member. */
export function initialIdentity(config: ClusterConfig): Identity {
  const ids = initialMembersOf(config).map(({ id }) => id);
  const own = textsOf(config.initialCluster.get(config.name) ?? []);
  return { cluster: clusterIdOf(ids), member: memberIdOf(own, config.initialClusterToken) };
}

export function initialMembersOf(config: ClusterConfig): readonly ClusterMember[] {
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
