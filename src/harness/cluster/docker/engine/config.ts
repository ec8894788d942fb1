/** The settings that Docker's own client keeps for a person: DOCKER_CONFIG names their folder, ~/.docker is its usual place. */
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** Of config.json, what is used here. */
export interface DockerConfig {
  /** `docker context use`. */
  readonly currentContext?: string;
  /** By registry, as `docker login` writes them. */
  readonly auths?: Readonly<Record<string, StoredCredentials>>;
  /** Programs docker-credential-NAME that keep credentials: of one registry, and of all others. */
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

/** Settings that cannot be followed; the message names the culprit in one line. */
export class DockerConfigError extends Error {
  override readonly name = "DockerConfigError";
}

export function dockerFolder(environment: NodeJS.ProcessEnv): string {
  return variable(environment, "DOCKER_CONFIG") ?? join(homeFolder(environment), ".docker");
}

export function homeFolder(environment: NodeJS.ProcessEnv): string {
  return variable(environment, "HOME") ?? homedir();
}

/** Null when it is not set, or empty: Docker makes no difference. */
export function variable(environment: NodeJS.ProcessEnv, name: string): string | null {
  const value = environment[name] ?? "";
  return value === "" ? null : value;
}

/** Empty where there is no config.json. Throws DockerConfigError. */
export function readDockerConfig(environment: NodeJS.ProcessEnv): DockerConfig {
  return (readJson(join(dockerFolder(environment), "config.json")) ?? {}) as DockerConfig;
}

/** An object; null when there is no such file. Throws DockerConfigError. */
export function readJson(path: string): object | null {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new DockerConfigError(`${path} cannot be read: ${(error as Error).message}`);
  }
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === "object" && value !== null) return value;
  } catch {
    // Said below.
  }
  throw new DockerConfigError(`${path} is not the JSON that Docker writes`);
}
