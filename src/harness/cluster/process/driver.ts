/** The driver that runs members, the proxy and the other helpers as processes on 127.0.0.1. */
import { mkdirSync } from "node:fs";
import { basename } from "node:path";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { describeLogTail, logTail, ManagedProcess } from "../../host/managed-process.ts";
import { ProcessRegistry } from "../../host/pid-registry.ts";
import type { Ports } from "../../host/ports.ts";
import { LaunchError } from "../cluster.ts";
import type { DiskFaultType } from "../disk-faults.ts";
import { DISK_HOOKS_VARIABLE } from "../disks/disk-hooks.ts";
import { MountedDisks } from "../disks/mounts.ts";
import { hookFile, ProcessDisks, whyNoDiskFault } from "../disks/process-disks.ts";
import {
  type Driver,
  type DriverEvents,
  type DriverMember,
  HELPER_GRACE_MS,
  type MemberConfig,
  PROXY_NAME,
} from "../driver.ts";
import type { MemberFailpoints } from "../failpoints.ts";
import type { ClusterOptions } from "../launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../paths.ts";
import { createProxies, localUrl, type MemberAddresses, type ProxyControl, type ProxyProgram } from "../proxies.ts";
import { firstResponse } from "../ready.ts";
import { memberEnvironment } from "../targets/command-line.ts";
import { dialerEnvironment, peerUrlOf, pingDialer, startDialer } from "../targets/dialer.ts";
import type { Program } from "../targets/target.ts";
import { Supervisor } from "./supervisor.ts";

export interface LaunchOptions extends ClusterOptions<Program> {
  /** The Toxiproxy to run between the members (faults/network/proxy-program.ts). */
  readonly proxy: ProxyProgram;
}

/** The ports reserved for a cluster. */
interface Network {
  readonly ports: Ports;
  readonly addresses: readonly MemberAddresses[];
  readonly proxyPort: number;
  readonly failpoints?: MemberFailpoints | undefined;
}

interface ProcessMember extends DriverMember<Program> {
  readonly supervisor: Supervisor;
}

export class ProcessDriver implements Driver<Program> {
  readonly members: readonly ProcessMember[];
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: ProcessDisks;
  readonly #options: LaunchOptions;
  readonly #network: Network;
  readonly #events: DriverEvents;
  readonly #registry: ProcessRegistry;
  /** The proxy, and where needed the peer dialer and the process that holds the mounts. */
  readonly #helpers: ManagedProcess[] = [];
  readonly #configs = new Map<string, MemberConfig<Program>>();
  /** The members' dedicated file systems. Null if they write to the host's own. */
  #mounts: MountedDisks | null = null;

  /** Takes ownership of `network.ports`. */
  constructor(options: LaunchOptions, network: Network, events: DriverEvents) {
    this.#options = options;
    this.#network = network;
    this.#events = events;
    this.#registry = new ProcessRegistry(options.runDir, options);
    this.members = network.addresses.map((addresses) => this.#createMember(addresses));
    this.proxyUrl = localUrl(network.proxyPort);
    this.control = options.proxy.connect(this.proxyUrl);
    this.disks = new ProcessDisks({
      runDir: options.runDir,
      target: options.target,
      mounts: () => this.#mounts,
      supervisorOf: (member) => this.#supervisorOf(member),
    });
  }

  get helperPids(): readonly number[] {
    return this.#helpers.map(({ pid }) => pid);
  }

  get failpoints(): MemberFailpoints | undefined {
    return this.#network.failpoints;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoDiskFault(this.#options.target, fault);
  }

  async start(configs: ReadonlyMap<string, MemberConfig<Program>>): Promise<string> {
    const { runDir, target, disks } = this.#options;
    const { ports, addresses } = this.#network;
    const dataDirs = addresses.map(({ name }) => memberDataDir(runDir, name));
    for (const dataDir of dataDirs) mkdirSync(dataDir, { recursive: true });
    const proxyVersion = await this.#startProxy();
    if (target.peerDialing === "socks5") await this.#startDialer();
    if (disks?.megabytes !== undefined || disks?.powerLoss === true) {
      const logFile = memberLogFile(runDir, "own-disks");
      this.#mounts = await MountedDisks.mount(dataDirs, disks, { logFile, registry: this.#registry });
      this.#addHelper(this.#mounts.process);
    }
    for (const [name, config] of configs) this.#configs.set(name, config);
    for (const { name, clientPort, peerPort } of addresses) {
      await ports.release(clientPort);
      await ports.release(peerPort);
      if (configs.has(name)) this.#supervisorOf(name).start();
    }
    // The SOCKS5 hop adds latency, so the report mentions it.
    return target.peerDialing === "socks5" ? `${proxyVersion}, peers dialled through SOCKS5` : proxyVersion;
  }

  async logTail(name: string): Promise<string> {
    return describeLogTail(memberLogFile(this.#options.runDir, name));
  }

  async close(): Promise<void> {
    this.disks.close();
    // Failing to save the data must not keep the run from its verdict.
    await this.#mounts?.save().catch(() => undefined);
    await Promise.all(this.#helpers.map((helper) => helper.stop(HELPER_GRACE_MS)));
    await this.#network.ports.close();
    this.#registry.close();
  }

  killAll(): void {
    for (const helper of this.#helpers) void helper.kill();
  }

  async #startProxy(): Promise<string> {
    const { proxy, runDir, seed } = this.#options;
    const { ports, addresses, proxyPort } = this.#network;
    await ports.release(proxyPort);
    const helper = ManagedProcess.start({
      name: PROXY_NAME,
      command: proxy.command(proxyPort, seed),
      logFile: memberLogFile(runDir, PROXY_NAME),
      registry: this.#registry,
    });
    const version = await this.#awaitHelper(helper, "the proxy", () => this.control.version());
    await createProxies(addresses, ports, this.control);
    return `${proxy.name} ${proxy.version ?? version}`;
  }

  async #startDialer(): Promise<void> {
    const { ports, addresses } = this.#network;
    for (const { socksPort } of addresses) await ports.release(socksPort);
    const helper = startDialer(addresses, (name) => memberLogFile(this.#options.runDir, name), this.#registry);
    await this.#awaitHelper(helper, "the peer dialer", () => pingDialer(addresses));
  }

  /** Takes ownership of a helper that is starting, and retries `request` until it responds. */
  async #awaitHelper<T>(helper: ManagedProcess, what: string, request: () => Promise<T>): Promise<T> {
    const { signal } = this.#options;
    this.#addHelper(helper);
    return await firstResponse(request, signal, () => helper.exit !== null).catch((error: Error) => {
      signal?.throwIfAborted();
      throw new LaunchError(`${what} did not start: ${error.message}\n${logTail(helper.logFile)}`);
    });
  }

  #addHelper(helper: ManagedProcess): void {
    this.#helpers.push(helper);
    void helper.exited.then((exit) => this.#events.helperExited(helper.name, exit));
  }

  #createMember(addresses: MemberAddresses): ProcessMember {
    const { name } = addresses;
    const supervisor = new Supervisor({
      member: name,
      start: () => this.#spawn(addresses),
      clock: nodeClock,
      acceptPanic: this.failpoints?.acceptPanic.bind(this.failpoints, name),
      started: (pid) => this.#events.started(name, pid),
      exited: (exit) => this.#events.exited(exit),
    });
    return {
      name,
      clientEndpoint: localUrl(addresses.proxiedClientPort),
      directClientEndpoint: localUrl(addresses.clientPort),
      peerUrl: this.#peerUrl(peerUrlOf(this.#options.target, addresses)),
      supervisor,
      configure: async (config) => {
        const generation = this.#configs.get(name)?.generation ?? 0;
        this.#configs.set(name, config);
        if (config.generation !== generation) await this.disks.empty(name);
      },
      restart: () =>
        this.disks.use(name, async () => {
          await supervisor.kill();
          supervisor.start();
        }),
    };
  }

  #spawn(addresses: MemberAddresses): ManagedProcess {
    const { runDir, target, disks, peerTls } = this.#options;
    const { name, dialPorts } = addresses;
    const config = this.#configs.get(name);
    assert(config !== undefined, "a spare is prepared to join before it is started", { name });
    const flags = config.server.flags({
      ...config.settings,
      token: basename(runDir),
      dataDir: memberDataDir(runDir, name),
      listenPeerUrl: this.#peerUrl(localUrl(addresses.peerPort)),
      listenClientUrl: localUrl(addresses.clientPort),
      advertiseClientUrl: localUrl(addresses.proxiedClientPort),
      peerRoutes: this.members.flatMap((peer) => {
        const port = dialPorts.get(peer.name);
        return port === undefined
          ? []
          : [{ name: peer.name, peerUrl: peer.peerUrl, proxyUrl: this.#peerUrl(localUrl(port)) }];
      }),
    });
    let environment = { ...memberEnvironment(), ...config.environment, ...this.failpoints?.environmentAtStart(name) };
    if (target.peerDialing === "socks5") environment = dialerEnvironment(environment, addresses.socksPort, peerTls);
    if (disks?.injectable === true) environment[DISK_HOOKS_VARIABLE] = hookFile(runDir, name);
    return ManagedProcess.start({
      name,
      command: [...(this.#mounts?.commandPrefix ?? []), ...config.server.command, ...flags],
      environment,
      logFile: memberLogFile(runDir, name),
      registry: this.#registry,
    });
  }

  /** Gives a URL for peer traffic the scheme that the members use between each other. */
  #peerUrl(url: string): string {
    return this.#options.peerTls === true ? url.replace("http:", "https:") : url;
  }

  #supervisorOf(name: string): Supervisor {
    const member = this.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member.supervisor;
  }
}
