/**
 * Loads the optional dependency `testcontainers`, which is half of faultline's install size and only needed for
 * containers.
 */
import type Dockerode from "dockerode";
import type { ContainerCreateOptions, HostConfig } from "dockerode";
import { whyNotInstalled } from "../../../host/optional-package.ts";
import { LaunchError } from "../../cluster.ts";

/**
 * The parts of the package that faultline uses. The types are declared here so that the project compiles without it.
 */
export interface Testcontainers {
  /** Returns one client for the whole process, for the first engine that it finds. */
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
  /** A hook that runs between creation and start. */
  containerCreated?: (id: string) => Promise<void>;
  start(): Promise<unknown>;
}

/** The package name is in a variable so that the compiler does not try to resolve this optional dependency. */
const PACKAGE: string = "testcontainers";

/** Imports testcontainers, which takes half a second. Rejects with `LaunchError` if it is not installed. */
export async function loadTestcontainers(): Promise<Testcontainers> {
  try {
    return (await import(PACKAGE)) as Testcontainers;
  } catch (error) {
    const absent = whyNoTestcontainers();
    if (absent === null) throw error;
    throw new LaunchError(`${absent}, or use --runtime process`);
  }
}

/**
 * Returns null if the package is installed, and otherwise a message with the command that installs the right version.
 */
export function whyNoTestcontainers(): string | null {
  const absent = whyNotInstalled(PACKAGE);
  return absent === null ? null : `containers need ${absent}`;
}
