/** Which engine a person has named, by the rules of Docker's own client: DOCKER_HOST, DOCKER_CONTEXT, `docker context use`, in this order. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { DockerConfigError, dockerFolder, homeFolder, readDockerConfig, readJson, variable } from "./config.ts";

export interface EngineEndpoint {
  /** As in DOCKER_HOST. */
  readonly host: string;
  /** What says so, for people. */
  readonly setting: string;
  /** For tcp:// hosts. */
  readonly tls: Tls;
  /** The folder of ca.pem, cert.pem and key.pem, each where it is needed. */
  readonly certificates: string;
}

/** "unverified" believes any certificate. */
export type Tls = "none" | "unverified" | "verified";

const SYSTEM_HOST = "unix:///var/run/docker.sock";
/** The context that stands for none. */
const DEFAULT_CONTEXT = "default";

/**
 * One where one is named; else the system's socket, and those of engines without root and of Docker Desktop where they exist. Throws
 * DockerConfigError.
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
  return hosts.map((each) => ({ host: each, setting: "its usual place", tls: "none", certificates: "" }));
}

/** Any value that is not empty switches it on, "0" too. */
function tlsOf(environment: NodeJS.ProcessEnv): Tls {
  if (variable(environment, "DOCKER_TLS_VERIFY") !== null) return "verified";
  return variable(environment, "DOCKER_TLS") === null ? "none" : "unverified";
}

/** A context's files lie in folders that are named by the hash of its name. */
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
