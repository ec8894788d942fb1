import { ToxiproxyClient } from "../../toxiproxy/client.ts";
import { sweepEngine } from "../cluster/docker/cleanup.ts";
import { whyNoTrouble } from "../cluster/docker/disks.ts";
import { connectEngine } from "../cluster/docker/engine/engine.ts";
import { findImages } from "../cluster/docker/images/images.ts";
import { launchInContainers } from "../cluster/docker/launch.ts";
import { TargetError } from "../cluster/targets/command-line.ts";
import { inspectMachine } from "../host/environment.ts";
import type { LaunchedTarget } from "../model/plan.ts";
import type { Runtime, RuntimeOptions } from "./runtime.ts";

/** Members as containers of the engine that Docker's own client would take. */
export async function findContainers(options: RuntimeOptions): Promise<Runtime> {
  const { members, spares = 0, logLevel, flags = {}, logins, keep, environment, say, signal, target } = options;
  const dataMegabytes = options.resources.dataMegabytes ?? options.disks?.megabytes ?? null;
  const resources = { ...options.resources, dataMegabytes };
  const others = options.others ?? new Map<string, LaunchedTarget>();
  if ([target, ...others.values()].some(isOtherServer))
    throw new TargetError("ts=DIR runs as processes only: leave --runtime docker out");
  const engine = await connectEngine(environment);
  for (const line of await sweepEngine(engine)) say(`swept up: ${line}`);
  const imageOptions = { dockerode: engine.dockerode, environment: engine.environment, say, signal };
  const told = options.disks?.injectable === true;
  const images = await findImages(target, others, options.proxy, { ...imageOptions, told });
  const connect = (url: string): ToxiproxyClient => new ToxiproxyClient(url);
  return {
    label: images.label,
    identity: images.identity,
    builds: {
      initial: images,
      others: images.others ?? new Map(),
      whyNoDiskFault: (trouble) => whyNoTrouble(images, trouble),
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
      return { cluster, machine, place: `containers (Docker ${engine.version})` };
    },
  };
}

function isOtherServer(target: LaunchedTarget): boolean {
  return target.kind === "ts" && target.directory !== undefined;
}
