/**
 * The interface that every kind of target implements, built in or from a plugin. A target is the store under test. The
 * rest of the harness never asks which target it has: it reads the `ServerBuild`, whose defaults describe a server that
 * takes etcd's flags.
 */

import type { BuildIdentity } from "../model/build.ts";
import { EnvironmentError } from "../model/exit.ts";
import type { LaunchedTarget, LogLevel, PlanFlags, PluginTarget, Target } from "../model/plan.ts";
import type { Role } from "../model/roles.ts";
import type { HasTraits, Implementation } from "../model/store-traits.ts";
import type { TargetSpec } from "../plan/target.ts";
import type { KnownIssue } from "../policy/known-issues.ts";

/** A kind of target that plans and `--target` can name. `Stored` is the target as plan.json records it. */
export interface TargetKind<Stored extends Target = PluginTarget> extends TargetSpec<Stored> {
  /** @internal The kind whose store these targets are builds of. Default: this one. */
  readonly store?: string;
  /** Whether the store is Go etcd, whose deviations the checks tolerate. Default: a member is asked before the load. */
  readonly implementation?: Implementation;
  /** Finds or builds the server, to run it as a process. Rejects with `TargetError` if it is not available. */
  resolve(target: Stored, context: ResolveContext): Executable | Promise<Executable>;
  /** @internal Why `resolve` is sure to fail on this machine, or null. It must not build or run the target. */
  whyMissing?(target: Stored, context: ResolveContext): string | null | Promise<string | null>;
  /**
   * @internal The flags that the target's version has. It must not build the target, and runs its program only if
   * `mayRun`. Default: they are unknown.
   */
  flagSupport?(target: Stored, context: ResolveContext, mayRun: boolean): FlagSupport | Promise<FlagSupport>;
  /**
   * Returns what differs from the defaults. Must be quick and have no effects: it is called while a plan is validated,
   * and again with the `identity` of the server that was found.
   */
  describe?(target: Stored, identity?: BuildIdentity): Partial<ServerBuild>;
}

/** Whether a build should accept one of today's flags of etcd, written as `--name=value`. */
export type FlagSupport = (argument: string) => boolean;

export interface ResolveContext {
  /** The environment of faultline itself, for PATH, HOME and XDG_CACHE_HOME. */
  readonly environment: NodeJS.ProcessEnv;
  /** Shows a line of progress. Call it before a slow step. */
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
  /** The plan's faults will use the "disk-hooks", "failpoints" or "clock" capability. Default: false. */
  readonly diskHooks?: boolean;
  /** @internal The plan restores a backup. Default: false. */
  readonly restoresBackup?: boolean | undefined;
  /** The members will be profiled. Default: false. */
  readonly profile?: boolean | undefined;
  /** @internal Lets `flagSupport` look into an image. Default: its flags are unknown. */
  readonly readImage?: ImageReader;
}

/** @internal An image that a Docker engine has. Its methods reject with `ImageError`. */
export interface EngineImage {
  /** Identifies the image's content, independently of its name, its labels and the engine. */
  readonly content: readonly string[];
  /** Its ENTRYPOINT. Empty if it has none. */
  readonly entrypoint: readonly string[];
  /** Its CMD, which follows the entry point unless a container is given arguments. */
  readonly defaultCommand: readonly string[];
  /** Runs a command in it, without a network. Resolves with null if it lacks the program. */
  outputOf(command: readonly string[]): Promise<string | null>;
  /** Builds the image for members on top of it. `server` starts its server, and becomes the entry point. */
  asMember(version: string, server: readonly string[]): Promise<string>;
}

/** @internal Finds an image in the engine, or pulls it. Rejects with `EnvironmentError`. */
export type ImageReader = (reference: string) => Promise<EngineImage>;

/** Names the build in reports. */
export interface BuildName {
  /** The build's display name, such as "etcd 3.7.3 (go1.26.8)". Default: the target as the plan writes it. */
  readonly label: string;
  /** The build's version, commit and hash. Default: version "unknown", and a hash of the command's files or image. */
  readonly identity: BuildIdentity;
}

export interface Executable extends Partial<BuildName> {
  /** The program and its leading arguments. `ServerBuild.flags` follow. */
  readonly command: readonly string[];
}

export interface ContainerImage extends Partial<BuildName> {
  /**
   * The image reference, which is pulled if the engine does not have it. The image's user must be able to write to
   * /data.
   */
  readonly image: string;
  /** The image's entry point. Required for `--runtime kubernetes`, unless the image is from the `ImageBuilder`. */
  readonly entrypoint?: readonly string[];
  /** Leading arguments for the image's entry point. `ServerBuild.flags` follow. */
  readonly args?: readonly string[];
}

/** Builds container images. Each method resolves with an image reference, or rejects with `ImageError`. */
export interface ImageBuilder {
  /** Packs a binary that takes etcd's flags and `--version`, together with its shared libraries. */
  fromBinary(binary: string, version: string): Promise<string>;
  /** @internal Like `fromBinary`, for etcdctl or etcdutl. Absent where no backup can be restored. */
  fromTool?(binary: string, version: string): Promise<string>;
  /** Uses the official image of an etcd release. Resolves with null if that is not available. */
  fromRelease(version: string): Promise<string | null>;
  /** @internal Absent where there is no Docker engine. */
  readonly fromEngine?: ImageReader;
  /** Builds a stage of this package's docker/Dockerfile, from the built package in `root` (default: this one). */
  fromStage(stage: string, root?: string): Promise<string>;
}

/** What a server supports beyond partitions, kills and pauses. A fault that needs more is refused before the run. */
export type ServerCapability =
  /** Members can be added and removed through etcd's Cluster API. */
  | "membership"
  /** The server accepts `--force-new-cluster`. */
  | "force-new-cluster"
  /** Its restore tool accepts `--bump-revision` and `--mark-compacted`. */
  | "revision-bump"
  /** The data directory has etcd's layout, and may be filled, corrupted or lose power. */
  | "disk-faults"
  /** A cgroup I/O limit slows the server's syncs down. */
  | "disk-throttling"
  /** The server delays its syncs and drops unsynced writes on request (disks/disk-hooks.ts). */
  | "disk-hooks"
  /** The server accepts `--snapshot-catchup-entries`. */
  | "catch-up-entries"
  /** The server has etcd's failpoints, and serves gofail's endpoint at GOFAIL_HTTP (cluster/failpoints.ts). */
  | "failpoints"
  /** @internal With "failpoints": it may have the feature gate NonBlockingDefrag, as its metrics then show. */
  | "defrag-gate"
  /** The server takes its clocks from the file in FAULTLINE_CONTROL (base/control-file.ts). */
  | "clock"
  /** The server sleeps or dies at its lock sites and file sites, as that file says. */
  | "lock-sites"
  /** The server takes the size of its WAL segments from FAULTLINE_WAL_SEGMENT_BYTES. */
  | "wal-segments"
  /** The server has etcd's `/health` on its client port, which must agree with its reads after the load. */
  | "health"
  /** The server accepts `--peer-auto-tls`. */
  | "peer-tls"
  /** The server accepts `--cert-file`, `--key-file`, `--client-cert-auth` and `--trusted-ca-file`. */
  | "client-tls"
  /** The server accepts `--auth-token=jwt,...` with RS256. */
  | "jwt"
  /** The server accepts `--client-crl-file`. */
  | "revocation-list"
  /** The server accepts `--listen-client-http-urls`. */
  | "http-listener"
  /** With `--enable-pprof`, the server serves CPU profiles on its client port, for `--profile`. */
  | "cpu-profiles";

/** Settings with which a server is correct too, and runs code that its defaults rarely reach. */
export interface ServerVariations {
  /** The variables that switch on its internal assertions. */
  readonly assertions?: Readonly<Record<string, string>>;
  /** A variable from which the server draws settings of its own. Each random plan sets it to its seed. */
  readonly seedVariable?: string;
  /**
   * Groups of alternatives, each written like a plan's `flags`, from what suits the lightest load to what suits the
   * heaviest. A random plan takes at most one of each group.
   */
  readonly flags: readonly (readonly PlanFlags[])[];
  /** Like `flags`, for its optional features, which fewer plans get. Values of `feature-gates` are joined. */
  readonly features?: readonly (readonly PlanFlags[])[];
  /** Whether random plans may have `peerTls`, if the server is capable of it. Default: true. */
  readonly peerTls?: boolean;
  /** What its members do without being asked. Hunts aim at these as at the activities of faults. Default: none. */
  readonly activities?: readonly OwnActivity[];
}

/** Work that a member does automatically, and how a plan makes it frequent. */
export interface OwnActivity {
  readonly name: string;
  readonly flags?: PlanFlags;
  readonly env?: PlanFlags;
  /** @internal It creates, renames or removes files, so the sweep of the file sites begins with it. */
  readonly changesDirectory?: true;
  /** How much the load must write. Default: any load will do. */
  readonly bytesPerSecond?: number;
  /** How long that load takes to set it off. Default: a moment. */
  readonly afterMs?: number;
  /** For work on a timer: the activities and states that set it off early. */
  readonly through?: readonly string[];
  /** A regular expression for the log line that shows it. Default: it is taken to follow from `flags` and `env`. */
  readonly logged?: string;
}

/** What a member reports through the Status RPC. */
export interface MemberStatus {
  readonly memberId: bigint;
  /** The leader's member ID; 0n if the member knows no leader. */
  readonly leaderId: bigint;
  readonly term: number;
  readonly revision: number;
  /** The applied Raft index. */
  readonly applied: number;
  /** The server version that the member reports, such as "3.7.3". Empty if it denies the user Status. */
  readonly version: string;
}

/** How a server is started and observed, and what it supports. */
export interface ServerBuild extends HasTraits {
  /** Builds with the same format can take over each other's data in an upgrade. Default: the kind's name. */
  readonly dataFormat: string;
  /** The etcd release, as the Status RPC reports it. If set, upgrades follow etcd's version skew rules. */
  readonly version?: string;
  /** The release of Go etcd that this build is. Absent for a build from a checkout, whatever version it reports. */
  readonly release?: string;
  /** For an instrumented build, the unmodified one, on which its failures are tried again. */
  readonly stock?: LaunchedTarget;
  /** The optional features that the server supports. Default: none. */
  readonly capabilities: readonly ServerCapability[];
  /** The server's known bugs, whose triggers `faultline hunt` avoids, or on Go etcd draws rarely. Default: none. */
  readonly knownIssues: readonly KnownIssue[];
  /** What `faultline hunt` varies in how members are started. Default: nothing. */
  readonly variations?: ServerVariations;
  /** Options that make CPU profiles exact. They directly follow the program of a profiled process. Default: none. */
  readonly profilerOptions?: readonly string[];
  /**
   * How a process is made to dial its peers through the proxies. "socks5", the default, sets HTTP_PROXY, which Go etcd
   * honours. With "routes", `flags` must pass `MemberSettings.peerRoutes` to the server.
   */
  readonly peerDialing: "socks5" | "routes";
  /** The arguments that configure one member. Default: Go etcd's flags. */
  flags(member: MemberSettings): readonly string[];
  /** A command that exits at once, and fails if a flag that is appended to it is unknown. Default: none. */
  readonly flagCheck?: readonly string[];
  /** @internal With `--version`, the server parses its other flags and exits. Default: false. */
  readonly parsesFlagsForVersion?: boolean;
  /** Whether a new cluster is up, given each member's status (null: no response). Default: all name the same leader. */
  isReady(statuses: readonly (MemberStatus | null)[]): boolean;
  /**
   * The cause of a crash in one line, from the end of the log; null if there is none. Default: Go's and Node's formats.
   */
  crashSignature(log: string): string | null;
  /** The role that these members have in a target file. Absent for any other target. */
  readonly role?: Role;
  /** Finds or builds the image for containers and pods. Default: none, so the target runs only as processes. */
  image?(context: ResolveContext, builder: ImageBuilder): ContainerImage | Promise<ContainerImage>;
  /** Finds or builds the program that restores backups: in an image, if there is a `builder`. Default: none. */
  findRestoreTool?(context: ResolveContext, builder?: ImageBuilder): Promise<RestoreTool>;
  /** Whether `image` is always built on this machine, so that pods cannot pull it. Default: false. */
  readonly hasLocalImage?: boolean;
  /**
   * @internal Present if the build itself is an image, which only a Docker engine can run. It finds or pulls that
   * image, and rejects with `EnvironmentError` unless the image has the server.
   */
  readonly requireGivenImage?: (reader: ImageReader) => Promise<unknown>;
  /** @internal Whether the server is a program for Node, whose version the run records. Default: false. */
  readonly runsOnNode?: boolean;
}

/** A program with etcdutl's `snapshot restore`. */
export interface RestoreTool {
  /** The program and its leading arguments. Empty for the entry point of `image`. */
  readonly command: readonly string[];
  readonly image?: string;
}

/** A target that is ready to start. */
export interface Program extends ServerBuild, BuildName {
  /** The program and its leading arguments. In a Docker container, the leading arguments of the entry point. */
  readonly command: readonly string[];
  /** The image, for containers and pods. */
  readonly reference?: string;
  /** Absent unless the plan restores a backup. */
  readonly restoreTool?: RestoreTool;
}

/** Extra flags by name, with the dashes: "--quota-backend-bytes". */
export type MemberFlags = Readonly<Record<string, string | number | boolean>>;

/** The configuration of one member for one start. */
export interface MemberSettings {
  readonly name: string;
  /** The initial cluster token, which distinguishes clusters that have the same URLs. */
  readonly token: string;
  readonly dataDir: string;
  readonly listenPeerUrl: string;
  readonly listenClientUrl: string;
  readonly advertiseClientUrl: string;
  /** The advertised peer URL of every current member, including this one, by name. */
  readonly initialCluster: ReadonlyMap<string, string>;
  /** "existing" if the member joins a running cluster. */
  readonly initialClusterState: "new" | "existing";
  /** The proxy to dial for each peer, including spares. Empty if the network itself routes through the proxies. */
  readonly peerRoutes: readonly { readonly name: string; readonly peerUrl: string; readonly proxyUrl: string }[];
  readonly logLevel: LogLevel;
  /** The plan's `flags` and those that its faults, TLS and tokens need, as `--name=value`. */
  readonly extraFlags: readonly string[];
  /** The plan's variables, which the member is started with. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** The target is not available on this machine. The message is one line with the cause and the remedy. Exit code 69. */
export class TargetError extends EnvironmentError {
  override readonly name = "TargetError";
}
