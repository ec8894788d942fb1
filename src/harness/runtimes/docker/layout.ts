/** Describes the networks, volumes and containers of one cluster, for the driver to create. */
import { hostname } from "node:os";
import { basename } from "node:path";
import type Dockerode from "dockerode";
import { assert } from "../../../base/assert.ts";
import { DISK_HOOKS_VARIABLE, hookFileName } from "../../cluster/disks/disk-hooks.ts";
import { type MemberConfig, PROXY_NAME } from "../../cluster/host.ts";
import type { ClusterOptions } from "../../cluster/launched-cluster.ts";
import type { ProxyControl } from "../../cluster/proxies.ts";
import { processStart } from "../../host/pid.ts";
import type { Resources } from "../../model/plan.ts";
import type { ContainerSpec } from "./container.ts";
import { HOOKS_DIR, proxyMountPoint } from "./disks.ts";
import type { Engine } from "./engine/engine.ts";
import type { MemberImage, ProxyImage } from "./images/model.ts";
import { labelsOf, type Owner } from "./labels.ts";
import {
  CLIENT_PORT,
  DATA_DIR,
  type MemberNode,
  memberAliases,
  PROXY_API_PORT,
  proxyAliases,
  type Topology,
} from "./topology.ts";

/** The user ID that our images run as, and that owns DATA_DIR in them. */
const IMAGE_USER = 1000;
const HOOKS_VOLUME_MEGABYTES = 1;

export interface DockerLaunchOptions extends ClusterOptions<MemberImage> {
  readonly engine: Engine;
  readonly proxy: ProxyImage;
  readonly connect: (url: string) => ProxyControl;
  /**
   * The containers' resource limits. The members' volumes are sized by `resources.dataMegabytes`, not by
   * `disks.megabytes`.
   */
  readonly resources: Resources;
  /** Shows warnings, and errors during cleanup, when it is too late to fail the run. */
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

/** The ports that are published on the engine's host. */
export interface PublishedPorts {
  readonly proxyApi: number;
  /** Each member's client port through the proxy. */
  readonly client: ReadonlyMap<string, number>;
  /** Each member's client port that bypasses the proxy. */
  readonly direct: ReadonlyMap<string, number>;
}

export class ClusterLayout {
  readonly topology: Topology;
  readonly #options: DockerLaunchOptions;
  readonly #published: PublishedPorts;
  readonly #owner: Owner;
  /** The disk hooks' volume and its mount point, if needed. It is separate because a member's own disk may be full. */
  readonly #sharedVolumes: readonly (readonly [string, string])[];

  constructor(options: DockerLaunchOptions, topology: Topology, published: PublishedPorts) {
    const start = processStart(process.pid);
    assert(start !== null, "a running process has a start time", { pid: process.pid });
    const harness = { pid: process.pid, start };
    this.topology = topology;
    this.#options = options;
    this.#published = published;
    this.#owner = { cluster: topology.id, run: basename(options.runDir), host: hostname(), harness };
    this.#sharedVolumes = options.disks?.injectable === true ? [[`${topology.proxyContainer}-hooks`, HOOKS_DIR]] : [];
  }

  get proxyUrl(): string {
    return this.#url(this.#published.proxyApi);
  }

  clientEndpoint(member: string, route: "client" | "direct"): string {
    return this.#url(this.#published[route].get(member) as number);
  }

  networks(): readonly Dockerode.NetworkCreateOptions[] {
    return this.topology.members.map(({ name, objectName }) => ({
      Name: objectName,
      CheckDuplicate: true,
      Driver: "bridge",
      Labels: labelsOf(this.#owner, name),
    }));
  }

  volumes(): readonly Dockerode.VolumeCreateOptions[] {
    const { dataMegabytes } = this.#options.resources;
    return [
      ...this.topology.members.map(({ name, objectName }) => this.#volume(objectName, name, dataMegabytes)),
      ...this.#sharedVolumes.map(([volume]) => this.#volume(volume, PROXY_NAME, HOOKS_VOLUME_MEGABYTES)),
    ];
  }

  memberContainer(member: MemberNode, config: MemberConfig<MemberImage>): ContainerSpec {
    const { server, generation, settings, environment } = config;
    const { name, objectName } = member;
    const flags = server.flags({
      ...settings,
      token: this.topology.id,
      // The volume outlives the container, so an empty data directory is a new folder in it.
      dataDir: `${DATA_DIR}/${name}${generation === 0 ? "" : `-${generation}`}`,
      listenPeerUrl: `http://0.0.0.0:${member.peerPort}`,
      listenClientUrl: `http://0.0.0.0:${CLIENT_PORT}`,
      advertiseClientUrl: this.clientEndpoint(name, "client"),
      peerRoutes: [],
    });
    const hasHooks = this.#sharedVolumes.length > 0;
    return {
      name: objectName,
      image: server.reference,
      command: [...server.args, ...flags],
      labels: labelsOf(this.#owner, name),
      networks: [{ name: objectName, aliases: memberAliases(member) }],
      ports: new Map([[CLIENT_PORT, this.#published.direct.get(name) as number]]),
      volumes: new Map([[objectName, DATA_DIR], ...this.#sharedVolumes]),
      environment: { ...environment, ...(hasHooks && { [DISK_HOOKS_VARIABLE]: `${HOOKS_DIR}/${hookFileName(name)}` }) },
      limits: this.#options.resources,
    };
  }

  proxyContainer(): ContainerSpec {
    const { proxy, seed, resources } = this.#options;
    const { members, proxyContainer } = this.topology;
    const ports = new Map([[PROXY_API_PORT, this.#published.proxyApi]]);
    for (const { name, proxiedClientPort } of members)
      ports.set(proxiedClientPort, this.#published.client.get(name) as number);
    // The proxy's container also mounts each tmpfs volume: a tmpfs keeps its content only while it is mounted, and a
    // killed member must find its data again.
    const held = resources.dataMegabytes === null ? [] : members;
    const dataVolumes = held.map(({ name, objectName }) => [objectName, proxyMountPoint(name)] as const);
    return {
      name: proxyContainer,
      image: proxy.image,
      command: proxy.command(PROXY_API_PORT, seed),
      labels: labelsOf(this.#owner, PROXY_NAME),
      networks: members.map((member) => ({ name: member.objectName, aliases: proxyAliases(member, this.topology) })),
      ports,
      volumes: new Map([...dataVolumes, ...this.#sharedVolumes]),
      limits: { cpus: null, memoryMegabytes: null },
    };
  }

  /** Describes a volume. With `megabytes` it is a tmpfs of that size. */
  #volume(name: string, part: string, megabytes: number | null): Dockerode.VolumeCreateOptions {
    const o = `size=${megabytes}m,uid=${IMAGE_USER},gid=${IMAGE_USER},mode=0700`;
    const tmpfs = megabytes === null ? {} : { DriverOpts: { type: "tmpfs", device: "tmpfs", o } };
    return { Name: name, Labels: labelsOf(this.#owner, part), Driver: "local", ...tmpfs };
  }

  #url(port: number): string {
    return `http://${this.#options.engine.address}:${port}`;
  }
}
