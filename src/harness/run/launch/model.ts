/** What every runtime takes to prepare a cluster, and what it returns. */

import type { AppDeployment } from "../../apps/runtimes/applications.ts";
import type { ClusterBuilds, LaunchedCluster } from "../../cluster/cluster.ts";
import type { Logins } from "../../cluster/credentials.ts";
import type { DiskNeeds } from "../../cluster/disk-faults.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import type { BuildIdentity } from "../../model/build.ts";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { MachineEnvironment } from "../../model/samples.ts";
import type { Registry } from "../../registry.ts";
import type { MemberFlags, Program } from "../../targets/target.ts";

export interface RuntimeOptions
  extends Pick<Plan, "runtime" | "proxy" | "members" | "resources" | "logLevel" | "env" | "peerTls"> {
  readonly registry: Pick<Registry, "targets">;
  readonly target: LaunchedTarget;
  /** False only for processes, which then connect to each other directly. */
  readonly hasProxies: boolean;
  /** The targets that faults switch members to, keyed as the plan writes them. */
  readonly others?: ReadonlyMap<string, LaunchedTarget>;
  /** Extra flags for every member, from the plan and its faults. */
  readonly flags?: MemberFlags;
  /** The disk setup that the plan's faults need. */
  readonly disks?: DiskNeeds;
  /** Whether the plan's faults use failpoints. */
  readonly failpoints?: boolean;
  /** Whether the plan's faults control clocks or lock sites. */
  readonly instruments?: boolean;
  /** Whether one of the plan's faults restores a backup. */
  readonly restoresBackup?: boolean;
  /** Whether the members will be profiled. */
  readonly profile?: boolean | undefined;
  /** The number of members that faults may add. */
  readonly spares?: number;
  /** The users that the harness logs in as. Absent if authentication is disabled. */
  readonly logins?: Logins | undefined;
  readonly security?: ClusterOptions["security"];
  readonly port?: ClusterOptions["port"];
  /** Keeps the members' data after the run. */
  readonly keep: boolean;
  /** Whether a launch of processes measures the disk, which blocks this thread for up to a second. Default: true. */
  readonly measuresSyncs?: boolean | undefined;
  readonly environment: NodeJS.ProcessEnv;
  /** Shows progress: slow steps, and the cleanup of earlier runs. */
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

interface FoundBuilds extends ClusterBuilds {
  readonly others: ReadonlyMap<string, Program>;
}

/** A cluster that is ready to launch: all its programs or images have been found, and nothing has been started. */
export interface Runtime {
  /** The target's label, such as "etcd-ts". */
  readonly label: string;
  readonly identity: BuildIdentity;
  readonly builds: FoundBuilds;
  /**
   * Launches the cluster in the run folder. If it rejects, with an `EnvironmentError` or the signal's reason, nothing
   * is left running.
   */
  launch(runDir: string, seed: number, extras?: LaunchExtras): Promise<Launched>;
}

interface LaunchExtras extends Pick<ClusterOptions, "advertised"> {
  /** Learns if something that the applications depend on exits. */
  readonly onBroken?: (reason: string) => void;
}

interface Launched {
  readonly cluster: LaunchedCluster;
  /** The plan's applications, which have not been started. They must be closed before the cluster is stopped. */
  readonly apps?: AppDeployment;
  readonly machine: MachineEnvironment;
  /** How the members run, for the report, such as "processes". */
  readonly runsAs: string;
}
