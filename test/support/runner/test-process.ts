/** A child process of the test runner, which can be described and ended together with all that it has started. */
import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { FAMILY_VARIABLE, familyOf, signalFamily } from "../../../src/harness/host/family.ts";
import { thisProcess } from "../../../src/harness/host/owner.ts";
import { isRunning, type ProcessIdentity, procFile, signalEach } from "../../../src/harness/host/pid.ts";

/** How long processes get to clean up after SIGTERM. */
const GRACE_MS = 8000;
const POLL_MS = 20;
const COMMAND_LENGTH_MAX = 200;

/** Resolves when the condition holds or the time is up. */
export async function waitUntil(condition: () => boolean, timeoutMs: number): Promise<void> {
  let isLate = false;
  const timer = setTimeout(() => {
    isLate = true;
  }, timeoutMs);
  while (!condition() && !isLate) await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  clearTimeout(timer);
}

export class TestProcess {
  readonly child: ChildProcess;
  /** Resolves when the process has exited and its output has been read. */
  readonly closed: Promise<unknown>;
  readonly #marker = randomUUID();
  #isClosed = false;

  constructor(args: readonly string[], env: NodeJS.ProcessEnv, stdio: StdioOptions) {
    // A process group would not do: members and browsers leave it, and it would not get the signals for a CI step.
    this.child = spawn(process.execPath, args, { env: { ...env, [FAMILY_VARIABLE]: this.#marker }, stdio });
    this.closed = once(this.child, "close").then(() => {
      this.#isClosed = true;
    });
  }

  /** How the process has ended, or null while it runs. */
  get exit(): number | NodeJS.Signals | null {
    return this.child.exitCode ?? this.child.signalCode;
  }

  /** The ID and command line of each process that this one has started. Empty on systems without /proc. */
  offspringLines(): readonly string[] {
    return this.#offspring().map(({ pid }) => {
      const command = procFile(pid, "cmdline").replace(/[\0\s]+/g, " ");
      return `process ${pid}: ${command.trim().slice(0, COMMAND_LENGTH_MAX)}`;
    });
  }

  /** The process gets the first chance to end its children, because it also knows their folders and containers. */
  async end(graceMs = GRACE_MS): Promise<void> {
    // A child without the marker can be found only while its parent lives.
    const offspring = this.#offspring();
    const isOver = (): boolean => this.exit !== null && !offspring.some(isRunning);
    if (this.child.kill()) await waitUntil(isOver, graceMs);
    this.child.kill("SIGKILL");
    signalEach(offspring.filter(isRunning), "SIGTERM");
    await waitUntil(isOver, GRACE_MS);
    signalFamily(this.#marker, thisProcess(), "SIGKILL");
    signalEach(offspring.filter(isRunning), "SIGKILL");
    // A process that was not found, or cannot be killed, may still hold the pipes.
    await waitUntil(() => this.#isClosed, GRACE_MS);
    for (const stream of this.child.stdio) stream?.destroy();
    this.child.unref();
  }

  #offspring(): readonly ProcessIdentity[] {
    return familyOf(this.#marker, thisProcess()).filter(({ pid }) => pid !== this.child.pid);
  }
}
