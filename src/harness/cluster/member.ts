/** One process of a target file's role, whatever runs it: its addresses, its placeholders and its readiness. */
import { accepts } from "../host/accepts.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import { dialerEnvironment } from "../runtimes/process/dialer.ts";
import type { LaunchOptions, ProcessHost } from "../runtimes/process/host.ts";
import { expand } from "../targets/file/placeholders.ts";
import type { CommandLine, RoleDescription } from "../targets/file/schema.ts";
import type { Program } from "../targets/target.ts";
import { LaunchError } from "./cluster.ts";
import type { DiskFaultType } from "./disk-faults.ts";
import type { DiskWriter } from "./disks/process-disks.ts";
import type { DriverEvents, DriverMember, MemberConfig, MemberSupervisor } from "./host.ts";
import type { ClusterOptions } from "./launched-cluster.ts";
import { authority } from "./proxies.ts";
import { exitText } from "./ready.ts";
import { type Instance, peerUrlFor, valuesOf } from "./roles/layout.ts";

type Limit = "readyTimeout" | "startTimeout";

/** Names one of a role's timeouts with its value, so that an error shows which setting to raise. */
export function withinLimit(role: RoleDescription, limit: Limit): string {
  return `within ${role[limit] / 1000} s (${limit})`;
}

/** What all processes of a target file share. */
export interface SharedContext {
  readonly options: ClusterOptions<Program>;
  readonly events: DriverEvents;
  readonly instances: readonly Instance[];
}

/** The same for processes on this host. */
export interface RoleContext extends SharedContext {
  readonly options: LaunchOptions;
  readonly host: ProcessHost;
}

/** Runs the processes of one launch, directly or in containers, and owns what that takes besides them. */
export interface RoleRuntime {
  createMember(instance: Instance, context: RoleContext): RoleMember;
  whyNoDiskFault(fault: DiskFaultType): string | null;
  /** Called before any member starts. */
  open?(events: DriverEvents): Promise<void>;
  /** Called after all members have stopped, also if `open` was not. */
  close?(): Promise<void>;
  killAll?(): void;
}

export abstract class RoleMember<Context extends SharedContext = SharedContext> implements DriverMember<Program> {
  abstract readonly supervisor: MemberSupervisor;
  readonly instance: Instance;
  readonly name: string;
  readonly clientEndpoint: string;
  readonly directClientEndpoint: string;
  readonly peerUrl: string;
  protected readonly context: Context;
  readonly #values: ReadonlyMap<string, string>;
  #config: MemberConfig<Program> | null = null;

  /** `dataDir` is the data directory's path as the process sees it. */
  constructor(instance: Instance, context: Context, dataDir: string) {
    this.instance = instance;
    this.name = instance.name;
    this.clientEndpoint = `http://${authority(instance.proxyHost, instance.proxiedClientPort)}`;
    this.directClientEndpoint = `http://${authority(instance.host, instance.clientPort)}`;
    this.peerUrl = peerUrlFor(instance, instance);
    this.context = context;
    this.#values = valuesOf(instance, context.instances, dataDir);
  }

  get diskWriter(): DiskWriter {
    return this.supervisor;
  }

  /** Starts the member for the first time. */
  abstract start(): Promise<void>;
  abstract restart(): Promise<void>;
  /** The end of the member's log, for an error message. */
  abstract logTail(): Promise<string>;
  /** Makes the data directory writable for the role's user. Rejects with `LaunchError`. */
  protected abstract handOverData(): Promise<void>;
  /** Runs a command beside the member, and kills it when `signal` aborts. Its output goes to the log if `isLogged`. */
  protected abstract runToEnd(line: CommandLine, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit>;

  async configure(config: MemberConfig<Program>): Promise<void> {
    this.#config = config;
  }

  /** Runs the role's `prepare` command. Rejects with `LaunchError`, or with the reason of the launch's signal. */
  async prepare(): Promise<void> {
    const { prepare } = this.instance.role;
    await this.handOverData();
    this.context.options.signal?.throwIfAborted();
    const failure = prepare === undefined ? null : await this.#runAtLaunch(prepare, "startTimeout", true);
    if (failure !== null)
      throw new LaunchError(`the prepare command of ${this.name} ${failure}; ${await this.logTail()}`);
  }

  /**
   * During the launch: why the process is not up yet, or null if it accepts a connection within `timeoutMs` and its
   * `ready` command, if it has one, succeeds. Rejects with the reason of the launch's signal.
   */
  async whyNotUp(timeoutMs: number, isLogged: boolean): Promise<string | null> {
    const { host, clientPort, role } = this.instance;
    if (!(await accepts(host, clientPort, timeoutMs))) return `nothing listens on ${authority(host, clientPort)}`;
    const failure =
      typeof role.ready === "string" ? null : await this.#runAtLaunch(role.ready, "readyTimeout", isLogged);
    return failure === null ? null : `its ready command, ${role.ready[0]}, ${failure}`;
  }

  /** Like `whyNotUp`, after the launch, when a probe must also work in an interrupted run. */
  async responds(timeoutMs: number): Promise<boolean> {
    const { ready, readyTimeout } = this.instance.role;
    if (!(await accepts(this.instance.host, this.instance.clientPort, timeoutMs))) return false;
    return (
      typeof ready === "string" || (await this.runToEnd(ready, AbortSignal.timeout(readyTimeout), false)).code === 0
    );
  }

  /** Runs a command within one of the role's timeouts. Resolves with how it failed, or with null. */
  async #runAtLaunch(line: CommandLine, limit: Limit, isLogged: boolean): Promise<string | null> {
    const { signal } = this.context.options;
    signal?.throwIfAborted();
    const late = AbortSignal.timeout(this.instance.role[limit]);
    const exit = await this.runToEnd(line, signal === undefined ? late : AbortSignal.any([late, signal]), isLogged);
    signal?.throwIfAborted();
    if (exit.code === 0) return null;
    return late.aborted ? `did not finish ${withinLimit(this.instance.role, limit)}` : exitText(exit);
  }

  /** The role's command with the plan's flags. */
  protected get mainCommand(): CommandLine {
    return [...this.instance.role.command, ...(this.#config?.settings.extraFlags ?? [])];
  }

  /** A command with its program found and its placeholders replaced. */
  protected expanded([program = "", ...args]: CommandLine): readonly string[] {
    const found = this.instance.role.programs.get(program) ?? program;
    return [found, ...args.map((argument) => expand(argument, this.#values))];
  }

  /** `inherited` with the role's variables and the plan's `env`. */
  protected environment(inherited: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
    const { role, socksPort, routedPeerUrl } = this.instance;
    const own = Object.entries(role.environment).map(([name, value]) => [name, expand(value, this.#values)]);
    const environment = { ...inherited, ...Object.fromEntries(own), ...this.#config?.environment };
    const needsDialer = role.peerDialing === "socks5" && routedPeerUrl === undefined;
    return needsDialer ? dialerEnvironment(environment, socksPort) : environment;
  }
}
