import { basename } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { ManagedProcess } from "../../host/managed-process.ts";
import { isStopped } from "../../host/pid.ts";
import type { ProcessRegistry } from "../../host/pid-registry.ts";
import type { Ports } from "../../host/ports.ts";
import type { LogLevel } from "../../model/plan.ts";
import type { Cluster, ClusterBuilds, ClusterMember, LaunchedCluster, MemberExit, SpareMember } from "../cluster.ts";
import type { Logins } from "../credentials.ts";
import type { DiskNeeds } from "../disk-faults.ts";
import { DISK_HOOKS_VARIABLE } from "../disks/disk-hooks.ts";
import type { MountedDisks } from "../disks/mounts.ts";
import { hookFile, ProcessDisks, whyNoDiskFault } from "../disks/process-disks.ts";
import { memberDataDir, memberLogFile } from "../paths.ts";
import { MemberProbes } from "../probed-cluster.ts";
import { localUrl, type MemberAddresses, type ProxyControl } from "../proxies.ts";
import { Seats } from "../roster.ts";
import { formatFlags, memberEnvironment } from "../targets/command-line.ts";
import { dialerEnvironment, peerUrlOf } from "../targets/dialer.ts";
import type { MemberFlags, Program } from "../targets/target.ts";
import { Supervisor, TERMINATE_LIMIT_MS } from "./supervisor.ts";

export const PROXY_NAME = "toxiproxy";
const MEMBER_GRACE_MS = 3000;
const PROXY_GRACE_MS = 1000;
const HEAL_LIMIT_MS = 2000;
const PAUSE_LIMIT_MS = 2000;

export interface ProcessClusterOptions {
  readonly target: Program;
  /** What members can be started with instead, by the target as the plan writes it. */
  readonly others?: ReadonlyMap<string, Program>;
  readonly runDir: string;
  readonly logLevel?: LogLevel;
  readonly flags?: MemberFlags;
  readonly disks?: DiskNeeds;
  /** Absent: nobody will have to log in. */
  readonly logins?: Logins | undefined;
  /** What they write to. Null: the machine's own. */
  readonly ownDisks: MountedDisks | null;
  readonly addresses: readonly MemberAddresses[];
  /** So many of those, the last ones, do not start with the others. Default: none. */
  readonly spares?: number;
  readonly ports: Ports;
  readonly registry: ProcessRegistry;
  /** What stands between the members: the proxy, and the peer dialer where the target needs it. */
  readonly between: readonly ManagedProcess[];
  readonly proxyUrl: string;
  readonly proxyVersion: string;
  readonly control: ProxyControl;
  readonly prng: Prng;
}

interface Member {
  readonly addresses: MemberAddresses;
  readonly supervisor: Supervisor;
}

/** Members as processes on 127.0.0.1. It owns everything in its options from its construction to the end of `stop`. */
export class ProcessCluster implements LaunchedCluster {
  readonly launched: this = this;
  readonly proxyUrl: string;
  readonly proxyVersion: string;
  readonly builds: ClusterBuilds;
  readonly logins: Logins | undefined;
  readonly disks: ProcessDisks;
  readonly spares: readonly SpareMember[];
  readonly #options: ProcessClusterOptions;
  readonly #seats: Seats<MemberAddresses>;
  readonly #members: readonly Member[];
  /** Of those that do not run the plan's own target. */
  readonly #changed = new Map<string, Program>();
  /** Those that did not found the cluster: the peer URLs of whom they joined. */
  readonly #joining = new Map<string, readonly string[]>();
  readonly #direct: MemberProbes;
  readonly #exitListeners: ((exit: MemberExit) => void)[] = [];
  readonly #startListeners: ((member: string, pid: number) => void)[] = [];
  #stopping: Promise<void> | null = null;
  /** From now on the end of what stands between the members is no crash. */
  #ending = false;

  /** Nothing runs yet but what stands between the members. */
  constructor(options: ProcessClusterOptions) {
    this.#options = options;
    this.logins = options.logins;
    this.proxyUrl = options.proxyUrl;
    this.proxyVersion = options.proxyVersion;
    this.builds = {
      ...{ initial: options.target, others: options.others ?? new Map() },
      whyNoDiskFault: (trouble) => whyNoDiskFault(options.target, trouble),
    };
    const pidOf = (member: string): number | null => this.#member(member).supervisor.process?.pid ?? null;
    this.disks = new ProcessDisks({ ...options, mounts: options.ownDisks, pidOf, kill: (member) => this.kill(member) });
    this.#members = options.addresses.map((addresses) => ({
      addresses,
      supervisor: this.#supervise(addresses),
    }));
    this.#seats = new Seats(options.addresses, options.spares);
    this.spares = this.#seats.spares.map((each) => ({
      ...endpointsOf(each),
      peerUrl: peerUrlOf(options.target, each),
    }));
    const belongs = (name: string): boolean => this.#seats.isTaken(name);
    const endpoints = options.addresses.map(({ name, clientPort }) => [name, localUrl(clientPort)] as const);
    this.#direct = new MemberProbes(new Map(endpoints), options.prng, { login: options.logins?.operator }, belongs);
    for (const { name, exited } of options.between)
      void exited.then((exit) => {
        this.#emitExit({ member: name, ...exit, planned: this.#ending, crashed: !this.#ending });
      });
  }

  /** Frees the members' ports and starts the founders. */
  async startMembers(): Promise<void> {
    for (const { addresses, supervisor } of this.#members) {
      await this.#options.ports.release(addresses.clientPort);
      await this.#options.ports.release(addresses.peerPort);
      if (this.#seats.isTaken(addresses.name)) supervisor.start();
    }
  }

  get members(): readonly ClusterMember[] {
    const seated = this.#members.filter(({ addresses }) => this.#seats.isTaken(addresses.name));
    return seated.map(({ addresses, supervisor }) => ({
      ...endpointsOf(addresses),
      pid: supervisor.process?.pid ?? null,
      hasCrashed: supervisor.hasCrashed,
      dataDir: memberDataDir(this.#options.runDir, addresses.name),
    }));
  }

  leader(): ReturnType<Cluster["leader"]> {
    return this.#direct.leader();
  }

  revisions(): ReturnType<Cluster["revisions"]> {
    return this.#direct.revisions();
  }

  appliedIndexes(): ReturnType<Cluster["appliedIndexes"]> {
    return this.#direct.appliedIndexes();
  }

  servesLinearizable(member: string, timeoutMs: number): Promise<boolean> {
    return this.#direct.servesLinearizable(member, timeoutMs);
  }

  servesUnauthenticated(): ReturnType<Cluster["servesUnauthenticated"]> {
    return this.#direct.servesUnauthenticated();
  }

  hashes(revision: number): ReturnType<Cluster["hashes"]> {
    return this.#direct.hashes(revision);
  }

  usage(): ReturnType<Cluster["usage"]> {
    return this.#direct.usage();
  }

  onExit(listener: (exit: MemberExit) => void): void {
    this.#exitListeners.push(listener);
  }

  onStart(listener: (member: string, pid: number) => void): void {
    this.#startListeners.push(listener);
  }

  logFile(member: string): string {
    return memberLogFile(this.#options.runDir, member);
  }

  allowCrash(member: string, may: boolean): void {
    this.#member(member).supervisor.crashAllowed = may;
  }

  expectRemoval(spare: string): void {
    this.#member(spare).supervisor.removalExpected = true;
  }

  async removeSpare(spare: string): Promise<void> {
    this.#seats.vacate(spare);
    await this.terminate(spare);
    this.#member(spare).supervisor.removalExpected = false;
  }

  async kill(member: string): Promise<void> {
    await this.#member(member).supervisor.kill();
  }

  async terminate(member: string): Promise<void> {
    await this.#member(member).supervisor.terminate(TERMINATE_LIMIT_MS);
  }

  async setTarget(member: string, target: string | null): Promise<string> {
    const program = target === null ? this.#options.target : this.#options.others?.get(target);
    if (program === undefined) throw new Error(`the cluster was launched without ${target}`);
    this.#changed.set(member, program);
    return program.label;
  }

  async prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void> {
    await this.disks.empty(member);
    this.#joining.set(member, peerUrls);
    this.#seats.take(member);
  }

  async restart(member: string): Promise<void> {
    const { supervisor } = this.#member(member);
    await this.disks.use(member, async () => {
      await supervisor.kill();
      supervisor.start();
    });
  }

  /** Resolves when it stands still: while others have the cores, its threads go on until one of them has taken the signal. */
  async pause(member: string): Promise<void> {
    this.#member(member).supervisor.process?.pause();
    await pollUntil(() => this.isPaused(member), { clock: nodeClock, intervalMs: 2, timeoutMs: PAUSE_LIMIT_MS });
  }

  async resume(member: string): Promise<void> {
    this.#member(member).supervisor.process?.resume();
  }

  async isPaused(member: string): Promise<boolean> {
    const { pid } = this.#member(member).supervisor.process ?? {};
    return pid !== undefined && isStopped(pid);
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  killAll(): void {
    this.#ending = true;
    for (const { supervisor } of this.#members) supervisor.abandon();
    for (const each of this.#options.between) void each.kill();
  }

  async #stop(): Promise<void> {
    this.#ending = true;
    const { control, between, ports, registry, ownDisks } = this.#options;
    // A heal that hangs must not keep the processes alive; stopping them ends its request.
    const healed = control.reset().catch(() => undefined);
    const limit = new AbortController();
    await Promise.race([healed, delay(HEAL_LIMIT_MS, undefined, { signal: limit.signal }).catch(() => undefined)]);
    limit.abort();
    await Promise.all(this.#members.map(({ supervisor }) => supervisor.stop(MEMBER_GRACE_MS)));
    this.#direct.close();
    this.disks.close();
    // Without it the run goes on to its verdict.
    await ownDisks?.save().catch(() => undefined);
    await Promise.all(between.map((each) => each.stop(PROXY_GRACE_MS)));
    await ports.close();
    registry.close();
  }

  #supervise(addresses: MemberAddresses): Supervisor {
    return new Supervisor({
      member: addresses.name,
      start: () => this.#start(addresses),
      clock: nodeClock,
      started: (pid) => {
        for (const listener of this.#startListeners) listener(addresses.name, pid);
      },
      exited: (exit) => this.#emitExit(exit),
    });
  }

  #start(member: MemberAddresses): ManagedProcess {
    const { target, addresses, runDir, registry, logLevel = "info", flags = {}, disks, ownDisks } = this.#options;
    const { name } = member;
    const program = this.#changed.get(name) ?? target;
    const joined = this.#joining.get(name);
    const peers = addresses.map((each) => ({ name: each.name, peerUrl: peerUrlOf(target, each) }));
    const current = joined ?? this.#seats.founders.map((each) => peerUrlOf(target, each));
    const args = program.flags({
      name,
      token: basename(runDir),
      dataDir: memberDataDir(runDir, name),
      listenPeerUrl: localUrl(member.peerPort),
      listenClientUrl: localUrl(member.clientPort),
      advertiseClientUrl: localUrl(member.proxiedClientPort),
      initialCluster: new Map(peers.filter(({ peerUrl }) => current.includes(peerUrl)).map((p) => [p.name, p.peerUrl])),
      initialClusterState: joined === undefined ? "new" : "existing",
      peerRoutes: peers
        .filter((peer) => peer.name !== name)
        .map((peer) => ({ ...peer, proxyUrl: localUrl(member.dialPorts.get(peer.name) as number) })),
      logLevel,
      extraFlags: formatFlags(program, flags),
    });
    const environment =
      target.peerDialing === "socks5" ? dialerEnvironment(memberEnvironment(), member.socksPort) : memberEnvironment();
    return ManagedProcess.start({
      name,
      command: [...(ownDisks?.commandPrefix ?? []), ...program.command, ...args],
      environment: {
        ...environment,
        ...(disks?.injectable === true ? { [DISK_HOOKS_VARIABLE]: hookFile(runDir, name) } : {}),
      },
      logFile: memberLogFile(runDir, name),
      registry,
    });
  }

  #emitExit(exit: MemberExit): void {
    for (const listener of this.#exitListeners) listener(exit);
  }

  #member(name: string): Member {
    const member = this.#members.find(({ addresses }) => addresses.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member;
  }
}

function endpointsOf({ name, proxiedClientPort, clientPort }: MemberAddresses): Omit<SpareMember, "peerUrl"> {
  return { name, clientEndpoint: localUrl(proxiedClientPort), directClientEndpoint: localUrl(clientPort) };
}
