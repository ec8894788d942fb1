import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { basename } from "node:path";
import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { describeLogTail } from "../../host/managed-process.ts";
import { processStart } from "../../host/pid.ts";
import { Ports } from "../../host/ports.ts";
import type { LogLevel, Resources } from "../../model/plan.ts";
import { LaunchError } from "../cluster.ts";
import type { Logins } from "../credentials.ts";
import { DISK_HOOKS_VARIABLE, hookFileName } from "../disks/disk-hooks.ts";
import { enableAuth } from "../enable-auth.ts";
import { PROXY_NAME } from "../process/driver.ts";
import type { ProxyControl } from "../proxies.ts";
import { firstResponse, waitUntilReady } from "../ready.ts";
import { formatFlags } from "../targets/command-line.ts";
import type { MemberFlags } from "../targets/target.ts";
import { type ContainerSpec, startContainer } from "./container.ts";
import { HOOKS_DIR, proxyMountPoint } from "./disks.ts";
import { DockerCluster, type MemberLife, type PublishedPorts } from "./driver.ts";
import { type Engine, engineErrorText, isLocal, withTimeout } from "./engine/engine.ts";
import type { ClusterImages } from "./images/model.ts";
import { labelsOf, type Owner } from "./labels.ts";
import {
  CLIENT_PORT,
  DATA_DIR,
  type MemberNode,
  memberAliases,
  PROXY_API_PORT,
  peerUrl,
  proxyAliases,
  proxySpecs,
  type Topology,
  topologyOf,
} from "./topology.ts";

/** As whom our images run, and who owns DATA_DIR in them. */
const IMAGE_USER = 1000;
const TOLD_MEGABYTES = 1;

export interface DockerLaunchOptions {
  readonly engine: Engine;
  readonly images: ClusterImages;
  readonly members: number;
  /** So many more get their networks, proxies and volumes, and join when a fault adds them. Default: none. */
  readonly spares?: number;
  readonly resources: Resources;
  readonly logLevel: LogLevel;
  /** Of each member, beyond those that it needs. */
  readonly flags: MemberFlags;
  /** Members are to be told how their disks behave. */
  readonly told?: boolean;
  /** The run's own folder: gets logs/, and data/ when that is to be kept. */
  readonly runDir: string;
  readonly connect: (url: string) => ProxyControl;
  readonly seed: number;
  readonly keepData: boolean;
  /** For `enableAuth`. */
  readonly logins?: Logins | undefined;
  readonly say: (text: string) => void;
  /** Ends the launch; afterwards the cluster is ended by `stop` alone. */
  readonly signal: AbortSignal;
}

/**
 * Makes the star of networks, the members' volumes and all containers, side by side; then the proxies, and waits until all members
 * serve through them under one leader. When it rejects (LaunchError, or the signal's reason), nothing is left in the engine.
 */
export async function launchInContainers(options: DockerLaunchOptions): Promise<DockerCluster> {
  const { engine, members, spares = 0, signal, say } = options;
  signal.throwIfAborted();
  if (!isLocal(engine))
    say(
      `the engine is not on this machine: ports are open at its address ${engine.address} to whoever reaches it, without passwords`,
    );
  const topology = topologyOf(randomBytes(6).toString("hex"), members + spares);
  const ports = new Ports();
  const prng = new Prng(options.seed);
  const published = await publish(topology, ports);
  const cluster = new DockerCluster({ ...options, topology, ports, published, prng });
  const launch = new Launch(options, topology, published, ports, cluster);
  try {
    await cluster.listen();
    await launch.firstOf(launch.start());
    await launch.firstOf(launch.connectProxy());
    await waitUntilReady({ cluster, prng, signal, logTail: (name) => launch.lastWords(name) });
    if (options.logins !== undefined) await enableAuth(cluster, options.logins, prng);
    return cluster;
  } catch (error) {
    await cluster.discard(launch.settled);
    if (signal.aborted || error instanceof LaunchError) throw error;
    throw new LaunchError(`the cluster could not be made in ${engine.url}: ${engineErrorText(error)}`);
  }
}

async function publish({ members }: Topology, ports: Ports): Promise<PublishedPorts> {
  const reserve = async (): Promise<ReadonlyMap<string, number>> => {
    const reserved = new Map<string, number>();
    for (const { name } of members) reserved.set(name, await ports.reserve());
    return reserved;
  };
  return { proxyApi: await ports.reserve(), client: await reserve(), direct: await reserve() };
}

class Launch {
  readonly #options: DockerLaunchOptions;
  readonly #topology: Topology;
  readonly #published: PublishedPorts;
  readonly #ports: Ports;
  readonly #cluster: DockerCluster;
  readonly #owner: Owner;
  readonly #begun: Promise<unknown>[] = [];
  /** Nothing new is begun. */
  #failed = false;

  constructor(
    options: DockerLaunchOptions,
    topology: Topology,
    published: PublishedPorts,
    ports: Ports,
    cluster: DockerCluster,
  ) {
    this.#options = options;
    this.#topology = topology;
    this.#published = published;
    this.#ports = ports;
    this.#cluster = cluster;
    const start = processStart(process.pid);
    assert(start !== null, "a running process has a start time", { pid: process.pid });
    const harness = { pid: process.pid, start };
    this.#owner = { cluster: topology.id, run: basename(options.runDir), host: hostname(), harness };
  }

  /** Resolves when nothing new can come into being any more. */
  get settled(): Promise<unknown> {
    this.#failed = true;
    return Promise.allSettled(this.#begun);
  }

  async start(): Promise<void> {
    const { members } = this.#topology;
    const { dataMegabytes } = this.#options.resources;
    const made = [
      ...members.flatMap((member) => [
        this.#network(member),
        this.#volume(member.objectName, member.name, dataMegabytes),
      ]),
      ...this.#shared.map(([volume]) => this.#volume(volume, PROXY_NAME, TOLD_MEGABYTES)),
    ];
    await Promise.all(made.map((each) => this.#begin(each)));
    const starts = members.map((member) =>
      this.#cluster.startMember(member.name, (life) =>
        startContainer(this.#options.engine, this.#memberSpec(member, life)),
      ),
    );
    const proxy = this.#cluster.startProxy(() => startContainer(this.#options.engine, this.#proxySpec()));
    await Promise.all([proxy, ...starts].map((each) => this.#begin(each)));
  }

  /** Waits for the proxy's API and makes the proxies. */
  async connectProxy(): Promise<void> {
    const { engine, images, signal } = this.#options;
    const { control, proxyUrl } = this.#cluster;
    const version = await firstResponse(() => control.version(), signal).catch(async (error: Error) => {
      signal.throwIfAborted();
      throw new LaunchError(
        `the proxy does not answer at ${proxyUrl}: ${error.message}; is the engine at ${engine.url} reached through a tunnel? Its ports are published on its own machine: name that machine in DOCKER_HOST; ${await this.lastWords(PROXY_NAME)}`,
      );
    });
    this.#cluster.proxyVersion = `${images.proxy.name} ${version}, in a container`;
    const { NetworkSettings } = await engine.dockerode
      .getContainer(this.#topology.proxyContainer)
      .inspect(withTimeout());
    const addressIn = ({ objectName: object }: MemberNode): string => {
      const address = NetworkSettings.Networks[object]?.IPAddress ?? "";
      assert(address !== "", "the proxy has an address in every member's network", { object });
      return address;
    };
    await control.populate(proxySpecs(this.#topology, addressIn));
  }

  /** Of a step and what makes waiting for it pointless: an abort, the end of a container. */
  async firstOf(step: Promise<void>): Promise<void> {
    const { signal } = this.#options;
    const given = new AbortController();
    step.catch(() => undefined);
    try {
      await Promise.race([
        step,
        new Promise<never>((_, reject) => {
          signal.addEventListener("abort", () => reject(signal.reason), { once: true, signal: given.signal });
          this.#cluster.onExit(({ member, code, signal: by }) => {
            if (given.signal.aborted) return;
            void this.lastWords(member).then((words) =>
              reject(new LaunchError(`${member} ended with ${by ?? `exit code ${code}`}; ${words}`)),
            );
          });
        }),
      ]);
    } finally {
      given.abort();
    }
  }

  async lastWords(name: string): Promise<string> {
    return describeLogTail(await this.#cluster.logOf(name));
  }

  async #begin<T>(made: Promise<T>): Promise<T> {
    this.#begun.push(made.catch(() => undefined));
    return await made;
  }

  async #network({ name, objectName: object }: MemberNode): Promise<void> {
    const { dockerode } = this.#options.engine;
    const Labels = labelsOf(this.#owner, name);
    await dockerode.createNetwork({ Name: object, CheckDuplicate: true, Driver: "bridge", Labels, ...withTimeout() });
  }

  /** Volumes that all containers have, with their paths. Members are told by one of its own, since their disks may be full. */
  get #shared(): readonly (readonly [string, string])[] {
    return this.#options.told === true ? [[`${this.#topology.proxyContainer}-told`, HOOKS_DIR]] : [];
  }

  /** In memory where it has a size. */
  async #volume(object: string, name: string, megabytes: number | null): Promise<void> {
    const { dockerode } = this.#options.engine;
    const Labels = labelsOf(this.#owner, name);
    const o = `size=${megabytes}m,uid=${IMAGE_USER},gid=${IMAGE_USER},mode=0700`;
    const inMemory = megabytes === null ? {} : { DriverOpts: { type: "tmpfs", device: "tmpfs", o } };
    await dockerode.createVolume({ Name: object, Labels, Driver: "local", ...inMemory, ...withTimeout() });
  }

  #memberSpec(member: MemberNode, { image, disks, peerUrls }: MemberLife): ContainerSpec {
    const { name, objectName: object } = member;
    const { resources, engine, logLevel, flags: more, told } = this.#options;
    const client = this.#published.client.get(name) as number;
    const direct = this.#published.direct.get(name) as number;
    const members = this.#topology.members.filter((each) => peerUrls.includes(peerUrl(each)));
    const flags = image.flags({
      name,
      token: this.#topology.id,
      // The volume stays: an empty disk is another folder in it.
      dataDir: `${DATA_DIR}/${name}${disks === 0 ? "" : `-${disks}`}`,
      listenPeerUrl: `http://0.0.0.0:${member.peerPort}`,
      listenClientUrl: `http://0.0.0.0:${CLIENT_PORT}`,
      advertiseClientUrl: `http://${engine.address}:${client}`,
      initialCluster: new Map(members.map((each) => [each.name, peerUrl(each)])),
      initialClusterState: disks === 0 ? "new" : "existing",
      peerRoutes: [],
      logLevel,
      extraFlags: formatFlags(image, more),
    });
    return {
      name: object,
      image: image.reference,
      command: [...image.args, ...flags],
      labels: labelsOf(this.#owner, name),
      networks: [{ name: object, aliases: memberAliases(member) }],
      ports: new Map([[CLIENT_PORT, direct]]),
      volumes: new Map([[object, DATA_DIR], ...this.#shared]),
      environment: told === true ? { [DISK_HOOKS_VARIABLE]: `${HOOKS_DIR}/${hookFileName(name)}` } : {},
      limits: resources,
      created: () => this.#release([direct]),
    };
  }

  #proxySpec(): ContainerSpec {
    const { images, seed, resources } = this.#options;
    const { members, proxyContainer } = this.#topology;
    const ports = new Map([[PROXY_API_PORT, this.#published.proxyApi]]);
    for (const { name, proxiedClientPort } of members)
      ports.set(proxiedClientPort, this.#published.client.get(name) as number);
    // A file system in memory lasts as long as someone has it mounted: a member that is killed must find its data again.
    const held = resources.dataMegabytes === null ? [] : members;
    return {
      name: proxyContainer,
      image: images.proxy.image,
      command: images.proxy.command(PROXY_API_PORT, seed),
      labels: labelsOf(this.#owner, PROXY_NAME),
      networks: members.map((member) => ({ name: member.objectName, aliases: proxyAliases(member, this.#topology) })),
      ports,
      volumes: new Map([
        ...held.map(({ name, objectName: object }) => [object, proxyMountPoint(name)] as const),
        ...this.#shared,
      ]),
      limits: { cpus: null, memoryMegabytes: null },
      created: () => this.#release([...ports.values()]),
    };
  }

  /** Just before the engine binds them. */
  async #release(ports: readonly number[]): Promise<void> {
    if (this.#failed || this.#options.signal.aborted) throw new Error("the launch has ended");
    for (const port of ports) await this.#ports.release(port);
  }
}
