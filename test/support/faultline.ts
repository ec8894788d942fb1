/**
 * Runs the `faultline` command as a child process, and provides small plans and a temporary workspace for end-to-end
 * tests.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import "./no-downloads.ts";
import { temporaryFolder } from "./resources.ts";

/** Turns a wait for text that never comes into a failure instead of a hang. */
const STDERR_TIMEOUT_MS = 180_000;

export const FAULTLINE: string = fileURLToPath(new URL("../../src/main.js", import.meta.url));

export interface CommandResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A running `faultline` command. The caller must await `ended` or kill `process`. */
export class Faultline {
  readonly process: ChildProcess;
  readonly ended: Promise<CommandResult>;
  #stdout = "";
  #stderr = "";
  #changed: () => void = () => undefined;

  constructor(args: readonly string[], nodeArgs: readonly string[] = []) {
    this.process = spawn(process.execPath, [...nodeArgs, FAULTLINE, ...args], {
      stdio: ["ignore", "pipe", "pipe"],
      // Extra root certificates would slow the start of the command and of every member.
      env: { ...process.env, NO_COLOR: "1", NODE_EXTRA_CA_CERTS: undefined },
    });
    this.process.stdout?.on("data", (text: Buffer) => {
      this.#stdout += text.toString();
    });
    this.process.stderr?.on("data", (text: Buffer) => {
      this.#stderr += text.toString();
      this.#changed();
    });
    this.ended = new Promise((resolve) => {
      this.process.on("close", (code, signal) => {
        resolve({ code, signal, stdout: this.#stdout, stderr: this.#stderr });
        this.#changed();
      });
    });
  }

  /** The progress output (stderr) so far. */
  get progress(): string {
    return this.#stderr;
  }

  /** Resolves once stderr matches the pattern. Rejects if the process exits first. */
  async waitForStderr(pattern: RegExp): Promise<void> {
    const timeout = AbortSignal.timeout(STDERR_TIMEOUT_MS);
    timeout.addEventListener("abort", () => this.#changed());
    while (!pattern.test(this.#stderr)) {
      if (timeout.aborted) throw new Error(`timed out waiting for ${pattern}:\n${this.#stderr}`);
      if (this.process.exitCode !== null || this.process.signalCode !== null)
        throw new Error(`exited without printing ${pattern}:\n${this.#stderr}`);
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
  }
}

export function faultline(...args: readonly string[]): Promise<CommandResult> {
  return new Faultline(args).ended;
}

/** A small plan of about four seconds with a partition in the middle. */
export const SMALL_PLAN = `
name: small
seed: 7
members: 3
keys: { prefix: small/, count: 20, valueBytes: 32 }
clients: { connectionsPerMember: 1, deadline: 1s }
phases:
  - name: capacity
    closed: { concurrency: 6 }
    duration: 300ms
    mix: { get-serializable: 1, get-linearizable: 1 }
  - name: steady
    open: { ratePerSecond: 150 }
    duration: 4s
    mix: { get-linearizable: 4, get-serializable: 4, put: 2, delete: 1 }
faults:
  - partition: { isolate: leader }
    phase: steady
    at: 500ms
    duration: 2500ms
checks: [linearizable, serializable, watch, converged]
`;

/**
 * The same for tests that need a stale member, which takes writes during the partition. Around an isolated leader there
 * may be none, because an election with a split vote outlasts it.
 */
export const STALE_PLAN: string = SMALL_PLAN.replace("isolate: leader", "isolate: follower");

/** A plan that grows a cluster from one member to two, then shrinks it again. */
export const GROW_PLAN = `
name: growing
members: 1
clients: { deadline: 5s }
flags: { strict-reconfig-check: false }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 3s, mix: { get-linearizable: 1, put: 1 } }
faults:
  - { grow: { by: 1 }, phase: steady, at: 1s, duration: 1s }
`;

/** A temporary folder that holds a plan (default: SMALL_PLAN) and the reports of its runs. */
export class Workspace {
  readonly folder: string = temporaryFolder();
  readonly plan: string = join(this.folder, "small.yaml");
  readonly reports: string = join(this.folder, "reports");

  constructor(plan: string = SMALL_PLAN) {
    writeFileSync(this.plan, plan);
  }

  run(...args: readonly string[]): Faultline {
    return new Faultline(["run", this.plan, "--out", this.reports, ...args]);
  }

  /** Returns the run folders created so far, oldest first. */
  runs(): string[] {
    if (!existsSync(this.reports)) return [];
    return readdirSync(this.reports)
      .sort()
      .map((name) => join(this.reports, name));
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
