/**
 * The plan: what a run does. Start here to understand the harness. A run flows plan -> cluster -> load and faults ->
 * history -> checks -> report -> outcome, and every stage after the load can be repeated from the files in the run
 * folder:
 *
 *   plan.json          Plan (this file): the resolved plan, including the seed
 *   events.jsonl       one RunEvent per line (events.ts): phases, faults, leaders, processes
 *   history.jsonl.gz   a HistoryHeader, then one HistoryRecord per line (history.ts)
 *   samples.json       Samples (samples.ts): throughput and latency over time and per interval
 *   verdict.json       Verdict (verdict.ts): the results of the checks and the exit code
 *   report.html, logs/
 *
 * All times are integer nanoseconds since the start of the load, on one monotonic clock, unless a name says otherwise.
 */

import type { App } from "../apps/model/app.ts";
import type { BuildIdentity } from "./build.ts";
import type { CostSettings } from "./costs.ts";
import type { StopCause } from "./events.ts";
import type { OperationClass } from "./operations.ts";
import type { Role } from "./roles.ts";
import type { HasTraits, StoreTraits } from "./store-traits.ts";
import type { Topology } from "./topology.ts";

export interface Plan {
  readonly name: string;
  readonly description: string;
  readonly target: Target;
  readonly runtime: Runtime;
  readonly proxy: ProxyChoice;
  readonly members: number;
  /** Absent if all members and clients are in one place. */
  readonly topology?: Topology | undefined;
  readonly resources: Resources;
  readonly logLevel: LogLevel;
  /** Extra command-line flags for the members. */
  readonly flags?: PlanFlags;
  /** Extra environment variables for the members. */
  readonly env?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** Regular expressions that no line of a member's log may match. */
  readonly failOnLog?: readonly string[] | undefined;
  /** Whether members use TLS between each other. Default: false. */
  readonly peerTls?: boolean | undefined;
  /** Whether members serve their clients over TLS, and with "mutual" require their certificates. Default: false. */
  readonly clientTls?: boolean | "mutual" | undefined;
  /** Absolute paths of the plugin files that the plan was loaded with. Absent if there are none. */
  readonly plugins?: readonly string[] | undefined;
  readonly seed: number;
  readonly keys: KeySpace;
  readonly clients: ClientPlan;
  /** Absent if there are none. */
  readonly apps?: readonly App[] | undefined;
  /** Set in a plan that measures the cost of each request. Only comparisons run it, and it has no phases. */
  readonly costs?: CostSettings | undefined;
  readonly phases: readonly Phase[];
  readonly faults: readonly PlannedFault[];
  readonly checks: readonly CheckName[];
  /** Thresholds on the run's metrics, as written in the plan: "put.steady.p99 < 50ms". */
  readonly thresholds?: readonly string[];
  /** Absent unless the plan asks for epochs. `epochsOf` says whether its run has them. */
  readonly epochs?: EpochPlan | undefined;
  /** What ends the run before its last phase does. Default: nothing. */
  readonly stopEarly?: readonly StopCause[] | undefined;
  /**
   * Set by the library's `launchCluster`, never by a file: a test supplies the load, and injects faults in an order of
   * its own. `faults` then only prepare the cluster.
   */
  readonly isOfTest?: true;
  /**
   * The parsed settings of each additional workload, keyed by its kind (see load/). Null or absent if the workload is
   * off. `settingsOf` returns them typed.
   */
  readonly [load: string]: unknown;
}

/** How a long run is checked as it goes. */
export interface EpochPlan {
  readonly everyMs: number;
  /** The disk budget for the epochs' histories. */
  readonly keepMegabytes: number;
}

export const DEFAULT_EPOCHS: EpochPlan = { everyMs: 30_000, keepMegabytes: 2048 };

export const PLAN_NAME_MAX = 40;
export const PLAN_DESCRIPTION_MAX = 500;
export const MEMBERS_MAX = 7;
/** Up to this many keys, `kubernetes` records every list in full. Above it, a list is recorded as its difference. */
export const FULL_LIST_KEYS_MAX = 5000;
export const WORKERS_MAX = 16;
/** Maximum request rate, in operations per second. */
export const RATE_MAX = 200_000;

/** Whether members run as processes on 127.0.0.1, as containers, or as pods. */
export type Runtime = "process" | "docker" | "kubernetes";

/** The Toxiproxy implementation on the links. `auto` is the embedded one, or none: see `hasProxies`. */
export type ProxyChoice = "auto" | "toxiproxy" | "embedded";

/** The members' log level. */
export type LogLevel = "info" | "debug";

/** Resource limits per container; null for no limit. The process runtime sets no limits. */
export interface Resources {
  readonly cpus: number | null;
  readonly memoryMegabytes: number | null;
  /**
   * Size of a tmpfs that holds the data directory; a small one can fill up. It counts towards the memory limit and is
   * discarded after the run.
   */
  readonly dataMegabytes: number | null;
}

/** The store under test, as plan.json records it. `kind` names a `TargetKind` (see targets/). */
export type Target = LaunchedTarget | ExternalTarget;

/** A target that a run launches itself. */
export type LaunchedTarget = EtcdTsTarget | MutantTarget | GoEtcdTarget | FileTarget | PluginTarget;

export interface EtcdTsTarget extends HasTraits {
  readonly kind: "ts";
  /** A built checkout or an installed package of faultline. Default: this package. */
  readonly directory?: string;
  /** The source to build or the image to run, in place of `directory`. */
  readonly source?: GitSource | ImageSource;
}

/** Source code in a git repository on this machine. */
export interface GitSource {
  readonly kind: "git";
  /** The path of a checkout or of a bare repository. */
  readonly repository: string;
  /** A branch, a tag or any other name of a commit. Default: the working tree, with its uncommitted changes. */
  readonly revision?: string;
  /** What the run that is being repeated built from this source. It is not stored with a plan. */
  readonly tested?: BuildIdentity;
}

/** This package's server with one of the seeded bugs in src/mutants. */
export interface MutantTarget extends HasTraits {
  readonly kind: "mutant";
  readonly name: string;
}

export interface GoEtcdTarget extends HasTraits {
  readonly kind: "etcd";
  readonly source: EtcdSource;
  /** The server is built with gofail's failpoints. */
  readonly failpoints?: true;
  /** The server is built with hooks in Go's clocks and mutexes. */
  readonly instrumented?: true;
  /** The server is built with Go's race detector. */
  readonly race?: true;
}

/** A store that a target file describes. The file's commands are not stored, because they may hold passwords. */
export interface FileTarget {
  readonly kind: "target-file";
  /** The file's absolute path, or the name of a shipped one. */
  readonly source: string;
  /** Overrides the file's `version`. */
  readonly version?: string;
  /** The hash of the file's text. */
  readonly sha256: string;
  readonly name: string;
  readonly traits: StoreTraits;
  /** In the order in which they start. The last one serves the clients. */
  readonly roles: readonly Role[];
  readonly availability?: StatedAvailability;
  /** Like the plan's, for the processes of all roles. */
  readonly failOnLog?: readonly string[];
}

/** What may follow a target's text, in any order, to ask for a special build. */
export const BUILD_SUFFIXES: readonly string[] = ["+failpoints", "+instrumented", "+race"];
/** Matches any number of them, as part of a regular expression. */
export const SUFFIXES_PATTERN: string = `(?:${BUILD_SUFFIXES.map((suffix) => `\\${suffix}`).join("|")})*`;

/** Whether the target is built with Go's race detector, which makes it several times slower. */
export function hasRaceDetector(target: Target): boolean {
  return "race" in target && target.race === true;
}

/** The longest election timeout that etcd accepts. */
export const ELECTION_TIMEOUT_MAX_MS = 50_000;

/** The recovery time after a fault, in election timeouts. */
export const RECOVERY_ELECTIONS = 10;

/** What a target file states about how its store recovers. */
export interface StatedAvailability {
  readonly electionTimeoutMs?: number | undefined;
  readonly recoveryMs?: number | undefined;
}

/** A target file that lists the members of a running cluster. It is an `ExternalTarget` too. */
export interface ExternalFileTarget extends FileTarget, Pick<ExternalTarget, "endpoints"> {
  /** The file permits faults and compaction, if the user confirms that on the command line. */
  readonly disposable: boolean;
}

/** A plugin's target, written `KIND` or `KIND=ARGUMENT`. */
export interface PluginTarget extends HasTraits {
  readonly kind: string;
  readonly argument?: string;
}

/** A cluster that is already running. It gets load and checks but no faults, and other clients may write to it. */
export interface ExternalTarget extends HasTraits {
  readonly kind: "endpoints";
  /** The members' client URLs, each with a port, all http or all https. */
  readonly endpoints: readonly string[];
}

export function isExternal(target: Target): target is ExternalTarget {
  return "endpoints" in target;
}

export function isFileTarget(target: Target): target is FileTarget {
  return "roles" in target;
}

/** Whether the target is a running cluster whose file declares it disposable. The user must still confirm that. */
export function isDeclaredDisposable(target: Target): target is ExternalFileTarget {
  return isFileTarget(target) && "disposable" in target && target.disposable === true;
}

/** The role with this name, by default the last one, which serves the clients. Undefined if there is none. */
export function roleOf(target: Target, name?: string): Role | undefined {
  if (!isFileTarget(target)) return undefined;
  return name === undefined ? target.roles.at(-1) : target.roles.find((role) => role.name === name);
}

/** The number of members that serve clients: `planned`, unless the target fixes it. */
export function memberCount(target: Target, planned: number): number {
  return roleOf(target)?.count ?? planned;
}

/** Where a Go etcd comes from: an existing binary, a release, a repository or an image. */
export type EtcdSource =
  /** A path, or a name looked up on the PATH. */
  { readonly kind: "binary"; readonly binary: string } | ReleaseSpec | GitSource | ImageSource;

/** A release of Go etcd. */
export interface ReleaseSpec {
  readonly kind: "version";
  /** Such as "3.7.3". */
  readonly version: string;
  /** A process must be the project's own binary, even if this machine has or could build another. */
  readonly official?: true;
}

/** What follows a release to ask for the project's own binary. It is no special build, and combines with none. */
export const OFFICIAL_SUFFIX = "+official";

/** A target's text without `+official`. Both forms of a release have the same bugs. */
export function withoutOfficial(text: string): string {
  return text.replace(/^(etcd@\d[^+]*)\+official(?=\+|$)/, "$1");
}

/** A container image that holds the store. */
export interface ImageSource {
  readonly kind: "image";
  /** As Docker takes it: a name with an optional tag or digest, or an image's ID. */
  readonly reference: string;
}

/** Flags for every member, keyed by etcd's flag name without the leading dashes. */
export type PlanFlags = Readonly<Record<string, string | number | boolean>>;

export interface KeySpace {
  readonly prefix: string;
  readonly count: number;
  readonly distribution: "uniform" | "zipfian" | "hot" | "sequential";
  /** Size of each value, or a map from size to relative weight. A value starts with a number that makes it unique. */
  readonly valueBytes: number | Readonly<Record<string, number>>;
  /** Number of consecutive keys that a `range` reads. Default: 1,000, or all keys if there are fewer. */
  readonly perRange?: number | undefined;
  /** Whether every key is created before the first phase. Default: false. */
  readonly preload?: boolean | undefined;
}

export const DEFAULT_KEYS = { prefix: "faultline/", count: 64, distribution: "uniform", valueBytes: 64 } as const;

interface ClientPlan {
  /**
   * Number of client connections to each member. Clients are pinned to their member, without failover, so a partitioned
   * member keeps receiving requests.
   */
  readonly connectionsPerMember: number;
  /** Request timeout. A write that times out has an unknown outcome. */
  readonly deadlineMs: number;
  /** Number of watch streams on each member. */
  readonly watchersPerMember: number;
  /**
   * Interval between progress requests. Default: never, because some etcd versions send wrong progress notifications
   * (etcd-io/etcd#15220).
   */
  readonly progressEveryMs?: number | null;
  /** Interval at which each watcher cancels its watch and opens a new one. Default: never. */
  readonly rewatchEveryMs?: number | null;
  /** The start revision of each watch. Default: `next`. */
  readonly watchFrom?: WatchStart;
  /** Whether the watchers request `prev_kv`. Default: every second one. */
  readonly watchPrevKv?: boolean | undefined;
  /** Number of consecutive keys that each watcher watches. Default: the whole key space or its second half. */
  readonly watchedKeys?: number | null;
  /**
   * Whether each member's first watcher is exempt from the settings above and from `cancel`, and has a connection of
   * its own. It then gets every event once. Default: false.
   */
  readonly plainWatcher?: boolean | undefined;
  /**
   * Number of auth users, assigned to connections round-robin; unauthenticated requests are rejected. Default: 0, auth
   * off.
   */
  readonly users?: number;
  /** The kind of token that a login gets. Default: simple. */
  readonly tokens?: "simple" | "jwt" | undefined;
  /**
   * Number of threads that send the operation mix. Each has at least one connection to every member. Default: 1, the
   * main thread.
   */
  readonly workers?: number | undefined;
  /** Default: no request is cancelled before its deadline. */
  readonly cancel?: CancelPlan | undefined;
  /** Whether the load may be more than the store can serve, which excuses the errors of overload. Default: false. */
  readonly mayOverload?: boolean | undefined;
}

/** Which requests the clients cancel in flight. */
export interface CancelPlan {
  /** The share of all requests that are cancelled unless their response comes first. */
  readonly percent: number;
  /** The longest time from sending such a request to cancelling it. */
  readonly withinMs: number;
}

/** Most requests must be left to their deadline, or a store that hangs would show no timeouts. */
export const CANCEL_PERCENT_MAX = 25;

export const WATCH_STARTS = ["next", "oldest"] as const;
/**
 * Where a watch starts. `next`: after the last revision that the watcher has seen. `oldest`: the oldest uncompacted
 * revision. A number: that many revisions in the future.
 */
export type WatchStart = (typeof WATCH_STARTS)[number] | number;

/** The members to which a phase can send its requests. */
export const RECIPIENTS = ["any", "leader", "follower"] as const;
type Recipient = (typeof RECIPIENTS)[number];

export interface Phase {
  readonly name: string;
  readonly loop: /** Keeps `concurrency` operations in flight across all connections: measures maximum throughput. */
    | { readonly kind: "closed"; readonly concurrency: number }
    /** Starts operations on schedule, however long earlier ones take, which avoids coordinated omission. */
    | {
        readonly kind: "open";
        readonly ratePerSecond: number;
        readonly arrivals: "even" | "poisson";
        /** The rate at the end of the phase, for a ramp. Default: a constant rate. */
        readonly to?: number | undefined;
        /** Number of equally long steps in the ramp. Default: a continuous ramp. */
        readonly steps?: number | undefined;
      };
  /**
   * The members that receive requests: all of them round-robin (default), or the leader or followers as of the start of
   * the phase. Set for all operations or per class. Clients stay pinned to their member.
   */
  readonly via?: Recipient | Readonly<Partial<Record<OperationClass, Recipient>>>;
  readonly durationMs: number;
  /** Relative weight of each operation class; 0 if absent. */
  readonly mix: Readonly<Partial<Record<OperationClass, number>>>;
  /** False for a warm-up phase, which is recorded in the history but excluded from all metrics. */
  readonly measured: boolean;
  /** Prolongs a warm-up until its throughput is steady, up to this total duration. */
  readonly untilSteadyMs?: number;
  /** Prolongs a warm-up until this many of its requests have succeeded. */
  readonly untilRequests?: number;
  /** Prolongs the load until the phase's faults have taken their last steps. */
  readonly untilFaultsEnd?: true;
  /** Divides the duration into this many slices, which alternate with those of adjacent phases: see `phaseGroups`. */
  readonly slices?: number;
}

/** `untilRequests` may prolong a phase to this many times its duration. */
export const PROLONGATION_MAX = 20;

/** The load of a phase in which only the plan's applications and background workloads send requests. */
export const IDLE: Pick<Phase, "loop" | "mix"> = {
  loop: { kind: "open", ratePerSecond: 0, arrivals: "even" },
  mix: {},
};

export function isIdle({ mix }: Pick<Phase, "mix">): boolean {
  return Object.keys(mix).length === 0;
}

/** The planned length of all phases together. */
export function loadDurationMs({ phases }: Pick<Plan, "phases">): number {
  return phases.reduce((sum, { durationMs }) => sum + durationMs, 0);
}

export interface PlannedFault {
  /** Unique in the plan. Identifies the fault in events and reports, and seeds its random number generator. */
  readonly name: string;
  readonly fault: Fault;
  readonly phase: string;
  /** Delay from the start of the phase, or from the trigger in `after`. */
  readonly atMs: number;
  readonly durationMs: number;
  /** Repeats the fault under the same name, with this time from one start to the next. */
  readonly everyMs?: number | undefined;
  /**
   * The trigger that the fault waits for: one of FAULT_TRIGGERS, or the name of another fault, which must heal first.
   */
  readonly after?: string | undefined;
  /** Heals the fault once this holds. `durationMs` is then a limit, except for `NEEDS_SNAPSHOT` and `LEASE_EXPIRED`. */
  readonly until?: FaultCondition | undefined;
  /** The role of a target file that the fault affects. Default: the one that serves the clients. */
  readonly role?: string | undefined;
}

/** Whether the fault lasts from before the first request of its phase until after the last. */
export function coversPhase({ atMs, durationMs, after, until }: PlannedFault, phase: Phase): boolean {
  return (after ?? until) === undefined && atMs === 0 && durationMs === phase.durationMs;
}

/** How often a fault is scheduled in a phase of this length. A repetition must end within the phase. */
export function occurrencesOf({ atMs, durationMs, everyMs }: PlannedFault, phaseMs: number): number {
  return everyMs === undefined ? 1 : 1 + Math.max(0, Math.floor((phaseMs - atMs - durationMs) / everyMs));
}

/** The most faults that a plan may inject, repetitions included. A run keeps the events of each in memory. */
export const OCCURRENCES_MAX = 20_000;

/** Fault trigger: a new leader is elected. */
export const LEADER_CHANGE = "leader-change";
/** Fault trigger: a member starts sending a snapshot to a peer that is behind its compacted log. */
export const SNAPSHOT = "snapshot";
export const MEMBER_ADDED = "member-added";
export const MEMBER_PROMOTED = "member-promoted";
export const MEMBER_REMOVED = "member-removed";
export const MEMBERSHIP_TRIGGERS: readonly string[] = [MEMBER_ADDED, MEMBER_PROMOTED, MEMBER_REMOVED];
/** The events that are triggers under their own names, except in a plan that has a fault of that name. */
export const EVENT_TRIGGERS: readonly string[] = ["election", ...MEMBERSHIP_TRIGGERS];
export const FAULT_TRIGGERS: readonly string[] = [LEADER_CHANGE, SNAPSHOT, ...EVENT_TRIGGERS];
/** Fault condition: the other members have appended more entries than they keep for the affected ones. */
export const NEEDS_SNAPSHOT = "needs-snapshot";
/** Fault condition: the affected instance's lease has ended, and its application has had time to react. */
export const LEASE_EXPIRED = "lease-expired";
export const FAULT_CONDITIONS = ["leader-change", "snapshot", "needs-snapshot", "lease-expired"] as const;
export type FaultCondition = (typeof FAULT_CONDITIONS)[number];

/** A fault: the name of its kind (see faults/) and its parsed settings. */
export interface Fault {
  readonly kind: string;
  readonly [setting: string]: unknown;
}

/** Roles by which a fault selects a member; resolved when the fault is injected. */
export const MEMBER_ROLES = ["leader", "follower"] as const;
/** Selects the member that a fault's `after` event concerned. */
export const TRIGGER_MEMBER = "trigger";
export type MemberName = `n${number}`;
export type MemberChoice = (typeof MEMBER_ROLES)[number] | typeof TRIGGER_MEMBER | MemberName;

/** The names of the first `count` members of a launched cluster: n1, n2 and so on. */
export function memberNames(count: number): readonly MemberName[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}` as const);
}

/** The name of a registered check. */
export type CheckName = string;

/** Whether the plan has the workload `kubernetes`, with API servers that list again after a cancelled watch. */
export function mayRelist(plan: object): boolean {
  const { kubernetes } = plan as { readonly kubernetes?: { readonly relistAfterMs?: number } | null };
  return kubernetes?.relistAfterMs !== undefined;
}

/** A run may wait for several list deadlines after its load, and epochs keep their log for one. */
export const LIST_DEADLINE_MAX_MS = 300_000;

/** The plan's `kubernetes.listDeadline`, if it has one. */
export function ownListDeadlineMsOf(plan: object): number | undefined {
  const { kubernetes } = plan as { readonly kubernetes?: { readonly listDeadlineMs?: number } | null };
  return kubernetes?.listDeadlineMs;
}

/** The timeout of each page or stream that an API server lists. */
export function listDeadlineMsOf(plan: Pick<Plan, "clients">): number {
  return ownListDeadlineMsOf(plan) ?? plan.clients.deadlineMs;
}

/** Whether the plan wants to be checked as it goes, which stopping early requires. */
export function asksForEpochs({ epochs, stopEarly = [] }: Pick<Plan, "epochs" | "stopEarly">): boolean {
  return epochs !== undefined || stopEarly.length > 0;
}
