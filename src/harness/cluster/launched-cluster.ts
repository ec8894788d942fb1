/** The processes of one role as a cluster of their own, so that every fault works on every role unchanged. */

import { assert } from "../../base/assert.ts";
import { authority } from "../../base/authority.ts";
import { Prng } from "../../base/prng.ts";
import type { HttpEndpoint } from "../host/member-http.ts";
import type { HttpGet } from "../host/own-metrics.ts";
import { hasOtherGroup, type ProcessUsage, processUsage } from "../host/pid.ts";
import { remotePortsOf } from "../host/sockets.ts";
import type { ExplainableExit } from "../model/consequence.ts";
import type { RevisionOptions } from "../model/hashes.ts";
import { hasStatusLeader } from "../model/roles.ts";
import { GO_ETCD_FORMAT } from "../targets/go-etcd.ts";
import type { MemberFlags } from "../targets/target.ts";
import type {
  ClusterBuilds,
  ClusterMember,
  LaunchedCluster,
  MemberExit,
  Reconfiguration,
  SpareMember,
} from "./cluster.ts";
import type { Logins } from "./credentials.ts";
import { MemberRecovery } from "./disaster-recovery.ts";
import { enableAuth } from "./enable-auth.ts";
import { type Host, throwIfExited } from "./host.ts";
import { type Claims, LeaderPoll } from "./leader-poll.ts";
import { Member } from "./member.ts";
import { MetadataLedger } from "./metadata/ledger.ts";
import { type ClusterOptions, clientTlsOf } from "./options.ts";
import { memberDataDir, memberLogFile } from "./paths.ts";
import { ProbedCluster } from "./probed-cluster.ts";
import { waitUntilReady } from "./ready.ts";
import { proxiesFor } from "./roles/layout.ts";
import { groupOf } from "./roles/redirects.ts";
import type { Instance, LaunchRole } from "./roles/role.ts";
import type { Scrape } from "./scrape.ts";

/** The time between SIGTERM and SIGKILL when members are stopped gracefully at the end of the run. */
const STOP_GRACE_MS = 3000;
/**
 * The time between SIGTERM and SIGKILL during the run. Go etcd waits several seconds for clients with an open watch.
 */
const TERMINATE_GRACE_MS = 15_000;
/** The time between SIGQUIT and SIGKILL. Go writes a dump in many small pieces. */
const DUMP_GRACE_MS = 8000;

type ByMember = Readonly<Record<string, number | null>>;

/** What the clusters of all roles share. */
export interface ClusterOwner<H extends Host>
  extends Required<Pick<LaunchedCluster, "roles" | "proxyVersion" | "stop" | "killAll">> {
  readonly host: H;
}

export class RoleCluster<H extends Host> extends ProbedCluster implements LaunchedCluster {
  readonly launched: this = this;
  readonly host: H;
  readonly roleName: string;
  readonly namePrefix: string;
  readonly linkedMembers: readonly string[];
  readonly proxyUrl: string;
  readonly proxyToken: string | undefined;
  readonly builds: ClusterBuilds;
  readonly logins: Logins | undefined;
  readonly tls: LaunchedCluster["tls"];
  readonly keys: ClusterOptions["clusterKeys"];
  readonly httpEndpoints: readonly string[];
  readonly disks: H["disks"];
  readonly failpoints: LaunchedCluster["failpoints"];
  readonly instruments: LaunchedCluster["instruments"];
  readonly disasterRecovery: MemberRecovery;
  spares: readonly SpareMember[];
  readonly ledger: MetadataLedger = new MetadataLedger();
  readonly #role: LaunchRole;
  readonly #leaderPoll = new LeaderPoll(() => this.#claims());
  readonly #options: ClusterOptions;
  readonly #owner: ClusterOwner<H>;
  readonly #prng: Prng;
  /** The initial members, and then the spares. */
  readonly #all: readonly Member[];
  /** The names of the current members. */
  readonly #roster: Set<string>;
  readonly #toDump = new Set<string>();

  constructor(role: LaunchRole, options: ClusterOptions, owner: ClusterOwner<H>) {
    const { host } = owner;
    const prng = new Prng(options.seed);
    const all = host.instances.filter((each) => each.role === role).map((each) => new Member(each, host, options));
    const endpoints = all.map(({ name, directClientEndpoint }) => [name, directClientEndpoint] as const);
    super(new Map(endpoints), prng, { login: options.logins?.operator, tls: clientTlsOf(options) });
    const { target, others = new Map() } = options;
    const initial = role.described === undefined ? target : { ...target, role: role.described };
    this.host = host;
    this.roleName = role.name;
    this.namePrefix = role.namePrefix;
    this.linkedMembers = host.instances.filter((each) => role.links.includes(each.role.name)).map(({ name }) => name);
    this.proxyUrl = host.proxyUrl;
    this.proxyToken = host.proxyToken;
    this.builds = { initial, others, whyNoDiskFault: (fault) => host.whyNoDiskFault(fault) };
    this.logins = options.logins;
    this.tls = clientTlsOf(options);
    this.keys = options.clusterKeys;
    this.httpEndpoints = all.flatMap(({ instance }) =>
      instance.httpPort === undefined ? [] : `https://${authority(instance.host, instance.httpPort)}`,
    );
    this.disks = host.disks;
    this.failpoints = host.failpoints;
    this.instruments = host.instruments;
    this.spares = all
      .filter(({ isSpare }) => isSpare)
      .map((spare) => ({ ...addressesOf(spare), peerUrl: spare.peerUrl }));
    this.disasterRecovery = new MemberRecovery(
      all.filter(({ isSpare }) => !isSpare),
      options,
    );
    this.#role = role;
    this.#options = options;
    this.#owner = owner;
    this.#prng = prng;
    this.#all = all;
    this.#roster = new Set(all.filter(({ isSpare }) => !isSpare).map(({ name }) => name));
    this.onExit(({ member }) => this.ended.add(member));
  }

  /** Peers need each other to become ready. Other processes start one by one, as the first may create a schema. */
  async startMembers(): Promise<void> {
    const role = this.#role;
    for (const group of role.hasPeers || hasStatusLeader(role) ? [this.#all] : this.#all.map((member) => [member])) {
      for (const member of group) await member.prepare();
      const initial = group.filter(({ isSpare }) => !isSpare);
      await Promise.all(initial.map((member) => member.restart()));
      for (const member of initial) await role.waitUntilUp?.(member);
    }
  }

  /** Waits for the first election, if Status names the role's leader. */
  async waitForElection(): Promise<void> {
    const { host } = this;
    const { signal, runDir } = this.#options;
    const watch = { logTail: (name: string) => host.logTail(name), throwIfExited: () => throwIfExited(host, runDir) };
    if (hasStatusLeader(this.#role)) await waitUntilReady({ cluster: this, prng: this.#prng, signal, ...watch });
  }

  /** Call it once all roles are up. Waits for the role's probe to find a leader, and enables authentication. */
  async waitUntilServing(): Promise<void> {
    const { logins } = this.#options;
    await this.#role.waitForOneLeader?.(this.#all);
    if (logins !== undefined) await enableAuth(this, logins, this.#prng);
  }

  async #claims(): Promise<Claims> {
    const running = this.members.filter(({ pid }) => pid !== null);
    const claims = running.map(
      async ({ name }) => [name, (await this.#role.leads?.(this.member(name))) ?? null] as const,
    );
    return new Map(await Promise.all(claims));
  }

  /**
   * Kills the members, because Go etcd's leader would spend the whole grace period on a transfer to peers that are
   * stopping too. They stop gracefully if their data is to be kept, and if a target file describes them: a killed
   * PostgreSQL, for one, leaves its shared memory behind.
   */
  async stopMembers(): Promise<void> {
    const isGraceful = this.#options.keepData || this.#role.described !== undefined;
    this.abandonMembers();
    await Promise.allSettled(
      this.#all.map(({ name, supervisor }) => {
        if (this.#toDump.has(name)) return supervisor.stopWithDump(DUMP_GRACE_MS);
        return isGraceful ? supervisor.stop(STOP_GRACE_MS) : supervisor.kill();
      }),
    );
    this.closeProbes();
  }

  /** The dump waits for the stop, because peers that outlived the member would log its loss. */
  dumpAtStop(name: string): boolean {
    const { server, supervisor } = this.member(name);
    if (server.dataFormat !== GO_ETCD_FORMAT || supervisor.pid === null) return false;
    this.#toDump.add(name);
    return true;
  }

  /** Gives up the members without waiting, for the host to end them. */
  abandonMembers(): void {
    for (const { supervisor } of this.#all) supervisor.abandon();
  }

  get members(): readonly ClusterMember[] {
    return this.#all
      .filter(({ name }) => this.#roster.has(name))
      .map((member) => ({
        ...addressesOf(member),
        pid: member.supervisor.pid,
        hasCrashed: member.supervisor.hasCrashed,
        dataDir: memberDataDir(this.#options.runDir, member.name),
      }));
  }

  get reconfiguration(): Reconfiguration {
    const dropSpare = (member: string): void => {
      this.spares = this.spares.filter(({ name }) => name !== member);
    };
    return {
      initial: this.#all.filter(({ isSpare }) => !isSpare).map(({ name }) => name),
      adopt: dropSpare,
      expectJoin: (member, isHindered) => this.member(member).supervisor.expectJoin(isHindered),
      setLeaving: (member, isLeaving) => {
        this.member(member).supervisor.removalExpected = isLeaving;
        if (isLeaving) this.leaving.add(member);
        else this.leaving.delete(member);
      },
      isLeaving: (member) => this.leaving.has(member),
      retire: async (member) => {
        await this.terminate(member);
        this.member(member).supervisor.abandon();
        this.#roster.delete(member);
        dropSpare(member);
      },
    };
  }

  get roles(): ReadonlyMap<string, LaunchedCluster> {
    return this.#owner.roles;
  }

  get proxyVersion(): string {
    return this.#owner.proxyVersion;
  }

  get memberPids(): readonly number[] {
    return this.members.flatMap(({ name }) => this.member(name).supervisor.localPid ?? []);
  }

  get helperPids(): readonly number[] | undefined {
    return this.host.helperPids;
  }

  proxiesFor(proxy: string): readonly string[] {
    return proxiesFor(proxy, this.host.instances);
  }

  async directConnections(): ReturnType<NonNullable<LaunchedCluster["directConnections"]>> {
    // Only the commands of a target file decide for themselves where they dial.
    if (this.#role.described === undefined || !this.#role.hasPeers) return [];
    const running = this.#all.filter(({ supervisor }) => supervisor.localPid !== null);
    const connections = running.map(async (member) => {
      // A redirected socket shows the address that it has dialled, so only a process that has left the group counts.
      const group = groupOf(member.instance, this.host.instances);
      const pids = member.supervisor.localPids.filter((pid) => group === null || hasOtherGroup(pid, group));
      const ports = await remotePortsOf(pids);
      const isDialled = ({ peerPort, clientPort }: Instance): boolean =>
        ports.includes(peerPort) || (group !== null && ports.includes(clientPort));
      const peers = running.filter((peer) => peer !== member && isDialled(peer.instance));
      return peers.map((peer) => ({ from: member.name, to: peer.name }));
    });
    return (await Promise.all(connections)).flat();
  }

  /** A proxy passes on the Status of the member behind it, so only the role can say whether it has a leader. */
  override async leader(onLeaderless?: (member: string, term: number) => void): ReturnType<LaunchedCluster["leader"]> {
    if (this.#role.hasLeaderProbe === true) return await this.#leaderPoll.leader();
    return this.#role.hasLeader ? await super.leader(onLeaderless) : null;
  }

  override async appliedIndexes(): Promise<ByMember> {
    return hasStatusLeader(this.#role) ? await super.appliedIndexes() : this.#unknown();
  }

  override async revisions(options?: RevisionOptions): Promise<ByMember> {
    return this.#role.hasApi ? await super.revisions(options) : this.#unknown();
  }

  override async servesLinearizable(
    member: string,
    timeoutMs: number,
    onError?: (error: Error) => void,
  ): Promise<boolean> {
    if (this.#role.hasApi) return await super.servesLinearizable(member, timeoutMs, onError);
    return (await this.#role.responds?.(this.member(member), timeoutMs)) ?? false;
  }

  override async scrape(member: string, timeoutMs: number, signal?: AbortSignal): Promise<Scrape | null> {
    const { instance } = this.member(member);
    const metrics = this.#role.metricsAt?.(instance);
    if (metrics === undefined) return await super.scrape(member, timeoutMs, signal);
    // The probe keeps its connection to the client port, which spares the member a handshake for each scrape.
    const get: HttpGet = (path) =>
      metrics.port === instance.clientPort
        ? this.httpGet(member, path, timeoutMs, signal)
        : this.member(member)
            .httpRequest({ port: metrics.port, path }, timeoutMs, signal)
            .catch(() => null);
    return await this.probeOf(member).scrapeWith(get, metrics.path);
  }

  healthEndpoint(name: string): HttpEndpoint | null {
    const member = this.member(name);
    const endpoint = this.#role.healthAt?.(member) ?? null;
    if (endpoint === null) return null;
    return { path: endpoint.path, request: (timeoutMs) => member.httpRequest(endpoint, timeoutMs) };
  }

  processUsage(member: string): ProcessUsage | null {
    const { localPid } = this.member(member).supervisor;
    return localPid === null ? null : processUsage(localPid);
  }

  onExit(listener: (exit: MemberExit) => void): void {
    this.host.events.exitListeners.push(listener);
  }

  onStart(listener: (member: string, pid: number) => void): void {
    this.host.events.startListeners.push(listener);
  }

  whyLogIncomplete(member: string): string | null {
    return this.host.whyLogIncomplete?.(member) ?? null;
  }

  logFile(member: string): string {
    return memberLogFile(this.#options.runDir, member);
  }

  allowCrash(member: string, allowed: boolean, only?: ExplainableExit): void {
    const { supervisor } = this.member(member);
    if (only === "no-space") supervisor.noSpaceAllowed = allowed;
    else supervisor.crashAllowed = allowed;
  }

  expectRemoval(spare: string): void {
    this.member(spare).supervisor.removalExpected = true;
  }

  protected override expectsRemoval(member: string): boolean {
    return this.member(member).supervisor.removalExpected;
  }

  async removeSpare(spare: string): Promise<void> {
    // Clients and checks expect any other member to stay until an event says otherwise.
    if (!this.spares.some(({ name }) => name === spare)) throw new Error(`${spare} is not a spare member`);
    this.#roster.delete(spare);
    await this.terminate(spare);
    this.member(spare).supervisor.removalExpected = false;
  }

  async kill(member: string): Promise<void> {
    await this.member(member).supervisor.kill();
  }

  async terminate(member: string): Promise<void> {
    await this.member(member).supervisor.terminate(TERMINATE_GRACE_MS);
  }

  async setTarget(member: string, target: string | null): Promise<string> {
    const server = target === null ? this.#options.target : this.#options.others?.get(target);
    if (server === undefined) throw new Error(`the cluster was launched without ${target}`);
    const roles = target === null ? undefined : this.#options.otherRoles?.get(target);
    this.member(member).server = server;
    this.member(member).upgradedRole = roles?.find(({ name }) => name === this.roleName);
    return server.label;
  }

  async prepareToJoin(member: string, peerUrls: readonly string[]): Promise<void> {
    await this.member(member).prepareToJoin(peerUrls);
    this.#roster.add(member);
  }

  async restart(name: string): Promise<void> {
    const member = this.member(name);
    assert(!member.isSpare || member.joins !== null, "a spare is prepared to join before it is started", { name });
    await member.restart();
  }

  async restartWith(member: string, flags: MemberFlags): Promise<void> {
    await this.member(member).restartWith(flags);
  }

  async pause(member: string): Promise<void> {
    await this.member(member).supervisor.pause();
  }

  async resume(member: string): Promise<void> {
    await this.member(member).supervisor.resume();
  }

  async isPaused(member: string): Promise<boolean> {
    return await this.member(member).supervisor.isPaused();
  }

  stop(): Promise<void> {
    return this.#owner.stop();
  }

  killAll(): void {
    this.#owner.killAll();
  }

  #unknown(): ByMember {
    return Object.fromEntries(this.members.map(({ name }) => [name, null]));
  }

  protected member(name: string): Member {
    const member = this.#all.find((each) => each.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member;
  }
}

function addressesOf({ name, clientEndpoint, directClientEndpoint }: SpareMember): Omit<SpareMember, "peerUrl"> {
  return { name, clientEndpoint, directClientEndpoint };
}
