import { join } from "node:path";
import { type ClusterBuilds, LaunchError, type LaunchedCluster } from "../cluster/cluster.ts";
import type { Logins } from "../cluster/credentials.ts";
import type { DiskNeeds } from "../cluster/disk-faults.ts";
import { whyNoDiskFault } from "../cluster/disks/process-disks.ts";
import { ImageError } from "../cluster/docker/images/model.ts";
import { launchCluster } from "../cluster/process/launch.ts";
import { findProgram, findServers } from "../cluster/targets/resolve.ts";
import type { MemberFlags } from "../cluster/targets/target.ts";
import { TargetError } from "../cluster/targets/target.ts";
import { proxyProgram } from "../faults/network/proxy-program.ts";
import { RUN_FILES } from "../history/run-files.ts";
import { inspectEnvironment, storageEnvironment } from "../host/environment.ts";
import { SpawnError } from "../host/managed-process.ts";
import { sweep } from "../host/sweep.ts";
import { LoadError } from "../load/kind.ts";
import type { BuildIdentity } from "../model/build.ts";
import type { LaunchedTarget, Plan } from "../model/plan.ts";
import type { MachineEnvironment } from "../model/samples.ts";
import type { Registry } from "../registry.ts";

/** What a cluster is to be made of, and how. */
export interface RuntimeOptions extends Pick<Plan, "runtime" | "proxy" | "members" | "resources" | "logLevel"> {
  readonly registry: Pick<Registry, "targets">;
  readonly target: LaunchedTarget;
  /** What faults start members with instead, by the target as the plan writes it. */
  readonly others?: ReadonlyMap<string, LaunchedTarget>;
  /** That the plan's faults need members to have. */
  readonly flags?: MemberFlags;
  /** The same of their disks. */
  readonly disks?: DiskNeeds;
  /** So many members they may add. */
  readonly spares?: number;
  /** Absent: nobody has to log in. */
  readonly logins?: Logins | undefined;
  /** Keeps the members' data. */
  readonly keep: boolean;
  readonly environment: NodeJS.ProcessEnv;
  /** Told what takes long, and what was cleaned up. */
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
}

/** Everything that is needed is there, and nothing is made yet. */
export interface Runtime {
  /** What will run, for people. */
  readonly label: string;
  readonly identity: BuildIdentity;
  readonly builds: ClusterBuilds;
  /** `runDir` is the run's own folder. Rejects as `isEnvironmental` knows, or with the signal's reason; then nothing is left. */
  launch(runDir: string, seed: number): Promise<Launched>;
}

export interface Launched {
  readonly cluster: LaunchedCluster;
  readonly machine: MachineEnvironment;
  /** For the report: "processes". */
  readonly runsAs: string;
}

/** Sweeps up what earlier runs left, in `reportsDir` and in an engine, and finds what the cluster is made of. */
export async function findRuntime(options: RuntimeOptions, reportsDir: string): Promise<Runtime> {
  for (const line of await sweep(reportsDir)) options.say(`cleaned up: ${line}`);
  if (options.runtime === "process") return await findProcesses(options);
  // testcontainers takes half a second to load.
  const { findContainers } = await import("./runtime-docker.ts");
  return await findContainers(options);
}

/** The machine lacks something, or does not let it be done: the message says what, and no stack is needed. */
export function isEnvironmentError(error: unknown): error is Error {
  return [TargetError, LaunchError, SpawnError, ImageError, LoadError].some((kind) => error instanceof kind);
}

async function findProcesses(options: RuntimeOptions): Promise<Runtime> {
  const { environment, say, signal, registry } = options;
  const { megabytes, ...needs } = options.disks ?? {};
  const context = { environment, say, signal, diskHooks: needs.injectable === true };
  const { target, others } = await findServers(options, (one) => findProgram(one, registry.targets, context));
  // Disks that this host cannot provide are left out: a fault that needs one is refused, and a nemesis picks another.
  const isSmall = megabytes !== undefined && whyNoDiskFault(target, "full") === null;
  const powerLoss = needs.powerLoss === true && whyNoDiskFault(target, "power-loss") === null;
  const disks = { ...needs, powerLoss, ...(isSmall ? { megabytes } : {}) };
  const proxy = proxyProgram(options.proxy, environment);
  const launchOptions = { ...options, target, others, disks, proxy, keepData: options.keep };
  return {
    label: target.label,
    identity: target.identity,
    builds: { initial: target, others, whyNoDiskFault: (fault) => whyNoDiskFault(target, fault) },
    launch: async (runDir, seed) => {
      const mounted =
        powerLoss || isSmall ? storageEnvironment(powerLoss ? "ext4 on a loop device" : "tmpfs", null) : {};
      const machine = { ...inspectEnvironment(join(runDir, RUN_FILES.data)), ...mounted };
      return { cluster: await launchCluster({ ...launchOptions, runDir, seed }), machine, runsAs: "processes" };
    },
  };
}
