/** Prepares a cluster's launch in the plan's runtime: finds the target, the proxy and what the host supports. */

import { join } from "node:path";
import { whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import { proxyProgram } from "../../faults/network/proxy-program.ts";
import { inspectEnvironment, storageEnvironment, withOwnNode } from "../../host/environment.ts";
import { type CommandFailure, runCommand } from "../../host/exec.ts";
import { sweep } from "../../host/sweep.ts";
import { isFileTarget } from "../../model/plan.ts";
import { launchCluster } from "../../runtimes/process/launch.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { memberEnvironment } from "../../targets/command-line.ts";
import { type FoundRole, findRoles } from "../../targets/file/programs.ts";
import { describeFound, findProgram, findServers } from "../../targets/resolve.ts";
import type { Program } from "../../targets/target.ts";
import { RunError } from "../error.ts";
import { needsDiskHooks } from "./disk-hooks.ts";
import { FLAG_CHECK_TIMEOUT_MS } from "./extra-targets.ts";
import type { Runtime, RuntimeOptions } from "./model.ts";
import { requireFlagsAccepted } from "./other-flags.ts";

/**
 * Cleans up after killed runs, in `reportsDir` and in the Docker engine, and finds or builds what the cluster needs.
 */
export async function findRuntime(options: RuntimeOptions, reportsDir: string): Promise<Runtime> {
  if (options.runtime === "kubernetes")
    throw new RunError("this command cannot launch members on Kubernetes: use the runtime process or docker", "usage");
  for (const line of await sweep(reportsDir)) options.log(line);
  if (options.runtime === "process") return await findProcesses(options);
  // Imported lazily, because most runs need none of the code for containers.
  const { findContainers } = await import("./containers.ts");
  return await findContainers(options);
}

async function findProcesses(options: RuntimeOptions): Promise<Runtime> {
  const { environment, log, signal, registry } = options;
  const { megabytes, ...needs } = options.disks ?? {};
  const context = {
    environment,
    log,
    signal,
    diskHooks: needsDiskHooks(options),
    profile: options.profile,
    restoresBackup: options.restoresBackup,
  };
  const rolesOfFiles = new Map<Program, readonly FoundRole[]>();
  const { target, others } = await findServers(options, async (one) => {
    if (!isFileTarget(one)) return await findProgram(one, registry.targets, context);
    const described = await findRoles(one, context, "process");
    const program = { ...describeFound(one, registry.targets, described), command: [] };
    rolesOfFiles.set(program, described.roles);
    return program;
  });
  await requireFlagsAccepted(others, options, ({ command }, args) =>
    runCommand([...command, ...args], {
      environment: memberEnvironment(environment),
      signal,
      timeoutMs: FLAG_CHECK_TIMEOUT_MS,
    }).then(
      () => "",
      ({ stderr = "" }: CommandFailure) => stderr,
    ),
  );
  const roles = rolesOfFiles.get(target);
  const otherRoles = new Map([...others].map(([name, other]) => [name, rolesOfFiles.get(other) ?? []]));
  // Disks that this host cannot provide are left out: a fault that needs one is refused, and a nemesis picks another.
  const isSmall = megabytes !== undefined && whyNoDiskFault(target, "full") === null;
  const powerLoss = needs.powerLoss === true && whyNoDiskFault(target, "power-loss") === null;
  const disks = { ...needs, powerLoss, ...(isSmall ? { megabytes } : {}) };
  const proxy = options.hasProxies ? proxyProgram(options.proxy, environment) : null;
  const launchOptions = { ...options, target, roles, others, otherRoles, disks, proxy, keepData: options.keep };
  return {
    label: target.label,
    identity: target.identity,
    builds: { initial: target, others, whyNoDiskFault: (fault) => whyNoDiskFault(target, fault) },
    launch: async (runDir, seed, extras) => {
      const mounted =
        powerLoss || isSmall ? storageEnvironment(powerLoss ? "ext4 on a loop device" : "tmpfs", null) : {};
      const machine = { ...inspectEnvironment(join(runDir, RUN_FILES.data), options.measuresSyncs), ...mounted };
      const cluster = await launchCluster({ ...launchOptions, ...extras, runDir, seed });
      return { cluster, machine: withOwnNode(machine, target), runsAs: "processes" };
    },
  };
}
