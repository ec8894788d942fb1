/** The driver that runs members and the proxy as containers, in the star of networks that topology.ts describes. */
import { createWriteStream } from "node:fs";
import { dirname } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { assert } from "../../../base/assert.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { makeDirectories } from "../../../env/node/directories.ts";
import { LaunchError } from "../../cluster/cluster.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import {
  type Driver,
  type DriverEvents,
  type DriverMember,
  HELPER_GRACE_MS,
  type MemberConfig,
  PROXY_NAME,
} from "../../cluster/host.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import type { ProxyControl } from "../../cluster/proxies.ts";
import { exitText, firstResponse } from "../../cluster/ready.ts";
import type { StorageEnvironment } from "../../host/environment.ts";
import { describeLogTail, type ProcessExit } from "../../host/managed-process.ts";
import type { Ports } from "../../host/ports.ts";
import { removeCluster, removeLater } from "./cleanup.ts";
import { type ContainerSpec, startContainer } from "./container.ts";
import { type DieEventWatch, watchDieEvents } from "./die-events.ts";
import { DockerDisks, whyNoDiskFault } from "./disks.ts";
import { type EngineContainer, engineErrorText, withTimeout } from "./engine/engine.ts";
import type { MemberImage } from "./images/model.ts";
import type { ClusterLayout, DockerLaunchOptions } from "./layout.ts";
import { flushed, LogFile } from "./log-file.ts";
import { exitOf, MemberContainer } from "./member-container.ts";
import { inspectStorage } from "./storage.ts";
import { DATA_DIR, type MemberNode, memberAliases, peerUrl, proxySpecs } from "./topology.ts";

/** The name in the exit event that reports a lost connection to the engine. */
const ENGINE_NAME = "docker engine";

interface ContainerMember extends DriverMember<MemberImage> {
  readonly node: MemberNode;
  readonly supervisor: MemberContainer;
}

/** Owns the ports, and everything in the engine that is labelled with the cluster's ID. */
export class DockerDriver implements Driver<MemberImage> {
  readonly members: readonly ContainerMember[];
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: DockerDisks;
  readonly #options: DockerLaunchOptions;
  readonly #layout: ClusterLayout;
  readonly #ports: Ports;
  readonly #events: DriverEvents;
  readonly #proxyLog: LogFile;
  /** Members whose container has been created. A spare gets one only when it joins. */
  readonly #created = new Set<MemberNode>();
  /** The launch's requests that create a container, network or volume. `discard` waits for them. */
  readonly #creations: Promise<unknown>[] = [];
  #dieEvents: DieEventWatch | null = null;
  /** Fails the launch, if it is still in progress. */
  #failLaunch: ((name: string, exit: ProcessExit) => void) | null = null;
  /** Set once shutdown has begun, after which no container may start. */
  #isClosing = false;

  constructor(options: DockerLaunchOptions, layout: ClusterLayout, ports: Ports, events: DriverEvents) {
    this.#options = options;
    this.#layout = layout;
    this.#ports = ports;
    this.#events = events;
    const { members, proxyContainer } = layout.topology;
    this.members = members.map((node) => this.#createMember(node));
    this.proxyUrl = layout.proxyUrl;
    this.control = options.connect(this.proxyUrl);
    this.disks = new DockerDisks(options.engine, proxyContainer);
    this.#proxyLog = this.#logFile(PROXY_NAME, proxyContainer);
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoDiskFault(this.#options.target, fault);
  }

  /** Rejects as soon as the signal aborts or a container exits. */
  async start(configs: ReadonlyMap<string, MemberConfig<MemberImage>>): Promise<string> {
    const { engine, signal } = this.#options;
    this.#dieEvents = await watchDieEvents(
      engine,
      this.#layout.topology.id,
      (part, exitCode) => this.#died(part, exitCode),
      () => this.#helperExited(ENGINE_NAME, { code: null, signal: null }),
    );
    signal.throwIfAborted();
    const done = new AbortController();
    const failed = new Promise<never>((_, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason), { signal: done.signal });
      this.#failLaunch = (name, exit) =>
        void this.logTail(name).then((tail) => reject(new LaunchError(`${name} ${exitText(exit)}; ${tail}`)));
    });
    try {
      await Promise.race([this.#createAll(configs), failed]);
      return await Promise.race([this.#createProxies(), failed]);
    } finally {
      this.#failLaunch = null;
      done.abort();
    }
  }

  async logTail(name: string): Promise<string> {
    const log = this.members.find((member) => member.name === name)?.supervisor.log ?? this.#proxyLog;
    await flushed(log);
    return describeLogTail(log.path);
  }

  /** Measures the file system of the members' data, inside the first member's container. */
  async storage(): Promise<StorageEnvironment> {
    return await inspectStorage(this.#options.engine, this.#nodeOf("n1").objectName, DATA_DIR);
  }

  /** Detaches a member from its network, like a pulled cable: peers, clients and probes all lose it. */
  async disconnect(member: string): Promise<void> {
    const { objectName } = this.#nodeOf(member);
    const request = { Container: objectName, Force: true, ...withTimeout() };
    await this.#options.engine.dockerode.getNetwork(objectName).disconnect(request);
  }

  async reconnect(member: string): Promise<void> {
    const node = this.#nodeOf(member);
    // A disconnect drops the aliases and the published ports. Docker restores only the ports.
    const request = { Container: node.objectName, EndpointConfig: { Aliases: [...memberAliases(node)] } };
    await this.#options.engine.dockerode.getNetwork(node.objectName).connect({ ...request, ...withTimeout() });
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    const proxy = this.#container(this.#layout.topology.proxyContainer);
    await proxy.stop({ t: Math.ceil(HELPER_GRACE_MS / 1000), ...withTimeout() }).catch(() => undefined);
    await Promise.all([...this.members.map(({ supervisor }) => supervisor.log), this.#proxyLog].map(flushed));
    if (this.#options.keepData) await Promise.all([...this.#created].map((node) => this.#saveData(node)));
    await this.#removeAll();
    await this.#release();
  }

  /** Removes everything twice: the first pass unblocks requests in flight, and those may still create something. */
  async discard(): Promise<void> {
    this.#isClosing = true;
    await this.#removeAll();
    await Promise.allSettled(this.#creations);
    await this.#removeAll();
    await this.#release();
  }

  killAll(): void {
    this.#isClosing = true;
    removeLater(this.#layout.topology.id);
  }

  /** Creates the networks and volumes, and then the containers, each group concurrently. */
  async #createAll(configs: ReadonlyMap<string, MemberConfig<MemberImage>>): Promise<void> {
    const { dockerode } = this.#options.engine;
    const all = (requests: readonly Promise<unknown>[]): Promise<unknown> => {
      this.#creations.push(...requests);
      return Promise.all(requests);
    };
    await all([
      ...this.#layout.networks().map((network) => dockerode.createNetwork({ ...network, ...withTimeout() })),
      ...this.#layout.volumes().map((volume) => dockerode.createVolume({ ...volume, ...withTimeout() })),
    ]);
    if (this.#isClosing) return;
    await all([
      this.#startContainer(this.#layout.proxyContainer()).then(() => this.#proxyLog.follow()),
      ...this.members.flatMap(({ node, supervisor }) => {
        const config = configs.get(node.name);
        return config === undefined ? [] : [supervisor.startFirst(() => this.#startMember(node, config))];
      }),
    ]);
  }

  /** Waits for the proxy's API, and creates a proxy for each link. Resolves with the proxy's description. */
  async #createProxies(): Promise<string> {
    const { engine, proxy, signal } = this.#options;
    const { topology } = this.#layout;
    const version = await firstResponse(
      () => this.control.version(),
      signal,
      () => this.#isClosing,
    ).catch(async (error: Error) => {
      signal.throwIfAborted();
      const advice = `if the engine at ${engine.url} is reached through a tunnel, name its machine in DOCKER_HOST, because ports are published there`;
      const tail = await this.logTail(PROXY_NAME);
      throw new LaunchError(`the proxy does not respond at ${this.proxyUrl}: ${error.message}; ${advice}; ${tail}`);
    });
    const { NetworkSettings } = await this.#container(topology.proxyContainer).inspect(withTimeout());
    const addressIn = ({ objectName }: MemberNode): string => {
      const address = NetworkSettings.Networks[objectName]?.IPAddress ?? "";
      assert(address !== "", "the proxy has an address in every member's network", { objectName });
      return address;
    };
    await this.control.populate(proxySpecs(topology, addressIn));
    return `${proxy.name} ${version}, in a container`;
  }

  async #startMember(node: MemberNode, config: MemberConfig<MemberImage>): Promise<void> {
    await this.#startContainer(this.#layout.memberContainer(node, config));
    this.#created.add(node);
  }

  async #startContainer(spec: ContainerSpec): Promise<void> {
    // The ports stay reserved until just before the engine binds them.
    await startContainer(this.#options.engine, spec, async () => {
      if (this.#isClosing || this.#options.signal.aborted) throw new Error("the cluster is shutting down");
      for (const port of spec.ports.values()) await this.#ports.release(port);
    });
  }

  #died(part: string, exitCode: number): void {
    const member = this.members.find(({ name }) => name === part);
    if (member !== undefined) member.supervisor.died(exitCode);
    else {
      this.#proxyLog.follow();
      this.#helperExited(part, exitOf(exitCode));
    }
  }

  #helperExited(name: string, exit: ProcessExit): void {
    this.#failLaunch?.(name, exit);
    this.#events.helperExited(name, exit);
  }

  async #removeAll(): Promise<void> {
    const { engine, log } = this.#options;
    try {
      await removeCluster(engine, this.#layout.topology.id);
    } catch (error) {
      log(`cannot remove this run's containers; the next run tries again: ${engineErrorText(error)}`);
    }
  }

  async #release(): Promise<void> {
    this.#dieEvents?.close();
    await this.#ports.close();
  }

  /** Copies the member's volume to data/NAME.tar in the run folder. */
  async #saveData({ name, objectName }: MemberNode): Promise<void> {
    const { runDir, log } = this.#options;
    const file = `${memberDataDir(runDir, name)}.tar`;
    try {
      makeDirectories(dirname(file));
      const archive = await this.#container(objectName).getArchive({ path: DATA_DIR });
      await pipeline(archive as Readable, createWriteStream(file));
    } catch (error) {
      log(`cannot save the data of ${name}: ${engineErrorText(error)}`);
    }
  }

  #createMember(node: MemberNode): ContainerMember {
    const { name, objectName } = node;
    const supervisor = new MemberContainer({
      member: name,
      container: this.#container(objectName),
      log: this.#logFile(name, objectName),
      clock: nodeClock,
      started: (pid) => this.#events.started(name, pid),
      exited: (exit) => {
        this.#failLaunch?.(name, exit);
        this.#events.exited(exit);
      },
    });
    return {
      name,
      clientEndpoint: this.#layout.clientEndpoint(name, "client"),
      directClientEndpoint: this.#layout.clientEndpoint(name, "direct"),
      peerUrl: peerUrl(node),
      node,
      supervisor,
      configure: (config) => supervisor.replace(() => this.#startMember(node, config)),
      async restart() {
        await supervisor.kill();
        await supervisor.start();
      },
    };
  }

  /** A handle by name, which works before the container exists and after it is replaced. */
  #container(name: string): EngineContainer {
    return this.#options.engine.dockerode.getContainer(name);
  }

  #logFile(name: string, container: string): LogFile {
    const { engine, runDir } = this.#options;
    return new LogFile(memberLogFile(runDir, name), this.#container(container), engine.dockerode.modem);
  }

  #nodeOf(name: string): MemberNode {
    const member = this.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member.node;
  }
}
