/** The container runtime: connects to the Docker engine, and finds or builds the cluster's images. */
import { ToxiproxyClient } from "../../toxiproxy/client.ts";
import { sweepEngine } from "../cluster/docker/cleanup.ts";
import { whyNoDiskFault } from "../cluster/docker/disks.ts";
import { connectEngine } from "../cluster/docker/engine/engine.ts";
import { findMemberImage, findProxyImage } from "../cluster/docker/images/images.ts";
import { launchInContainers } from "../cluster/docker/launch.ts";
import { describeTarget, findServers } from "../cluster/targets/resolve.ts";
import { TargetError } from "../cluster/targets/target.ts";
import { inspectMachine } from "../host/environment.ts";
import { formatTarget } from "../plan/target.ts";
import type { Runtime, RuntimeOptions } from "./runtime.ts";

/** Prepares a launch in containers, on the engine that the Docker CLI would use. */
export async function findContainers(options: RuntimeOptions): Promise<Runtime> {
  const { log, signal, disks } = options;
  const kinds = options.registry.targets;
  for (const target of [options.target, ...(options.others?.values() ?? [])])
    if (describeTarget(target, kinds).image === undefined)
      throw new TargetError(`${formatTarget(target, kinds)} has no container image: run it without --runtime docker`);
  const engine = await connectEngine(options.environment);
  for (const line of await sweepEngine(engine)) log(`cleaned up: ${line}`);
  const { dockerode, environment } = engine;
  const imageOptions = { dockerode, environment, log, signal, diskHooks: disks?.injectable === true };
  const { target, others } = await findServers(options, (one) => findMemberImage(one, kinds, imageOptions));
  const launchOptions = {
    ...options,
    engine,
    target,
    others,
    proxy: await findProxyImage(options.proxy, imageOptions),
    connect: (url: string) => new ToxiproxyClient(url),
    resources: { ...options.resources, dataMegabytes: options.resources.dataMegabytes ?? disks?.megabytes ?? null },
    keepData: options.keep,
  };
  return {
    label: target.label,
    identity: target.identity,
    builds: { initial: target, others, whyNoDiskFault: (fault) => whyNoDiskFault(target, fault) },
    launch: async (runDir, seed) => {
      const cluster = await launchInContainers({ ...launchOptions, runDir, seed });
      const machine = { ...inspectMachine(), ...(await cluster.driver.storage()) };
      return { cluster, machine, runsAs: `containers (Docker ${engine.version})` };
    },
  };
}
