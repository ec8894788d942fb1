/** Supervises one member that runs as a container. */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { isInContainer } from "../../host/pid.ts";
import type { MemberExit } from "../cluster.ts";
import { isCrash, type MemberSupervisor, RESTART_DELAY_MS } from "../driver.ts";
import { CrashReasons, foundNoCluster } from "../targets/crash-signature.ts";
import { type EngineContainer, isAlreadyDone, withTimeout } from "./engine/engine.ts";
import type { LogFile } from "./log-file.ts";

const DIE_EVENT_TIMEOUT_MS = 10_000;
const LOG_FLUSH_TIMEOUT_MS = 1000;
const SIGNAL_NAMES: Readonly<Record<number, NodeJS.Signals>> = {
  1: "SIGHUP",
  2: "SIGINT",
  3: "SIGQUIT",
  4: "SIGILL",
  5: "SIGTRAP",
  6: "SIGABRT",
  7: "SIGBUS",
  8: "SIGFPE",
  9: "SIGKILL",
  11: "SIGSEGV",
  15: "SIGTERM",
  31: "SIGSYS",
};

/** Decodes a container's exit code. As in a shell, 128 + N means that signal N ended the process. */
export function exitOf(exitCode: number): ProcessExit {
  const signal = SIGNAL_NAMES[exitCode - 128];
  return signal === undefined ? { code: exitCode, signal: null } : { code: null, signal };
}

export interface MemberContainerOptions {
  readonly member: string;
  readonly container: EngineContainer;
  readonly log: LogFile;
  readonly clock: Clock;
  readonly started: (pid: number) => void;
  readonly exited: (exit: MemberExit) => void;
}

/**
 * The container counterpart of `Supervisor`: restarts the member after a second if it was killed from outside, and
 * leaves it down after a crash. Operations run in the order in which they are called.
 */
export class MemberContainer implements MemberSupervisor {
  readonly #options: MemberContainerOptions;
  readonly #reasons = new CrashReasons();
  #pid: number | null = null;
  #containerId = "";
  #up = false;
  #paused = false;
  /** The harness has requested the next exit. */
  #exitRequested = false;
  #stopped = false;
  #crashed = false;
  crashAllowed = false;
  removalExpected = false;
  #restart: Timer | null = null;
  /** Creates the container at the next start. Null if the existing container is to be started. */
  #next: (() => Promise<unknown>) | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #onDeath: () => void = () => undefined;

  constructor(options: MemberContainerOptions) {
    this.#options = options;
  }

  /** The process ID on the engine's host. Null while the member is down. */
  get pid(): number | null {
    return this.#pid;
  }

  get localPid(): number | null {
    return this.#pid !== null && isInContainer(this.#pid, this.#containerId) ? this.#pid : null;
  }

  get hasCrashed(): boolean {
    return this.#crashed;
  }

  get log(): LogFile {
    return this.#options.log;
  }

  /** Runs `start`, which creates and starts the container. Rejects if that fails. */
  async startFirst(start: () => Promise<void>): Promise<void> {
    await this.#enqueue(() => this.#begin(start));
  }

  /** Starts the member's container. Has no effect while the member runs, or after `stop`. */
  async start(): Promise<void> {
    this.#cancelRestart();
    await this.#enqueue(async () => {
      if (this.#up || this.#stopped) return;
      await this.#begin(this.#next ?? (() => this.#options.container.start(withTimeout())));
      this.#next = null;
    });
  }

  /** Removes a stopped member's container. At the next start, `make` creates and starts a new one. */
  async replace(make: () => Promise<void>): Promise<void> {
    await this.#enqueue(async () => {
      await this.#remove();
      this.#next = async () => {
        // A container from an earlier failed start would block the name.
        await this.#removeContainer();
        await make();
      };
    });
  }

  /** Removes a stopped member's container. It starts again only after `replace`. */
  async remove(): Promise<void> {
    await this.#enqueue(() => this.#remove());
  }

  async kill(): Promise<void> {
    this.#cancelRestart();
    await this.#enqueue(() => this.#end(() => this.#options.container.kill({ signal: "SIGKILL", ...withTimeout() })));
  }

  async terminate(graceMs: number): Promise<void> {
    this.#cancelRestart();
    const t = Math.ceil(graceMs / 1000);
    await this.#enqueue(() => this.#end(() => this.#options.container.stop({ t, ...withTimeout() })));
  }

  async stop(graceMs: number): Promise<void> {
    this.abandon();
    await this.terminate(graceMs);
  }

  /** Freezes all processes in the container with the cgroup freezer. */
  async pause(): Promise<void> {
    await this.#enqueue(async () => {
      if (!this.#up || this.#paused) return;
      await ignoreAlreadyDone(this.#options.container.pause(withTimeout()));
      this.#paused = true;
    });
  }

  async resume(): Promise<void> {
    await this.#enqueue(() => this.#unpause());
  }

  async isPaused(): Promise<boolean> {
    return (await this.#options.container.inspect(withTimeout())).State.Paused;
  }

  abandon(): void {
    this.#stopped = true;
    this.#cancelRestart();
  }

  /** Handles the engine's `die` event. */
  died(exitCode: number): void {
    if (!this.#up) return;
    const { log } = this.#options;
    this.#up = false;
    this.#paused = false;
    this.#pid = null;
    this.#onDeath();
    // Fetch the last lines, even if the container exited before its log was followed.
    log.follow();
    const exit = exitOf(exitCode);
    // Every exit after `stop` is planned. Before that, a crash is planned only while it is allowed.
    const planned = this.#stopped || (isCrash(exit) ? this.crashAllowed : this.#exitRequested || this.removalExpected);
    if (planned) this.#ended(exit, true, false);
    // Handle the exit in the operation queue, so that an operation requested meanwhile runs afterwards and is not
    // undone by the automatic restart.
    else void this.#enqueue(async () => this.#ended(exit, false, await this.#hasCrashedWith(exit)));
  }

  async #remove(): Promise<void> {
    if (this.#up) throw new Error(`${this.#options.member} is running`);
    await this.#options.log.ended;
    await this.#removeContainer();
  }

  /** The data survives: only anonymous volumes go with the container, and those merely mount a device. */
  #removeContainer(): Promise<void> {
    return ignoreAlreadyDone(this.#options.container.remove({ force: true, v: true, ...withTimeout() }));
  }

  async #hasCrashedWith(exit: ProcessExit): Promise<boolean> {
    // Listeners look for the crash signature in the log, which arrives shortly after the event.
    await this.#logFlushed();
    const reason = this.#reasons.ended(this.log.path, isCrash(exit));
    // An OOM kill is a SIGKILL that we did not send: count it as a crash.
    return exit.signal === "SIGKILL" ? await this.#ranOutOfMemory() : isCrash(exit) && !foundNoCluster(reason);
  }

  async #ranOutOfMemory(): Promise<boolean> {
    try {
      return (await this.#options.container.inspect(withTimeout())).State.OOMKilled;
    } catch {
      // The container has been removed, or the engine is gone.
      return false;
    }
  }

  #ended(exit: ProcessExit, planned: boolean, crashed: boolean): void {
    const { member, clock, exited } = this.#options;
    this.#crashed = crashed;
    exited({ member, ...exit, planned, crashed });
    if (planned || crashed || this.#stopped) return;
    this.#restart = clock.after(RESTART_DELAY_MS, () => {
      this.#restart = null;
      this.start().catch(() => exited({ member, code: null, signal: null, planned: false, crashed: true }));
    });
  }

  /** Resolves when the log is complete, or after a timeout. */
  #logFlushed(): Promise<void> {
    const { clock, log } = this.#options;
    return new Promise((resolve) => {
      const late = clock.after(LOG_FLUSH_TIMEOUT_MS, resolve);
      void log.ended.then(() => {
        late.cancel();
        resolve();
      });
    });
  }

  async #begin(start: () => Promise<unknown>): Promise<void> {
    const { container, log, started } = this.#options;
    this.#exitRequested = false;
    this.#crashed = false;
    this.#up = true;
    try {
      await start();
    } catch (error) {
      this.#up = false;
      throw error;
    }
    log.follow();
    const { Id, State } = await container.inspect(withTimeout());
    // The container may have exited meanwhile.
    if (!this.#up || !State.Running) return;
    this.#pid = State.Pid;
    this.#containerId = Id;
    started(State.Pid);
  }

  async #end(end: () => Promise<unknown>): Promise<void> {
    this.#cancelRestart();
    if (!this.#up) return;
    this.#exitRequested = true;
    await this.#unpause();
    const dead = new Promise<"dead">((resolve) => {
      this.#onDeath = () => resolve("dead");
    });
    await ignoreAlreadyDone(end());
    if (!this.#up) return;
    let timer: Timer | null = null;
    const late = new Promise<"late">((resolve) => {
      timer = this.#options.clock.after(DIE_EVENT_TIMEOUT_MS, () => resolve("late"));
    });
    const outcome = await Promise.race([dead, late]);
    (timer as Timer | null)?.cancel();
    if (outcome === "late")
      throw new Error(`timed out waiting for the engine to report the exit of ${this.#options.member}`);
  }

  async #unpause(): Promise<void> {
    if (!this.#paused) return;
    await ignoreAlreadyDone(this.#options.container.unpause(withTimeout()));
    this.#paused = false;
  }

  #cancelRestart(): void {
    this.#restart?.cancel();
    this.#restart = null;
  }

  #enqueue<T>(task: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(task);
    this.#queue = done.catch(() => undefined);
    return done;
  }
}

async function ignoreAlreadyDone(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!isAlreadyDone(error)) throw error;
  }
}
