/** What a runtime implements to host a cluster. A host knows where processes run, and a role what they run. */

import type { KeyFiles } from "../host/key-folder.ts";
import { type ProcessExit, readLogEnd } from "../host/managed-process.ts";
import { refusedFlag } from "../targets/crash-signature.ts";
import { START_CRASH_ADVICE, startCrashIn } from "../targets/start-crash.ts";
import type { RestoreTool } from "../targets/target.ts";
import { LaunchError, type MemberExit } from "./cluster.ts";
import type { DiskFaultType, MemberDisks } from "./disk-faults.ts";
import type { MemberFailpoints } from "./failpoints.ts";
import type { MemberInstruments } from "./instruments.ts";
import { memberLogFile } from "./paths.ts";
import type { ProxyControl } from "./proxies.ts";
import { exitText } from "./ready.ts";
import type { Instance } from "./roles/role.ts";
import type { Command, ProcessHandle } from "./supervisor.ts";

/** The proxy's name in logs and in exit events. */
export const PROXY_NAME = "toxiproxy";
/** The time that a helper, such as the proxy, gets between SIGTERM and SIGKILL. */
export const HELPER_GRACE_MS = 1000;

/** Runs the proxy and the processes of one cluster, and owns everything that it creates. */
export interface Host {
  /** Every process that the run may ever have, role by role. All have their proxies from the launch on. */
  readonly instances: readonly Instance[];
  readonly events: ClusterEvents;
  /** In a cluster without proxies, `proxyUrl` is empty and `control` is null. */
  readonly proxyUrl: string;
  /** See `LaunchedCluster.proxyToken`. */
  readonly proxyToken?: string | undefined;
  readonly control: ProxyControl | null;
  /** Why the copy of a process's log has failed, or null. Absent if the processes write their log files themselves. */
  whyLogIncomplete?(name: string): string | null;
  readonly disks: MemberDisks;
  readonly failpoints?: MemberFailpoints | undefined;
  readonly instruments?: MemberInstruments | undefined;
  /** See `LaunchedCluster.helperPids`. Default: none. */
  readonly helperPids?: readonly number[];
  whyNoDiskFault(fault: DiskFaultType): string | null;
  /** Called once for each instance, before `open`. */
  createSlot(instance: Instance): Slot;
  /** Starts the proxy with all its links, and creates the disks. Resolves with a description of the proxy. */
  open(): Promise<string>;
  /** The end of a member's or a helper's log, for an error message. */
  logTail(name: string): Promise<string>;
  /** Stops the helpers and releases everything, after the members have stopped. Also called if `open` failed. */
  close(): Promise<void>;
  /**
   * Removes everything after a failed launch, even while requests are in flight, so the launch need not wait for those.
   * Default: the members are stopped as usual, and `close` is called.
   */
  discard?(): Promise<void>;
  /** Ends the members and the helpers, without waiting. */
  killAll(): void;
}

/** The place of one instance in its host: its process and its data. */
export interface Slot extends ProcessHandle {
  /** The data directory's path as the process sees it. */
  readonly dataDir: string;
  /** Readies the ports and the data directory, before anything runs. Rejects with `LaunchError`. */
  prepare?(): Promise<void>;
  /** Gives every later command the files, and returns their folder as it sees it. Default: it sees this machine's. */
  copyKeys?(files: KeyFiles): string;
  /** Gives the stopped process an empty data directory. */
  clearData(): Promise<void>;
  /** Runs the restore tool to fill the cleared data directory. Default: the runtime cannot. */
  restoreData?(job: RestoreJob): Promise<ProcessExit>;
  /** Runs `restart` while no power cut unmounts the data. Default: there are no power cuts. */
  holdData?(restart: () => Promise<void>): Promise<void>;
  /**
   * Runs a command beside the process, and kills it when `signal` aborts. If `isLogged`, its output goes to the
   * process's log, or on this host to `logFile`.
   */
  run(command: Command, signal: AbortSignal, isLogged: boolean, logFile?: string): Promise<ProcessExit>;
}

/** One run of a restore tool, which is killed when `signal` aborts. */
export interface RestoreJob {
  readonly tool: RestoreTool;
  /** The backup and the tool's log on this host. */
  readonly backup: string;
  readonly logFile: string;
  /** Takes the paths as the tool sees them. `dataDir` must not exist. */
  readonly argumentsFor: (backup: string, dataDir: string) => readonly string[];
  readonly signal: AbortSignal;
}

/** Passes the starts and exits of all processes of a host on to the cluster's listeners. */
export class ClusterEvents {
  readonly exitListeners: ((exit: MemberExit) => void)[] = [];
  readonly startListeners: ((member: string, pid: number) => void)[] = [];
  /** Once the cluster is shutting down, a helper's exit is no longer a crash. */
  isStopping = false;
  firstExit: MemberExit | null = null;

  started(member: string, pid: number): void {
    for (const listener of this.startListeners) listener(member, pid);
  }

  exited(exit: MemberExit): void {
    this.firstExit ??= exit;
    for (const listener of this.exitListeners) listener(exit);
  }

  /** Something that the cluster depends on, such as the proxy, has exited. */
  helperExited(name: string, exit: ProcessExit): void {
    this.exited({ member: name, ...exit, planned: this.isStopping, crashed: !this.isStopping });
  }
}

/** During the launch, no process may exit. Rejects with `LaunchError` if one has. */
export async function throwIfExited(host: Host, runDir: string): Promise<void> {
  const exit = host.events.firstExit;
  if (exit === null) return;
  const tail = await host.logTail(exit.member);
  // The log of a container is complete only after `logTail`.
  const logFile = memberLogFile(runDir, exit.member);
  const isOfTarget = host.instances.some(({ name, role }) => name === exit.member && role.application === undefined);
  const crash = isOfTarget ? startCrashIn(readLogEnd(logFile), exit.signal) : null;
  if (crash !== null) {
    const kept = `It ${exitText(exit)}, and its output is in ${logFile}`;
    throw new LaunchError(`the build of ${exit.member} crashed at its start: ${crash}\n${kept}`, {
      advice: START_CRASH_ADVICE,
      crash: { exit, logFile },
    });
  }
  const refused = refusedFlag(tail);
  throw new LaunchError(`${exit.member} ${refused ? `did not start: ${refused}` : `${exitText(exit)}; ${tail}`}`);
}
