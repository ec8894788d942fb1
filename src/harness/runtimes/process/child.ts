/** The handle of a member that is a child process of the harness. */
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { DiskWriter } from "../../cluster/disks/process-disks.ts";
import type { Command, ProcessHandle, Supervisor } from "../../cluster/supervisor.ts";
import type { ManagedProcess } from "../../host/managed-process.ts";
import { isStopped } from "../../host/pid.ts";

const PAUSE_TIMEOUT_MS = 2000;

export abstract class ChildHandle implements ProcessHandle {
  readonly logFile: string;
  #supervisor: Supervisor | null = null;
  #process: ManagedProcess | null = null;

  constructor(logFile: string) {
    this.logFile = logFile;
  }

  /** Throws if the process cannot be started. */
  protected abstract spawn(command: Command): ManagedProcess;

  get diskWriter(): DiskWriter {
    const kill = async (): Promise<void> => {
      // The supervisor's own signal waits for its turn.
      await Promise.all([this.#supervisor?.kill(), this.kill()]);
    };
    return { pid: this.#process?.pid ?? null, kill };
  }

  attach(supervisor: Supervisor): void {
    this.#supervisor = supervisor;
  }

  async start(command: Command): Promise<void> {
    this.#process = this.spawn(command);
    void this.#process.exited.then((exit) => {
      this.#process = null;
      this.#supervisor?.exited(exit);
    });
  }

  async pid(): Promise<number | null> {
    return this.#process?.pid ?? null;
  }

  isLocal(): boolean {
    return true;
  }

  familyPids(): readonly number[] {
    return this.#process?.familyPids() ?? [];
  }

  async kill(): Promise<void> {
    await this.#process?.kill();
  }

  async stop(graceMs: number): Promise<void> {
    await this.#process?.stop(graceMs);
  }

  async quit(): Promise<void> {
    this.#process?.quit();
  }

  /** Waits until the process has stopped: on a busy host its threads run on until one of them takes the signal. */
  async pause(): Promise<void> {
    this.#process?.pause();
    const isSettled = async (): Promise<boolean> => this.#process === null || (await this.isPaused());
    await pollUntil(isSettled, { clock: nodeClock, intervalMs: 2, timeoutMs: PAUSE_TIMEOUT_MS });
  }

  async resume(): Promise<void> {
    this.#process?.resume();
  }

  async isPaused(): Promise<boolean> {
    return this.#process !== null && isStopped(this.#process.pid);
  }
}
