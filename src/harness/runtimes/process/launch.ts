/** The host whose members are processes on 127.0.0.1. */

import { rename, rmdir } from "node:fs/promises";
import { devNull } from "node:os";
import { join, resolve } from "node:path";
import { inheritedBy } from "../../apps/model/environment.ts";
import { LaunchError } from "../../cluster/cluster.ts";
import { launchOn } from "../../cluster/deployment.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { DISK_HOOKS_VARIABLE } from "../../cluster/disks/disk-hooks.ts";
import { hookFile, whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import type { RestoreJob, Slot } from "../../cluster/host.ts";
import { MemberInstruments } from "../../cluster/instruments.ts";
import type { RoleCluster } from "../../cluster/launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import { groupOf } from "../../cluster/roles/redirects.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import type { Command } from "../../cluster/supervisor.ts";
import { ManagedProcess, type ProcessExit } from "../../host/managed-process.ts";
import { networkTool } from "../../host/private-network.ts";
import { memberEnvironment } from "../../targets/command-line.ts";
import type { UnixUser } from "../../targets/file/programs.ts";
import { ChildHandle } from "./child.ts";
import { type LaunchOptions, LocalHost, withLocalNetwork } from "./local-host.ts";

const ACCESS_TIMEOUT_MS = 10_000;
const RESTORED_FOLDER = "restored";

export type ProcessCluster = RoleCluster<ProcessHost>;

/** Launches the target's roles behind their proxies, if they have any. Rejects as `launchOn` does. */
export async function launchCluster(options: LaunchOptions): Promise<ProcessCluster> {
  return await launchOn(await withLocalNetwork(options, (network) => new ProcessHost(options, network)), options);
}

export class ProcessHost extends LocalHost<ProcessSlot> {
  readonly instruments: MemberInstruments | undefined =
    this.options.instruments === true ? new MemberInstruments(this.options.runDir) : undefined;

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoDiskFault(this.options.target, fault);
  }

  override killAll(): void {
    for (const slot of this.slots.values()) void slot.kill();
    super.killAll();
  }

  protected slotFor(instance: Instance): ProcessSlot {
    return new ProcessSlot(instance, this);
  }
}

/** The prefix that runs a command as `user` and with `group` as its primary group. The user keeps its own groups. */
function identityPrefix(user: UnixUser | undefined, group: number | null): readonly string[] {
  if (group === null)
    return user === undefined ? [] : ["setpriv", `--reuid=${user.uid}`, `--regid=${user.gid}`, "--clear-groups"];
  const asUser = user === undefined ? [] : [`--reuid=${user.uid}`];
  const own = user === undefined ? (process.getgroups?.() ?? []) : [user.gid];
  return [networkTool("setpriv"), ...asUser, `--regid=${group}`, `--groups=${own.join(",")}`];
}

class ProcessSlot extends ChildHandle implements Slot {
  readonly dataDir: string;
  readonly #instance: Instance;
  readonly #host: ProcessHost;

  constructor(instance: Instance, host: ProcessHost) {
    super(memberLogFile(host.options.runDir, instance.name));
    this.dataDir = resolve(memberDataDir(host.options.runDir, instance.name));
    this.#instance = instance;
    this.#host = host;
  }

  async prepare(): Promise<void> {
    const { user } = this.#instance.role;
    await this.#host.handOver(this.#instance);
    if (user === undefined) return;
    const isWritable = { argv: ["test", "-w", this.dataDir], environment: {} };
    if ((await this.run(isWritable, AbortSignal.timeout(ACCESS_TIMEOUT_MS), true)).code === 0) return;
    throw new LaunchError(
      `the user ${user.name} cannot reach ${this.dataDir}; pass --out with a folder that all users may enter, such as /tmp/reports`,
    );
  }

  async clearData(): Promise<void> {
    await this.#host.disks.empty(this.#instance.name);
  }

  /** etcd 3.4 restores only into a folder that does not exist, so the data is moved into place afterwards. */
  async restoreData({ tool, backup, argumentsFor, logFile, signal }: RestoreJob): Promise<ProcessExit> {
    const argv = [...tool.command, ...argumentsFor(backup, join(this.dataDir, RESTORED_FOLDER))];
    const exit = await this.run({ argv, environment: { ETCDCTL_API: "3" } }, signal, true, logFile);
    if (exit.code !== 0) return exit;
    await this.#host.disks.use(this.#instance.name, async (folder) => {
      await rename(join(folder, RESTORED_FOLDER, "member"), join(folder, "member"));
      await rmdir(join(folder, RESTORED_FOLDER));
    });
    return exit;
  }

  async holdData(restart: () => Promise<void>): Promise<void> {
    await this.#host.disks.use(this.#instance.name, restart);
  }

  async run(
    command: Command,
    signal: AbortSignal,
    isLogged: boolean,
    logFile: string = this.logFile,
  ): Promise<ProcessExit> {
    const process = this.#spawn(command, isLogged ? logFile : devNull);
    const kill = (): void => void process.kill();
    signal.addEventListener("abort", kill);
    return await process.exited.finally(() => signal.removeEventListener("abort", kill));
  }

  protected spawn({ argv, environment: own }: Command): ManagedProcess {
    const {
      name,
      role: { application },
    } = this.#instance;
    const { failpoints, instruments, options } = this.#host;
    const hooks = options.disks?.injectable === true && { [DISK_HOOKS_VARIABLE]: hookFile(options.runDir, name) };
    const control = instruments?.of(name).environment;
    return this.#spawn(
      { argv, environment: { ...own, ...failpoints?.environmentAtStart(name), ...control, ...hooks } },
      this.logFile,
      application && ((bytes) => application.output(name, bytes)),
    );
  }

  #spawn({ argv, environment }: Command, logFile: string, onOutput?: (bytes: Buffer) => void): ManagedProcess {
    const { commandPrefix, registry, instances } = this.#host;
    const { user, stopSignal = "SIGTERM", withDescendants = false, application } = this.#instance.role;
    // The user changes last, because entering the disks' namespace needs root.
    const asUser = identityPrefix(user, groupOf(this.#instance, instances));
    const inherited = memberEnvironment(application === undefined ? process.env : inheritedBy(process.env));
    return ManagedProcess.start({
      name: this.#instance.name,
      command: [...commandPrefix, ...asUser, ...argv],
      environment: this.#host.withDialer(this.#instance, { ...inherited, ...environment }),
      logFile,
      registry,
      stopSignal,
      withDescendants,
      isContained: application !== undefined,
      dir: application?.dir,
      onOutput,
    });
  }
}
