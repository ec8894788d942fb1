/** The interfaces of a running cluster: what every cluster can be asked, and what can be done to a launched one. */

import type { TlsOptions } from "../../env/node/streams-tls.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import type { HttpEndpoint, HttpResponse } from "../host/member-http.ts";
import type { ProcessUsage } from "../host/pid.ts";
import { isInPrivateNetwork } from "../host/private-network.ts";
import type { ExplainableExit } from "../model/consequence.ts";
import { EnvironmentError } from "../model/exit.ts";
import type { RevisionOptions } from "../model/hashes.ts";
import { isRaftGroup } from "../model/roles.ts";
import type { BuildName, MemberFlags, ServerBuild } from "../targets/target.ts";
import type { Logins } from "./credentials.ts";
import type { DiskFaultType, MemberDisks } from "./disk-faults.ts";
import type { MemberFailpoints } from "./failpoints.ts";
import type { MemberInstruments } from "./instruments.ts";
import type { ClusterKeys } from "./keys.ts";
import type { MetadataLedger } from "./metadata/ledger.ts";
import type { Scrape } from "./scrape.ts";

const ONLY_LOOPBACK =
  "This command runs in a private network namespace. A service outside it, even on 127.0.0.1, cannot be reached: make it a role, or use its Unix socket.";

/** The cluster could not be started. The message includes the end of the failed process's log. */
export class LaunchError extends EnvironmentError {
  override readonly name = "LaunchError";
  /** Set if the target's own program has crashed, rather than refused to start. */
  readonly crash: { readonly exit: MemberExit; readonly logFile: string } | undefined;

  /** `areAllUp` says that every process is ready, so the hint about the private network's isolation is omitted. */
  constructor(
    message: string,
    {
      areAllUp = false,
      crash,
      ...options
    }: { readonly crash?: LaunchError["crash"]; readonly areAllUp?: boolean; readonly advice?: string } = {},
  ) {
    super(isInPrivateNetwork() && !areAllUp ? `${message}\n${ONLY_LOOPBACK}` : message, options);
    this.crash = crash;
  }
}

export interface ClusterMember {
  readonly name: string;
  /** The client URL that the load uses: through the member's proxy, which faults affect, if it has one. */
  readonly clientEndpoint: string;
  /** The client URL that bypasses the proxy, for probes that faults must not affect. */
  readonly directClientEndpoint: string;
  /** The member's process ID. Null while the member is down, and in an external cluster; 0 in a disposable one. */
  readonly pid: number | null;
  /** The member crashed, and is not restarted automatically. */
  readonly hasCrashed: boolean;
  readonly dataDir: string;
}

export interface Leader {
  readonly member: string;
  readonly term: number;
  /** @internal A target file's probe found the leader, so `term` counts the leaders seen and is not a Raft term. */
  readonly isProbed?: true;
}

/** One exit of a member's process. */
export interface MemberExit extends ProcessExit {
  readonly member: string;
  /** The harness caused or allowed the exit: a fault, a restart, or the end of the run. */
  readonly planned: boolean;
  /** The process failed on its own, with an error code or a signal such as SIGSEGV. It stays down. */
  readonly crashed: boolean;
  /** The message of an exit that is planned only because it names what a fault did, such as filling the disk. */
  readonly explanation?: string;
  /** @internal The line in which the process refused one of its flags. It stays down, as after a crash. */
  readonly refusal?: string;
  /** Set if the member was killed because it had not exited this long after the stop signal of `terminate`. */
  readonly killedAfterMs?: number;
  /** @internal The member was stopped with SIGQUIT, and its log ends with a goroutine dump. */
  readonly hasDump?: boolean;
  /** Says what happened, if there is neither a code nor a signal: "pod n2 was evicted or deleted". */
  readonly cause?: string;
}

/** A member that a fault may add to the cluster. It is in `members` from `prepareToJoin` until `removeSpare`. */
export interface SpareMember extends Pick<ClusterMember, "name" | "clientEndpoint" | "directClientEndpoint"> {
  /** The URL to pass to MemberAdd. */
  readonly peerUrl: string;
}

/** The current member with this name. Undefined if there is none, as for a spare that has left. */
export function memberOf({ members }: Pick<Cluster, "members">, member: string): ClusterMember | undefined {
  return members.find(({ name }) => name === member);
}

/** Whether `member` currently belongs to the cluster. */
export function isMember({ members }: Pick<Cluster, "members">, member: string): boolean {
  return members.some(({ name }) => name === member);
}

/** The names of the current members and of all spares. */
export function allMemberNames({ members, spares }: Pick<LaunchedCluster, "members" | "spares">): readonly string[] {
  return [...new Set([...members, ...spares].map(({ name }) => name))];
}

/** The names of all members, spares, and processes of a target file's other roles. */
export function allProcessNames(cluster: LaunchedCluster): readonly string[] {
  return [...(cluster.roles?.values() ?? [cluster])].flatMap(allMemberNames);
}

/** The names of the members that the cluster was launched with, including any that have been removed since. */
export function initialMemberNames({ members, launched }: Pick<Cluster, "members" | "launched">): readonly string[] {
  return launched?.reconfiguration?.initial ?? members.map(({ name }) => name);
}

/** The names of the current members, except the spares among them, which leave again when their fault ends. */
export function lastingMemberNames({
  members,
  spares,
}: Pick<LaunchedCluster, "members" | "spares">): readonly string[] {
  return members.map(({ name }) => name).filter((member) => !spares.some(({ name }) => name === member));
}

/** A running cluster, launched or external. Its queries bypass the proxies, so network faults do not block them. */
export interface Cluster {
  /** The current members, to which this interface's queries are sent. */
  readonly members: readonly ClusterMember[];
  /** The same cluster with the operations that faults need. Null for an external cluster, unless disposable. */
  readonly launched: LaunchedCluster | null;
  /** Describes the proxy between the members, for the report. */
  readonly proxyVersion: string;
  /** The users that the harness logs in as. Absent if authentication is disabled. */
  readonly logins?: Logins | undefined;
  /** The prefix that the harness must keep to. Absent if it has launched the cluster. */
  readonly keyPrefix?: string | undefined;
  /** The TLS settings for the members' endpoints, if those are https. */
  readonly tls?: TlsOptions | undefined;
  /**
   * The leader named by the member with the highest term. Resolves with null if no member knows a leader, or if that
   * leader has exited or stepped down. Calls `onLeaderless` for each member that knows none, as soon as it tells its
   * term, which may be after the result. A caller that passes it watches elections, so it also gets a former leader,
   * and the result does not wait for a minority that is slow to respond.
   */
  leader(onLeaderless?: (member: string, term: number) => void): Promise<Leader | null>;
  /** Each member's current revision; null for a member that does not respond. */
  revisions(options?: RevisionOptions): Promise<Readonly<Record<string, number | null>>>;
  /** Each member's applied Raft index; null for a member that does not respond. */
  appliedIndexes(): Promise<Readonly<Record<string, number | null>>>;
  /** Whether the member serves a linearizable read within the timeout. `onError` gets the error of that read. */
  servesLinearizable(member: string, timeoutMs: number, onError?: (error: Error) => void): Promise<boolean>;
  /**
   * Whether each member serves a linearizable read without authentication; null if the read fails for another reason.
   */
  servesUnauthenticated(): Promise<Readonly<Record<string, boolean | null>>>;
  /**
   * Each member's HashKV at `revision` and its compact revision, as one string; null if the request fails. If `only` is
   * given, the other members are not asked, and have null.
   */
  hashes(revision: number, only?: readonly string[]): Promise<Readonly<Record<string, string | null>>>;
  /** Reads the member's own metrics. Resolves with null on failure or timeout, and when `signal` aborts. */
  scrape(member: string, timeoutMs: number, signal?: AbortSignal): Promise<Scrape | null>;
  /** Requests a path from the member's client port. Resolves with null if no response arrives. */
  httpGet(member: string, path: string, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse | null>;
  /** The member's CPU time and memory, from the OS. Null while it is down, or unless it runs on this Linux host. */
  processUsage(member: string): ProcessUsage | null;
  /** Reports each exit of a member, or of a helper such as "toxiproxy". A helper's exit before `stop` is a crash. */
  onExit(listener: (exit: MemberExit) => void): void;
  /** Reports each start of a member's process after the launch. */
  onStart(listener: (member: string, pid: number) => void): void;
  /** Heals all links, then stops the members and the proxy. May be called at any time, and more than once. */
  stop(): Promise<void>;
  /** Kills all processes without waiting, for a caller that is about to exit and cannot await `stop`. */
  killAll(): void;
}

/** The builds that a cluster's members can run. */
export interface ClusterBuilds {
  /** The plan's target, which all members start with. */
  readonly initial: ServerBuild;
  /** The targets that faults switch members to, keyed as the plan writes them. */
  readonly others: ReadonlyMap<string, ServerBuild & Partial<BuildName>>;
  /**
   * Returns why this disk fault is impossible in this runtime, or null if it is possible. Absent until the runtime is
   * known.
   */
  whyNoDiskFault?(fault: DiskFaultType): string | null;
}

/** Returns why members cannot be added or removed, or null if they can. Membership faults use it as their `refuse`. */
export function whyNoMembershipChange({ initial }: ClusterBuilds): string | null {
  return initial.capabilities.includes("membership") ? null : "this target does not support membership changes";
}

/** Partitions one member at a time, by whatever means the cluster's owner has. */
export interface Isolator {
  readonly isolate: (member: string) => Promise<void>;
  readonly rejoin: (member: string) => Promise<void>;
  /** Whether the member has lost its leader or, in a store that has none, serves no reads. */
  readonly isCutOff: (member: string) => Promise<boolean>;
}

/** Keeps a cluster's `members` and `spares` in step with membership changes that are not undone. */
export interface Reconfiguration {
  /** The names of the members at the launch. */
  readonly initial: readonly string[];
  /** Makes a spare that has joined an ordinary member. */
  adopt(spare: string): void;
  /**
   * Says that the cluster has added the member. It is then no longer restarted for ever if it finds no cluster: once
   * that has happened several times in a row while `isHindered` was false, its exit counts as a crash.
   */
  expectJoin(member: string, isHindered: () => boolean): void;
  /** While a member is leaving, its clean exit is planned, and it is not asked for its status. A crash still counts. */
  setLeaving(member: string, isLeaving: boolean): void;
  isLeaving(member: string): boolean;
  /** Terminates a removed member for good, and drops it from `members` and `spares`. */
  retire(member: string): Promise<void>;
}

/** Makes a new cluster of members that have all been stopped. */
export interface DisasterRecovery {
  /** Where the backup is to be saved, among the members' data. */
  readonly backupFile: string;
  /** Call first. Throws if the cluster has been restored already, or was launched without what `from` needs. */
  begin(from: "backup" | "member"): void;
  /**
   * Replaces every member's data with the backup's, whose revision is raised by `bump`. Rejects with `LaunchError` if
   * the restore tool cannot be run, and with its last line if it fails.
   */
  restoreBackup(bump: number, signal: AbortSignal): Promise<void>;
  /** Starts the member with `--force-new-cluster`, which later starts do not get. */
  forceNewCluster(member: string): Promise<void>;
}

/** A launched or disposable cluster, into which faults can be injected. Methods fail for an unknown member name. */
export interface LaunchedCluster extends Cluster {
  /** Toxiproxy's HTTP API; empty if there is none. `clientProxy` and `peerProxy` (proxies.ts) name its proxies. */
  readonly proxyUrl: string;
  /** The bearer token for that API, which only Shopify's proxy in a container has. It is a secret. */
  readonly proxyToken?: string | undefined;
  /** The proxy and the other helpers that run on this host, as processes or in containers. */
  readonly helperPids?: readonly number[] | undefined;
  /** The members that currently run on this host, as processes or in containers. */
  readonly memberPids?: readonly number[];
  readonly builds: ClusterBuilds;
  readonly disks: MemberDisks;
  /** Absent unless one of the plan's faults has `usesFailpoints`. */
  readonly failpoints?: MemberFailpoints | undefined;
  /** Absent unless one of the plan's faults has `usesInstruments`. */
  readonly instruments?: MemberInstruments | undefined;
  /** After `stop`: why the log file of a process of any role may lack lines, or null. Default: it lacks none. */
  whyLogIncomplete?(member: string): string | null;
  readonly spares: readonly SpareMember[];
  /** @internal Absent unless the plan has `clientTls` or JSON Web Tokens. */
  readonly keys?: ClusterKeys | undefined;
  /** @internal The URLs of the members' HTTP-only listeners, if they have any. */
  readonly httpEndpoints?: readonly string[];
  /** @internal Absent if the members are fixed. */
  readonly reconfiguration?: Reconfiguration;
  /** @internal Absent unless faultline has launched the members. */
  readonly disasterRecovery?: DisasterRecovery;
  /** @internal The members' names by ID, as far as they are known. A fault that adds a member enters it here. */
  readonly nameOfId?: Map<bigint, string>;
  /** @internal The harness's changes of members, alarms, users and roles. Absent in a disposable cluster. */
  readonly ledger?: MetadataLedger;
  /** The processes of each role as a cluster of their own, by the role's name. This cluster is one of them. */
  readonly roles?: ReadonlyMap<string, LaunchedCluster>;
  /** What precedes n1, n2 and so on in the members' names, such as "database-". Default: nothing. */
  readonly namePrefix?: string;
  /** The processes of other roles that the members connect to. Default: none. */
  readonly linkedMembers?: readonly string[];
  /** The proxies, possibly none, that carry the traffic of a `clientProxy` or `peerProxy`. Default: that one. */
  proxiesFor?(proxy: string): readonly string[];
  /** Each member and peer between which a connection avoids the proxies, as far as this host can see. Default: none. */
  directConnections?(): Promise<readonly { readonly from: string; readonly to: string }[]>;
  /** @internal The member's health endpoint; null if it has none. */
  healthEndpoint?(member: string): HttpEndpoint | null;
  /** Cuts members off from their peers in a cluster that has no proxies. */
  readonly isolator?: Isolator;
  /** The path of the member's log, which continues across restarts. */
  logFile(member: string): string;
  /**
   * Lets a fault crash the member without failing the run. While `allowed`, a crash counts as planned, and the member
   * stays down until `restart`. With `only`, this covers one kind of exit, and leaves a general permission as it is.
   */
  allowCrash(member: string, allowed: boolean, only?: ExplainableExit): void;
  /** Call before MemberRemove: until `removeSpare`, the spare's clean exit is planned. A crash still counts. */
  expectRemoval(spare: string): void;
  /** Terminates a spare that was removed or never joined, and drops it from `members`. */
  removeSpare(spare: string): Promise<void>;
  /** Sends SIGKILL. The member stays down until `restart`. */
  kill(member: string): Promise<void>;
  /** Sends SIGTERM, and SIGKILL after 15 s. The member stays down until `restart`. */
  terminate(member: string): Promise<void>;
  /**
   * Makes a stopped member run another build from its next start on. `target` is a key of `builds.others`, or null for
   * the initial build. Resolves with the build's label.
   */
  setTarget(member: string, target: string | null): Promise<string>;
  /**
   * Gives a stopped member an empty data directory, and makes its next start join the running cluster, which needs a
   * MemberAdd first. `peerUrls` are those of all members at that point, including this one.
   */
  prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void>;
  /** Kills the member if it is running, and starts it on its data. Does not wait until it serves. */
  restart(member: string): Promise<void>;
  /** @internal Like `restart`, with further flags that later starts do not get. Absent in a disposable cluster. */
  restartWith?(member: string, flags: MemberFlags): Promise<void>;
  /** @internal Makes `stop` end the member with a goroutine dump. Returns false unless it is a running Go etcd. */
  dumpAtStop?(member: string): boolean;
  /** Freezes the member's process. Has no effect on a member that is down. */
  pause(member: string): Promise<void>;
  resume(member: string): Promise<void>;
  /** Whether the OS or the container engine reports the member as frozen. */
  isPaused(member: string): Promise<boolean>;
}

/** Whether the cluster is a single Raft group, with no proxy in front of it and no database behind it. */
export function clientsTalkToVoters({ roles, builds }: LaunchedCluster): boolean {
  const { role } = builds.initial;
  return (role === undefined || isRaftGroup(role)) && (roles?.size ?? 1) <= 1;
}

/** Whether a member may run etcd 3.4, which panics on the Raft entry that an upgraded peer writes for AuthStatus. */
export function lacksAuthStatus({ builds: { initial, others } }: Pick<LaunchedCluster, "builds">): boolean {
  return [initial, ...others.values()].some(({ version }) => version?.startsWith("3.4."));
}
