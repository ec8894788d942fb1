/** Prepares a cluster's launch in the plan's runtime: finds the target, the proxy and what the host supports. */

import { join } from "node:path";
import type { ClusterBuilds, LaunchedCluster } from "../cluster/cluster.ts";
import type { Logins } from "../cluster/credentials.ts";
import type { DiskNeeds } from "../cluster/disk-faults.ts";
import { whyNoDiskFault } from "../cluster/disks/process-disks.ts";
import { proxyProgram } from "../faults/network/proxy-program.ts";
import { RUN_FILES } from "../history/run-files.ts";
import { inspectEnvironment, storageEnvironment } from "../host/environment.ts";
import { sweep } from "../host/sweep.ts";
import type { BuildIdentity } from "../model/build.ts";
import type { LaunchedTarget, Plan } from "../model/plan.ts";
import { isFileTarget } from "../model/plan.ts";
import type { MachineEnvironment } from "../model/samples.ts";
import type { Registry } from "../registry.ts";
import { launchCluster } from "../runtimes/process/launch.ts";
import { findRoles } from "../targets/file/programs.ts";
import { describeFound, findProgram, findServers } from "../targets/resolve.ts";
import type { MemberFlags } from "../targets/target.ts";
import { RunError } from "./error.ts";

export interface RuntimeOptions
  extends Pick<Plan, "runtime" | "proxy" | "members" | "resources" | "logLevel" | "env" | "peerTls"> {
  readonly registry: Pick<Registry, "targets">;
  readonly target: LaunchedTarget;
  /** The targets that faults switch members to, keyed as the plan writes them. */
  readonly others?: ReadonlyMap<string, LaunchedTarget>;
  /** Extra flags for every member, from the plan and its faults. */
  readonly flags?: MemberFlags;
  /** The disk setup that the plan's faults need. */
  readonly disks?: DiskNeeds;
  /** Whether the plan's faults use failpoints. */
  readonly failpoints?: boolean;
  /** The number of members that faults may add. */
  readonly spares?: number;
  /** The users that the harness logs in as. Absent if authentication is disabled. */
  readonly logins?: Logins | undefined;
  /** Keeps the members' data after the run. */
  readonly keep: boolean;
  readonly environment: NodeJS.ProcessEnv;
  /** Shows progress: slow steps, and the cleanup of earlier runs. */
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

/** A cluster that is ready to launch: all its programs or images have been found, and nothing has been started. */
export interface Runtime {
  /** The target's label, such as "etcd-ts". */
  readonly label: string;
  readonly identity: BuildIdentity;
  readonly builds: ClusterBuilds;
  /**
   * Launches the cluster in the run folder. If it rejects, with an `EnvironmentError` or the signal's reason, nothing
   * is left running.
   */
  launch(runDir: string, seed: number): Promise<Launched>;
}

interface Launched {
  readonly cluster: LaunchedCluster;
  readonly machine: MachineEnvironment;
  /** How the members run, for the report, such as "processes". */
  readonly runsAs: string;
}

/**
 * Cleans up after killed runs, in `reportsDir` and in the Docker engine, and finds or builds what the cluster needs.
 */
export async function findRuntime(options: RuntimeOptions, reportsDir: string): Promise<Runtime> {
  if (options.runtime === "kubernetes")
    throw new RunError("this command cannot launch members on Kubernetes: use the runtime process or docker", "usage");
  for (const line of await sweep(reportsDir)) options.log(`cleaned up: ${line}`);
  if (options.runtime === "process") return await findProcesses(options);
  // Imported lazily, because most runs need none of the code for containers.
  const { findContainers } = await import("./runtime-docker.ts");
  return await findContainers(options);
}

async function findProcesses(options: RuntimeOptions): Promise<Runtime> {
  const { environment, log, signal, registry } = options;
  const { megabytes, ...needs } = options.disks ?? {};
  const context = { environment, log, signal, diskHooks: needs.injectable === true || options.failpoints === true };
  const described = isFileTarget(options.target) ? await findRoles(options.target, context, "process") : null;
  const { target, others } = await findServers(options, async (one) =>
    described !== null && one === options.target
      ? { ...describeFound(one, registry.targets, described), command: [] }
      : await findProgram(one, registry.targets, context),
  );
  // Disks that this host cannot provide are left out: a fault that needs one is refused, and a nemesis picks another.
  const isSmall = megabytes !== undefined && whyNoDiskFault(target, "full") === null;
  const powerLoss = needs.powerLoss === true && whyNoDiskFault(target, "power-loss") === null;
  const disks = { ...needs, powerLoss, ...(isSmall ? { megabytes } : {}) };
  const proxy = proxyProgram(options.proxy, environment);
  const launchOptions = { ...options, target, roles: described?.roles, others, disks, proxy, keepData: options.keep };
  return {
    label: target.label,
    identity: target.identity,
    builds: { initial: target, others, whyNoDiskFault: (fault) => whyNoDiskFault(target, fault) },
    launch: async (runDir, seed) => {
      const mounted =
        powerLoss || isSmall ? storageEnvironment(powerLoss ? "ext4 on a loop device" : "tmpfs", null) : {};
      const machine = { ...inspectEnvironment(join(runDir, RUN_FILES.data)), ...mounted };
      const cluster = await launchCluster({ ...launchOptions, runDir, seed });
      return { cluster, machine, runsAs: "processes" };
    },
  };
}
