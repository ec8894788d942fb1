/** Selects the engine as the Docker CLI does: by DOCKER_HOST, then DOCKER_CONTEXT, then `docker context use`. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DockerConfigError, dockerFolder, homeFolder, readDockerConfig, readJson, variable } from "./config.ts";

export interface EngineEndpoint {
  /** The engine's address, in the format of DOCKER_HOST. */
  readonly host: string;
  /** The setting that selected this engine, for messages. */
  readonly setting: string;
  /** Whether to use TLS and verify the server. Applies only to tcp:// hosts. */
  readonly tls: Tls;
  /** The folder that holds ca.pem, cert.pem and key.pem, each of which is optional. */
  readonly certificates: string;
}

/** The TLS mode for an engine. "unverified" accepts any server certificate. */
export type Tls = "none" | "unverified" | "verified";

const SYSTEM_HOST = "unix:///var/run/docker.sock";
/** Docker's name for having no context selected. */
const DEFAULT_CONTEXT = "default";

/**
 * Returns the configured engine. If none is configured, returns the system socket, and the sockets of rootless Docker
 * and Docker Desktop if they exist. Throws `DockerConfigError`.
 */
export function engineEndpoints(environment: NodeJS.ProcessEnv): readonly EngineEndpoint[] {
  const host = variable(environment, "DOCKER_HOST");
  if (host !== null) {
    const certificates = variable(environment, "DOCKER_CERT_PATH") ?? dockerFolder(environment);
    return [{ host: host.trim(), setting: "DOCKER_HOST", tls: tlsOf(environment), certificates }];
  }
  const named = variable(environment, "DOCKER_CONTEXT");
  const context = named ?? readDockerConfig(environment).currentContext ?? "";
  if (context !== "" && context !== DEFAULT_CONTEXT)
    return [contextEndpoint(context, named === null ? `docker context use ${context}` : "DOCKER_CONTEXT", environment)];
  const runtime = variable(environment, "XDG_RUNTIME_DIR");
  const others = [
    ...(runtime === null ? [] : [join(runtime, "docker.sock")]),
    join(homeFolder(environment), ".docker", "run", "docker.sock"),
  ];
  const hosts = [SYSTEM_HOST, ...others.filter((path) => existsSync(path)).map((path) => `unix://${path}`)];
  return hosts.map((each) => ({ host: each, setting: "default", tls: "none", certificates: "" }));
}

/** Reads the TLS mode from Docker's environment variables. Any non-empty value enables one, even "0". */
function tlsOf(environment: NodeJS.ProcessEnv): Tls {
  if (variable(environment, "DOCKER_TLS_VERIFY") !== null) return "verified";
  return variable(environment, "DOCKER_TLS") === null ? "none" : "unverified";
}

/** Reads the endpoint of a Docker context, whose files are in folders named by the SHA-256 of its name. */
function contextEndpoint(context: string, setting: string, environment: NodeJS.ProcessEnv): EngineEndpoint {
  const contexts = join(dockerFolder(environment), "contexts");
  const id = createHash("sha256").update(context).digest("hex");
  const path = join(contexts, "meta", id, "meta.json");
  const meta = readJson(path) as {
    readonly Endpoints?: { readonly docker?: { readonly Host?: string; readonly SkipTLSVerify?: boolean } };
  } | null;
  if (meta === null)
    throw new DockerConfigError(`there is no Docker context "${context}" (${setting}); docker context ls shows them`);
  const { Host: host = "", SkipTLSVerify: skipsVerify = false } = meta.Endpoints?.docker ?? {};
  if (host === "") throw new DockerConfigError(`the Docker context "${context}" names no engine: ${path}`);
  const certificates = join(contexts, "tls", id, "docker");
  const tls = skipsVerify ? "unverified" : existsSync(certificates) ? "verified" : "none";
  return { host, setting, tls, certificates };
}
