/** The parameters of the read-modes benchmark, and the clusters and scenarios that they expand to. */
import { plural } from "../../model/format.ts";
import { memberNames } from "../../model/plan.ts";
import { rttMsBetween, type Topology, topologyText } from "../../model/topology.ts";
import type { PlanUse } from "./plan-use.ts";
import type { Workload } from "./workload.ts";

/** Every combination of target, cluster size and delay is measured. */
export interface BenchmarkConfig {
  /** The targets as written on the command line, such as "ts" or "etcd@3.7.3". */
  readonly targets: readonly string[];
  readonly members: readonly number[];
  /** The one-way delays between members. */
  readonly delaysMs: readonly number[];
  readonly workload: Workload;
  /** The factor by which each measurement is longer than by default. */
  readonly pace: number;
  /** Leaves out the sweep of rates and the partition of a follower, to fit a small budget. */
  readonly isBrief: boolean;
  /**
   * The rate for which the steady phase is timed, so that each p99 has its samples. It is higher than the workload's
   * if the budget has no room for all of them. Default: the workload's.
   */
  readonly timedPerSecond?: number | undefined;
  /** The time for the probe and all runs. Default: unlimited. */
  readonly budgetMs?: number | undefined;
  /** What happens if a probe finds the workload's rate too high for this host. Default: there is no probe. */
  readonly probe?: "lower" | "warn" | undefined;
  /** Absent without a user's plan. */
  readonly plan?: PlanUse | undefined;
}

/** What identifies a cluster in the results. */
export interface Cluster {
  readonly target: string;
  readonly members: number;
  /** The one-way delay between members. With `sites`, that of the longest link. */
  readonly delayMs: number;
  /** Describes the topology of the user's plan. Absent if all members are equally far apart. */
  readonly sites?: string;
}

export interface ClusterSetup extends Pick<BenchmarkConfig, "workload" | "pace" | "timedPerSecond"> {
  readonly cluster: Cluster;
  /** Whether the cluster also gets the sweep of rates and the partition of a follower. */
  readonly isDetailed: boolean;
}

export const READ_MODES = ["serializable", "linearizable"] as const;

/** The ways in which a client can learn a value, in the order of the page. */
export const ACCESS_MODES = ["linearizable", "serializable", "watch"] as const;
export type AccessMode = (typeof ACCESS_MODES)[number];

/** The member that reads are sent to. During a partition, "leader" means the isolated old leader. */
export type Role = "leader" | "follower";

/** The conditions under which both read modes are measured. */
export interface Scenario extends Cluster {
  readonly asked: Role;
  /** Whether the leader is partitioned from its peers. */
  readonly cut: boolean;
}

/**
 * Lists the clusters to measure. Targets alternate, so that drift of the host affects all of them. A target's last
 * cluster is the one that the page leads with: the largest, in the plan's sites or else at the longest delay.
 */
export function setupsOf(config: BenchmarkConfig): readonly ClusterSetup[] {
  const { targets, delaysMs, workload, pace, isBrief, timedPerSecond } = config;
  const layouts = config.members.flatMap((members): Omit<Cluster, "target">[] => {
    if (members === 1) return [{ members, delayMs: 0 }];
    const uniform = delaysMs.map((delayMs) => ({ members, delayMs }));
    const { topology } = workload;
    if (topology === undefined) return uniform;
    const names = memberNames(members);
    const rttMs = Math.max(...names.flatMap((from) => names.map((to) => rttMsBetween(topology, from, to))));
    return [...uniform, { members, delayMs: rttMs / 2, sites: topologyText(topology, names) }];
  });
  return layouts.flatMap((layout) => {
    const isDetailed = !isBrief && layout === layouts.at(-1);
    return targets.map((target) => ({ cluster: { target, ...layout }, workload, pace, timedPerSecond, isDetailed }));
  });
}

export function rolesOf({ members }: Cluster): readonly Role[] {
  return members === 1 ? ["leader"] : ["leader", "follower"];
}

/** The role that most clients are connected to. */
export function commonRole({ members }: Cluster): Role {
  return members === 1 ? "leader" : "follower";
}

/** The topology of the user's plan, if the cluster runs in it. */
export function ownTopology({ cluster, workload }: ClusterSetup): Topology | undefined {
  return cluster.sites === undefined ? undefined : workload.topology;
}

/** For example "ts, 3 members, 40 ms round trip". It is unique in a benchmark. */
export function clusterText({ target, members, delayMs, sites }: Cluster): string {
  const size = `${target}, ${plural(members, "member")}`;
  if (members === 1) return size;
  return sites === undefined ? `${size}, ${2 * delayMs} ms round trip` : `${size} in the plan's sites`;
}
