/** Connects to the Docker engine, and interprets its errors. */

import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import type Dockerode from "dockerode";
import type { ContainerRuntimeClient } from "testcontainers";
import { messageOf } from "../../../../base/error-message.ts";
import { LaunchError } from "../../../cluster/cluster.ts";
import { variable } from "./config.ts";
import type { EngineEndpoint } from "./context.ts";
import { addressOf } from "./dial.ts";
import { DESCRIBE_TIMEOUT_MS, type EngineVersion, pingEngine } from "./ping.ts";
import { createPodmanNetwork, createPodmanVolume } from "./podman.ts";
import { BIND_VARIABLE, lookUp, namedBindAddress, publishedAddress, refuseOpenPorts } from "./published.ts";
import { relayEngine } from "./relay.ts";
import { hideUnboundPorts, loadTestcontainers, type Testcontainers } from "./testcontainers.ts";

export type EngineContainer = Dockerode.Container;

/** A connected engine with Docker's API. */
export interface Engine {
  readonly testcontainers: Testcontainers;
  readonly client: ContainerRuntimeClient;
  readonly dockerode: Dockerode;
  /** The engine's address, in the format of DOCKER_HOST. */
  readonly url: string;
  readonly product: EngineVersion["product"];
  readonly version: string;
  readonly isRootless: boolean;
  readonly isDesktop: boolean;
  /** The address at which published ports are dialled. 127.0.0.1 for a local engine. */
  readonly address: string;
  /** The address of the engine's machine on which they are published. Behind NAT, it differs from `address`. */
  readonly bindAddress: string;
  /** An environment in which the Docker CLI uses this engine. */
  readonly environment: NodeJS.ProcessEnv;
}

/** The fields that faultline reads from the engine's `/info`, for which dockerode has no type. */
interface EngineInfo {
  /** The host name of the engine's machine. */
  readonly Name?: string;
  readonly OperatingSystem?: string;
  readonly SecurityOptions?: readonly string[] | null;
}

/** The timeout for each request, except for the event and log streams. */
export const REQUEST_TIMEOUT_MS = 30_000;

/** A request timeout, as a dockerode option. */
export function withTimeout(timeoutMs: number = REQUEST_TIMEOUT_MS): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.timeout(timeoutMs) };
}

/**
 * The engine in use. It is cached, because testcontainers keeps the first engine that it finds for the life of the
 * process.
 */
let connected: { readonly host: string; readonly engine: Promise<Engine> } | null = null;

/**
 * Finds the engine as the Docker CLI does (context.ts). Rejects with `LaunchError` if none responds in time, if
 * it would open ports to a network without the user's consent, or if this process already uses another engine.
 */
export async function connectEngine(environment: NodeJS.ProcessEnv): Promise<Engine> {
  const answer = await pingEngine(environment);
  if (answer.kind === "none")
    throw new LaunchError(
      `no Docker engine: ${answer.reasons.join("; ")}; start one, point DOCKER_HOST at one, or use --runtime process`,
    );
  const { endpoint } = answer;
  connected ??= { host: endpoint.host, engine: open(endpoint, answer, environment) };
  if (connected.host !== endpoint.host)
    throw new LaunchError(
      `this process already uses the Docker engine at ${connected.host}, and cannot switch to ${endpoint.host}`,
    );
  try {
    return await connected.engine;
  } catch (error) {
    connected = null;
    throw error;
  }
}

async function open(
  endpoint: EngineEndpoint,
  { product, version }: EngineVersion,
  environment: NodeJS.ProcessEnv,
): Promise<Engine> {
  const testcontainers = loadTestcontainers();
  try {
    const at = addressOf(endpoint);
    const socket = at.kind === "socket" ? at.path : await relayEngine(endpoint);
    const named = variable(environment, "TESTCONTAINERS_HOST_OVERRIDE") ?? (at.kind === "socket" ? null : at.host);
    const bindAddress = await namedBindAddress(environment);
    const host = bindAddress ?? (named === null ? null : await publishedAddress(named));
    const client = await runtimeClient(testcontainers, socket, host);
    hideUnboundPorts(client);
    const { dockerode } = client.container;
    const info: EngineInfo = await described(dockerode.info());
    // Podman creates its bridge on demand, so the gateway's address does not show that it shares our container.
    const detected = info.Name === hostname() && product === "Podman" ? "localhost" : client.info.containerRuntime.host;
    // An address that testcontainers has detected is loopback, or the gateway of the container that faultline runs in.
    if (bindAddress === null && host !== null) await refuseOpenPorts(host, () => dockerode.listNetworks(withTimeout()));
    const published = host ?? (await publishedAddress(detected));
    return {
      testcontainers,
      client,
      dockerode,
      url: endpoint.host,
      product,
      version,
      isRootless: info.SecurityOptions?.includes("name=rootless") === true,
      isDesktop: info.OperatingSystem === "Docker Desktop",
      address: bindAddress !== null && named !== null ? await lookUp(named) : published,
      bindAddress: published,
      environment: { ...environment, ...socketOnlyEnvironment(socket) },
    };
  } catch (error) {
    throw new LaunchError(`the Docker engine at ${endpoint.host} cannot be used: ${messageOf(error)}`);
  }
}

/** Limits the wait for a call that reads the engine's `/info`, and that has no timeout of its own. */
async function described<T>(call: Promise<T>): Promise<T> {
  const late = delay(DESCRIBE_TIMEOUT_MS, undefined, { ref: false }).then(() => {
    throw new Error(`it does not describe itself within ${DESCRIBE_TIMEOUT_MS / 1000} s`);
  });
  return await Promise.race([call, late]);
}

function socketOnlyEnvironment(path: string): NodeJS.ProcessEnv {
  return { DOCKER_HOST: `unix://${path}`, DOCKER_TLS_VERIFY: undefined, DOCKER_TLS: undefined };
}

/**
 * Makes testcontainers use our engine. Left alone, it prefers ~/.testcontainers.properties to DOCKER_HOST. It reads
 * both from `process.env`, so that is overridden while it connects.
 */
async function runtimeClient(
  testcontainers: Testcontainers,
  socket: string,
  host: string | null,
): Promise<ContainerRuntimeClient> {
  const overrides: NodeJS.ProcessEnv = { ...socketOnlyEnvironment(socket), HOME: import.meta.dirname };
  if (host !== null) overrides["TESTCONTAINERS_HOST_OVERRIDE"] = host;
  const before = Object.keys(overrides).map((name) => [name, process.env[name]] as const);
  setEnvironment(Object.entries(overrides));
  try {
    const client = await described(testcontainers.getContainerRuntimeClient());
    const { socketPath } = client.container.dockerode.modem as { readonly socketPath?: unknown };
    if (socketPath !== socket) throw new Error("testcontainers selected a different engine");
    return client;
  } finally {
    setEnvironment(before);
  }
}

function setEnvironment(variables: readonly (readonly [name: string, value: string | undefined])[]): void {
  for (const [name, value] of variables)
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
}

/** Creates a network whose containers cannot reach those of the cluster's others. Rejects with the engine's error. */
export async function createNetwork(
  { product, dockerode }: Engine,
  network: Dockerode.NetworkCreateOptions,
): Promise<void> {
  const options = { ...network, ...withTimeout() };
  await (product === "Podman" ? createPodmanNetwork(dockerode, options) : dockerode.createNetwork(options));
}

/** Rejects with the engine's error. */
export async function createVolume(
  { product, client, dockerode }: Engine,
  volume: Dockerode.VolumeCreateOptions,
): Promise<void> {
  const options = { ...volume, ...withTimeout() };
  await (product === "Podman" ? createPodmanVolume(client, options) : dockerode.createVolume(options));
}

/** The engine's error message in one line, with advice where there is any. */
export function engineErrorText(error: unknown): string {
  const { json, message } = error as Error & { readonly json?: { readonly message?: string } };
  const text = (json?.message ?? message).trim();
  if (/non-overlapping/.test(text))
    return `${text}; each member needs a network from the engine's address pools: remove unused ones (docker network prune)`;
  if (/cannot assign requested address/.test(text))
    return `${text}; if the engine is behind NAT, set ${BIND_VARIABLE} to its machine's own address`;
  return text;
}

/** Whether the engine rejected a request because the object is gone or is already in the requested state. */
export function isAlreadyDone(error: unknown): boolean {
  const { statusCode = 0, message } = error as Error & { readonly statusCode?: number };
  // Podman responds with 500 where Docker responds with 409.
  return [304, 404, 409].includes(statusCode) || (statusCode === 500 && message.includes("container state improper"));
}
