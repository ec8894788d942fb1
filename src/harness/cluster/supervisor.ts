/** Supervises one member whose process is not a child of the harness: in a container, or in a pod. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import { CrashReasons, foundNoCluster } from "../targets/crash-signature.ts";
import type { MemberExit } from "./cluster.ts";
import { isCrash, type MemberSupervisor, RESTART_DELAY_MS } from "./host.ts";

const EXIT_EVENT_TIMEOUT_MS = 10_000;
const LOG_FLUSH_TIMEOUT_MS = 1000;

/** The requests that act on the member. A request to end, pause or resume it succeeds if it has already exited. */
export interface RemoteProcess {
  start(): Promise<unknown>;
  /** Discards what `start` would reuse, but not the data. Default: there is nothing to discard. */
  remove?(): Promise<unknown>;
  kill(): Promise<unknown>;
  /** Sends the stop signal, and SIGKILL after `graceMs`. */
  stop(graceMs: number): Promise<unknown>;
  pause(): Promise<unknown>;
  resume(): Promise<unknown>;
  isPaused(): Promise<boolean>;
  /** Whether the last exit was a kill for exceeding the memory limit. */
  ranOutOfMemory(): Promise<boolean>;
  /** The process ID where the member runs. Null if it has exited. */
  pid(): Promise<number | null>;
  /** Whether `pid` names the member on this host too. Default: it does not. */
  isLocal?(pid: number): boolean;
}

/** The local copy of the member's log. */
export interface RemoteLog {
  readonly path: string;
  /** Called after each start and each exit. */
  follow(): void;
  /** Resolves when the file is complete up to the member's exit. */
  readonly ended: Promise<void>;
}

export interface RemoteSupervisorOptions {
  readonly member: string;
  readonly process: RemoteProcess;
  readonly log: RemoteLog;
  readonly clock: Clock;
  readonly started: (pid: number) => void;
  readonly exited: (exit: MemberExit) => void;
}

/**
 * The remote counterpart of `Supervisor`: restarts the member after a second if it was killed from outside, and
 * leaves it down after a crash. Operations run in the order in which they are called.
 */
export class RemoteSupervisor implements MemberSupervisor {
  readonly #options: RemoteSupervisorOptions;
  readonly #reasons = new CrashReasons();
  #pid: number | null = null;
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

  constructor(options: RemoteSupervisorOptions) {
    this.#options = options;
  }

  /** The process ID where the member runs. Null while the member is down. */
  get pid(): number | null {
    return this.#pid;
  }

  get localPid(): number | null {
    return this.#pid !== null && this.#options.process.isLocal?.(this.#pid) === true ? this.#pid : null;
  }

  get hasCrashed(): boolean {
    return this.#crashed;
  }

  /** Runs `start`, which starts the member for the first time. Rejects if that fails. */
  async startFirst(start: () => Promise<void>): Promise<void> {
    await this.#enqueue(() => this.#begin(start));
  }

  /** Starts the member. Has no effect while the member runs, or after `stop`. */
  async start(): Promise<void> {
    this.#cancelRestart();
    await this.#enqueue(async () => {
      if (this.#up || this.#stopped) return;
      await this.#begin(this.#next ?? (() => this.#options.process.start()));
      this.#next = null;
    });
  }

  /** Removes a stopped member's container. At the next start, `make` creates and starts a new one. */
  async replace(make: () => Promise<void>): Promise<void> {
    await this.#enqueue(async () => {
      await this.#remove();
      this.#next = async () => {
        // A container from an earlier failed start would block the name.
        await this.#options.process.remove?.();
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
    await this.#enqueue(() => this.#end(() => this.#options.process.kill()));
  }

  async terminate(graceMs: number): Promise<void> {
    this.#cancelRestart();
    await this.#enqueue(() => this.#end(() => this.#options.process.stop(graceMs)));
  }

  async stop(graceMs: number): Promise<void> {
    this.abandon();
    await this.terminate(graceMs);
  }

  async pause(): Promise<void> {
    await this.#enqueue(async () => {
      if (!this.#up || this.#paused) return;
      await this.#options.process.pause();
      this.#paused = true;
    });
  }

  async resume(): Promise<void> {
    await this.#enqueue(() => this.#unpause());
  }

  async isPaused(): Promise<boolean> {
    return await this.#options.process.isPaused();
  }

  abandon(): void {
    this.#stopped = true;
    this.#cancelRestart();
  }

  /** Call when the member has exited, for whatever reason. */
  exited(exit: ProcessExit): void {
    if (!this.#up) return;
    const { log } = this.#options;
    this.#up = false;
    this.#paused = false;
    this.#pid = null;
    this.#onDeath();
    // Fetch the last lines, even if the container exited before its log was followed.
    log.follow();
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
    await this.#options.process.remove?.();
  }

  async #hasCrashedWith(exit: ProcessExit): Promise<boolean> {
    // Listeners look for the crash signature in the log, which arrives shortly after the event.
    await this.#logFlushed();
    const reason = this.#reasons.ended(this.#options.log.path, isCrash(exit));
    // An OOM kill is a SIGKILL that we did not send: count it as a crash.
    return exit.signal === "SIGKILL" ? await this.#ranOutOfMemory() : isCrash(exit) && !foundNoCluster(reason);
  }

  async #ranOutOfMemory(): Promise<boolean> {
    try {
      return await this.#options.process.ranOutOfMemory();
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
    const { process, log, started } = this.#options;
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
    const pid = await process.pid();
    // The member may have exited meanwhile.
    if (!this.#up || pid === null) return;
    this.#pid = pid;
    started(pid);
  }

  async #end(end: () => Promise<unknown>): Promise<void> {
    this.#cancelRestart();
    if (!this.#up) return;
    this.#exitRequested = true;
    await this.#unpause();
    const dead = new Promise<"dead">((resolve) => {
      this.#onDeath = () => resolve("dead");
    });
    await end();
    if (!this.#up) return;
    let timer: Timer | null = null;
    const late = new Promise<"late">((resolve) => {
      timer = this.#options.clock.after(EXIT_EVENT_TIMEOUT_MS, () => resolve("late"));
    });
    const outcome = await Promise.race([dead, late]);
    (timer as Timer | null)?.cancel();
    if (outcome === "late")
      throw new Error(`timed out waiting for the engine to report the exit of ${this.#options.member}`);
  }

  async #unpause(): Promise<void> {
    if (!this.#paused) return;
    await this.#options.process.resume();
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
