/** Checks that a Docker engine responds, without loading dockerode or testcontainers. */
import { type IncomingMessage, request } from "node:http";
import { DockerConfigError } from "./config.ts";
import { type EngineEndpoint, engineEndpoints } from "./context.ts";
import { addressOf, dialEngine } from "./dial.ts";

/** Timeout for the version request, long enough for a busy or distant engine. */
const PING_TIMEOUT_MS = 5000;
/** The longer timeout over ssh, where a remote shell and the Docker CLI must start first. */
const SSH_PING_TIMEOUT_MS = 15_000;
const RESPONSE_MAX_CHARACTERS = 256 * 1024;

export interface EngineVersion {
  /** Any engine that does not call itself Podman is treated as Docker. */
  readonly product: "Docker" | "Podman";
  readonly version: string;
  readonly apiVersion: string;
}

type PingResult =
  | ({ readonly kind: "engine"; readonly endpoint: EngineEndpoint } & EngineVersion)
  /** One reason for each host that was tried, or the configuration error. `isDenied` if a socket refused this user. */
  | { readonly kind: "none"; readonly reasons: readonly string[]; readonly isDenied: boolean };

/**
 * Requests the version from each candidate engine in turn, with a timeout of 5 s (ssh: 15 s). Resolves with the first
 * that responds.
 */
export async function pingEngine(environment: NodeJS.ProcessEnv): Promise<PingResult> {
  let endpoints: readonly EngineEndpoint[];
  try {
    endpoints = engineEndpoints(environment);
  } catch (error) {
    if (error instanceof DockerConfigError) return { kind: "none", reasons: [error.message], isDenied: false };
    throw error;
  }
  const reasons: string[] = [];
  let isDenied = false;
  for (const endpoint of endpoints) {
    const timeoutMs = endpoint.host.startsWith("ssh:") ? SSH_PING_TIMEOUT_MS : PING_TIMEOUT_MS;
    const signal = AbortSignal.timeout(timeoutMs);
    try {
      return { kind: "engine", endpoint, ...readVersion(await fetchVersion(endpoint, signal)) };
    } catch (error) {
      const why = signal.aborted ? `does not respond within ${timeoutMs / 1000} s` : reason(error);
      isDenied ||= (error as NodeJS.ErrnoException).code === "EACCES";
      reasons.push(`${endpoint.host} (${endpoint.setting}) ${why}`);
    }
  }
  return { kind: "none", reasons, isDenied };
}

async function fetchVersion(endpoint: EngineEndpoint, signal: AbortSignal): Promise<string> {
  // Throw for an invalid address here, before the request takes over the connection.
  addressOf(endpoint);
  const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
    const createConnection = (): ReturnType<typeof dialEngine> => dialEngine(endpoint);
    const headers = { host: "docker", connection: "close" };
    const outgoing = request({ createConnection, path: "/version", headers, signal }, resolve);
    outgoing.on("error", reject);
    outgoing.end();
  });
  let text = "";
  incoming.setEncoding("utf8");
  for await (const part of incoming) {
    text += part as string;
    if (text.length > RESPONSE_MAX_CHARACTERS) throw new Error("sends a response that is too large");
  }
  // Include the body: an engine that expects TLS explains that in plain text.
  if (incoming.statusCode !== 200)
    throw new Error(`responds with HTTP status ${incoming.statusCode}: ${text.trim().split("\n")[0]?.slice(0, 200)}`);
  return text;
}

function readVersion(text: string): EngineVersion {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    value = null;
  }
  const { Version: version, ApiVersion: apiVersion, Components: components } = (value ?? {}) as Record<string, unknown>;
  if (typeof version !== "string" || typeof apiVersion !== "string")
    throw new Error("responds, but is not a Docker engine");
  const isPodman = Array.isArray(components) && components.some((component) => component?.Name === "Podman Engine");
  return { product: isPodman ? "Podman" : "Docker", version, apiVersion };
}

function reason(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "ENOENT") return "does not exist";
  if (code === "EACCES") return "is not accessible to this user";
  if (code === "ECONNREFUSED") return "refuses connections";
  return code === undefined ? message : `cannot be reached: ${message}`;
}
