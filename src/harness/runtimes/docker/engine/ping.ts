/** Checks that a Docker engine responds, without loading dockerode or testcontainers. */

import { type IncomingMessage, request } from "node:http";
import { messageOf } from "../../../../base/error-message.ts";
import { DockerConfigError } from "./config.ts";
import { type EngineEndpoint, engineEndpoints } from "./context.ts";
import { addressOf, dialEngine } from "./dial.ts";

/** Timeout for `/_ping`, which costs an engine nothing. It is long enough for a busy or distant engine. */
const PING_TIMEOUT_MS = 5000;
/** The longer timeout over ssh, where a remote shell and the Docker CLI must start first. */
const SSH_PING_TIMEOUT_MS = 15_000;
/** Timeout for an engine to describe itself. Podman queries the package manager for that, which can take seconds. */
export const DESCRIBE_TIMEOUT_MS = 60_000;
const RESPONSE_MAX_CHARACTERS = 256 * 1024;

export interface EngineVersion {
  /** Any engine that does not call itself Podman is treated as Docker. */
  readonly product: "Docker" | "Podman";
  readonly version: string;
  readonly apiVersion: string;
}

type PingResult =
  | ({ readonly kind: "engine"; readonly endpoint: EngineEndpoint } & EngineVersion)
  | {
      readonly kind: "none";
      /** One reason for each host that was tried, or the configuration error. */
      readonly reasons: readonly string[];
      /** Whether a socket refused this user. */
      readonly isDenied: boolean;
      /** Whether a request timed out, so that there may be an engine after all. */
      readonly isSilent: boolean;
    };

/**
 * Pings each candidate engine in turn, with a timeout of 5 s (ssh: 15 s). One that responds has 60 s to tell its
 * version. Resolves with the first that does.
 */
export async function pingEngine(environment: NodeJS.ProcessEnv): Promise<PingResult> {
  let endpoints: readonly EngineEndpoint[];
  try {
    endpoints = engineEndpoints(environment);
  } catch (error) {
    if (error instanceof DockerConfigError)
      return { kind: "none", reasons: [error.message], isDenied: false, isSilent: false };
    throw error;
  }
  const reasons: string[] = [];
  let isDenied = false;
  let isSilent = false;
  for (const endpoint of endpoints) {
    try {
      await get(endpoint, "/_ping", endpoint.host.startsWith("ssh:") ? SSH_PING_TIMEOUT_MS : PING_TIMEOUT_MS);
      return { kind: "engine", endpoint, ...readVersion(await get(endpoint, "/version", DESCRIBE_TIMEOUT_MS)) };
    } catch (error) {
      isDenied ||= (error as NodeJS.ErrnoException).code === "EACCES";
      isSilent ||= error instanceof EngineTimeout;
      reasons.push(`${endpoint.host} (${endpoint.setting}) ${reason(error)}`);
    }
  }
  return { kind: "none", reasons, isDenied, isSilent };
}

class EngineTimeout extends Error {}

/** Resolves with the body of the response. Rejects with `EngineTimeout` if that is not complete in time. */
async function get(endpoint: EngineEndpoint, path: string, timeoutMs: number): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    return await fetchBody(endpoint, path, signal);
  } catch (error) {
    throw signal.aborted ? new EngineTimeout(`does not respond within ${timeoutMs / 1000} s`) : error;
  }
}

async function fetchBody(endpoint: EngineEndpoint, path: string, signal: AbortSignal): Promise<string> {
  // Throw for an invalid address here, before the request takes over the connection.
  addressOf(endpoint);
  const incoming = await new Promise<IncomingMessage>((resolve, reject) => {
    const createConnection = (): ReturnType<typeof dialEngine> => dialEngine(endpoint);
    const headers = { host: "docker", connection: "close" };
    request({ createConnection, path, headers, signal }, resolve).on("error", reject).end();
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
  const { code } = error as NodeJS.ErrnoException;
  const message = messageOf(error);
  if (code === "ENOENT") return "does not exist";
  if (code === "EACCES") return "is not accessible to this user";
  if (code === "ECONNREFUSED") return "refuses connections";
  return code === undefined ? message : `cannot be reached: ${message}`;
}
