/** What the processes of one cluster share: the proxy, the peer dialer, their disks, and the record of what runs. */
import { mkdirSync } from "node:fs";
import { LaunchError } from "../../cluster/cluster.ts";
import { MountedDisks } from "../../cluster/disks/mounts.ts";
import { ProcessDisks, type ProcessDisksOptions } from "../../cluster/disks/process-disks.ts";
import { type DriverEvents, HELPER_GRACE_MS, PROXY_NAME } from "../../cluster/host.ts";
import type { ClusterOptions } from "../../cluster/launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import { localUrl, type MemberAddresses, type ProxyControl, type ProxyProgram } from "../../cluster/proxies.ts";
import { firstResponse } from "../../cluster/ready.ts";
import { logTail, ManagedProcess } from "../../host/managed-process.ts";
import { ProcessRegistry } from "../../host/pid-registry.ts";
import type { Ports } from "../../host/ports.ts";
import type { Program } from "../../targets/target.ts";
import { pingDialer, startDialer } from "./dialer.ts";

export interface LaunchOptions extends ClusterOptions<Program> {
  /** The Toxiproxy to run between the members (faults/network/proxy-program.ts). */
  readonly proxy: ProxyProgram;
}

/** The ports reserved for a cluster. */
export interface HostPorts {
  readonly ports: Ports;
  readonly proxyPort: number;
}

/** Owns the ports, the helper processes and the mounts. */
export class ProcessHost {
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: ProcessDisks;
  readonly registry: ProcessRegistry;
  readonly #options: LaunchOptions;
  readonly #network: HostPorts;
  readonly #events: DriverEvents;
  /** The proxy, and where needed the peer dialer and the process that holds the mounts. */
  readonly #helpers: ManagedProcess[] = [];
  /** The members' dedicated file systems. Null if they write to the host's own. */
  #mounts: MountedDisks | null = null;

  constructor(
    options: LaunchOptions,
    network: HostPorts,
    events: DriverEvents,
    writerOf: ProcessDisksOptions["writerOf"],
  ) {
    const { runDir, target, proxy } = options;
    this.#options = options;
    this.#network = network;
    this.#events = events;
    this.registry = new ProcessRegistry(runDir, options);
    this.proxyUrl = localUrl(network.proxyPort);
    this.control = proxy.connect(this.proxyUrl);
    this.disks = new ProcessDisks({ runDir, target, mounts: () => this.#mounts, writerOf });
  }

  get helperPids(): readonly number[] {
    return this.#helpers.map(({ pid }) => pid);
  }

  /** What a command must be prefixed with to see the members' disks. */
  get commandPrefix(): readonly string[] {
    return this.#mounts?.commandPrefix ?? [];
  }

  /** Starts Toxiproxy, without any proxies. Resolves with its name and version. */
  async startProxy(): Promise<string> {
    const { proxy, runDir, seed } = this.#options;
    const { ports, proxyPort } = this.#network;
    await ports.release(proxyPort);
    const helper = ManagedProcess.start({
      name: PROXY_NAME,
      command: proxy.command(proxyPort, seed),
      logFile: memberLogFile(runDir, PROXY_NAME),
      registry: this.registry,
    });
    const version = await this.#awaitHelper(helper, "the proxy", () => this.control.version());
    return `${proxy.name} ${proxy.version ?? version}`;
  }

  async startDialer(addresses: readonly MemberAddresses[]): Promise<void> {
    for (const { socksPort } of addresses) await this.#network.ports.release(socksPort);
    const helper = startDialer(addresses, (name) => memberLogFile(this.#options.runDir, name), this.registry);
    await this.#awaitHelper(helper, "the peer dialer", () => pingDialer(addresses));
  }

  /** Creates the members' data directories, each on its own file system if a fault needs that. */
  async createDisks(members: readonly string[]): Promise<void> {
    const { runDir, disks } = this.#options;
    const dataDirs = members.map((name) => memberDataDir(runDir, name));
    for (const dataDir of dataDirs) mkdirSync(dataDir, { recursive: true });
    if (disks?.megabytes === undefined && disks?.powerLoss !== true) return;
    const logFile = memberLogFile(runDir, "own-disks");
    this.#mounts = await MountedDisks.mount(dataDirs, disks, { logFile, registry: this.registry });
    this.#addHelper(this.#mounts.process);
  }

  /** Stops the helpers and releases everything. Call after the members have stopped. */
  async close(): Promise<void> {
    this.disks.close();
    // Failing to save the data must not keep the run from its verdict.
    await this.#mounts?.save().catch(() => undefined);
    await Promise.all(this.#helpers.map((helper) => helper.stop(HELPER_GRACE_MS)));
    await this.#network.ports.close();
    this.registry.close();
  }

  killAll(): void {
    for (const helper of this.#helpers) void helper.kill();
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
}
