/** What a runtime implements to host a cluster: members as processes (process/) or as containers (docker/). */
import type { ProcessExit } from "../host/managed-process.ts";
import type { MemberSettings } from "../targets/target.ts";
import type { MemberExit, SpareMember } from "./cluster.ts";
import type { DiskFaultType, MemberDisks } from "./disk-faults.ts";
import type { MemberFailpoints } from "./failpoints.ts";
import type { ProxyControl } from "./proxies.ts";

/** The proxy's name in logs and in exit events. */
export const PROXY_NAME = "toxiproxy";
/** The time that a helper, such as the proxy, gets between SIGTERM and SIGKILL. */
export const HELPER_GRACE_MS = 1000;
/** The delay before a member is restarted after an exit that was neither planned nor a crash. */
export const RESTART_DELAY_MS = 1000;

/**
 * Starts and stops one cluster, and owns everything that it creates. `Server` is what a member is started from: an
 * executable or an image.
 */
export interface Driver<Server> {
  /** Every member that the run may ever have, spares last. All have their addresses and proxies from the launch on. */
  readonly members: readonly DriverMember<Server>[];
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: MemberDisks;
  readonly failpoints?: MemberFailpoints | undefined;
  /** See `LaunchedCluster.helperPids`. Default: none. */
  readonly helperPids?: readonly number[];
  whyNoDiskFault(fault: DiskFaultType): string | null;
  /** Starts the proxy and the members in `configs`. Resolves with a description of the proxy, for the report. */
  start(configs: ReadonlyMap<string, MemberConfig<Server>>): Promise<string>;
  /** The end of a member's or a helper's log, for an error message. */
  logTail(name: string): Promise<string>;
  /** Stops the helpers and releases everything, after the members have stopped. */
  close(): Promise<void>;
  /** Cleans up after a failed launch. Default: the members are stopped as usual, and `close` is called. */
  discard?(): Promise<void>;
  /** Ends whatever still runs after `abandon` was called on every member, without waiting. */
  killAll(): void;
}

export interface DriverMember<Server> extends SpareMember {
  readonly supervisor: MemberSupervisor;
  /** Sets the configuration of a stopped member's next start. */
  configure(config: MemberConfig<Server>): Promise<void>;
  /** Kills the member if it is running, and starts it. */
  restart(): Promise<void>;
}

/** The part of a member's configuration that is the same in every runtime. */
export interface MemberConfig<Server> {
  readonly server: Server;
  /** Counts the member's joins. When it changes, the member gets an empty data directory. */
  readonly generation: number;
  /** The plan's `env`. Default: none. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly settings: Pick<
    MemberSettings,
    "name" | "initialCluster" | "initialClusterState" | "logLevel" | "extraFlags"
  >;
}

/** Runs one member, classifies its exits, and restarts it after those that were neither planned nor a crash. */
export interface MemberSupervisor {
  /** The member's process ID. Null while the member is down. */
  readonly pid: number | null;
  /** The same, but also null if the process is not on this host, as with a remote container engine. */
  readonly localPid: number | null;
  /** The member has crashed since its last start, and stays down. */
  readonly hasCrashed: boolean;
  /** While true, a crash counts as planned. See `LaunchedCluster.allowCrash`. */
  crashAllowed: boolean;
  /**
   * While true, a clean exit counts as planned, because the member is being removed. See
   * `LaunchedCluster.expectRemoval`.
   */
  removalExpected: boolean;
  /** Sends SIGKILL. The member stays down until it is started. */
  kill(): Promise<void>;
  /** Sends SIGTERM, and SIGKILL after `graceMs`. The member stays down until it is started. */
  terminate(graceMs: number): Promise<void>;
  /** Like `terminate`, but the member cannot be started again. */
  stop(graceMs: number): Promise<void>;
  /** Prevents any further start, without waiting. */
  abandon(): void;
  pause(): Promise<void>;
  resume(): Promise<void>;
  isPaused(): Promise<boolean>;
}

/** How a driver reports to its cluster. */
export interface DriverEvents {
  started(member: string, pid: number): void;
  exited(exit: MemberExit): void;
  /** Something that the cluster depends on, such as the proxy, has exited. */
  helperExited(name: string, exit: ProcessExit): void;
}

/** Signals that a process raises on itself. Any other comes from outside, including the OOM killer's SIGKILL. */
const CRASH_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set([
  "SIGABRT",
  "SIGSEGV",
  "SIGBUS",
  "SIGILL",
  "SIGFPE",
  "SIGTRAP",
  "SIGSYS",
]);
/** Exit codes of a graceful shutdown: 0, or the shell's codes for SIGINT and SIGTERM. */
const GRACEFUL_CODES: ReadonlySet<number> = new Set([0, 128 + 2, 128 + 15]);

export function isCrash({ code, signal }: ProcessExit): boolean {
  if (signal !== null) return CRASH_SIGNALS.has(signal);
  return code === null || !GRACEFUL_CODES.has(code);
}
