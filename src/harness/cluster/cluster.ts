import type { ProcessExit } from "../host/managed-process.ts";
import type { Logins } from "./credentials.ts";
import type { DiskFaultType, MemberDisks } from "./disk-faults.ts";
import type { ServerBuild } from "./targets/target.ts";

/** A cluster that could not be brought up; the message has the log of whoever did not come up. */
export class LaunchError extends Error {
  override readonly name = "LaunchError";
}

export interface ClusterMember {
  readonly name: string;
  /** URL for clients: through the proxy. */
  readonly clientEndpoint: string;
  /** URL past the proxy: for questions that faults must not touch. */
  readonly directClientEndpoint: string;
  /** Null while it is down. */
  readonly pid: number | null;
  /** It ended by itself, and nobody starts it again. */
  readonly hasCrashed: boolean;
  readonly dataDir: string;
}

/** One end of one member's process. */
export interface MemberExit extends ProcessExit {
  readonly member: string;
  /** Somebody asked for it: a fault, a restart, the end of the run. */
  readonly planned: boolean;
  /** It ended by itself: an exit code of its own, an abort, a fault of its memory. Then it stays down. */
  readonly crashed: boolean;
}

/** What a member's process reports of itself; null where it does not. */
export interface MemberUsage {
  /** User and system time since the process started. */
  readonly cpuSeconds: number | null;
  readonly residentBytes: number | null;
}

/** One that a fault may add to the cluster. It is among `members` from `prepareToJoin` until `vacate`. */
export interface SpareMember extends Pick<ClusterMember, "name" | "clientEndpoint" | "directClientEndpoint"> {
  /** What the cluster has to be told of it. */
  readonly peerUrl: string;
}

/** Whether it is one of the cluster's members just now. */
export function isMember({ members }: Pick<Cluster, "members">, member: string): boolean {
  return members.some(({ name }) => name === member);
}

/** The names of all members that the cluster has or may get. */
export function allMemberNames({ members, spares }: Pick<LaunchedCluster, "members" | "spares">): readonly string[] {
  return [...new Set([...members, ...spares].map(({ name }) => name))];
}

/** The names of those that belong to it from its launch to its end. */
export function initialMemberNames({
  members,
  spares,
}: Pick<LaunchedCluster, "members" | "spares">): readonly string[] {
  return members.map(({ name }) => name).filter((member) => !spares.some(({ name }) => name === member));
}

/** Whether those that have not crashed can still decide anything. */
export function mayHaveQuorum(members: readonly Pick<ClusterMember, "hasCrashed">[]): boolean {
  return members.filter(({ hasCrashed }) => !hasCrashed).length > members.length / 2;
}

/** A running cluster, whoever launched it, and what may be asked of it. */
export interface Cluster {
  /** Those that belong to it just now. The questions below go to these. */
  readonly members: readonly ClusterMember[];
  /** The same cluster with what may be done to it. Null: somebody else launched it, and nothing may. */
  readonly launched: LaunchedCluster | null;
  /** What stands between the members, for the report. */
  readonly proxyVersion: string;
  /** Absent: nobody has to log in. */
  readonly logins?: Logins | undefined;
  /** By the members' own word, asked past the proxies; of several claims the highest term counts. Null: nobody knows one. */
  leader(): Promise<{ readonly member: string; readonly term: number } | null>;
  /** The revision each member has applied; null where it does not answer. */
  revisions(): Promise<Readonly<Record<string, number | null>>>;
  /** The newest entry of the log that each member has applied; null where it does not answer. */
  appliedIndexes(): Promise<Readonly<Record<string, number | null>>>;
  /** Whether the member, asked past the proxies, confirms a read with a quorum in time. */
  servesLinearizable(member: string, timeoutMs: number): Promise<boolean>;
  /** Whether each member answers a linearizable read of somebody who has not logged in; null where it says nothing in time. */
  servesUnauthenticated(): Promise<Readonly<Record<string, boolean | null>>>;
  /** etcd's HashKV of each member at a revision, with where it is compacted, as one text; null where a member does not say. */
  hashes(revision: number): Promise<Readonly<Record<string, string | null>>>;
  /** The CPU time and memory of each member's process. */
  usage(): Promise<Readonly<Record<string, MemberUsage>>>;
  /** A member's process ended; also the proxy's as "toxiproxy" and the peer dialer's as "peer-dialer", which always count as crashes. */
  onExit(listener: (exit: MemberExit) => void): void;
  /** A member's process was started again. */
  onStart(listener: (member: string, pid: number) => void): void;
  /** Heals all proxies, stops the members, then the proxy. May be called more than once and at any time. */
  stop(): Promise<void>;
  /** SIGKILL to every process, the proxy too, without waiting: for one who is about to exit and cannot `stop`. */
  killAll(): void;
}

/** What members run, and what else they can be started with. */
export interface ClusterBuilds {
  /** The plan's own target. */
  readonly initial: ServerBuild;
  /** By the target as the plan writes it. */
  readonly others: ReadonlyMap<string, ServerBuild>;
  /** Why members cannot have this trouble with their disks here, in one line; null when they can. Absent: not known yet. */
  whyNoDiskFault?(trouble: DiskFaultType): string | null;
}

/** For a fault's `refuse`: returns why members cannot be added or removed, or null if they can. */
export function whyNoMembershipChange({ initial }: ClusterBuilds): string | null {
  return initial.capabilities.includes("membership") ? null : "this target does not support membership changes";
}

/** The ability `own-cluster`: members that faultline launched, which may be broken. Made by a runtime (launch.ts). */
export interface LaunchedCluster extends Cluster {
  /** Of the Toxiproxy between the members: HTTP API. Proxies are named by `clientProxy` and `peerProxy` (network.ts). */
  readonly proxyUrl: string;
  readonly builds: ClusterBuilds;
  readonly disks: MemberDisks;
  readonly spares: readonly SpareMember[];
  /** Grows as the member says something. */
  logFile(member: string): string;
  /**
   * Whether the member may end by itself from now on, because of what is done to it: that is then no crash, and it stays down until
   * `restart`.
   */
  allowCrash(member: string, may: boolean): void;
  /** The spare is about to be removed: until `vacate` it may end in order by itself, and then stays down. A crash is still one. */
  expectRemoval(spare: string): void;
  /** Ends the spare, which has been removed or never came, as `terminate` does. Afterwards it is not among `members`. */
  removeSpare(spare: string): Promise<void>;
  /** SIGKILL; the member stays down until `restart`. */
  kill(member: string): Promise<void>;
  /** SIGTERM, so that it ends in order (SIGKILL when it does not); the member stays down until `restart`. */
  terminate(member: string): Promise<void>;
  /**
   * The member, which is down, runs another of the cluster's builds from its next start on; null: the plan's own target. Resolves with
   * what that is, for people.
   */
  setTarget(member: string, target: string | null): Promise<string>;
  /**
   * The member, which is down and not one of the cluster's, has an empty disk from its next start on, and joins the others: they have
   * to be told of it before. `peerUrls`: of all that belong to the cluster then, this one among them.
   */
  prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void>;
  /** Kills it when it runs and starts it on its data. Does not wait until it serves. */
  restart(member: string): Promise<void>;
  /** Freezes the member, or wakes it up; does nothing to one that is down. */
  pause(member: string): Promise<void>;
  resume(member: string): Promise<void>;
  /** Whether the system says that it does not let the member run. */
  isPaused(member: string): Promise<boolean>;
}
