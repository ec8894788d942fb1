/** Creates and starts one container. */
import type Dockerode from "dockerode";
import type { Resources } from "../../model/plan.ts";
import type { Engine } from "./engine/engine.ts";

const MEGABYTE: number = 1024 * 1024;
/** The engine keeps two log files of this size for each container. */
const LOG_OPTIONS = { Type: "json-file", Config: { "max-size": "32m", "max-file": "2" } } as const;

export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  /** The arguments for the image's entry point. */
  readonly command: readonly string[];
  readonly environment?: Record<string, string>;
  readonly labels: Record<string, string>;
  /** The networks that the container joins. Its ports are published through the first. */
  readonly networks: readonly { readonly name: string; readonly aliases: readonly string[] }[];
  /** Maps container ports to host ports. */
  readonly ports: ReadonlyMap<number, number>;
  /** Maps volume names to mount points. */
  readonly volumes: ReadonlyMap<string, string>;
  readonly limits: Pick<Resources, "cpus" | "memoryMegabytes">;
}

/**
 * Resolves once the container has started, and has either published its ports or exited, which the engine's `die` event
 * reports. `beforeStart` runs after it is created, and may reject to prevent the start. Options that testcontainers
 * lacks are set on its raw Docker configuration.
 */
export async function startContainer(
  engine: Engine,
  spec: ContainerSpec,
  beforeStart: () => Promise<void>,
): Promise<void> {
  const { testcontainers, dockerode } = engine;
  const { name, command, labels, networks, ports, volumes, limits } = spec;
  const [first, ...others] = networks;
  // The class is declared here because testcontainers is loaded on demand.
  class Container extends testcontainers.GenericContainer {
    protected override async beforeContainerCreated(): Promise<void> {
      const { hostConfig, createOpts } = this;
      // By default, Docker publishes ports on all of the host's interfaces.
      for (const bindings of Object.values<Dockerode.PortBinding[]>(hostConfig.PortBindings))
        for (const binding of bindings) binding.HostIp = engine.bindAddress;
      // With testcontainers' own method for aliases, the container would also join the default network.
      if (first !== undefined)
        createOpts.NetworkingConfig = { EndpointsConfig: { [first.name]: { Aliases: [...first.aliases] } } };
      Object.assign(hostConfig, commonHostConfig(limits), dnsConfig(engine));
      // An image's health check would spawn processes in every container during the measurement.
      createOpts.Healthcheck = { Test: ["NONE"] };
    }

    protected override async containerCreated(id: string): Promise<void> {
      for (const { name: network, aliases } of others)
        await dockerode.getNetwork(network).connect({ Container: id, EndpointConfig: { Aliases: [...aliases] } });
      await beforeStart();
    }
  }
  const container = new Container(spec.image)
    .withName(name)
    .withCommand([...command])
    .withEnvironment(spec.environment ?? {})
    .withLabels(labels)
    .withNetworkMode(first?.name ?? "none")
    .withExposedPorts(...[...ports].map(([inside, host]) => ({ container: inside, host })))
    .withBindMounts([...volumes].map(([source, target]) => ({ source, target })))
    // testcontainers' reaper needs an image that may be unavailable. cleanup.ts removes leftovers by label instead.
    .withAutoCleanup(false)
    // Readiness is checked in ready.ts.
    .withWaitStrategy(testcontainers.Wait.forAll([]));
  await container.start();
}

/** Keeps lookups of stopped members short, and on the host. */
function dnsConfig({ product }: Engine): Dockerode.HostConfig {
  return {
    // Docker's DNS gets an upstream server where nothing listens. In Podman, this setting would replace the engine's
    // DNS, which does not forward names without a dot anyway.
    ...(product === "Docker" && { Dns: ["127.0.0.1"] }),
    DnsSearch: ["."],
    // With no upstream server, Docker 20.10's DNS never responds, and glibc would wait 10 s by default.
    DnsOptions: ["timeout:1", "attempts:1"],
  };
}

/** The log's and the container's resource limits. */
export function commonHostConfig({ cpus, memoryMegabytes }: ContainerSpec["limits"]): Dockerode.HostConfig {
  return {
    LogConfig: LOG_OPTIONS,
    ...(cpus === null ? {} : { NanoCpus: Math.round(cpus * 1e9) }),
    // A combined limit equal to the memory limit disables swap.
    ...(memoryMegabytes === null ? {} : { Memory: memoryMegabytes * MEGABYTE, MemorySwap: memoryMegabytes * MEGABYTE }),
  };
}
