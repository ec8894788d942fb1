import { lookup } from "node:dns/promises";
import { createServer, isIP } from "node:net";
import type Dockerode from "dockerode";
import { LaunchError } from "../../cluster.ts";
import { variable } from "./config.ts";
import type { EngineEndpoint } from "./context.ts";
import { addressOf } from "./dial.ts";
import { pingEngine } from "./ping.ts";
import { relayEngine } from "./relay.ts";
import { loadTestcontainers, type RuntimeClient, type Testcontainers } from "./testcontainers.ts";

export type EngineContainer = Dockerode.Container;

/** A Docker engine that answers. */
export interface Engine {
  readonly testcontainers: Testcontainers;
  readonly client: RuntimeClient;
  readonly dockerode: Dockerode;
  /** As in DOCKER_HOST. */
  readonly url: string;
  readonly version: string;
  /** Ports are published on this address of the engine's machine and dialled there; 127.0.0.1 when it is this one. */
  readonly address: string;
  /** In which Docker's own client finds this engine and no other. */
  readonly environment: NodeJS.ProcessEnv;
}

/** For one request; only what runs as long as the cluster has none. */
const REQUEST_TIMEOUT_MS = 30_000;

/** A limit for a request, as dockerode takes it. */
export function withTimeout(timeoutMs: number = REQUEST_TIMEOUT_MS): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.timeout(timeoutMs) };
}

/** testcontainers keeps to the first engine that it has found for as long as the process lasts. */
let connected: { readonly host: string; readonly engine: Promise<Engine> } | null = null;

/**
 * Looks for the engine as Docker's own client does (engine-place.ts). Rejects with LaunchError: within seconds when none answers, and
 * when this process has another one already.
 */
export async function connectEngine(environment: NodeJS.ProcessEnv): Promise<Engine> {
  const answer = await pingEngine(environment);
  if (answer.kind === "none")
    throw new LaunchError(
      `no Docker engine: ${answer.reasons.join("; ")}; start one, point DOCKER_HOST at one, or take --runtime process`,
    );
  const { endpoint, version } = answer;
  connected ??= { host: endpoint.host, engine: open(endpoint, version, environment) };
  if (connected.host !== endpoint.host)
    throw new LaunchError(`this process works with the Docker engine at ${connected.host}, not with ${endpoint.host}`);
  try {
    return await connected.engine;
  } catch (error) {
    connected = null;
    throw error;
  }
}

async function open(endpoint: EngineEndpoint, version: string, environment: NodeJS.ProcessEnv): Promise<Engine> {
  const testcontainers = await loadTestcontainers();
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
 * testcontainers has rules of its own for which engine it takes: what ~/.testcontainers.properties says goes before DOCKER_HOST. It reads
 * them, like everything, from this process's environment, which therefore leads to our engine alone while it looks.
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
    if (socketPath !== socket) throw new Error("testcontainers has taken another one");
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
 * `host`: the engine's machine as testcontainers sees it, or what TESTCONTAINERS_HOST_OVERRIDE says. In a container that is the gateway
 * of the engine's bridge, also where the engine runs in that same container: then it is an address of our own.
 */
export async function publishedAddress(host: string): Promise<string> {
  if (host === "localhost") return "127.0.0.1";
  const address = isIP(host) === 0 ? await lookUp(host) : host;
  return (await isLocalAddress(address)) ? "127.0.0.1" : address;
}

/** ssh has names of its own for machines. */
async function lookUp(host: string): Promise<string> {
  try {
    return (await lookup(host, { family: 4 })).address;
  } catch {
    throw new Error(`the address of ${host} is not known here: say it with TESTCONTAINERS_HOST_OVERRIDE`);
  }
}

/** Only an address of this machine can be listened on. A list of its interfaces leaves out a bridge without containers. */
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

/** One line for a person; what the engine says is in it. */
export function engineErrorText(error: unknown): string {
  const { json, message } = error as Error & { readonly json?: { readonly message?: string } };
  const text = (json?.message ?? message).trim();
  const advice = /non-overlapping/.test(text)
    ? "; each member takes a network of the engine's address pools: remove unused ones (docker network prune)"
    : "";
  return `${text}${advice}`;
}

/** The engine's answer to a request about something that is not there, or is as it should be already. */
export function isAlreadyDone(error: unknown): boolean {
  return [304, 404, 409].includes((error as { readonly statusCode?: number }).statusCode ?? 0);
}
