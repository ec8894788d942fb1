/**
 * The host that runs the roles of a target file in containers. They share this machine's network, so their addresses
 * and proxies are those of processes, and each has its data directory in the run folder.
 */
import { once } from "node:events";
import { stat } from "node:fs/promises";
import { basename, resolve } from "node:path";
import type Dockerode from "dockerode";
import { LaunchError, type LaunchedCluster } from "../../cluster/cluster.ts";
import { launchOn } from "../../cluster/deployment.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { type DiskWriter, whyNoRoleDiskFault } from "../../cluster/disks/process-disks.ts";
import type { Slot } from "../../cluster/host.ts";
import { memberLogFile } from "../../cluster/paths.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import type { Command } from "../../cluster/supervisor.ts";
import { deviceOf, devicePath } from "../../host/device.ts";
import { appendToLog } from "../../host/log-file.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { descendantsOf, signalEach } from "../../host/pid.ts";
import type { Resources } from "../../model/plan.ts";
import { type LaunchOptions, LocalHost, type LocalNetwork, withLocalNetwork } from "../process/local-host.ts";
import { removeCluster, removeIfKilled, removeLater } from "./cleanup.ts";
import { commonHostConfig } from "./container.ts";
import { type DieEventWatch, watchDieEvents } from "./die-events.ts";
import { createVolume, type Engine, engineErrorText, withTimeout } from "./engine/engine.ts";
import { ownUserIn } from "./engine/host-network.ts";
import { labelsOf, newOwner, type Owner } from "./labels.ts";
import { LogFile } from "./log-file.ts";
import { exitOf, MemberContainer } from "./member-container.ts";
import { AttachedOutput } from "./output.ts";
import { DATA_DIR } from "./topology.ts";

interface ContainerOptions extends LaunchOptions {
  readonly engine: Engine;
  readonly resources: Resources;
  /** Shows errors during cleanup, when it is too late to fail the run. */
  readonly log: (text: string) => void;
}

/** Launches the target's roles behind their proxies. Rejects as `launchOn` does. */
export async function launchOnHostNetwork(options: ContainerOptions): Promise<LaunchedCluster> {
  return await launchOn(await withLocalNetwork(options, (network) => new ContainerHost(options, network)), options);
}

/** Also owns everything in the engine that is labelled with its ID. */
export class ContainerHost extends LocalHost<ContainerSlot> {
  override readonly options: ContainerOptions;
  readonly owner: Owner;
  #dieEvents: DieEventWatch | null = null;
  #cancelRemoval: (() => void) | null = null;

  constructor(options: ContainerOptions, network: LocalNetwork) {
    super(options, network);
    this.options = options;
    this.owner = newOwner(options.runDir);
  }

  whyLogIncomplete(name: string): string | null {
    return this.slots.get(name)?.logFailure ?? null;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoRoleDiskFault(this.options.target, fault);
  }

  override async open(): Promise<string> {
    this.#cancelRemoval = removeIfKilled(this.owner.cluster);
    const proxyVersion = await super.open();
    const died = (part: string, exitCode: number): void => this.slots.get(part)?.died(exitCode);
    this.#dieEvents = await watchDieEvents(this.options.engine, this.owner.cluster, died, this.events);
    return proxyVersion;
  }

  override async close(): Promise<void> {
    const { engine, log } = this.options;
    await Promise.all([...this.slots.values()].map((slot) => slot.flushLog()));
    await removeCluster(engine, this.owner.cluster).catch((error: unknown) =>
      log(`cannot remove this run's containers; the next run tries again: ${engineErrorText(error)}`),
    );
    this.#cancelRemoval?.();
    this.#dieEvents?.close();
    for (const slot of this.slots.values()) slot.releaseLog();
    await super.close();
  }

  override killAll(): void {
    removeLater(this.owner.cluster);
    super.killAll();
  }

  protected slotFor(instance: Instance): ContainerSlot {
    return new ContainerSlot(instance, this);
  }
}

class ContainerSlot extends MemberContainer implements Slot {
  readonly dataDir: string = DATA_DIR;
  readonly #instance: Instance;
  readonly #host: ContainerHost;
  readonly #containerName: string;
  /** The data directory for the next container to mount. Null if the existing container is to be started. */
  #nextData: string | null = null;

  constructor(instance: Instance, host: ContainerHost) {
    const containerName = `faultline-${host.owner.cluster}-${instance.name}`;
    const container = host.options.engine.dockerode.getContainer(containerName);
    const {
      name,
      role: { application },
    } = instance;
    const { runDir, engine } = host.options;
    const path = memberLogFile(runDir, name);
    const output =
      application === undefined
        ? new LogFile(path, container, engine.dockerode.modem)
        : new AttachedOutput(
            path,
            container,
            (lines) => application.output(name, lines),
            () => application.outputLost(name),
          );
    super(container, output);
    this.#instance = instance;
    this.#host = host;
    this.#containerName = containerName;
  }

  get diskWriter(): DiskWriter {
    const pid = this.supervisor?.localPid ?? null;
    const kill = async (): Promise<void> => {
      const killed = this.supervisor?.kill();
      // The engine's signal would arrive after a power cut, and the member would see I/O errors first.
      if (pid !== null) signalEach([{ pid }, ...descendantsOf(pid)], "SIGKILL");
      await killed;
      // Until the engine has removed the container, its mount keeps the dead file system from being mounted afresh.
      await this.remove();
    };
    return { pid, isContainer: true, kill };
  }

  async prepare(): Promise<void> {
    await this.#host.handOver(this.#instance);
  }

  async clearData(): Promise<void> {
    await this.#host.disks.empty(this.#instance.name);
  }

  /** A restart replaces the container, because its disk may be on another loop device after a power loss. */
  async holdData(restart: () => Promise<void>): Promise<void> {
    await this.#host.disks.use(this.#instance.name, async (folder) => {
      this.#nextData = folder;
      await restart();
    });
  }

  /** Keeps a power cut from remounting the disk while the command's container mounts it. */
  run(command: Command, signal: AbortSignal, isLogged: boolean, logFile: string = this.logFile): Promise<ProcessExit> {
    return this.#host.disks.use(this.#instance.name, async (folder) => {
      const container = await this.#createContainer(command, folder);
      try {
        const output = isLogged ? new AttachedOutput(logFile, container, (lines) => appendToLog(logFile, lines)) : null;
        await output?.attach().catch(this.#cannotStart(command));
        await container.start(withTimeout()).catch(this.#cannotStart(command));
        output?.follow();
        return await this.#waitForExit(container, output, signal);
      } finally {
        // Whatever is left is removed by its label at the end of the run.
        await container.remove({ force: true, v: true, ...withTimeout() }).catch(() => undefined);
      }
    });
  }

  protected canReuse(): boolean {
    return this.#nextData === null;
  }

  protected async create(command: Command): Promise<void> {
    await this.#createContainer(command, this.#nextData as string, this.#containerName);
    await this.startExisting().catch(this.#cannotStart(command));
    this.#nextData = null;
  }

  /** Also waits for the end of the output, because a part of a probe's answer must not pass for the whole. */
  async #waitForExit(
    container: Dockerode.Container,
    output: AttachedOutput | null,
    signal: AbortSignal,
  ): Promise<ProcessExit> {
    const done = new AbortController();
    try {
      const { StatusCode } = (await container.wait({ abortSignal: signal })) as { readonly StatusCode: number };
      if (!signal.aborted) await Promise.race([output?.ended, once(signal, "abort", { signal: done.signal })]);
      signal.throwIfAborted();
      return exitOf(StatusCode);
    } catch (error) {
      if (signal.aborted) return { code: null, signal: "SIGKILL" };
      throw new LaunchError(`cannot wait for a command in ${this.#instance.name}'s image: ${engineErrorText(error)}`);
    } finally {
      done.abort();
    }
  }

  /** The engine cannot see the namespace in which a member's own file system is mounted, so it mounts the device. */
  async #dataMount(folder: string): Promise<Dockerode.MountSettings> {
    if (this.#host.options.disks?.powerLoss !== true)
      return { Type: "bind", Source: resolve(folder), Target: DATA_DIR };
    const device = devicePath(deviceOf((await stat(folder)).dev));
    const { owner, options } = this.#host;
    // Podman ignores the options of an anonymous volume. Creating a named one that exists changes nothing.
    const volume = `${this.#containerName}-${basename(device)}`;
    const Labels = labelsOf(owner, `${this.#instance.name} data`);
    const DriverConfig = { Name: "local", Options: { type: "ext4", device } };
    await createVolume(options.engine, { Name: volume, Labels, DriverOpts: DriverConfig.Options }).catch(
      (error: unknown) => {
        throw new LaunchError(`cannot create a volume for ${this.#instance.name}: ${engineErrorText(error)}`);
      },
    );
    return { Type: "volume", Source: volume, Target: DATA_DIR, VolumeOptions: { NoCopy: true, Labels, DriverConfig } };
  }

  /** Creates a container: the member's own if it gets a `name`, or else one for a single command. */
  async #createContainer(command: Command, dataFolder: string, name?: string): Promise<Dockerode.Container> {
    const { argv, environment, image } = command;
    const { engine, resources } = this.#host.options;
    const { user, folder, stopSignal } = this.#instance.role;
    const { uid, gid } = user ?? ownUserIn(engine);
    const [program = "", ...args] = argv;
    const mounts: Dockerode.MountSettings[] = [
      await this.#dataMount(dataFolder),
      ...(folder !== undefined ? [{ Type: "bind", Source: folder, Target: folder, ReadOnly: true } as const] : []),
    ];
    const container = await engine.dockerode
      .createContainer({
        // Podman stops a container gracefully before it removes it, which an abandoned command must not delay.
        ...(name === undefined ? { StopTimeout: 0 } : { name }),
        Image: image as string,
        Entrypoint: [program],
        Cmd: args,
        Env: Object.entries(this.#host.withDialer(this.#instance, environment)).map(
          ([key, value]) => `${key}=${value}`,
        ),
        // The data must belong to a user who can remove it from the run folder.
        User: `${uid}:${gid}`,
        StopSignal: stopSignal ?? "SIGTERM",
        Labels: labelsOf(this.#host.owner, name === undefined ? `${this.#instance.name} command` : this.#instance.name),
        Healthcheck: { Test: ["NONE"] },
        HostConfig: { ...commonHostConfig(resources), NetworkMode: "host", Mounts: mounts },
        ...withTimeout(),
      })
      .catch(this.#cannotStart(command));
    await this.sendKeys(container).catch(this.#cannotStart(command));
    return container;
  }

  /** Returns a handler that rethrows the engine's error as a `LaunchError`. */
  #cannotStart({ argv: [program], image }: Command): (error: unknown) => never {
    return (error) => {
      throw new LaunchError(
        `cannot start ${program} for ${this.#instance.name} in ${image}: ${engineErrorText(error)}`,
      );
    };
  }
}
