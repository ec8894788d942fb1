/**
 * Runs the roles of a target file in containers. They share this host's network, so their addresses and proxies are
 * those of processes, and each has its data directory in the run folder.
 */
import { randomBytes } from "node:crypto";
import { chown, stat } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, resolve } from "node:path";
import type Dockerode from "dockerode";
import { nodeClock } from "../../../env/node/clock.ts";
import { LaunchError } from "../../cluster/cluster.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { type DiskWriter, whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import type { DriverEvents } from "../../cluster/host.ts";
import { type RoleContext, RoleMember, type RoleRuntime } from "../../cluster/member.ts";
import { memberLogFile } from "../../cluster/paths.ts";
import type { Instance } from "../../cluster/roles/layout.ts";
import { deviceOf, devicePath } from "../../host/device.ts";
import { describeLogTail, type ProcessExit } from "../../host/managed-process.ts";
import { descendantsOf, processStart, signalEach } from "../../host/pid.ts";
import type { Resources } from "../../model/plan.ts";
import { uses } from "../../targets/file/parse.ts";
import type { CommandLine } from "../../targets/file/schema.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { removeCluster, removeLater } from "./cleanup.ts";
import { commonHostConfig } from "./container.ts";
import { type DieEventWatch, watchDieEvents } from "./die-events.ts";
import { type Engine, engineErrorText, withTimeout } from "./engine/engine.ts";
import { labelsOf, type Owner } from "./labels.ts";
import { flushed, LogFile } from "./log-file.ts";
import { exitOf, MemberContainer } from "./member-container.ts";
import { DATA_DIR } from "./topology.ts";

/** Returns why a role's containers cannot have the disk fault, or null. A full disk needs a loop device too. */
export function whyNoRoleDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  return whyNoDiskFault(build, fault === "full" ? "power-loss" : fault);
}

export interface ContainerRolesOptions {
  readonly engine: Engine;
  readonly target: ServerBuild;
  readonly runDir: string;
  readonly resources: Resources;
  /** Shows errors during cleanup, when it is too late to fail the run. */
  readonly log: (text: string) => void;
}

/** Owns everything in the engine that is labelled with its ID. */
export class ContainerRoles implements RoleRuntime {
  readonly #options: ContainerRolesOptions;
  readonly #owner: Owner;
  readonly #members: ContainerMember[] = [];
  #dieEvents: DieEventWatch | null = null;

  constructor(options: ContainerRolesOptions) {
    const harness = { pid: process.pid, start: processStart(process.pid) as string };
    this.#options = options;
    this.#owner = { cluster: randomBytes(6).toString("hex"), run: basename(options.runDir), host: hostname(), harness };
  }

  createMember(instance: Instance, context: RoleContext): RoleMember {
    const member = new ContainerMember(instance, context, this.#options, this.#owner);
    this.#members.push(member);
    return member;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoRoleDiskFault(this.#options.target, fault);
  }

  async open(events: DriverEvents): Promise<void> {
    this.#dieEvents = await watchDieEvents(
      this.#options.engine,
      this.#owner.cluster,
      (part, exitCode) => this.#members.find(({ name }) => name === part)?.supervisor.died(exitCode),
      () => events.helperExited("docker engine", { code: null, signal: null }),
    );
  }

  async close(): Promise<void> {
    const { engine, log } = this.#options;
    await Promise.all(this.#members.map(({ supervisor }) => flushed(supervisor.log)));
    await removeCluster(engine, this.#owner.cluster).catch((error: unknown) =>
      log(`cannot remove this run's containers; the next run tries again: ${engineErrorText(error)}`),
    );
    this.#dieEvents?.close();
  }

  killAll(): void {
    removeLater(this.#owner.cluster);
  }
}

class ContainerMember extends RoleMember<RoleContext> {
  readonly supervisor: MemberContainer;
  readonly #options: ContainerRolesOptions;
  readonly #owner: Owner;
  readonly #containerName: string;

  constructor(instance: Instance, context: RoleContext, options: ContainerRolesOptions, owner: Owner) {
    super(instance, context, DATA_DIR);
    this.#options = options;
    this.#owner = owner;
    this.#containerName = `faultline-${owner.cluster}-${this.name}`;
    const container = options.engine.dockerode.getContainer(this.#containerName);
    this.supervisor = new MemberContainer({
      member: this.name,
      container,
      log: this.#logOf(container),
      clock: nodeClock,
      started: (pid) => context.events.started(this.name, pid),
      exited: (exit) => context.events.exited(exit),
    });
  }

  override get diskWriter(): DiskWriter {
    const { supervisor } = this;
    const pid = supervisor.localPid;
    const kill = (): Promise<void> => {
      const killed = supervisor.kill();
      // The engine's signal would arrive after a power cut, and the member would see I/O errors first.
      if (pid !== null) signalEach([{ pid }, ...descendantsOf(pid)], "SIGKILL");
      // Until the engine has removed its volume, a mount of it keeps the dead file system from being mounted afresh.
      return killed.then(() => supervisor.remove());
    };
    return { pid, isContainer: true, kill };
  }

  async start(): Promise<void> {
    await this.#withData((folder) => this.supervisor.startFirst(() => this.#runMain(folder)));
  }

  /** Replaces the container, because its disk may be on another loop device after a power loss. */
  async restart(): Promise<void> {
    await this.#withData(async (folder) => {
      await this.supervisor.kill();
      await this.supervisor.replace(() => this.#runMain(folder));
      await this.supervisor.start();
    });
  }

  async logTail(): Promise<string> {
    await flushed(this.supervisor.log);
    return describeLogTail(this.supervisor.log.path);
  }

  protected async handOverData(): Promise<void> {
    const { account } = this.instance.role;
    if (account !== null) await this.#withData((folder) => chown(folder, account.uid, account.gid));
  }

  protected runToEnd(line: CommandLine, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit> {
    return this.#withData(async (folder) => this.#waitForExit(await this.#run(line, folder), signal, isLogged));
  }

  /** Keeps a power cut from remounting the disk while `work` has a container mount it. */
  #withData<T>(work: (folder: string) => Promise<T>): Promise<T> {
    return this.context.host.disks.use(this.name, work);
  }

  async #waitForExit(container: Dockerode.Container, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit> {
    const log = isLogged ? this.#logOf(container) : null;
    log?.follow();
    try {
      const { StatusCode } = (await container.wait({ abortSignal: signal })) as { readonly StatusCode: number };
      if (log !== null) await flushed(log);
      return exitOf(StatusCode);
    } catch (error) {
      if (signal.aborted) return { code: null, signal: "SIGKILL" };
      throw new LaunchError(`cannot wait for a command in ${this.name}'s image: ${engineErrorText(error)}`);
    } finally {
      // Whatever is left is removed by its label at the end of the run.
      await container.remove({ force: true, v: true, ...withTimeout() }).catch(() => undefined);
    }
  }

  async #runMain(dataFolder: string): Promise<void> {
    await this.#run(this.mainCommand, dataFolder, this.#containerName);
  }

  /** The engine cannot see the namespace in which a member's own file system is mounted, so it mounts the device. */
  async #dataMount(folder: string): Promise<Dockerode.MountSettings> {
    if (this.context.options.disks?.powerLoss !== true)
      return { Type: "bind", Source: resolve(folder), Target: DATA_DIR };
    const device = devicePath(deviceOf((await stat(folder)).dev));
    const DriverConfig = { Name: "local", Options: { type: "ext4", device } };
    const VolumeOptions = { NoCopy: true, Labels: labelsOf(this.#owner, `${this.name} data`), DriverConfig };
    return { Type: "volume", Source: "", Target: DATA_DIR, VolumeOptions };
  }

  /** Creates and starts a container: the member's own if it gets a `name`, or else one for a single command. */
  async #run(line: CommandLine, dataFolder: string, name?: string): Promise<Dockerode.Container> {
    const { engine, resources } = this.#options;
    const { role } = this.instance;
    const { uid, gid } = role.account ?? { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
    const [program = "", ...args] = this.expanded(line);
    const folder = role.values.get("dir") as string;
    const mounts: Dockerode.MountSettings[] = [
      await this.#dataMount(dataFolder),
      ...(uses(role, "dir") ? [{ Type: "bind", Source: folder, Target: folder, ReadOnly: true } as const] : []),
    ];
    try {
      const container = await engine.dockerode.createContainer({
        ...(name === undefined ? {} : { name }),
        Image: role.image as string,
        Entrypoint: [program],
        Cmd: args,
        Env: Object.entries(this.environment({})).map(([key, value]) => `${key}=${value}`),
        // The data must belong to a user who can remove it from the run folder.
        User: `${uid}:${gid}`,
        StopSignal: role.stopSignal,
        Labels: labelsOf(this.#owner, name === undefined ? `${this.name} command` : this.name),
        Healthcheck: { Test: ["NONE"] },
        HostConfig: { ...commonHostConfig(resources), NetworkMode: "host", Mounts: mounts },
        ...withTimeout(),
      });
      await container.start(withTimeout());
      return container;
    } catch (error) {
      throw new LaunchError(`cannot start ${program} for ${this.name} in ${role.image}: ${engineErrorText(error)}`);
    }
  }

  #logOf(container: Dockerode.Container): LogFile {
    const { engine, runDir } = this.#options;
    return new LogFile(memberLogFile(runDir, this.name), container, engine.dockerode.modem);
  }
}
