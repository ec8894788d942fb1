import { ToxiproxyClient } from "../../toxiproxy/client.ts";
import { sweepEngine } from "../cluster/docker/cleanup.ts";
import { whyNoDiskFault } from "../cluster/docker/disks.ts";
import { connectEngine } from "../cluster/docker/engine/engine.ts";
import { findMemberImage, findProxyImage } from "../cluster/docker/images/images.ts";
import type { MemberImage } from "../cluster/docker/images/model.ts";
import { launchInContainers } from "../cluster/docker/launch.ts";
import { describeTarget } from "../cluster/targets/resolve.ts";
import { TargetError } from "../cluster/targets/target.ts";
import { inspectMachine } from "../host/environment.ts";
import type { LaunchedTarget } from "../model/plan.ts";
import { formatTarget } from "../plan/target.ts";
import type { Runtime, RuntimeOptions } from "./runtime.ts";

/** Members as containers of the engine that Docker's own client would take. */
export async function findContainers(options: RuntimeOptions): Promise<Runtime> {
  const { members, spares = 0, logLevel, flags = {}, logins, keep, environment, say, signal, target } = options;
  const dataMegabytes = options.resources.dataMegabytes ?? options.disks?.megabytes ?? null;
  const resources = { ...options.resources, dataMegabytes };
  const others = options.others ?? new Map<string, LaunchedTarget>();
  const kinds = options.registry.targets;
  const imageless = [target, ...others.values()].find((one) => describeTarget(one, kinds).image === undefined);
  if (imageless !== undefined)
    throw new TargetError(`${formatTarget(imageless, kinds)} has no container image: run it without --runtime docker`);
  const engine = await connectEngine(environment);
  for (const line of await sweepEngine(engine)) say(`swept up: ${line}`);
  const told = options.disks?.injectable === true;
  const imageOptions = { dockerode: engine.dockerode, environment: engine.environment, say, signal, diskHooks: told };
  const initial = await findMemberImage(target, kinds, imageOptions);
  const found = new Map<string, MemberImage>();
  for (const [name, other] of others) found.set(name, await findMemberImage(other, kinds, imageOptions));
  const images = { ...initial, others: found, proxy: await findProxyImage(options.proxy, imageOptions) };
  const connect = (url: string): ToxiproxyClient => new ToxiproxyClient(url);
  return {
    label: images.label,
    identity: images.identity,
    builds: {
      initial: images,
      others: images.others ?? new Map(),
      whyNoDiskFault: (trouble) => whyNoDiskFault(images, trouble),
    },
    launch: async (runDir, seed) => {
      const made = {
        engine,
        images,
        members,
        spares,
        resources,
        logLevel,
        flags,
        told,
        logins,
        runDir,
        connect,
        seed,
        keepData: keep,
        say,
        signal,
      };
      const cluster = await launchInContainers(made);
      const machine = { ...inspectMachine(), ...(await cluster.storage()) };
      return { cluster, machine, runsAs: `containers (Docker ${engine.version})` };
    },
  };
}
