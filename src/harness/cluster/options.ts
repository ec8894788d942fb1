/** What a cluster is launched with. */
import type { LogLevel, Plan } from "../model/plan.ts";
import type { SecurityFeature } from "../model/security.ts";
import type { FoundRole } from "../targets/file/programs.ts";
import type { MemberFlags, Program } from "../targets/target.ts";
import type { Logins } from "./credentials.ts";
import type { DiskNeeds } from "./disk-faults.ts";
import type { ClusterKeys } from "./keys.ts";

/** The launch options that all runtimes share. */
export interface ClusterOptions extends Pick<Plan, "env" | "peerTls"> {
  readonly members: number;
  /** The number of additional members that faults may add. Default: 0. */
  readonly spares?: number;
  /** The run folder, which gets logs/ and data/. */
  readonly runDir: string;
  readonly target: Program;
  /** The roles of a target file, in the order in which they start. Absent for any other target. */
  readonly roles?: readonly FoundRole[] | undefined;
  /**
   * The targets that faults switch members to, keyed as the plan writes them. They must dial peers as `target` does.
   */
  readonly others?: ReadonlyMap<string, Program>;
  /** The roles of those `others` that are target files. */
  readonly otherRoles?: ReadonlyMap<string, readonly FoundRole[]>;
  readonly seed: number;
  /** The members' log level. Default: info. */
  readonly logLevel?: LogLevel;
  readonly flags?: MemberFlags;
  readonly disks?: DiskNeeds;
  /** Whether members serve their failpoints. Default: false. */
  readonly failpoints?: boolean;
  /** Whether members get a control file for their clocks and lock sites. Default: false. */
  readonly instruments?: boolean;
  /** If given, authentication is enabled with these users. */
  readonly logins?: Logins | undefined;
  /** Default: clients connect in plain text, and get simple tokens. */
  readonly security?: readonly SecurityFeature[] | undefined;
  /** The keys for `security`, which `launchOn` makes and adds. */
  readonly clusterKeys?: ClusterKeys | undefined;
  /** The client URL that each member of a built-in target advertises. Default: that of its client proxy. */
  readonly advertised?: ReadonlyMap<string, string> | undefined;
  /** The client port of n1's proxy; the other members get the next ones. Default: free ports. */
  readonly port?: number | undefined;
  /** Keeps the members' data in the run folder. */
  readonly keepData: boolean;
  /** Aborts the launch. It has no effect once the cluster is up. */
  readonly signal?: AbortSignal;
}

/** What the clients of members with these options connect with. Undefined for plain text. */
export function clientTlsOf({ security = [], clusterKeys }: ClusterOptions): ClusterKeys["tls"] {
  return security.includes("tls") ? clusterKeys?.tls : undefined;
}
