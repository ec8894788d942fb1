import type { Clock, Timer } from "../../../env/clock.ts";
import type { ManagedProcess, ProcessExit } from "../../host/managed-process.ts";
import type { MemberExit } from "../cluster.ts";
import { CrashReasons, foundNoCluster } from "../targets/crash-signature.ts";

export interface SupervisorOptions {
  readonly member: string;
  /** Starts the member's process; throws when that cannot be done. */
  readonly start: () => ManagedProcess;
  readonly clock: Clock;
  readonly started: (pid: number) => void;
  readonly exited: (exit: MemberExit) => void;
}

export const RESTART_DELAY_MS = 1000;
/** For a member that is told to stop while the run goes on: Go etcd waits some seconds for clients that hold a watch. */
export const TERMINATE_LIMIT_MS = 15_000;

/** Signals by which a program ends itself; any other comes from outside (SIGKILL also from a kernel out of memory). */
const CRASH_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set([
  "SIGABRT",
  "SIGSEGV",
  "SIGBUS",
  "SIGILL",
  "SIGFPE",
  "SIGTRAP",
  "SIGSYS",
]);
/** A server that is told to stop may end in order: by 0 or as a shell counts SIGTERM and SIGINT. By itself it never does. */
const GRACEFUL_CODES: ReadonlySet<number> = new Set([0, 128 + 2, 128 + 15]);

export function isCrash({ code, signal }: ProcessExit): boolean {
  if (signal !== null) return CRASH_SIGNALS.has(signal);
  return code === null || !GRACEFUL_CODES.has(code);
}

/**
 * Keeps one member running: brings it back after a second when someone else ended it, or when it found no cluster to join, and leaves it
 * down when it crashed.
 */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #reasons = new CrashReasons();
  #process: ManagedProcess | null = null;
  #restart: Timer | null = null;
  /** The exit that comes next was asked for. */
  #exitRequested = false;
  #stopped = false;
  #crashed = false;
  /** Something is done to it by which it may well end. */
  crashAllowed = false;
  /** The cluster is removing it, and it ends in order when it hears of that. */
  removalExpected = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** The running process; null while it is down. */
  get process(): ManagedProcess | null {
    return this.#process;
  }

  /** It ended by itself since its last start, and stays down. */
  get hasCrashed(): boolean {
    return this.#crashed;
  }

  /** Does nothing while it runs, or after `stop`. Throws when the process cannot be started. */
  start(): void {
    this.#cancelRestart();
    if (this.#process !== null || this.#stopped) return;
    const process = this.#options.start();
    this.#process = process;
    this.#exitRequested = false;
    this.#crashed = false;
    this.#options.started(process.pid);
    void process.exited.then((exit) => this.#ended(exit, process.logFile));
  }

  /** SIGKILL; it stays down until `start`. */
  async kill(): Promise<void> {
    this.#cancelRestart();
    this.#exitRequested = true;
    await this.#process?.kill();
  }

  /** SIGTERM, then SIGKILL; it stays down until `start`. */
  async terminate(graceMs: number): Promise<void> {
    this.#cancelRestart();
    this.#exitRequested = true;
    await this.#process?.stop(graceMs);
  }

  /** The same, for good. */
  async stop(graceMs: number): Promise<void> {
    this.#stopped = true;
    await this.terminate(graceMs);
  }

  /** SIGKILL, for good, without waiting. */
  abandon(): void {
    this.#stopped = true;
    void this.kill();
  }

  #ended(exit: ProcessExit, logFile: string): void {
    const { member, clock, exited } = this.#options;
    this.#process = null;
    // One that was told to end and ended otherwise did so by itself; after the run nobody asks.
    const planned =
      (this.#exitRequested && this.#stopped) ||
      (isCrash(exit) ? this.crashAllowed : this.#exitRequested || this.removalExpected);
    const reason = this.#reasons.ended(logFile, isCrash(exit));
    const crashed = !planned && isCrash(exit) && !foundNoCluster(reason);
    this.#crashed = crashed;
    exited({ member, ...exit, planned, crashed });
    if (planned || crashed || this.#exitRequested) return;
    this.#restart = clock.after(RESTART_DELAY_MS, () => {
      this.#restart = null;
      try {
        this.start();
      } catch {
        exited({ member, code: null, signal: null, planned: false, crashed: true });
      }
    });
  }

  #cancelRestart(): void {
    this.#restart?.cancel();
    this.#restart = null;
  }
}
