/** Connects to the Docker engine, and interprets its errors. */
import { lookup } from "node:dns/promises";
import { createServer, isIP } from "node:net";
import type Dockerode from "dockerode";
import { LaunchError } from "../../../cluster/cluster.ts";
import { variable } from "./config.ts";
import type { EngineEndpoint } from "./context.ts";
import { addressOf } from "./dial.ts";
import { pingEngine } from "./ping.ts";
import { relayEngine } from "./relay.ts";
import { loadTestcontainers, type RuntimeClient, type Testcontainers } from "./testcontainers.ts";

export type EngineContainer = Dockerode.Container;

/** A connected Docker engine. */
export interface Engine {
  readonly testcontainers: Testcontainers;
  readonly client: RuntimeClient;
  readonly dockerode: Dockerode;
  /** The engine's address, in the format of DOCKER_HOST. */
  readonly url: string;
  readonly version: string;
  /** The address on the engine's host where ports are published and dialled. 127.0.0.1 for a local engine. */
  readonly address: string;
  /** An environment in which the Docker CLI uses this engine. */
  readonly environment: NodeJS.ProcessEnv;
}

/** The timeout for each request, except for the event and log streams. */
const REQUEST_TIMEOUT_MS = 30_000;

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
 * Finds the engine as the Docker CLI does (context.ts). Rejects with `LaunchError` if none responds within seconds, or
 * if this process already uses another engine.
 */
export async function connectEngine(environment: NodeJS.ProcessEnv): Promise<Engine> {
  const answer = await pingEngine(environment);
  if (answer.kind === "none")
    throw new LaunchError(
      `no Docker engine: ${answer.reasons.join("; ")}; start one, point DOCKER_HOST at one, or use --runtime process`,
    );
  const { endpoint, version } = answer;
  connected ??= { host: endpoint.host, engine: open(endpoint, version, environment) };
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

async function open(endpoint: EngineEndpoint, version: string, environment: NodeJS.ProcessEnv): Promise<Engine> {
  const testcontainers = loadTestcontainers();
  try {
    const at = addressOf(endpoint);
    const socket = at.kind === "socket" ? at.path : await relayEngine(endpoint);
    const named = variable(environment, "TESTCONTAINERS_HOST_OVERRIDE") ?? (at.kind === "socket" ? null : at.host);
    const host = named === null ? null : await publishedAddress(named);
    const client = await runtimeClient(testcontainers, socket, host);
    return {
      testcontainers,
      client,
      dockerode: client.container.dockerode,
      url: endpoint.host,
      version,
      address: host ?? (await publishedAddress(client.info.containerRuntime.host)),
      environment: { ...environment, ...socketOnlyEnvironment(socket) },
    };
  } catch (error) {
    throw new LaunchError(`the Docker engine at ${endpoint.host} cannot be used: ${(error as Error).message}`);
  }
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
): Promise<RuntimeClient> {
  const overrides: NodeJS.ProcessEnv = { ...socketOnlyEnvironment(socket), HOME: import.meta.dirname };
  if (host !== null) overrides["TESTCONTAINERS_HOST_OVERRIDE"] = host;
  const before = Object.keys(overrides).map((name) => [name, process.env[name]] as const);
  setEnvironment(Object.entries(overrides));
  try {
    const client = await testcontainers.getContainerRuntimeClient();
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

/**
 * Resolves the address for published ports. `host` is the engine's host as testcontainers sees it, or
 * TESTCONTAINERS_HOST_OVERRIDE. Inside a container that is the bridge's gateway, which is a local address if the engine
 * runs in the same container.
 */
export async function publishedAddress(host: string): Promise<string> {
  if (host === "localhost") return "127.0.0.1";
  const address = isIP(host) === 0 ? await lookUp(host) : host;
  return (await isLocalAddress(address)) ? "127.0.0.1" : address;
}

/** Resolves a host name to an address. The lookup fails for a host that is only an alias in the ssh configuration. */
async function lookUp(host: string): Promise<string> {
  try {
    return (await lookup(host, { family: 4 })).address;
  } catch {
    throw new Error(`cannot resolve ${host}: set TESTCONTAINERS_HOST_OVERRIDE to its address`);
  }
}

/**
 * Whether the address belongs to this host. Tries to listen on it, because `os.networkInterfaces` omits a bridge
 * without containers.
 */
function isLocalAddress(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen({ host: address, port: 0 }, () => server.close(() => resolve(true)));
  });
}

export function isLocal({ address }: Engine): boolean {
  return address.startsWith("127.");
}

/** The engine's error message in one line, with advice where there is any. */
export function engineErrorText(error: unknown): string {
  const { json, message } = error as Error & { readonly json?: { readonly message?: string } };
  const text = (json?.message ?? message).trim();
  const advice = /non-overlapping/.test(text)
    ? "; each member needs a network from the engine's address pools: remove unused ones (docker network prune)"
    : "";
  return `${text}${advice}`;
}

/** Whether the engine rejected a request because the object is gone or is already in the requested state. */
export function isAlreadyDone(error: unknown): boolean {
  return [304, 404, 409].includes((error as { readonly statusCode?: number }).statusCode ?? 0);
}
