/** Supervises one member in any runtime: orders the operations on it, classifies its exits, and restarts it. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import { descendantsOf } from "../host/pid.ts";
import { GOROUTINE_HEADER } from "../model/goroutine-dump.ts";
import { GRACEFUL_CODES } from "../model/outside-kills.ts";
import {
  CrashReasons,
  crashSignature,
  exitedOverReports,
  foundNoCluster,
  isCrashSignal,
  noSpaceMessage,
  refusedFlagAtExit,
} from "../targets/crash-signature.ts";
import type { MemberExit } from "./cluster.ts";

/** The delay before a member is restarted after an exit that was neither planned nor a crash. */
export const RESTART_DELAY_MS = 1000;
/** A new member cannot join if it finds no cluster this many times in a row, although nothing hinders it. */
const FAILED_JOINS_MAX = 10;
const EXIT_EVENT_TIMEOUT_MS = 10_000;
/** A timer counts from the start of its turn of the event loop, so it can fire a little early. */
const TIMER_SLACK_MS = 100;

export function isCrash({ code, signal }: ProcessExit): boolean {
  if (signal !== null) return isCrashSignal(signal);
  return code === null || !GRACEFUL_CODES.has(code);
}

/** What a process is started with. */
export interface Command {
  readonly argv: readonly string[];
  /** Added to the variables that the process inherits. */
  readonly environment: Readonly<Record<string, string>>;
  /** The image that has the program, for containers and pods. */
  readonly image?: string | undefined;
}

/**
 * A member's process across its restarts: a child of the harness, a container, or the child of a pod's agent. A request
 * to end, pause or resume it succeeds if it has already exited, and one to end it also if it is paused.
 */
export interface ProcessHandle {
  /** The local copy of the log. */
  readonly logFile: string;
  /** Called once, first. The handle reports each exit to `supervisor.exited`. */
  attach(supervisor: Supervisor): void;
  start(command: Command): Promise<void>;
  /** The process ID where the member runs. Null if it has exited. */
  pid(): Promise<number | null>;
  /** Whether `pid` names the member on this host too. Default: it does not. */
  isLocal?(pid: number): boolean;
  /** Further processes that belong to the member, although they are no longer its descendants. Default: none. */
  familyPids?(): readonly number[];
  kill(): Promise<unknown>;
  /** Sends the stop signal, and SIGKILL after `graceMs`. */
  stop(graceMs: number): Promise<unknown>;
  /** Sends SIGQUIT, and does not wait for the exit. Absent in a runtime that cannot. */
  quit?(): Promise<unknown>;
  pause(): Promise<unknown>;
  resume(): Promise<unknown>;
  isPaused(): Promise<boolean>;
  /** Waits briefly until `logFile` is complete up to the last exit. Default: it is complete when that is reported. */
  flushLog?(): Promise<void>;
  /** Whether the last exit was a kill for exceeding the memory limit. Must not reject. Default: there is no limit. */
  ranOutOfMemory?(): Promise<boolean>;
}

interface SupervisorOptions {
  readonly member: string;
  readonly process: ProcessHandle;
  /** Called at each start. */
  readonly command: () => Command;
  readonly clock: Clock;
  /** Gets the crash signature at each exit, and returns true if a fault armed that panic. The exit is then planned. */
  readonly acceptPanic?: ((signature: string | null) => boolean) | undefined;
  /** Decides whether an exit that was not requested is followed by a restart, in place of the rules for servers. */
  readonly restarts?: ((exit: ProcessExit) => boolean) | undefined;
  /** Called at each SIGKILL, and returns true if a fault made the process send it. The exit is then planned. */
  readonly acceptKill?: () => boolean;
  readonly started: (pid: number) => void;
  readonly exited: (exit: MemberExit) => void;
}

/**
 * Restarts the member after a second if it was killed from outside or found no cluster to join, and leaves it down
 * after a crash. Operations run in the order in which they are called.
 */
export class Supervisor {
  /** While true, a crash counts as planned. See `LaunchedCluster.allowCrash`. */
  crashAllowed = false;
  /** The same, but only for an exit whose message names a lack of disk space. */
  noSpaceAllowed = false;
  /** While true, a clean exit counts as planned. See `LaunchedCluster.expectRemoval`. */
  removalExpected = false;
  readonly #options: SupervisorOptions;
  readonly #reasons = new CrashReasons();
  #pid: number | null = null;
  #up = false;
  /** The harness has requested the next exit. */
  #exitRequested = false;
  /** When the stop signal was sent, and how long the member then had. Null unless a fault is stopping it. */
  #grace: { readonly sinceMs: number; readonly lengthMs: number } | null = null;
  #stopped = false;
  #crashed = false;
  #wasSentQuit = false;
  #join: { readonly isHindered: () => boolean; failures: number } | null = null;
  #restart: Timer | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  /** Resolves once the last exit has been reported. Operations wait for it, so that no restart undoes them. */
  #reported: Promise<void> = Promise.resolve();
  #onDown: () => void = () => undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    options.process.attach(this);
  }

  /** The process ID where the member runs. Null while the member is down. */
  get pid(): number | null {
    return this.#pid;
  }

  /** The same, but also null if the process is not on this host, as with a remote container engine. */
  get localPid(): number | null {
    return this.#pid !== null && this.#options.process.isLocal?.(this.#pid) === true ? this.#pid : null;
  }

  /** The member's process and all that stem from it, as far as they are on this host. */
  get localPids(): readonly number[] {
    const { localPid } = this;
    if (localPid === null) return [];
    return [
      localPid,
      ...descendantsOf(localPid).map(({ pid }) => pid),
      ...(this.#options.process.familyPids?.() ?? []),
    ];
  }

  /** The member has crashed since its last start, and stays down. */
  get hasCrashed(): boolean {
    return this.#crashed;
  }

  /** See `Reconfiguration.expectJoin`. */
  expectJoin(isHindered: () => boolean): void {
    this.#join = { isHindered, failures: 0 };
  }

  /** Starts the member, and rejects if that fails. Has no effect while the member runs, or after `stop`. */
  async start(): Promise<void> {
    const { process, command, started } = this.#options;
    this.#cancelRestart();
    await this.#enqueue(async () => {
      this.#cancelRestart();
      if (this.#up || this.#stopped) return;
      this.#exitRequested = false;
      this.#crashed = false;
      this.#up = true;
      try {
        await process.start(command());
      } catch (error) {
        this.#up = false;
        throw error;
      }
      const pid = await process.pid();
      // The member may have exited meanwhile.
      if (!this.#up || pid === null) return;
      this.#pid = pid;
      started(pid);
    });
  }

  /** Sends SIGKILL. The member stays down until it is started. */
  async kill(): Promise<void> {
    await this.#end(() => this.#options.process.kill(), true);
  }

  /** Sends the stop signal, and SIGKILL after `graceMs`. The member stays down until it is started. */
  async terminate(graceMs: number): Promise<void> {
    const { process, clock } = this.#options;
    const request = (): Promise<unknown> => {
      this.#grace = this.#stopped ? null : { sinceMs: clock.monotonicMs(), lengthMs: graceMs };
      return process.stop(graceMs);
    };
    // Many programs exit with an error on a second stop signal, which would count as a crash before the final `stop`.
    await this.#end(request, this.#stopped);
  }

  /** Like `terminate`, but the member cannot be started again. */
  async stop(graceMs: number): Promise<void> {
    this.abandon();
    await this.terminate(graceMs);
  }

  /** Like `stop`, but with SIGQUIT, on which a Go program logs the stacks of its goroutines and exits. */
  async stopWithDump(graceMs: number): Promise<void> {
    const { process, clock } = this.#options;
    this.abandon();
    const request = async (): Promise<unknown> => {
      if (process.quit === undefined) return await process.kill();
      this.#wasSentQuit = true;
      return await process.quit().catch(() => process.kill());
    };
    // If this kill fails, the wait for the exit times out.
    const late = clock.after(graceMs, () => void process.kill().catch(() => undefined));
    await this.#end(request, true).finally(() => late.cancel());
  }

  /** Prevents any further start, without waiting. */
  abandon(): void {
    this.#stopped = true;
    this.#cancelRestart();
  }

  async pause(): Promise<void> {
    await this.#enqueue(async () => this.#up && (await this.#options.process.pause()));
  }

  async resume(): Promise<void> {
    await this.#enqueue(async () => this.#up && (await this.#options.process.resume()));
  }

  async isPaused(): Promise<boolean> {
    return await this.#options.process.isPaused();
  }

  /** For the handle: the process has exited, for whatever reason. */
  exited(exit: ProcessExit): void {
    if (!this.#up) return;
    this.#markDown();
    this.#reported = new Promise((resolve) => void this.#report(exit).finally(resolve));
  }

  /** For the handle: the process is out of reach for good, which is not its fault. No exit is reported. */
  lost(): void {
    this.abandon();
    this.#markDown();
  }

  #markDown(): void {
    this.#up = false;
    this.#pid = null;
    this.#onDown();
  }

  async #report(exit: ProcessExit): Promise<void> {
    const { member, process, clock, acceptPanic, acceptKill, restarts, exited } = this.#options;
    const overdue = this.#endGrace(exit);
    // A crash during a requested shutdown still counts as a crash, except in the final `stop`.
    const isServerCrash = restarts === undefined && isCrash(exit);
    const wasAskedToExit = this.#exitRequested || this.removalExpected;
    const expected = this.#stopped || (isServerCrash ? this.crashAllowed : wasAskedToExit);
    const mayLackSpace = isServerCrash && !expected && this.noSpaceAllowed;
    // The crash signature is read from the log, here and by the listeners. An application's exit follows its output.
    if (!expected || restarts !== undefined || this.#wasSentQuit) await process.flushLog?.();
    const log = this.#reasons.takeLog(process.logFile);
    const explanation = mayLackSpace ? noSpaceMessage(log, exit.signal) : null;
    // etcd-ts ends a failpoint's panic with SIGKILL, so with failpoints every exit may have a signature.
    const reason = isServerCrash || acceptPanic !== undefined ? crashSignature(log) : null;
    const isArmedKill = exit.signal === "SIGKILL" && acceptKill?.() === true;
    // A sanitizer's reports are logged failures, so the error code that it then exits with counts as 0.
    const isGraceful = isServerCrash && exit.signal === null && exitedOverReports(log, wasAskedToExit);
    const isExplained = explanation !== null || (isGraceful && wasAskedToExit);
    const refusal = isServerCrash && !expected ? refusedFlagAtExit(log, exit) : null;
    const planned = expected || (refusal === null && (acceptPanic?.(reason) === true || isArmedKill || isExplained));
    const crashed = !planned && !isGraceful && (await this.#isFailure(exit, reason));
    this.#crashed = crashed;
    const dump = this.#wasSentQuit && GOROUTINE_HEADER.test(log) ? { hasDump: true } : {};
    exited({
      member,
      ...exit,
      planned,
      crashed,
      ...overdue,
      ...dump,
      ...(explanation === null ? {} : { explanation }),
      ...(refusal === null ? {} : { refusal }),
    });
    if (planned || crashed || this.#exitRequested || this.#stopped) return;
    this.#restart = clock.after(RESTART_DELAY_MS, () => {
      this.#restart = null;
      // A start also fails when its pod is lost, which is no crash of the member.
      this.start().catch(
        () => this.#stopped || exited({ member, code: null, signal: null, planned: false, crashed: true }),
      );
    });
  }

  /** Tells the SIGKILL at the end of a grace period from an earlier one, which another fault has sent. */
  #endGrace({ signal }: ProcessExit): Pick<MemberExit, "killedAfterMs"> {
    const grace = this.#grace;
    this.#grace = null;
    if (grace === null || signal !== "SIGKILL") return {};
    const waitedMs = this.#options.clock.monotonicMs() - grace.sinceMs;
    return waitedMs >= grace.lengthMs - TIMER_SLACK_MS ? { killedAfterMs: grace.lengthMs } : {};
  }

  /** Whether an unplanned exit is the member's own failure. */
  async #isFailure(exit: ProcessExit, reason: string | null): Promise<boolean> {
    if (this.#options.restarts !== undefined) return !this.#options.restarts(exit);
    // An OOM kill is a SIGKILL that we did not send.
    if (exit.signal === "SIGKILL") return (await this.#options.process.ranOutOfMemory?.()) === true;
    if (!isCrash(exit)) return false;
    if (!foundNoCluster(reason)) return true;
    const join = this.#join;
    if (join === null) return false;
    join.failures = join.isHindered() ? 0 : join.failures + 1;
    return join.failures >= FAILED_JOINS_MAX;
  }

  async #end(request: () => Promise<unknown>, isUrgent: boolean): Promise<void> {
    this.#cancelRestart();
    // The grace period of an earlier request must not delay an urgent one, so it is also sent out of turn.
    const hastened = isUrgent && this.#up && this.#exitRequested ? request() : undefined;
    const ended = this.#enqueue(async () => {
      this.#cancelRestart();
      if (!this.#up) return;
      this.#exitRequested = true;
      await request();
      if (this.#up) await this.#exitEvent();
      await this.#reported;
    });
    await Promise.all([hastened, ended]);
  }

  /** A container engine responds to a request before it reports the exit. */
  #exitEvent(): Promise<void> {
    const { member, clock } = this.#options;
    return new Promise((resolve, reject) => {
      const late = clock.after(EXIT_EVENT_TIMEOUT_MS, () =>
        reject(new Error(`timed out waiting for the engine to report the exit of ${member}`)),
      );
      this.#onDown = () => {
        this.#onDown = () => undefined;
        late.cancel();
        resolve();
      };
    });
  }

  #cancelRestart(): void {
    this.#restart?.cancel();
    this.#restart = null;
  }

  #enqueue(task: () => Promise<unknown>): Promise<unknown> {
    const done = this.#queue.then(() => this.#reported).then(task);
    this.#queue = done.catch(() => undefined);
    return done;
  }
}
