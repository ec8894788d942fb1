import type { Clock, Timer } from "../../../env/clock.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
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

/** A container's exit code is that of its process, or says as in a shell which signal ended it. */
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
 * One member's container over its starts and ends, as Supervisor does it for processes: brought back after a second when someone
 * else ended it, left down when it crashed. What is asked of it happens in the order asked.
 */
export class MemberContainer implements MemberSupervisor {
  readonly #options: MemberContainerOptions;
  readonly #reasons = new CrashReasons();
  #pid: number | null = null;
  #up = false;
  #paused = false;
  /** The exit that comes next was asked for. */
  #exitRequested = false;
  #stopped = false;
  #crashed = false;
  crashAllowed = false;
  removalExpected = false;
  #restart: Timer | null = null;
  /** Its next start: a container that is there already is only started. */
  #next: (() => Promise<unknown>) | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  #onDeath: () => void = () => undefined;

  constructor(options: MemberContainerOptions) {
    this.#options = options;
  }

  /** On the engine's machine; null while it is down. */
  get pid(): number | null {
    return this.#pid;
  }

  get hasCrashed(): boolean {
    return this.#crashed;
  }

  get log(): LogFile {
    return this.#options.log;
  }

  /** Its first start, which also makes it. Rejects when it cannot be started. */
  async startFirst(start: () => Promise<void>): Promise<void> {
    await this.#enqueue(() => this.#begin(start));
  }

  /** Does nothing while it runs, or after `stop`. */
  async start(): Promise<void> {
    this.#cancelRestart();
    await this.#enqueue(async () => {
      if (this.#up || this.#stopped) return;
      await this.#begin(this.#next ?? (() => this.#options.container.start(withTimeout())));
      this.#next = null;
    });
  }

  /** Removes the container of a member that is down; `make` makes and starts another at its next start. */
  async replace(make: () => Promise<void>): Promise<void> {
    await this.#enqueue(async () => {
      if (this.#up) throw new Error(`${this.#options.member} runs`);
      // Its data lies in a volume that has a name and stays.
      const remove = (): Promise<unknown> => this.#options.container.remove({ force: true, ...withTimeout() });
      await this.#options.log.ended;
      await ignoreAlreadyDone(remove());
      this.#next = async () => {
        // One that was made and could not be started is in the way.
        await ignoreAlreadyDone(remove());
        await make();
      };
    });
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

  /** The freezer: all of its processes stand still. */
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

  /** The engine says that it ended. */
  died(exitCode: number): void {
    if (!this.#up) return;
    const { log } = this.#options;
    this.#up = false;
    this.#paused = false;
    this.#pid = null;
    this.#onDeath();
    // What it said last, also when it ended before it was listened to.
    log.follow();
    const exit = exitOf(exitCode);
    // As Supervisor has it.
    const planned = this.#stopped || (isCrash(exit) ? this.crashAllowed : this.#exitRequested || this.removalExpected);
    if (planned) this.#ended(exit, true, false);
    // What is asked of it meanwhile has to wait, or it would be taken back.
    else void this.#enqueue(async () => this.#ended(exit, false, await this.#hasCrashedWith(exit)));
  }

  async #hasCrashedWith(exit: ProcessExit): Promise<boolean> {
    // Whoever hears of a crash looks for its reason in the log, which comes from the engine a moment later.
    await this.#logFlushed();
    const reason = this.#reasons.ended(this.log.path, isCrash(exit));
    // A member that took more memory than its container may have was killed, too, but nobody else did it.
    return exit.signal === "SIGKILL" ? await this.#ranOutOfMemory() : isCrash(exit) && !foundNoCluster(reason);
  }

  async #ranOutOfMemory(): Promise<boolean> {
    try {
      return (await this.#options.container.inspect(withTimeout())).State.OOMKilled;
    } catch {
      // Removed by whoever killed it, or the engine is gone.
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

  /** Resolves when they are in the log, or too late. */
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
    const { State } = await container.inspect(withTimeout());
    // It may have ended in the meantime.
    if (!this.#up || !State.Running) return;
    this.#pid = State.Pid;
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
    if (outcome === "late") throw new Error(`the engine does not say that ${this.#options.member} has ended`);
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
