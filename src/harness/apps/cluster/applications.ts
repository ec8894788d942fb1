/** The interfaces of a plan's running applications, for the faults that act on them and for what observes them. */

import type { LaunchedCluster } from "../../cluster/cluster.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import type { App } from "../model/app.ts";
import type { CallObserver } from "../model/calls.ts";
import type { TrafficListener } from "../model/traffic-events.ts";

/** What happens to an instance. Listeners get the events at once and in order. */
export type AppEvent = { readonly app: string; readonly instance: string } & (
  | { readonly kind: "started" }
  /** A chunk of stdout and stderr, which may end within a line. */
  | { readonly kind: "output"; readonly bytes: Buffer }
  /** The instance runs on, but its output no longer arrives. */
  | { readonly kind: "output-lost" }
  /** Follows the last output and the end of all descendants. `planned`: a fault or the end of the run caused it. */
  | ({ readonly kind: "exited"; readonly planned: boolean } & ProcessExit)
  /** The instance is frozen for at least the time between these two. */
  | { readonly kind: "paused" | "resumed" }
  /** A fault is about to revoke one of the instance's leases, whose id is in hexadecimal. */
  | { readonly kind: "lease-revoked"; readonly ttlMs: number; readonly lease: string }
  /** The fault has compacted the history past the instance's watch. */
  | { readonly kind: "watch-compacted"; readonly fault: string }
);

/** For which instance a command runs. Its log is INSTANCE-PURPOSE.log, which each run replaces. */
export interface CommandOptions {
  readonly instance: string;
  readonly purpose: string;
  /** Variables beside the instance's own. Default: none. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** All applications of a plan. `withCluster` owns them, and nothing runs until `start`. */
export interface Applications {
  /** Names the instance that currently holds what the application's instances compete for. Default: none does. */
  holderOf: (app: string) => Promise<string | null>;
  /**
   * Resolves when a fault on `instances` that began at `sinceNs` has lasted `until: lease-expired`. Rejects with the
   * reason if it cannot. The run's observer sets this and `holderOf`.
   */
  outlastLease: (app: string, instances: readonly string[], sinceNs: number, signal: AbortSignal) => Promise<void>;
  /** Resolves when a holder that has just resumed has stepped down, or is late. The run's observer sets this. */
  awaitStepDown: (app: string, signal: AbortSignal) => Promise<void>;
  onEvent(listener: (event: AppEvent) => void): void;
  /** Prepares and starts all instances, once, unless the run is interrupted. Rejects with an `EnvironmentError`. */
  start(): Promise<void>;
  /** Stops all instances gracefully, for good. May be called more than once. */
  stop(): Promise<void>;
  /** The URLs through which only this instance reaches the initial members. */
  endpointsOf(instance: string): readonly string[];
  /**
   * Runs a command as one of the application's instances would be run, and kills it when `signal` aborts. Resolves with
   * the last 4 MiB of its output, too. Rejects with an `EnvironmentError` if it cannot be started.
   */
  run(
    app: string,
    argv: readonly string[],
    signal: AbortSignal,
    options: CommandOptions,
  ): Promise<ProcessExit & { readonly output: string }>;
  clusterOf(app: string): AppCluster;
}

/** The instances of one application as a role: a cluster of their own, with a link from each to every member. */
export interface AppCluster extends LaunchedCluster {
  readonly app: App;
  holder(): Promise<string | null>;
  announceCompaction(instance: string, fault: string): void;
  trafficOf(instance: string): InstanceTraffic;
  /** The URL of the proxy on each of the instance's links, by member. */
  linkUrlsOf(instance: string): ReadonlyMap<string, string>;
  /** The near end of the instance's link to a member, which its proxy follows. */
  gatewayOf(instance: string, member: string): GatewayPorts;
  /** The API of the members' proxies, which follow those of the links. */
  readonly storeProxyUrl: string;
  /** Returns a function that says how the instance has reached a member past its proxies since now, or null. */
  watchBypass(instance: string): () => Promise<string | null>;
  announceRevocation(instance: string, lease: bigint, ttlMs: number): void;
}

export interface GatewayPorts {
  /** The port of the instance's own endpoint. Absent for a member that has joined since the launch. */
  readonly port: number | undefined;
  /** The ports at both ends of each open connection, including those to the member's advertised URL. */
  readonly connections: readonly (readonly [number, number])[];
}

export function isAppCluster(cluster: LaunchedCluster): cluster is AppCluster {
  return "app" in cluster;
}

/** What one instance does with the members, as seen on its connections. */
export interface InstanceTraffic {
  /** Learns of each request and response before it is passed on. Default: nothing does. */
  listener: TrafficListener;
  /** Learns of each connection that opens from now on, and of its calls. Default: nothing does. */
  calls: CallObserver;
  /** The number of its connections that are open, and that it has ever opened. */
  readonly open: number;
  readonly opened: number;
  /** The number of its open watches. */
  readonly watches: number;
  /** The members to which it has an open connection, and those that hold one of its watches. */
  readonly connectedMembers: ReadonlySet<string>;
  readonly watchedMembers: ReadonlySet<string>;
  /** The leases that it has granted or renewed since its last start. Some may have ended. */
  readonly leases: ReadonlySet<bigint>;
  /** Sends a TCP reset on each of its connections. */
  reset(): void;
  /** Resets a connection in place of the next response that confirms a write. Resolves with false after `signal`. */
  loseResponse(signal: AbortSignal): Promise<boolean>;
}
