/** What the hosts on 127.0.0.1 share: the ports, the proxy and the peer dialer as processes, and the members' disks. */
import { mkdirSync } from "node:fs";
import { chown } from "node:fs/promises";
import { LaunchError } from "../../cluster/cluster.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { MountedDisks } from "../../cluster/disks/mounts.ts";
import { type DiskWriter, ProcessDisks } from "../../cluster/disks/process-disks.ts";
import { MemberFailpoints } from "../../cluster/failpoints.ts";
import { ClusterEvents, HELPER_GRACE_MS, type Host, PROXY_NAME, type Slot } from "../../cluster/host.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import { localUrl, type ProxyControl, type ProxyProgram, TOKEN_VARIABLES } from "../../cluster/proxies.ts";
import { firstResponse } from "../../cluster/ready.ts";
import { fileRoles } from "../../cluster/roles/file-roles.ts";
import { reserveInstances, routesOf, withoutProxies } from "../../cluster/roles/layout.ts";
import { redirectRules } from "../../cluster/roles/redirects.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import { serverRole } from "../../cluster/roles/server-role.ts";
import { logTail, ManagedProcess } from "../../host/managed-process.ts";
import { RuleTable } from "../../host/nftables.ts";
import { ProcessRegistry } from "../../host/pid-registry.ts";
import { Ports } from "../../host/ports.ts";
import { describeLogTail } from "../../targets/crash-signature.ts";
import { dialerEnvironment, pingDialer, startDialer, withoutProxyVariables } from "./dialer.ts";

export interface LaunchOptions extends ClusterOptions {
  /** The Toxiproxy to run between the members (faults/network/proxy-program.ts). Null for direct connections. */
  readonly proxy: ProxyProgram | null;
}

/** The ports reserved for a cluster. */
export interface LocalNetwork {
  readonly ports: Ports;
  readonly instances: readonly Instance[];
  readonly proxyPort: number;
  readonly failpoints: MemberFailpoints | undefined;
}

/** Reserves the ports of the target's roles, and passes them to `createHost`. Releases them if either step fails. */
export async function withLocalNetwork<H>(
  options: LaunchOptions,
  createHost: (network: LocalNetwork) => H,
): Promise<H> {
  const { roles, members, target, signal } = options;
  signal?.throwIfAborted();
  const ports = new Ports();
  try {
    const all = roles === undefined ? [serverRole(options, target.peerDialing)] : fileRoles(roles, members);
    let reserved = await reserveInstances(all, ports, options.port);
    if (options.security?.includes("httpListener"))
      reserved = await Promise.all(reserved.map(async (each) => ({ ...each, httpPort: await ports.reserve() })));
    const instances = options.proxy === null ? withoutProxies(reserved) : reserved;
    const hasFailpoints = options.failpoints === true && roles === undefined;
    const failpoints = hasFailpoints ? await MemberFailpoints.reserve(instances, ports) : undefined;
    return createHost({ ports, instances, failpoints, proxyPort: await ports.reserve() });
  } catch (error) {
    await ports.close();
    throw error;
  }
}

/** Owns the ports, the helper processes and the mounts. A subclass runs the members. */
export abstract class LocalHost<S extends Slot & { readonly diskWriter: DiskWriter }> implements Host {
  readonly instances: readonly Instance[];
  readonly events: ClusterEvents = new ClusterEvents();
  readonly proxyUrl: string;
  readonly control: ProxyControl | null;
  readonly disks: ProcessDisks;
  readonly failpoints: MemberFailpoints | undefined;
  readonly registry: ProcessRegistry;
  readonly options: LaunchOptions;
  protected readonly slots: Map<string, S> = new Map();
  readonly #network: LocalNetwork;
  /** Where needed, the proxy, the peer dialer and the process that holds the mounts. */
  readonly #helpers: ManagedProcess[] = [];
  /** The members' dedicated file systems. Null if they write to the host's own. */
  #mounts: MountedDisks | null = null;
  /** Null unless the connections of some role are redirected to the proxies. */
  #redirects: RuleTable | null = null;

  constructor(options: LaunchOptions, network: LocalNetwork) {
    const { runDir, target, proxy } = options;
    const writerOf = (member: string): DiskWriter => {
      const slot = this.slots.get(member);
      if (slot === undefined) throw new Error(`the cluster has no member ${member}`);
      return slot.diskWriter;
    };
    this.options = options;
    this.#network = network;
    this.instances = network.instances;
    this.failpoints = network.failpoints;
    this.registry = ProcessRegistry.of(runDir, options);
    this.proxyUrl = proxy === null ? "" : localUrl(network.proxyPort);
    this.control = proxy?.connect(this.proxyUrl) ?? null;
    this.disks = new ProcessDisks({ runDir, target, mounts: () => this.#mounts, writerOf });
    this.events.startListeners.push((member) => this.disks.started(member));
  }

  abstract whyNoDiskFault(fault: DiskFaultType): string | null;
  protected abstract slotFor(instance: Instance): S;

  get helperPids(): readonly number[] {
    return this.#helpers.map(({ pid }) => pid);
  }

  /** What a command must be prefixed with to see the members' disks. */
  get commandPrefix(): readonly string[] {
    return this.#mounts?.commandPrefix ?? [];
  }

  createSlot(instance: Instance): Slot {
    const slot = this.slotFor(instance);
    this.slots.set(instance.name, slot);
    return slot;
  }

  async open(): Promise<string> {
    const description = await this.#openLinks();
    await this.#createDisks();
    return description;
  }

  /** Starts the proxies, and routes the peers through them. Resolves with their description. */
  async #openLinks(): Promise<string> {
    const { control } = this;
    const { proxy } = this.options;
    if (proxy === null || control === null) return "none (direct connections)";
    const proxyVersion = await this.#startProxy(proxy, control);
    const routes = routesOf(this.instances);
    for (const { listenPort } of routes) await this.#network.ports.release(listenPort);
    await control.populate(routes.map(({ listenPort, ...spec }) => spec));
    const rules = redirectRules(this.instances);
    if (rules.length > 0) this.#redirects = await RuleTable.create("redirects", rules);
    const dialling = this.instances.filter(({ role }) => role.peerDialing === "socks5");
    if (dialling.length > 0) await this.#startDialer(dialling);
    // The SOCKS5 hop adds latency, so the report mentions it.
    return dialling.length > 0 ? `${proxyVersion}, peers dialled through SOCKS5` : proxyVersion;
  }

  /** Frees an instance's ports, and gives its data directory to its role's user. */
  async handOver({ name, role: { user }, clientPort, peerPort, metricsPort, httpPort }: Instance): Promise<void> {
    for (const port of [clientPort, peerPort, metricsPort, httpPort])
      if (port !== undefined) await this.#network.ports.release(port);
    if (user !== undefined) await this.disks.use(name, (folder) => chown(folder, user.uid, user.gid));
  }

  /** Returns `environment` with the instance's SOCKS5 server as its proxy, if its role needs one. */
  withDialer({ role, socksPort }: Instance, environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
    if (role.peerDialing === "direct") return environment;
    if (role.peerDialing === "redirect" || this.options.proxy === null) return withoutProxyVariables(environment);
    return dialerEnvironment(environment, socksPort, role.peerScheme === "https");
  }

  async logTail(name: string): Promise<string> {
    await this.slots.get(name)?.flushLog?.();
    return describeLogTail(memberLogFile(this.options.runDir, name));
  }

  async close(): Promise<void> {
    this.disks.close();
    // Failing to save the data must not keep the run from its verdict.
    await this.#mounts?.save().catch(() => undefined);
    await Promise.all(this.#helpers.map((helper) => helper.stop(HELPER_GRACE_MS)));
    // Rules that remain match only a member's group, and end with the namespace.
    await this.#redirects?.remove().catch(() => undefined);
    await this.#network.ports.close();
    this.registry.close();
  }

  killAll(): void {
    for (const helper of this.#helpers) void helper.kill();
  }

  /** Starts Toxiproxy, without any proxies. Resolves with its name and version. */
  async #startProxy(proxy: ProxyProgram, control: ProxyControl): Promise<string> {
    const { runDir, seed } = this.options;
    const { ports, proxyPort } = this.#network;
    await ports.release(proxyPort);
    const helper = ManagedProcess.start({
      name: PROXY_NAME,
      command: proxy.command(proxyPort, seed),
      // A token that the user has set for another Toxiproxy would lock faultline out of this one.
      environment: { ...process.env, [TOKEN_VARIABLES.path]: undefined, [TOKEN_VARIABLES.header]: undefined },
      logFile: memberLogFile(runDir, PROXY_NAME),
      registry: this.registry,
    });
    const version = await this.#awaitHelper(helper, "the proxy", () => control.version());
    return `${proxy.name} ${proxy.version ?? version}`;
  }

  async #startDialer(instances: readonly Instance[]): Promise<void> {
    for (const { socksPort } of instances) await this.#network.ports.release(socksPort);
    const helper = startDialer(instances, (name) => memberLogFile(this.options.runDir, name), this.registry);
    await this.#awaitHelper(helper, "the peer dialer", () => pingDialer(instances));
  }

  /** Creates the members' data directories, each on its own file system if a fault needs that. */
  async #createDisks(): Promise<void> {
    const { runDir, disks } = this.options;
    const dataDirs = [...this.slots.keys()].map((name) => memberDataDir(runDir, name));
    for (const dataDir of dataDirs) mkdirSync(dataDir, { recursive: true });
    if (disks?.megabytes === undefined && disks?.powerLoss !== true) return;
    const logFile = memberLogFile(runDir, "own-disks");
    this.#mounts = await MountedDisks.mount(dataDirs, disks, { logFile, registry: this.registry });
    this.#addHelper(this.#mounts.process);
  }

  /** Takes ownership of a helper that is starting, and retries `request` until it responds. */
  async #awaitHelper<T>(helper: ManagedProcess, what: string, request: () => Promise<T>): Promise<T> {
    const { signal } = this.options;
    this.#addHelper(helper);
    return await firstResponse(request, signal, () => helper.exit !== null).catch((error: Error) => {
      signal?.throwIfAborted();
      throw new LaunchError(`${what} did not start: ${error.message}\n${logTail(helper.logFile)}`);
    });
  }

  #addHelper(helper: ManagedProcess): void {
    this.#helpers.push(helper);
    void helper.exited.then((exit) => this.events.helperExited(helper.name, exit));
  }
}
