/** Loads `testcontainers` from the bundle that the build writes next to this file. */
import { createRequire } from "node:module";
import type Dockerode from "dockerode";
import type { ContainerCreateOptions, HostConfig } from "dockerode";

/** The parts of the package that faultline uses, including members that its own types declare as protected. */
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

interface ExecResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly output: string;
}

interface GenericContainer {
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

/** Loads testcontainers, which only runs in containers need. */
export function loadTestcontainers(): Testcontainers {
  return createRequire(import.meta.url)("./testcontainers.bundle.cjs") as Testcontainers;
}
