import { readFileSync } from "node:fs";
import { join } from "node:path";
import type Dockerode from "dockerode";
import type { ContainerCreateOptions, HostConfig } from "dockerode";
import { LaunchError } from "../../cluster.ts";
import { packageRoot } from "../package-root.ts";

/**
 * What we use of the package `testcontainers`. It is optional, half of all that faultline installs, and needed for containers alone:
 * these types are our own, so that the rest compiles and runs where it is absent.
 */
export interface Testcontainers {
  /** One for the whole process: that of the engine that it finds first. */
  getContainerRuntimeClient(): Promise<RuntimeClient>;
  readonly GenericContainer: new (image: string) => GenericContainer;
  readonly Wait: { forAll(strategies: readonly never[]): object };
}

export interface RuntimeClient {
  readonly info: { readonly containerRuntime: { readonly host: string } };
  readonly container: {
    readonly dockerode: Dockerode;
    exec(container: Dockerode.Container, command: string[]): Promise<ExecResult>;
  };
}

export interface ExecResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly output: string;
}

export interface GenericContainer {
  readonly createOpts: ContainerCreateOptions;
  readonly hostConfig: HostConfig;
  withName(name: string): this;
  withCommand(command: string[]): this;
  withEnvironment(variables: Record<string, string>): this;
  withLabels(labels: Record<string, string>): this;
  withNetworkMode(mode: string): this;
  withExposedPorts(...ports: { readonly container: number; readonly host: number }[]): this;
  withBindMounts(mounts: { readonly source: string; readonly target: string }[]): this;
  withWaitStrategy(strategy: object): this;
  withAutoCleanup(cleans: boolean): this;
  /** Its hook between creation and start. */
  containerCreated?: (id: string) => Promise<void>;
  start(): Promise<unknown>;
}

/** Not in the imports themselves, where the compiler would look for the package. */
const PACKAGE: string = "testcontainers";

/** Takes half a second. Rejects with LaunchError where the package is absent. */
export async function loadTestcontainers(): Promise<Testcontainers> {
  try {
    return (await import(PACKAGE)) as Testcontainers;
  } catch (error) {
    const absent = whyNoTestcontainers();
    if (absent === null) throw error;
    throw new LaunchError(`${absent}, or take --runtime process`);
  }
}

/** And how to get it, in the version that this package works with; null where it is installed. */
export function whyNoTestcontainers(): string | null {
  try {
    import.meta.resolve(PACKAGE);
    return null;
  } catch {
    const manifest = JSON.parse(readFileSync(join(packageRoot(), "package.json"), "utf8")) as {
      readonly optionalDependencies: Readonly<Record<string, string>>;
    };
    const version = manifest.optionalDependencies[PACKAGE];
    return `containers need the package ${PACKAGE}, which is not installed: npm install ${PACKAGE}@${version}`;
  }
}
