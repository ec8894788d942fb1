/** The parameters of the read-modes benchmark, and the clusters and scenarios that they expand to. */
import { plural } from "../../model/format.ts";

/** Every combination of target, cluster size and delay is measured. */
export interface BenchmarkConfig {
  /** The targets as written on the command line, such as "ts" or "etcd@3.7.3". */
  readonly targets: readonly string[];
  readonly members: readonly number[];
  /** The one-way delays between members. */
  readonly delaysMs: readonly number[];
  /** The factor by which each measurement is longer than its minimum duration. */
  readonly pace: number;
}

/** One cluster, on which every delay is measured in turn. */
export interface ClusterSetup {
  readonly target: string;
  readonly members: number;
  readonly delaysMs: readonly number[];
  readonly pace: number;
}

export const READ_MODES = ["serializable", "linearizable"] as const;
export type ReadMode = (typeof READ_MODES)[number];
/** The member that reads are sent to. During a partition, "leader" means the isolated old leader. */
type ReadTarget = "leader" | "follower";

/** The conditions under which both read modes are measured: one row of the table. */
export interface Scenario {
  readonly target: string;
  readonly members: number;
  readonly delayMs: number;
  readonly asked: ReadTarget;
  /** Whether the leader is partitioned from its peers. */
  readonly cut: boolean;
}

/**
 * Lists the clusters to measure. Targets alternate, so that drift of the host affects all of them. A single member has
 * no peers, and so no delay.
 */
export function setupsOf({ targets, members, delaysMs, pace }: BenchmarkConfig): readonly ClusterSetup[] {
  return members.flatMap((count) =>
    targets.map((target) => ({ target, members: count, delaysMs: count === 1 ? [0] : delaysMs, pace })),
  );
}

export function scenariosOf({ target, members, delaysMs }: ClusterSetup): readonly Scenario[] {
  const asked: readonly ReadTarget[] = members === 1 ? ["leader"] : ["leader", "follower"];
  // Partitioning the leader needs peers that form a quorum without it.
  const states = members < 3 ? [false] : [false, true];
  return delaysMs.flatMap((delayMs) =>
    asked.flatMap((one) => states.map((cut) => ({ target, members, delayMs, asked: one, cut }))),
  );
}

/** For example "ts, 3 members". */
export function clusterText({ target, members }: Pick<Scenario, "target" | "members">): string {
  return `${target}, ${plural(members, "member")}`;
}
