/** Starts, signals and stops a run's long-lived processes, and reads the end of their logs. */

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, fstatSync, mkdirSync, openSync, readSync } from "node:fs";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import { EnvironmentError } from "../model/exit.ts";
import { FAMILY_VARIABLE, familyOf, signalFamily } from "./family.ts";
import { appendToLog } from "./log-file.ts";
import { type OutputPipe, openOutputPipe } from "./output-pipe.ts";
import { thisProcess } from "./owner.ts";
import { descendantsOf, isRunning, type ProcessIdentity, signalEach } from "./pid.ts";
import type { ProcessRegistry } from "./pid-registry.ts";

const LOG_END_MAX_BYTES = 4 * 1024 * 1024;
/** The first line of a usage text, as Go's flag package, cobra, urfave/cli and getopt programs print it. */
const USAGE_HEADING = /^(incorrect )?usage( of \S+)?[:.]/i;
const DESCENDANTS_TIMEOUT_MS = 10_000;
/** The signals that a process cannot pass on to its children itself. */
const FORCED_SIGNALS: readonly NodeJS.Signals[] = ["SIGKILL", "SIGSTOP", "SIGCONT"];

/** The program does not exist, or is not executable. */
class SpawnError extends EnvironmentError {
  override readonly name = "SpawnError";
}

interface ProcessOptions {
  readonly name: string;
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** The process's environment. Default: `process.env`. */
  readonly environment?: NodeJS.ProcessEnv;
  /** stdout and stderr are appended to this file. */
  readonly logFile: string;
  readonly registry: Pick<ProcessRegistry, "add" | "remove">;
  /** The signal for a graceful shutdown. Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals;
  /** Also kills and pauses descendants that have left the process group, as PostgreSQL's do. Default: false. */
  readonly withDescendants?: boolean;
  /** Does the same to daemons that it has started, and kills all of them when it exits, as a container does. */
  readonly isContained?: boolean;
  /** The working directory. Default: the harness's. */
  readonly dir?: string | undefined;
  /** Gets stdout and stderr in place of `logFile`, all of it before `exited` resolves. */
  readonly onOutput?: ((bytes: Buffer) => void) | undefined;
}

/** How a process ended. Exactly one of its exit code and its signal is not null. */
export interface ProcessExit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/**
 * A child in its own process group, so that Ctrl-C reaches only the harness, which controls the order of shutdown. It
 * is killed if the harness exits, even by an uncaught error. If the harness is killed, the registry's watchdog ends it.
 */
export class ManagedProcess {
  readonly name: string;
  readonly pid: number;
  readonly logFile: string;
  /** Resolves once the process has exited and has been removed from the registry. */
  readonly exited: Promise<ProcessExit>;
  readonly #options: ProcessOptions;
  /** The marker of a contained process. */
  readonly #family: string | undefined;
  #exit: ProcessExit | null = null;
  /** The descendants that were sent SIGKILL. */
  #killed: readonly ProcessIdentity[] = [];

  static readonly #running: Set<ManagedProcess> = new Set();

  /** Listens for this process's exit only while something runs, so that the library leaves no listener behind. */
  static #killAll(): void {
    for (const each of ManagedProcess.#running) each.#signal("SIGKILL");
  }

  private constructor(options: ProcessOptions, child: ChildProcess, pid: number, family?: string, pipe?: OutputPipe) {
    this.name = options.name;
    this.pid = pid;
    this.#options = options;
    this.#family = family;
    this.logFile = options.logFile;
    this.exited = new Promise((resolve) => {
      child.once("exit", async (code, signal) => {
        if (family !== undefined) this.#signal("SIGKILL");
        this.#exit = { code, signal };
        if (family !== undefined) await this.#descendantsGone();
        if (pipe !== undefined) await pipe.drain();
        ManagedProcess.#running.delete(this);
        if (ManagedProcess.#running.size === 0) process.off("exit", ManagedProcess.#killAll);
        options.registry.remove(pid);
        resolve(this.#exit);
      });
    });
  }

  /** Starts the process and registers it in the same tick. Throws `SpawnError` if the program cannot be started. */
  static start(options: ProcessOptions): ManagedProcess {
    const [program = "", ...args] = options.command;
    mkdirSync(dirname(options.logFile), { recursive: true });
    const family = options.isContained === true ? randomUUID() : undefined;
    const env =
      family === undefined
        ? options.environment
        : { ...(options.environment ?? process.env), [FAMILY_VARIABLE]: family };
    appendToLog(options.logFile, "");
    const pipe = options.onOutput && openOutputPipe(options.onOutput);
    const log = pipe?.fd ?? openSync(options.logFile, "a");
    try {
      const child = spawn(program, args, { detached: true, stdio: ["ignore", log, log], env, cwd: options.dir });
      // A spawn error is emitted on a later tick, but the missing pid shows the failure now.
      child.on("error", () => undefined);
      if (child.pid === undefined)
        throw new SpawnError(`cannot start ${options.name}: ${program} is not an executable program`);
      const managed = new ManagedProcess(options, child, child.pid, family, pipe);
      if (ManagedProcess.#running.size === 0) process.on("exit", ManagedProcess.#killAll);
      ManagedProcess.#running.add(managed);
      try {
        options.registry.add(options.name, child.pid, family);
      } catch (error) {
        // An unregistered process could never be cleaned up, so it must not keep running.
        managed.#signal("SIGKILL");
        throw error;
      }
      return managed;
    } finally {
      closeSync(log);
    }
  }

  /** How the process ended; null while it is running. */
  get exit(): ProcessExit | null {
    return this.#exit;
  }

  /** Sends the stop signal, and SIGKILL after `graceMs`. A paused process is resumed so that it can handle it. */
  async stop(graceMs: number): Promise<ProcessExit> {
    this.#signal(this.#options.stopSignal ?? "SIGTERM");
    this.#signal("SIGCONT");
    const abort = new AbortController();
    const late = delay(graceMs, "late", { signal: abort.signal }).catch(() => "stopped");
    const outcome = await Promise.race([this.exited, late]);
    abort.abort();
    return await (outcome === "late" ? this.kill() : this.exited);
  }

  async kill(): Promise<ProcessExit> {
    this.#signal("SIGKILL");
    const exit = await this.exited;
    await this.#descendantsGone();
    return exit;
  }

  /** Sends SIGQUIT. A paused process is resumed so that it can handle it. */
  quit(): void {
    this.#signal("SIGQUIT");
    this.#signal("SIGCONT");
  }

  /** Sends SIGSTOP. The process's sockets stay open and its clocks keep running. */
  pause(): void {
    this.#signal("SIGSTOP");
  }

  resume(): void {
    this.#signal("SIGCONT");
  }

  /** The pids of the daemons of a contained process, among others of its descendants. */
  familyPids(): readonly number[] {
    return this.#family === undefined ? [] : familyOf(this.#family, thisProcess()).map(({ pid }) => pid);
  }

  /** Until they are gone, descendants hold the files and the shared memory that a restart needs. */
  async #descendantsGone(): Promise<void> {
    const polling = { clock: nodeClock, intervalMs: 2, timeoutMs: DESCENDANTS_TIMEOUT_MS };
    if (this.#killed.length > 0) await pollUntil(() => !this.#killed.some(isRunning), polling);
  }

  /** Signals the whole group. Sends nothing after the exit, when the pid may have been reused. */
  #signal(signal: NodeJS.Signals): void {
    if (this.#exit !== null) return;
    if (this.#options.withDescendants === true && FORCED_SIGNALS.includes(signal)) {
      // A stopped parent forks no more children, and a dead one would no longer list them.
      if (signal !== "SIGCONT") this.#signalGroup("SIGSTOP");
      const descendants = [...descendantsOf(this.pid)];
      if (this.#family !== undefined) descendants.push(...signalFamily(this.#family, thisProcess(), signal));
      signalEach(descendants, signal);
      if (signal === "SIGKILL") this.#killed = [...this.#killed, ...descendants];
    }
    this.#signalGroup(signal);
  }

  #signalGroup(signal: NodeJS.Signals): void {
    try {
      process.kill(-this.pid, signal);
    } catch (error) {
      // The process has exited, and the event has not arrived yet. macOS says EPERM if only zombies are left.
      if (!["ESRCH", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  }
}

/**
 * The last lines of a log, for an error message. A program that rejects its arguments names the cause before its usage
 * text, so those lines take the place of most of the end.
 */
export function logTail(logFile: string, linesMax = 15): string {
  const lines = readLogEnd(logFile).trimEnd().split("\n");
  const usage = lines.slice(0, -linesMax).findIndex((line) => USAGE_HEADING.test(line));
  if (usage < 0) return lines.slice(-linesMax).join("\n");
  const share = Math.ceil(linesMax / 3);
  return [...lines.slice(Math.max(0, usage - share), usage + 1), "...", ...lines.slice(-share)].join("\n");
}

/**
 * Reads up to the last 4 MiB of a log, enough for the stack traces of several thousand goroutines, but nothing before
 * `fromByte`. Returns "" if the file cannot be read.
 */
export function readLogEnd(logFile: string, fromByte = 0): string {
  let log: number | null = null;
  try {
    log = openSync(logFile, "r");
    const { size } = fstatSync(log);
    const end = Buffer.alloc(Math.min(size - fromByte, LOG_END_MAX_BYTES));
    return end.toString("utf8", 0, readSync(log, end, 0, end.length, size - end.length));
  } catch {
    return "";
  } finally {
    if (log !== null) closeSync(log);
  }
}
