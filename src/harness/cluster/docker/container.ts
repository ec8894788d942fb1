import type { Resources } from "../../model/plan.ts";
import type { Engine } from "./engine/engine.ts";

const MEGABYTE: number = 1024 * 1024;
/** Of what a container says: the engine keeps two files of this size. */
const LOG_OPTIONS = { Type: "json-file", Config: { "max-size": "32m", "max-file": "2" } } as const;

export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  /** Arguments of the image's entry point. */
  readonly command: readonly string[];
  readonly environment?: Record<string, string>;
  readonly labels: Record<string, string>;
  /** The first one is that of its published ports. */
  readonly networks: readonly { readonly name: string; readonly aliases: readonly string[] }[];
  /** Port inside -> port outside. */
  readonly ports: ReadonlyMap<number, number>;
  /** Volume -> path. */
  readonly volumes: ReadonlyMap<string, string>;
  readonly limits: Pick<Resources, "cpus" | "memoryMegabytes">;
}

/** Resolves when it has been started and its ports are published. Made by testcontainers, with what that has no words for. */
export async function startContainer(
  engine: Engine,
  spec: ContainerSpec,
  beforeStart: () => Promise<void>,
): Promise<void> {
  const { testcontainers, dockerode } = engine;
  const { name, command, labels, networks, ports, volumes, limits } = spec;
  const container = new testcontainers.GenericContainer(spec.image)
    .withName(name)
    .withCommand([...command])
    .withEnvironment(spec.environment ?? {})
    .withLabels(labels)
    .withNetworkMode(networks[0]?.name ?? "none")
    .withExposedPorts(...[...ports].map(([inside, host]) => ({ container: inside, host })))
    .withBindMounts([...volumes].map(([source, target]) => ({ source, target })))
    // Its cleaner is a container of an image that may not be here; we label everything and sweep it up ourselves (leftovers.ts).
    .withAutoCleanup(false)
    // Whether it serves is asked by those who know what serving means (ready.ts).
    .withWaitStrategy(testcontainers.Wait.forAll([]));
  const { hostConfig, createOpts } = container;
  // Left alone, ports are open to the whole network this machine is in.
  for (const bindings of Object.values(hostConfig.PortBindings as Record<string, { HostIp?: string }[]>))
    for (const binding of bindings) binding.HostIp = engine.address;
  // Aliases at the creation, of one network: with testcontainers' own the container would also be in the default network.
  const [first, ...others] = networks;
  if (first !== undefined)
    createOpts.NetworkingConfig = { EndpointsConfig: { [first.name]: { Aliases: [...first.aliases] } } };
  hostConfig.LogConfig = LOG_OPTIONS;
  // An image's own check would start a program in every container from time to time, in the middle of what is measured.
  createOpts.Healthcheck = { Test: ["NONE"] };
  // Names of members that are down must not be asked of the world, so they are asked where nobody listens.
  hostConfig.Dns = ["127.0.0.1"];
  hostConfig.DnsSearch = ["."];
  // Docker 20.10 then sends no answer at all, for which the C library would wait 10 s.
  hostConfig.DnsOptions = ["timeout:1", "attempts:1"];
  if (limits.cpus !== null) hostConfig.NanoCpus = Math.round(limits.cpus * 1e9);
  if (limits.memoryMegabytes !== null) {
    hostConfig.Memory = limits.memoryMegabytes * MEGABYTE;
    // The same for memory and swap together: no swap.
    hostConfig.MemorySwap = hostConfig.Memory;
  }
  container.containerCreated = async (id) => {
    for (const { name: network, aliases } of others)
      await dockerode.getNetwork(network).connect({ Container: id, EndpointConfig: { Aliases: [...aliases] } });
    await beforeStart();
  };
  await container.start();
}
