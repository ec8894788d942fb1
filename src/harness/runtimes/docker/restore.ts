/** Restores a backup into a member's volume, in a container of its own. */

import type { RestoreJob } from "../../cluster/host.ts";
import { appendToLog } from "../../host/log-file.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { type ContainerSpec, commonHostConfig } from "./container.ts";
import { type Engine, withTimeout } from "./engine/engine.ts";
import { streamTar } from "./images/tar.ts";
import { exitOf } from "./member-container.ts";
import { AttachedOutput } from "./output.ts";

const BACKUP_NAME = "backup.db";

/** Where the container runs: it stands in for the stopped member, because etcd 3.4 resolves its own peer URL. */
export type RestorePlace = Pick<ContainerSpec, "labels" | "networks" | "volumes">;

/** Resolves with the tool's exit, and removes the container. Rejects with the engine's error. */
export async function restoreInContainer(
  { dockerode }: Engine,
  { labels, networks, volumes }: RestorePlace,
  dataDir: string,
  { tool, backup, argumentsFor, logFile, signal }: RestoreJob,
): Promise<ProcessExit> {
  const endpoints = networks.map(({ name, aliases }) => [name, { Aliases: [...aliases] }]);
  const container = await dockerode.createContainer({
    Image: tool.image as string,
    ...(tool.command.length > 0 && { Entrypoint: [...tool.command] }),
    Cmd: [...argumentsFor(`/${BACKUP_NAME}`, dataDir)],
    Labels: labels,
    StopTimeout: 0,
    Healthcheck: { Test: ["NONE"] },
    NetworkingConfig: { EndpointsConfig: Object.fromEntries(endpoints) },
    HostConfig: {
      ...commonHostConfig({ cpus: null, memoryMegabytes: null }),
      NetworkMode: networks[0]?.name ?? "none",
      Binds: [...volumes].map(([volume, mountPoint]) => `${volume}:${mountPoint}`),
    },
    ...withTimeout(),
  });
  try {
    // The engine may be on another machine, so the backup is sent rather than mounted.
    await container.putArchive(await streamTar(BACKUP_NAME, backup), { path: "/", abortSignal: signal });
    const output = new AttachedOutput(logFile, container, (lines) => appendToLog(logFile, lines));
    await output.attach();
    await container.start(withTimeout());
    output.follow();
    const { StatusCode } = (await container.wait({ abortSignal: signal })) as { readonly StatusCode: number };
    await output.ended;
    return exitOf(StatusCode);
  } finally {
    // Whatever is left is removed by its label at the end of the run.
    await container.remove({ force: true, ...withTimeout() }).catch(() => undefined);
  }
}
