/** Reads the Docker CLI's configuration from DOCKER_CONFIG, by default ~/.docker. */
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** The fields of config.json that faultline uses. */
export interface DockerConfig {
  /** The Docker context that `docker context use` selected. */
  readonly currentContext?: string;
  /** Credentials by registry, as `docker login` writes them. */
  readonly auths?: Readonly<Record<string, StoredCredentials>>;
  /** The NAME of the docker-credential-NAME helper for each registry. `credsStore` names the helper for all others. */
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

export interface StoredCredentials {
  /** "user:password" in base64. */
  readonly auth?: string;
  readonly username?: string;
  readonly password?: string;
  readonly identitytoken?: string;
  readonly registrytoken?: string;
}

/** The Docker configuration is unusable. The message names the file or setting in one line. */
export class DockerConfigError extends Error {
  override readonly name = "DockerConfigError";
}

export function dockerFolder(environment: NodeJS.ProcessEnv): string {
  return variable(environment, "DOCKER_CONFIG") ?? join(homeFolder(environment), ".docker");
}

export function homeFolder(environment: NodeJS.ProcessEnv): string {
  return variable(environment, "HOME") ?? homedir();
}

/** Returns null if the variable is unset or empty, which Docker treats alike. */
export function variable(environment: NodeJS.ProcessEnv, name: string): string | null {
  const value = environment[name] ?? "";
  return value === "" ? null : value;
}

/** Returns an empty configuration if there is no config.json. Throws `DockerConfigError`. */
export function readDockerConfig(environment: NodeJS.ProcessEnv): DockerConfig {
  return (readJson(join(dockerFolder(environment), "config.json")) ?? {}) as DockerConfig;
}

/** Reads a JSON object. Returns null if the file does not exist. Throws `DockerConfigError`. */
export function readJson(path: string): object | null {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new DockerConfigError(`cannot read ${path}: ${(error as Error).message}`);
  }
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null) return value;
  } catch {
    // Invalid JSON gets the same error as JSON that is not an object.
  }
  throw new DockerConfigError(`${path} is not a JSON object`);
}
