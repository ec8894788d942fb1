/** The launched cluster: its roster, member configurations and listeners, and the order of launch and shutdown. */
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../base/prng.ts";
import { type ProcessUsage, processUsage } from "../host/pid.ts";
import type { LogLevel, Plan } from "../model/plan.ts";
import { formatFlags } from "../targets/command-line.ts";
import type { BuildName, MemberFlags, ServerBuild } from "../targets/target.ts";
import type { ClusterBuilds, ClusterMember, LaunchedCluster, MemberExit, SpareMember } from "./cluster.ts";
import type { Logins } from "./credentials.ts";
import type { DiskNeeds } from "./disk-faults.ts";
import { enableAuth } from "./enable-auth.ts";
import type { Driver, DriverEvents, DriverMember, MemberConfig } from "./host.ts";
import { memberDataDir, memberLogFile } from "./paths.ts";
import { ProbedCluster } from "./probed-cluster.ts";
import { waitUntilReady } from "./ready.ts";

/** The time between SIGTERM and SIGKILL when members are stopped at the end of the run. */
const STOP_GRACE_MS = 3000;
/**
 * The time between SIGTERM and SIGKILL during the run. Go etcd waits several seconds for clients with an open watch.
 */
const TERMINATE_GRACE_MS = 15_000;
const HEAL_TIMEOUT_MS = 2000;

/** The launch options that all runtimes share. */
export interface ClusterOptions<Server> extends Pick<Plan, "env" | "peerTls"> {
  readonly members: number;
  /** The number of additional members that faults may add. Default: 0. */
  readonly spares?: number;
  /** The run folder, which gets logs/ and data/. */
  readonly runDir: string;
  readonly target: Server;
  /**
   * The targets that faults switch members to, keyed as the plan writes them. They must dial peers as `target` does.
   */
  readonly others?: ReadonlyMap<string, Server>;
  readonly seed: number;
  /** The members' log level. Default: info. */
  readonly logLevel?: LogLevel;
  readonly flags?: MemberFlags;
  readonly disks?: DiskNeeds;
  /** Whether members serve their failpoints. Default: false. */
  readonly failpoints?: boolean;
  /** If given, authentication is enabled with these users. */
  readonly logins?: Logins | undefined;
  /** Keeps the members' data in the run folder. */
  readonly keepData: boolean;
  /** Aborts the launch. It has no effect once the cluster is up. */
  readonly signal?: AbortSignal;
}

/** What a member is started with, before it is turned into a `MemberConfig`. */
interface MemberState<Server> {
  readonly server: Server;
  readonly generation: number;
  readonly peerUrls: readonly string[];
}

/** Passes a driver's events on to the cluster's listeners. It is created before the driver and the cluster. */
export class ClusterEvents implements DriverEvents {
  readonly exitListeners: ((exit: MemberExit) => void)[] = [];
  readonly startListeners: ((member: string, pid: number) => void)[] = [];
  /** Once the cluster is shutting down, a helper's exit is no longer a crash. */
  isStopping = false;

  started(member: string, pid: number): void {
    for (const listener of this.startListeners) listener(member, pid);
  }

  exited(exit: MemberExit): void {
    for (const listener of this.exitListeners) listener(exit);
  }

  helperExited(name: string, exit: Pick<MemberExit, "code" | "signal">): void {
    this.exited({ member: name, ...exit, planned: this.isStopping, crashed: !this.isStopping });
  }
}

/** A `LaunchedCluster` on any driver. It owns the driver. */
export class DrivenCluster<Server extends ServerBuild & BuildName, D extends Driver<Server>>
  extends ProbedCluster
  implements LaunchedCluster
{
  readonly launched: this = this;
  readonly driver: D;
  readonly proxyUrl: string;
  readonly builds: ClusterBuilds;
  readonly logins: Logins | undefined;
  readonly disks: D["disks"];
  readonly failpoints: LaunchedCluster["failpoints"];
  readonly spares: readonly SpareMember[];
  /** Describes the proxy for the report. Empty until the proxy has started. */
  proxyVersion = "";
  readonly #options: ClusterOptions<Server>;
  readonly #events: ClusterEvents;
  readonly #prng: Prng;
  /** The names of the current members. */
  readonly #roster: Set<string>;
  readonly #states: Map<string, MemberState<Server>>;
  #stopping: Promise<void> | null = null;

  /** `driver` must report to `events`. Nothing runs until `launch`. */
  constructor(options: ClusterOptions<Server>, driver: D, events: ClusterEvents) {
    const prng = new Prng(options.seed);
    const endpoints = driver.members.map(({ name, directClientEndpoint }) => [name, directClientEndpoint] as const);
    super(new Map(endpoints), prng, { login: options.logins?.operator });
    const { target, others = new Map() } = options;
    const initial = driver.members.slice(0, options.members);
    const state = { server: target, generation: 0, peerUrls: initial.map(({ peerUrl }) => peerUrl) };
    this.driver = driver;
    this.proxyUrl = driver.proxyUrl;
    this.builds = { initial: target, others, whyNoDiskFault: (fault) => driver.whyNoDiskFault(fault) };
    this.logins = options.logins;
    this.disks = driver.disks;
    this.failpoints = driver.failpoints;
    this.spares = driver.members
      .slice(options.members)
      .map((spare) => ({ ...addressesOf(spare), peerUrl: spare.peerUrl }));
    this.#options = options;
    this.#events = events;
    this.#prng = prng;
    this.#roster = new Set(initial.map(({ name }) => name));
    this.#states = new Map(driver.members.map(({ name }) => [name, state]));
  }

  /**
   * Starts the proxy and the initial members, and waits until the cluster serves through the proxies. If it rejects,
   * usually with `LaunchError` or the signal's reason, nothing is left running.
   */
  async launch(): Promise<this> {
    const { driver } = this;
    const { logins } = this.#options;
    try {
      this.proxyVersion = await driver.start(new Map([...this.#roster].map((name) => [name, this.#configOf(name)])));
      await this.waitUntilReady(this.#prng);
      if (logins !== undefined) await enableAuth(this, logins, this.#prng);
      return this;
    } catch (error) {
      if (driver.discard !== undefined) {
        this.#abandonMembers();
        this.closeProbes();
        this.#stopping = driver.discard();
      }
      await this.stop();
      throw error;
    }
  }

  get members(): readonly ClusterMember[] {
    return this.driver.members
      .filter(({ name }) => this.#roster.has(name))
      .map((member) => ({
        ...addressesOf(member),
        pid: member.supervisor.pid,
        hasCrashed: member.supervisor.hasCrashed,
        dataDir: memberDataDir(this.#options.runDir, member.name),
      }));
  }

  get helperPids(): readonly number[] | undefined {
    return this.driver.helperPids;
  }

  processUsage(member: string): ProcessUsage | null {
    const { localPid } = this.#member(member).supervisor;
    return localPid === null ? null : processUsage(localPid);
  }

  onExit(listener: (exit: MemberExit) => void): void {
    this.#events.exitListeners.push(listener);
  }

  onStart(listener: (member: string, pid: number) => void): void {
    this.#events.startListeners.push(listener);
  }

  logFile(member: string): string {
    return memberLogFile(this.#options.runDir, member);
  }

  allowCrash(member: string, allowed: boolean): void {
    this.#member(member).supervisor.crashAllowed = allowed;
  }

  expectRemoval(spare: string): void {
    this.#member(spare).supervisor.removalExpected = true;
  }

  async removeSpare(spare: string): Promise<void> {
    // Clients and checks rely on the initial members staying in the roster.
    if (!this.spares.some(({ name }) => name === spare)) throw new Error(`${spare} is not a spare member`);
    this.#roster.delete(spare);
    await this.terminate(spare);
    this.#member(spare).supervisor.removalExpected = false;
  }

  async kill(member: string): Promise<void> {
    await this.#member(member).supervisor.kill();
  }

  async terminate(member: string): Promise<void> {
    await this.#member(member).supervisor.terminate(TERMINATE_GRACE_MS);
  }

  async setTarget(member: string, target: string | null): Promise<string> {
    const server = target === null ? this.#options.target : this.#options.others?.get(target);
    if (server === undefined) throw new Error(`the cluster was launched without ${target}`);
    await this.#reconfigure(member, () => ({ server }));
    return server.label;
  }

  async prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void> {
    await this.#reconfigure(member, ({ generation }) => ({ generation: generation + 1, peerUrls }));
    this.#roster.add(member);
  }

  async restart(member: string): Promise<void> {
    await this.#member(member).restart();
  }

  async pause(member: string): Promise<void> {
    await this.#member(member).supervisor.pause();
  }

  async resume(member: string): Promise<void> {
    await this.#member(member).supervisor.resume();
  }

  async isPaused(member: string): Promise<boolean> {
    return await this.#member(member).supervisor.isPaused();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  killAll(): void {
    this.#abandonMembers();
    this.driver.killAll();
  }

  protected async waitUntilReady(prng: Prng): Promise<void> {
    const { signal } = this.#options;
    await waitUntilReady({ cluster: this, prng, signal, logTail: (name) => this.driver.logTail(name) });
  }

  async #stop(): Promise<void> {
    this.#events.isStopping = true;
    // A proxy that hangs must not keep the members alive. Stopping the proxy ends the request.
    const healed = this.driver.control.reset().catch(() => undefined);
    await Promise.race([healed, delay(HEAL_TIMEOUT_MS, undefined, { ref: false })]);
    await Promise.allSettled(this.driver.members.map(({ supervisor }) => supervisor.stop(STOP_GRACE_MS)));
    this.closeProbes();
    await this.driver.close();
  }

  #abandonMembers(): void {
    this.#events.isStopping = true;
    for (const { supervisor } of this.driver.members) supervisor.abandon();
  }

  async #reconfigure(
    name: string,
    change: (state: MemberState<Server>) => Partial<MemberState<Server>>,
  ): Promise<void> {
    const member = this.#member(name);
    const state = this.#states.get(name) as MemberState<Server>;
    this.#states.set(name, { ...state, ...change(state) });
    await member.configure(this.#configOf(name));
  }

  #configOf(name: string): MemberConfig<Server> {
    const { logLevel = "info", flags = {}, env = {} } = this.#options;
    const { server, generation, peerUrls } = this.#states.get(name) as MemberState<Server>;
    const peers = this.driver.members.filter(({ peerUrl }) => peerUrls.includes(peerUrl));
    const settings = {
      name,
      initialCluster: new Map(peers.map((peer) => [peer.name, peer.peerUrl])),
      initialClusterState: generation === 0 ? "new" : "existing",
      logLevel,
      extraFlags: formatFlags(server, flags),
    } as const;
    const environment = Object.fromEntries(Object.entries(env).map(([key, value]) => [key, String(value)]));
    return { server, generation, settings, environment };
  }

  #member(name: string): DriverMember<Server> {
    const member = this.driver.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member;
  }
}

function addressesOf({ name, clientEndpoint, directClientEndpoint }: SpareMember): Omit<SpareMember, "peerUrl"> {
  return { name, clientEndpoint, directClientEndpoint };
}
