/** The driver that runs members, the proxy and the other helpers as processes on 127.0.0.1. */
import { basename } from "node:path";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { DISK_HOOKS_VARIABLE } from "../../cluster/disks/disk-hooks.ts";
import { hookFile, type ProcessDisks, whyNoDiskFault } from "../../cluster/disks/process-disks.ts";
import type { MemberFailpoints } from "../../cluster/failpoints.ts";
import type { Driver, DriverEvents, DriverMember, MemberConfig } from "../../cluster/host.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import { createProxies, localUrl, type MemberAddresses, type ProxyControl } from "../../cluster/proxies.ts";
import { describeLogTail, ManagedProcess } from "../../host/managed-process.ts";
import { memberEnvironment } from "../../targets/command-line.ts";
import type { Program } from "../../targets/target.ts";
import { dialerEnvironment, peerUrlOf } from "./dialer.ts";
import { type HostPorts, type LaunchOptions, ProcessHost } from "./host.ts";
import { Supervisor } from "./supervisor.ts";

/** The ports reserved for a cluster. */
interface Network extends HostPorts {
  readonly addresses: readonly MemberAddresses[];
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
  readonly #host: ProcessHost;
  readonly #configs = new Map<string, MemberConfig<Program>>();

  /** Takes ownership of `network.ports`. */
  constructor(options: LaunchOptions, network: Network, events: DriverEvents) {
    this.#options = options;
    this.#network = network;
    this.#events = events;
    this.#host = new ProcessHost(options, network, events, (member) => this.#supervisorOf(member));
    this.members = network.addresses.map((addresses) => this.#createMember(addresses));
    this.proxyUrl = this.#host.proxyUrl;
    this.control = this.#host.control;
    this.disks = this.#host.disks;
  }

  get helperPids(): readonly number[] {
    return this.#host.helperPids;
  }

  get failpoints(): MemberFailpoints | undefined {
    return this.#network.failpoints;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoDiskFault(this.#options.target, fault);
  }

  async start(configs: ReadonlyMap<string, MemberConfig<Program>>): Promise<string> {
    const { target } = this.#options;
    const { ports, addresses } = this.#network;
    const proxyVersion = await this.#host.startProxy();
    await createProxies(addresses, ports, this.control);
    if (target.peerDialing === "socks5") await this.#host.startDialer(addresses);
    await this.#host.createDisks(addresses.map(({ name }) => name));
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
    await this.#host.close();
  }

  killAll(): void {
    this.#host.killAll();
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
      command: [...this.#host.commandPrefix, ...config.server.command, ...flags],
      environment,
      logFile: memberLogFile(runDir, name),
      registry: this.#host.registry,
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
