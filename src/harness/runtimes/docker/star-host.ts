/** The host that runs members and the proxy as containers, in the star of networks that topology.ts describes. */
import { createWriteStream, mkdirSync } from "node:fs";
import { dirname } from "node:path";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { isDeepStrictEqual } from "node:util";
import { assert } from "../../../base/assert.ts";
import { LaunchError } from "../../cluster/cluster.ts";
import { launchOn } from "../../cluster/deployment.ts";
import { type DiskFaultType, whyNotInContainers } from "../../cluster/disk-faults.ts";
import {
  ClusterEvents,
  HELPER_GRACE_MS,
  type Host,
  PROXY_NAME,
  type RestoreJob,
  type Slot,
} from "../../cluster/host.ts";
import type { RoleCluster } from "../../cluster/launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import type { ProxyControl } from "../../cluster/proxies.ts";
import { firstResponse } from "../../cluster/ready.ts";
import { reserveInstances } from "../../cluster/roles/layout.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import { serverRole } from "../../cluster/roles/server-role.ts";
import type { Command } from "../../cluster/supervisor.ts";
import type { StorageEnvironment } from "../../host/environment.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { Ports } from "../../host/ports.ts";
import type { MachineEnvironment } from "../../model/samples.ts";
import { describeLogTail } from "../../targets/crash-signature.ts";
import { removeCluster, removeIfKilled, removeLater } from "./cleanup.ts";
import { type ContainerSpec, startContainer } from "./container.ts";
import { type DieEventWatch, watchDieEvents } from "./die-events.ts";
import { DockerDisks } from "./disks.ts";
import { createNetwork, createVolume, type EngineContainer, engineErrorText, withTimeout } from "./engine/engine.ts";
import { BIND_VARIABLE, isLoopback } from "./engine/published.ts";
import { ClusterLayout, type DockerLaunchOptions, RESTORE_PART } from "./layout.ts";
import { LogFile } from "./log-file.ts";
import { exitOf, MemberContainer } from "./member-container.ts";
import { flushed } from "./output.ts";
import { adoptContainer } from "./processes.ts";
import { restoreInContainer } from "./restore.ts";
import { inspectStorage, nodeVersionIn } from "./storage.ts";
import { DATA_DIR, type MemberNode, proxySpecs } from "./topology.ts";

export type DockerCluster = RoleCluster<StarHost>;

const SHUTTING_DOWN = "the cluster is shutting down";

/** Owns the ports, and everything in the engine that is labelled with the cluster's ID. */
class StarHost implements Host {
  readonly instances: readonly Instance[];
  readonly events: ClusterEvents = new ClusterEvents();
  readonly proxyUrl: string;
  readonly proxyToken: string | undefined;
  readonly control: ProxyControl;
  readonly disks: DockerDisks;
  /** The proxy's process, once it runs on this host. */
  readonly helperPids: number[] = [];
  readonly #options: DockerLaunchOptions;
  readonly #layout: ClusterLayout;
  readonly #ports: Ports;
  readonly #proxyLog: LogFile;
  readonly #slots = new Map<string, StarSlot>();
  /** Members whose container has been created. A spare gets one only when it joins. */
  readonly #created = new Set<MemberNode>();
  /** The requests in flight that create a container, network, volume or event stream. `discard` waits for them. */
  readonly #creations = new Set<Promise<unknown>>();
  #dieEvents: DieEventWatch | null = null;
  #cancelRemoval: (() => void) | null = null;
  /** Set once shutdown has begun, after which nothing may be created. */
  #isClosing = false;

  constructor(options: DockerLaunchOptions, layout: ClusterLayout, ports: Ports) {
    const { proxyContainer } = layout.topology;
    this.#options = options;
    this.#layout = layout;
    this.#ports = ports;
    this.instances = layout.instances;
    this.proxyUrl = layout.proxyUrl;
    this.proxyToken = layout.proxyToken;
    this.control = options.connect(this.proxyUrl, this.proxyToken);
    this.disks = new DockerDisks(options.engine, proxyContainer);
    this.#proxyLog = this.#logFile(PROXY_NAME, proxyContainer);
  }

  whyLogIncomplete(name: string): string | null {
    return this.#slots.get(name)?.logFailure ?? null;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNotInContainers(this.#options.target, fault);
  }

  createSlot({ name }: Instance): Slot {
    const node = this.#nodeOf(name);
    const create: SlotActions["create"] = async (command, onCreated) => {
      await this.#startContainer(this.#layout.memberContainer(node, command), onCreated);
      this.#created.add(node);
    };
    const restore: Restore = (dataDir, job) =>
      restoreInContainer(this.#options.engine, this.#layout.restorePlace(node), dataDir, job);
    const slot = new StarSlot(name, this.#container(node.objectName), this.#logFile(name, node.objectName), {
      create,
      restore,
    });
    this.#slots.set(name, slot);
    return slot;
  }

  async open(): Promise<string> {
    const { engine } = this.#options;
    this.#cancelRemoval = removeIfKilled(this.#layout.topology.id);
    await this.#create(async () => {
      const died = (part: string, exitCode: number): void => this.#died(part, exitCode);
      this.#dieEvents = await watchDieEvents(engine, this.#layout.topology.id, died, this.events);
    });
    await Promise.all([
      ...this.#layout.networks().map((each) => this.#create(() => createNetwork(engine, each))),
      ...this.#layout.volumes().map((each) => this.#create(() => createVolume(engine, each))),
    ]);
    await this.#startContainer(this.#layout.proxyContainer());
    this.#proxyLog.follow();
    return await this.#createProxies();
  }

  async logTail(name: string): Promise<string> {
    const slot = this.#slots.get(name);
    await (slot?.flushLog() ?? flushed(this.#proxyLog));
    return describeLogTail(slot?.logFile ?? this.#proxyLog.path);
  }

  /** Measures the file system of the members' data, by that of the first member. */
  async storage(): Promise<StorageEnvironment> {
    return await inspectStorage(this.#options.engine, this.#nodeOf("n1").objectName, DATA_DIR);
  }

  /** The Node of the first member's image, which need not be this host's. Empty if the server does not use it. */
  async nodeVersion(): Promise<Pick<MachineEnvironment, "memberNode">> {
    const { engine, target } = this.#options;
    const memberNode = target.runsOnNode === true && (await nodeVersionIn(engine, this.#nodeOf("n1").objectName));
    return memberNode ? { memberNode } : {};
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    const proxy = this.#container(this.#layout.topology.proxyContainer);
    await proxy.stop({ t: Math.ceil(HELPER_GRACE_MS / 1000), ...withTimeout() }).catch(() => undefined);
    await Promise.all([...[...this.#slots.values()].map((slot) => slot.flushLog()), flushed(this.#proxyLog)]);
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

  /** Sends a request that creates something in the engine, unless the cluster is shutting down. */
  async #create(request: () => Promise<unknown>): Promise<void> {
    if (this.#isClosing) throw new Error(SHUTTING_DOWN);
    const creation = request();
    this.#creations.add(creation);
    await creation.finally(() => this.#creations.delete(creation));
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
      const advice = `if the engine at ${engine.url} is reached through a tunnel, name its machine in DOCKER_HOST, because ports are published there, at ${engine.bindAddress} (${BIND_VARIABLE})`;
      const tail = await this.logTail(PROXY_NAME);
      const { origin } = new URL(this.proxyUrl);
      throw new LaunchError(`the proxy does not respond at ${origin}: ${error.message}; ${advice}; ${tail}`);
    });
    const inspected = await this.#container(topology.proxyContainer).inspect(withTimeout());
    if (adoptContainer(inspected)) this.helperPids.push(inspected.State.Pid);
    const addressIn = ({ objectName }: MemberNode): string => {
      const address = inspected.NetworkSettings.Networks[objectName]?.IPAddress ?? "";
      assert(address !== "", "the proxy has an address in every member's network", { objectName });
      return address;
    };
    await this.control.populate(proxySpecs(topology, addressIn));
    return `${proxy.name} ${version}, in a container`;
  }

  async #startContainer(spec: ContainerSpec, onCreated?: () => Promise<void>): Promise<void> {
    const beforeStart = async (): Promise<void> => {
      await onCreated?.();
      if (this.#isClosing || this.#options.signal.aborted) throw new Error(SHUTTING_DOWN);
      // The ports stay reserved until just before the engine binds them.
      for (const port of spec.ports.values()) await this.#ports.release(port);
    };
    await this.#create(() => startContainer(this.#options.engine, spec, beforeStart));
  }

  #died(part: string, exitCode: number): void {
    if (part === RESTORE_PART) return;
    const slot = this.#slots.get(part);
    if (slot !== undefined) slot.died(exitCode);
    else {
      this.#proxyLog.follow();
      this.events.helperExited(part, exitOf(exitCode));
    }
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
    this.#cancelRemoval?.();
    this.#dieEvents?.close();
    this.#proxyLog.release();
    for (const slot of this.#slots.values()) slot.releaseLog();
    await this.#ports.close();
  }

  /** Copies the member's volume to data/NAME.tar in the run folder. */
  async #saveData({ name, objectName }: MemberNode): Promise<void> {
    const { runDir, log } = this.#options;
    const file = `${memberDataDir(runDir, name)}.tar`;
    try {
      mkdirSync(dirname(file), { recursive: true });
      const archive = await this.#container(objectName).getArchive({ path: DATA_DIR });
      await pipeline(archive as Readable, createWriteStream(file));
    } catch (error) {
      log(`cannot save the data of ${name}: ${engineErrorText(error)}`);
    }
  }

  #container(name: string): EngineContainer {
    return this.#options.engine.dockerode.getContainer(name);
  }

  #logFile(name: string, container: string): LogFile {
    const { engine, runDir } = this.#options;
    return new LogFile(memberLogFile(runDir, name), this.#container(container), engine.dockerode.modem);
  }

  #nodeOf(member: string): MemberNode {
    const node = this.#layout.topology.members.find(({ name }) => name === member);
    if (node === undefined) throw new Error(`the cluster has no member ${member}`);
    return node;
  }
}

type Restore = (dataDir: string, job: RestoreJob) => Promise<ProcessExit>;

/** What a slot has its host do in the engine. */
interface SlotActions {
  /** Creates the container, waits for `onCreated`, and starts it. */
  readonly create: (command: Command, onCreated: () => Promise<void>) => Promise<void>;
  readonly restore: Restore;
}

/** A member's container. It is replaced only when its command changes, as in an upgrade or a join. */
class StarSlot extends MemberContainer implements Slot {
  readonly #name: string;
  readonly #actions: SlotActions;
  /** How often the data has been cleared. */
  #generation = 0;
  /** The command of the existing container, or null if there is none. */
  #command: Command | null = null;

  constructor(name: string, container: EngineContainer, log: LogFile, actions: SlotActions) {
    super(container, log);
    this.#name = name;
    this.#actions = actions;
  }

  /** The volume outlives the container, so an empty data directory is a new folder in it. */
  get dataDir(): string {
    return `${DATA_DIR}/${this.#name}${this.#generation === 0 ? "" : `-${this.#generation}`}`;
  }

  async clearData(): Promise<void> {
    this.#generation++;
  }

  restoreData(job: RestoreJob): Promise<ProcessExit> {
    return this.#actions.restore(this.dataDir, job);
  }

  async run(): Promise<never> {
    throw new Error("only containers on the host's network run commands beside a member");
  }

  protected canReuse(command: Command): boolean {
    return isDeepStrictEqual(command, this.#command);
  }

  protected async create(command: Command): Promise<void> {
    this.#command = null;
    await this.#actions.create(command, () => this.sendKeys());
    this.#command = command;
  }
}

/**
 * Launches members n1 to nN behind their proxies. If it rejects, with `LaunchError` or the signal's reason, nothing is
 * left in the engine.
 */
export async function launchInContainers(options: DockerLaunchOptions): Promise<DockerCluster> {
  const { engine, signal, log } = options;
  signal.throwIfAborted();
  if (!isLoopback(engine.bindAddress))
    log(`the members' ports at ${engine.bindAddress} on the engine's machine are open without authentication`);
  const ports = new Ports();
  const instances = await reserveInstances([serverRole(options)], ports, options.port).catch(async (error: unknown) => {
    await ports.close();
    throw error;
  });
  const layout = new ClusterLayout(options, instances, await ports.reserve());
  const host = new StarHost(options, layout, ports);
  try {
    return await launchOn(host, options);
  } catch (error) {
    if (signal.aborted || error instanceof LaunchError) throw error;
    throw new LaunchError(`cannot create the cluster in ${engine.url}: ${engineErrorText(error)}`);
  }
}
