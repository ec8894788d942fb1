/** Runs the roles of a target file as processes. */
import { chown } from "node:fs/promises";
import { devNull } from "node:os";
import { resolve } from "node:path";
import { nodeClock } from "../../../env/node/clock.ts";
import { describeLogTail, ManagedProcess, type ProcessExit } from "../../host/managed-process.ts";
import { Supervisor } from "../../runtimes/process/supervisor.ts";
import { memberEnvironment } from "../../targets/command-line.ts";
import type { CommandLine } from "../../targets/file/schema.ts";
import type { ServerBuild } from "../../targets/target.ts";
import { LaunchError } from "../cluster.ts";
import { whyNoDiskFault } from "../disks/process-disks.ts";
import { type RoleContext, RoleMember, type RoleRuntime } from "../member.ts";
import { memberDataDir, memberLogFile } from "../paths.ts";
import type { Instance } from "./layout.ts";

const ACCESS_TIMEOUT_MS = 10_000;

export function processRuntime(build: ServerBuild): RoleRuntime {
  return {
    createMember: (instance, context) => new ProcessMember(instance, context),
    whyNoDiskFault: (fault) => whyNoDiskFault(build, fault),
  };
}

class ProcessMember extends RoleMember<RoleContext> {
  readonly supervisor: Supervisor;
  readonly #dataDir: string;
  readonly #logFile: string;

  constructor(instance: Instance, context: RoleContext) {
    const { name } = instance;
    const dataDir = resolve(memberDataDir(context.options.runDir, name));
    super(instance, context, dataDir);
    this.#dataDir = dataDir;
    this.#logFile = memberLogFile(context.options.runDir, name);
    this.supervisor = new Supervisor({
      member: name,
      start: () => this.#spawn(this.mainCommand, this.#logFile),
      clock: nodeClock,
      started: (pid) => context.events.started(name, pid),
      exited: (exit) => context.events.exited(exit),
    });
  }

  async start(): Promise<void> {
    this.supervisor.start();
  }

  async restart(): Promise<void> {
    await this.context.host.disks.use(this.name, async () => {
      await this.supervisor.kill();
      this.supervisor.start();
    });
  }

  async logTail(): Promise<string> {
    return describeLogTail(this.#logFile);
  }

  protected async handOverData(): Promise<void> {
    const { account, user } = this.instance.role;
    if (account === null) return;
    await this.context.host.disks.use(this.name, (folder) => chown(folder, account.uid, account.gid));
    const { code } = await this.runToEnd(["test", "-w", "{data}"], AbortSignal.timeout(ACCESS_TIMEOUT_MS), true);
    if (code === 0) return;
    throw new LaunchError(
      `the user ${user} cannot reach ${this.#dataDir}; pass --out with a folder that all users may enter, such as /tmp/reports`,
    );
  }

  protected async runToEnd(line: CommandLine, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit> {
    const process = this.#spawn(line, isLogged ? this.#logFile : devNull);
    const kill = (): void => void process.kill();
    signal.addEventListener("abort", kill);
    return await process.exited.finally(() => signal.removeEventListener("abort", kill));
  }

  #spawn(line: CommandLine, logFile: string): ManagedProcess {
    const { commandPrefix, registry } = this.context.host;
    const { account, stopSignal } = this.instance.role;
    // The user changes last, because entering the disks' namespace needs root.
    const asUser =
      account === null ? [] : ["setpriv", `--reuid=${account.uid}`, `--regid=${account.gid}`, "--clear-groups"];
    return ManagedProcess.start({
      name: this.name,
      command: [...commandPrefix, ...asUser, ...this.expanded(line)],
      environment: this.environment(memberEnvironment()),
      logFile,
      registry,
      stopSignal,
      withDescendants: true,
    });
  }
}
