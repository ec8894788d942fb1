/** Supervises one member that runs as a process. */
import type { Clock, Timer } from "../../../env/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { MemberExit } from "../../cluster/cluster.ts";
import { isCrash, type MemberSupervisor, RESTART_DELAY_MS } from "../../cluster/host.ts";
import type { ManagedProcess, ProcessExit } from "../../host/managed-process.ts";
import { isStopped } from "../../host/pid.ts";
import { CrashReasons, foundNoCluster } from "../../targets/crash-signature.ts";

export interface SupervisorOptions {
  readonly member: string;
  /** Starts the member's process. Throws if it cannot. */
  readonly start: () => ManagedProcess;
  readonly clock: Clock;
  /** Gets the crash signature at each exit, and returns true if a fault armed that panic. The exit is then planned. */
  readonly acceptPanic?: ((signature: string | null) => boolean) | undefined;
  readonly started: (pid: number) => void;
  readonly exited: (exit: MemberExit) => void;
}

const PAUSE_TIMEOUT_MS = 2000;

/**
 * Restarts the member after a second if it was killed from outside or found no cluster to join, and leaves it down
 * after a crash.
 */
export class Supervisor implements MemberSupervisor {
  readonly #options: SupervisorOptions;
  readonly #reasons = new CrashReasons();
  #process: ManagedProcess | null = null;
  #restart: Timer | null = null;
  /** The harness has requested the next exit. */
  #exitRequested = false;
  #stopped = false;
  #crashed = false;
  crashAllowed = false;
  removalExpected = false;

  constructor(options: SupervisorOptions) {
    this.#options = options;
  }

  /** The member's process. Null while the member is down. */
  get process(): ManagedProcess | null {
    return this.#process;
  }

  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  get localPid(): number | null {
    return this.pid;
  }

  get hasCrashed(): boolean {
    return this.#crashed;
  }

  /** Starts the member's process, and throws if it cannot. Has no effect while the member runs, or after `stop`. */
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

  async kill(): Promise<void> {
    this.#cancelRestart();
    this.#exitRequested = true;
    await this.#process?.kill();
  }

  async terminate(graceMs: number): Promise<void> {
    this.#cancelRestart();
    this.#exitRequested = true;
    await this.#process?.stop(graceMs);
  }

  async stop(graceMs: number): Promise<void> {
    this.#stopped = true;
    await this.terminate(graceMs);
  }

  /** Sends SIGKILL and prevents any further start, without waiting. */
  abandon(): void {
    this.#stopped = true;
    void this.kill();
  }

  /**
   * Sends SIGSTOP and waits until the process has stopped: on a busy host its threads run on until one of them takes
   * the signal.
   */
  async pause(): Promise<void> {
    this.#process?.pause();
    await pollUntil(() => this.isPaused(), { clock: this.#options.clock, intervalMs: 2, timeoutMs: PAUSE_TIMEOUT_MS });
  }

  async resume(): Promise<void> {
    this.#process?.resume();
  }

  async isPaused(): Promise<boolean> {
    return this.#process !== null && isStopped(this.#process.pid);
  }

  #ended(exit: ProcessExit, logFile: string): void {
    const { member, clock, exited, acceptPanic } = this.#options;
    this.#process = null;
    // etcd-ts ends a failpoint's panic with SIGKILL, so with failpoints every exit may have a signature.
    const reason = this.#reasons.ended(logFile, isCrash(exit) || acceptPanic !== undefined);
    // A crash during a requested shutdown still counts as a crash, except in the final `stop`.
    const planned =
      acceptPanic?.(reason) === true ||
      (this.#exitRequested && this.#stopped) ||
      (isCrash(exit) ? this.crashAllowed : this.#exitRequested || this.removalExpected);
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
