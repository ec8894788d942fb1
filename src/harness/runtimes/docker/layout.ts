/** Describes the networks, volumes and containers of one cluster, for the host to create. */

import { randomBytes } from "node:crypto";
import type Dockerode from "dockerode";
import { authority } from "../../../base/authority.ts";
import { DISK_HOOKS_VARIABLE, hookFileName } from "../../cluster/disks/disk-hooks.ts";
import { PROXY_NAME } from "../../cluster/host.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import { type ProxyControl, TOKEN_VARIABLES } from "../../cluster/proxies.ts";
import type { Instance } from "../../cluster/roles/role.ts";
import type { Command } from "../../cluster/supervisor.ts";
import type { Resources } from "../../model/plan.ts";
import { clientSchemeOf } from "../../model/security.ts";
import type { ContainerSpec } from "./container.ts";
import { HOOKS_DIR, proxyMountPoint } from "./disks.ts";
import type { Engine } from "./engine/engine.ts";
import type { ProxyImage } from "./images/model.ts";
import { labelsOf, newOwner, type Owner } from "./labels.ts";
import type { RestorePlace } from "./restore.ts";
import {
  CLIENT_PORT,
  DATA_DIR,
  type MemberNode,
  memberAliases,
  PROXY_API_PORT,
  peerUrl,
  proxyAliases,
  type Topology,
  topologyOf,
} from "./topology.ts";

/** The user ID that our images run as, and that owns DATA_DIR in them. */
const IMAGE_USER = 1000;
const HOOKS_VOLUME_MEGABYTES = 1;
const TOKEN_BYTES = 16;

/** The part of a cluster that the containers of the restore tool are labelled as. */
export const RESTORE_PART = "restore";

export interface DockerLaunchOptions extends ClusterOptions {
  readonly engine: Engine;
  readonly proxy: ProxyImage;
  readonly connect: (url: string, token: string | undefined) => ProxyControl;
  /**
   * The containers' resource limits. The members' volumes are sized by `resources.dataMegabytes`, not by
   * `disks.megabytes`.
   */
  readonly resources: Resources;
  /** Shows warnings, and errors during cleanup, when it is too late to fail the run. */
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

export class ClusterLayout {
  readonly topology: Topology;
  /** The members as the harness reaches them: their client ports are those published on the engine's host. */
  readonly instances: readonly Instance[];
  readonly proxyUrl: string;
  /** See `LaunchedCluster.proxyToken`. */
  readonly proxyToken: string | undefined;
  readonly #options: DockerLaunchOptions;
  readonly #proxyPort: number;
  /** What the proxy's API requires of every request. */
  readonly #token: string = randomBytes(TOKEN_BYTES).toString("hex");
  readonly #owner: Owner;
  /** The disk hooks' volume and its mount point, if needed. It is separate because a member's own disk may be full. */
  readonly #sharedVolumes: readonly (readonly [string, string])[];

  /** `proxyPort` is where the proxy's API is published. */
  constructor(options: DockerLaunchOptions, reserved: readonly Instance[], proxyPort: number) {
    const { address } = options.engine;
    this.#owner = newOwner(options.runDir);
    const topology = topologyOf(this.#owner.cluster, reserved.length);
    this.topology = topology;
    this.instances = topology.members.map((node, i) => ({
      ...(reserved[i] as Instance),
      host: address,
      proxyHost: address,
      routedPeerUrl: peerUrl(node),
      listenUrls: {
        listenClientUrl: `${clientSchemeOf(options.security)}://0.0.0.0:${CLIENT_PORT}`,
        listenPeerUrl: `http://0.0.0.0:${node.peerPort}`,
      },
    }));
    const isInPath = options.proxy.tokenIn === "path";
    this.proxyUrl = `http://${authority(address, proxyPort)}${isInPath ? `/${this.#token}` : ""}`;
    this.proxyToken = isInPath ? undefined : this.#token;
    this.#options = options;
    this.#proxyPort = proxyPort;
    this.#sharedVolumes = options.disks?.injectable === true ? [[`${topology.proxyContainer}-hooks`, HOOKS_DIR]] : [];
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

  memberContainer(member: MemberNode, { argv, environment, image }: Command): ContainerSpec {
    const { name, objectName } = member;
    const hasHooks = this.#sharedVolumes.length > 0;
    return {
      name: objectName,
      image: image as string,
      command: argv,
      labels: labelsOf(this.#owner, name),
      networks: [{ name: objectName, aliases: memberAliases(member) }],
      ports: new Map([[CLIENT_PORT, this.#instanceOf(name).clientPort]]),
      volumes: new Map([[objectName, DATA_DIR], ...this.#sharedVolumes]),
      environment: { ...environment, ...(hasHooks && { [DISK_HOOKS_VARIABLE]: `${HOOKS_DIR}/${hookFileName(name)}` }) },
      limits: this.#options.resources,
    };
  }

  restorePlace(member: MemberNode): RestorePlace {
    return {
      labels: labelsOf(this.#owner, RESTORE_PART),
      networks: [{ name: member.objectName, aliases: memberAliases(member) }],
      volumes: new Map([[member.objectName, DATA_DIR]]),
    };
  }

  proxyContainer(): ContainerSpec {
    const { proxy, seed, resources } = this.#options;
    const { members, proxyContainer } = this.topology;
    const ports = new Map([[PROXY_API_PORT, this.#proxyPort]]);
    for (const { name, proxiedClientPort } of members)
      ports.set(proxiedClientPort, this.#instanceOf(name).proxiedClientPort);
    // The proxy's container also mounts each tmpfs volume: a tmpfs keeps its content only while it is mounted, and a
    // killed member must find its data again.
    const held = resources.dataMegabytes === null ? [] : members;
    const dataVolumes = held.map(({ name, objectName }) => [objectName, proxyMountPoint(name)] as const);
    return {
      name: proxyContainer,
      image: proxy.image,
      command: proxy.command(PROXY_API_PORT, seed),
      environment: { [TOKEN_VARIABLES[proxy.tokenIn]]: this.#token },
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

  #instanceOf(member: string): Instance {
    return this.instances.find(({ name }) => name === member) as Instance;
  }
}
