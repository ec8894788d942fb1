/** The container runtime: connects to the Docker engine, and finds or builds the cluster's images. */

import { join } from "node:path";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { CreateHost } from "../../apps/runtimes/app-cluster.ts";
import { whyNotInContainers } from "../../cluster/disk-faults.ts";
import { whyNoRoleDiskFault } from "../../cluster/disks/process-disks.ts";
import { proxyProgram } from "../../faults/network/proxy-program.ts";
import { inspectEnvironment, inspectMachine, storageEnvironment } from "../../host/environment.ts";
import { type FileTarget, isFileTarget, type LaunchedTarget } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";
import { sweepEngine } from "../../runtimes/docker/cleanup.ts";
import { connectEngine, type Engine } from "../../runtimes/docker/engine/engine.ts";
import { hostNetworkNeed } from "../../runtimes/docker/engine/host-network.ts";
import { findMemberImage, findProxyImage, readImage, requireImage } from "../../runtimes/docker/images/images.ts";
import { errorsOfEntryPoint } from "../../runtimes/docker/images/run-command.ts";
import { ContainerHost, launchOnHostNetwork } from "../../runtimes/docker/local-host.ts";
import { launchInContainers } from "../../runtimes/docker/star-host.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { buildHash } from "../../targets/build-hash.ts";
import { findRoles } from "../../targets/file/programs.ts";
import { describeFound, findServers, withHash } from "../../targets/resolve.ts";
import { type ImageReader, type Program, type ResolveContext, TargetError } from "../../targets/target.ts";
import { needsDiskHooks } from "./disk-hooks.ts";
import type { Runtime, RuntimeOptions } from "./model.ts";
import { requireFlagsAccepted } from "./other-flags.ts";

/** Prepares a launch in containers, on the engine that the Docker CLI would use. */
export async function findContainers(options: RuntimeOptions): Promise<Runtime> {
  if (isFileTarget(options.target)) return await findRoleContainers(options.target, options);
  const { log, signal, disks, restoresBackup } = options;
  const kinds = options.registry.targets;
  const engine = await connectEngine(options.environment);
  for (const line of await sweepEngine(engine)) log(line);
  const { dockerode, environment } = engine;
  const diskHooks = needsDiskHooks(options);
  const imageOptions = { dockerode, environment, log, signal, restoresBackup, diskHooks };
  const { target, others } = await findServers(options, (one) => findMemberImage(one, kinds, imageOptions));
  await requireFlagsAccepted(others, options, ({ reference = "", command }, args) =>
    errorsOfEntryPoint(reference, [...command, ...args], imageOptions),
  );
  const launchOptions = {
    ...options,
    engine,
    target,
    others,
    proxy: await findProxyImage(options.proxy, imageOptions),
    connect: (url: string, token: string | undefined) => new ToxiproxyClient(url, token),
    resources: { ...options.resources, dataMegabytes: options.resources.dataMegabytes ?? disks?.megabytes ?? null },
    keepData: options.keep,
  };
  return {
    label: target.label,
    identity: target.identity,
    builds: { initial: target, others, whyNoDiskFault: (fault) => whyNotInContainers(target, fault) },
    launch: async (runDir, seed, extras) => {
      const cluster = await launchInContainers({ ...launchOptions, ...extras, runDir, seed });
      const machine = { ...inspectMachine(), ...(await cluster.host.storage()), ...(await cluster.host.nodeVersion()) };
      return { cluster, machine, runsAs: `containers (${engine.product} ${engine.version})` };
    },
  };
}

/** Like `findProgram`, for a target that has an image. Rejects as `connectEngine` and `findMemberImage` do. */
export async function findImage(
  target: LaunchedTarget,
  kinds: Registry["targets"],
  context: ResolveContext,
): Promise<Program> {
  const { dockerode, environment } = await connectEngine(context.environment);
  return await findMemberImage(target, kinds, { ...context, dockerode, environment });
}

/** Reads images outside a run. It connects to the engine only when it is called. */
export function imageReader(context: ResolveContext): ImageReader {
  return async (reference) => {
    const { dockerode, environment } = await connectEngine(context.environment);
    return await readImage(reference, { ...context, dockerode, environment });
  };
}

/** Prepares a target file's roles, whose containers share this host's network with a proxy that is a process. */
async function findRoleContainers(file: FileTarget, options: RuntimeOptions): Promise<Runtime> {
  const { log, signal, environment } = options;
  const { roles, ...found } = await findRoles(file, { environment, log, signal }, "docker");
  const engine = await connectLocalEngine("a target file's", environment, log);
  for (const line of await sweepEngine(engine)) log(line);
  const imageIds: string[] = [];
  for (const { image = "" } of roles) imageIds.push(await requireImage(image, { ...engine, log, signal }));
  const name = withHash(found, buildHash("image", [file.sha256, ...imageIds]));
  const target = { ...describeFound(file, options.registry.targets, name), command: [] };
  const proxy = proxyProgram(options.proxy, environment);
  const needsOwnDisks = options.disks?.powerLoss === true || options.disks?.megabytes !== undefined;
  const hasOwnDisks = needsOwnDisks && whyNoRoleDiskFault(target, "power-loss") === null;
  const disks = hasOwnDisks ? { ...options.disks, powerLoss: true } : {};
  const launchOptions = { ...options, engine, target, roles, others: new Map(), disks, proxy, keepData: options.keep };
  return {
    ...name,
    builds: { initial: target, others: new Map(), whyNoDiskFault: (fault) => whyNoRoleDiskFault(target, fault) },
    launch: async (runDir, seed) => {
      const mounted = hasOwnDisks ? storageEnvironment("ext4 on a loop device", null) : {};
      const machine = { ...inspectEnvironment(join(runDir, RUN_FILES.data)), ...mounted };
      const cluster = await launchOnHostNetwork({ ...launchOptions, runDir, seed });
      return { cluster, machine, runsAs: "containers on the host's network" };
    },
  };
}

/** Prepares an application's containers, which also share this host's network. The members' limits do not apply. */
export async function findAppContainers(
  image: string,
  { environment, log, signal }: RuntimeOptions,
): Promise<CreateHost> {
  const engine = await connectLocalEngine("an application's", environment, log);
  await requireImage(image, { ...engine, log, signal });
  const resources = { cpus: null, memoryMegabytes: null, dataMegabytes: null };
  return (launch, network) => new ContainerHost({ ...launch, engine, resources, log }, network);
}

async function connectLocalEngine(
  whose: string,
  environment: NodeJS.ProcessEnv,
  log: RuntimeOptions["log"],
): Promise<Engine> {
  const engine = await connectEngine(environment);
  const need = hostNetworkNeed(engine, process.platform);
  if (need !== null) throw new TargetError(`${whose} containers need ${need}`);
  if (engine.isDesktop) log(`${whose} containers need Docker Desktop's setting "Enable host networking"`);
  return engine;
}
