/** Runs some test files in one child process, and accounts for every file however that process ends or hangs. */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import type { Tier } from "../tiers.ts";
import { deadlineMsOf } from "./deadlines.ts";
import { ALWAYS_SELECTED, HANDLES_SIGNAL, MESSAGES_FD, type Message, parseMessage } from "./messages.ts";
import type { FileRun, Summary } from "./summary.ts";
import { TestProcess, waitUntil } from "./test-process.ts";

const REPORTER = new URL("./reporter.js", import.meta.url).href;
const SHARED_MAIN = fileURLToPath(new URL("./shared-main.js", import.meta.url));
const SINGLE_MAIN = fileURLToPath(new URL("./single-main.js", import.meta.url));

/** How long a process may live after its last test, and how long it may take to list its handles. */
const EXIT_WAIT_MS = 10_000;
const HANDLES_WAIT_MS = 5000;

export interface Launch {
  readonly tier: Tier;
  readonly nodeOptions: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Ends the running processes, and starts no more. */
  readonly signal: AbortSignal;
}

type Stop = "closed" | "interrupted" | "deadline" | "lingering";

function argumentsFor(files: readonly string[], { nodeOptions }: Launch): readonly string[] {
  const built = files.map((file) => `dist/${file.replace(/ts$/, "js")}`);
  const hasPattern = nodeOptions.some((option) => option.startsWith("--test-name-pattern"));
  const patterns = hasPattern ? [`--test-name-pattern=^${ALWAYS_SELECTED}$`] : [];
  const main = files.length > 1 ? SHARED_MAIN : SINGLE_MAIN;
  return [`--test-reporter=${REPORTER}`, ...nodeOptions, ...patterns, main, ...built];
}

export class FileProcess {
  readonly #files: readonly string[];
  readonly #launch: Launch;
  readonly #summary: Summary;
  readonly #process: TestProcess;
  readonly #unreached: string[];
  #current!: FileRun;
  /** The CPU time of the process that has been added to its files. */
  #countedCpuMs = 0;
  #deadlineMs = 0;
  #deadline: NodeJS.Timeout | undefined;
  #exitWait: NodeJS.Timeout | undefined;
  #stop: (reason: Stop) => void = () => undefined;
  #hasEnded = false;
  #hasFailure = false;
  #wasFinished = false;
  #hasLateTest = false;
  #lastBegun: string | null = null;
  #handles: readonly string[] | null = null;
  /** The exit code that the process intends. Null while it could still run a test. */
  #finishedCode: number | null = null;

  constructor(files: readonly string[], launch: Launch, summary: Summary) {
    this.#files = files;
    this.#launch = launch;
    this.#summary = summary;
    this.#unreached = [...files];
    this.#process = new TestProcess(argumentsFor(files, launch), launch.env, ["ignore", "pipe", "pipe", "pipe"]);
  }

  /** Resolves with the files that the process did not begin. */
  async run(): Promise<readonly string[]> {
    const { child, closed } = this.#process;
    const stopped = new Promise<Stop>((resolve) => {
      this.#stop = resolve;
    });
    const interrupt = () => this.#stop("interrupted");
    this.#launch.signal.addEventListener("abort", interrupt);
    this.#beginFile();
    for (const stream of [child.stdout!, child.stderr!])
      stream.setEncoding("utf8").on("data", (text: string) => this.#summary.addOutput(this.#current, text));
    createInterface(child.stdio[MESSAGES_FD] as Readable).on("line", (line) => this.#receive(parseMessage(line)));
    // A process that a test has left behind may keep the pipes open.
    child.once("exit", () => this.#updateExitWait());

    const stop = await Promise.race([stopped, closed.then((): Stop => "closed")]);
    if (stop === "deadline") await this.#endAtDeadline();
    else if (stop === "lingering") await this.#endLingering();
    else {
      if (stop === "interrupted") await this.#process.end();
      this.#checkExit(this.#process.exit ?? "SIGKILL", this.#hasEnded);
    }
    clearTimeout(this.#deadline);
    clearTimeout(this.#exitWait);
    this.#launch.signal.removeEventListener("abort", interrupt);
    this.#summary.end(this.#current);
    return this.#unreached;
  }

  #beginFile(): void {
    const { tier, env, nodeOptions } = this.#launch;
    this.#current = this.#summary.begin(this.#unreached.shift()!, tier);
    this.#lastBegun = null;
    this.#deadlineMs = deadlineMsOf(this.#current.path, tier, env, nodeOptions);
    clearTimeout(this.#deadline);
    this.#deadline = setTimeout(() => this.#stop("deadline"), this.#deadlineMs);
  }

  #receive(message: Message): void {
    if (message.kind === "end") this.#hasEnded = true;
    else if (message.kind === "diagnostic") this.#summary.addOutput(this.#current, `${message.text}\n`);
    else if (message.kind === "handles") this.#handles = message.handles;
    else if (message.kind === "cpu") this.#addCpuTime(message.cpuMs);
    else if (message.kind === "began") {
      this.#lastBegun = message.name;
      this.#hasLateTest = this.#wasFinished;
      this.#finishedCode = null;
      this.#updateExitWait();
    } else if (message.kind === "finished") {
      // A timeout may yet declare a test or throw, and a test that was declared that late may still be running.
      this.#finishedCode = message.hasPendingTimeout || this.#hasLateTest ? null : message.exitCode;
      this.#wasFinished = true;
      this.#updateExitWait();
    } else if (message.kind === "next-file") {
      this.#summary.end(this.#current);
      this.#beginFile();
    } else {
      this.#hasFailure ||= message.kind === "failed";
      this.#summary.addResult(this.#current, message);
    }
  }

  /** The total can fall, because a descendant that loses its parent no longer counts. */
  #addCpuTime(totalMs: number): void {
    this.#current.cpuMs += Math.max(0, totalMs - this.#countedCpuMs);
    this.#countedCpuMs = totalMs;
  }

  #updateExitWait(): void {
    if (this.#finishedCode !== null || this.#process.exit !== null)
      this.#exitWait ??= setTimeout(() => this.#stop("lingering"), EXIT_WAIT_MS);
    else {
      clearTimeout(this.#exitWait);
      this.#exitWait = undefined;
    }
  }

  async #endAtDeadline(): Promise<void> {
    const late = this.#current;
    const problem = `the file exceeded its deadline of ${this.#deadlineMs / 60_000} min${this.#sharing()}`;
    const test = this.#lastBegun === null ? [] : [`the last test known to have begun: ${this.#lastBegun}`];
    this.#fail([problem, ...test, ...(await this.#holders())].join("\n"), late);
    await this.#process.end();
    if (this.#current !== late) this.#fail(`its process was ended because ${late.path} exceeded its deadline`);
  }

  async #endLingering(): Promise<void> {
    const holders = await this.#holders();
    // A process that hangs late in its exit has no signal handlers left, and dies of the request for its handles.
    const ownExit = this.#process.exit === HANDLES_SIGNAL ? null : this.#process.exit;
    const exit = ownExit ?? this.#finishedCode;
    const hasFinished = ownExit === null ? exit !== null : this.#hasEnded;
    await this.#process.end();
    const problem = `had not ended ${EXIT_WAIT_MS / 1000} s after its last test, and was killed${this.#sharing()}`;
    this.#summary.warn(this.#current, [problem, ...holders].join("\n"));
    this.#checkExit(exit ?? "SIGTERM", hasFinished);
  }

  /** Lines that say what keeps the process from ending. */
  async #holders(): Promise<readonly string[]> {
    const offspring = this.#process.offspringLines();
    if (!this.#process.child.kill(HANDLES_SIGNAL)) return offspring;
    await waitUntil(() => this.#handles !== null || this.#process.exit !== null, HANDLES_WAIT_MS);
    if (this.#handles !== null) return [`open handles: ${this.#handles.join(", ") || "none"}`, ...offspring];
    return ["open handles: unknown, because the event loop is blocked or has ended", ...offspring];
  }

  #checkExit(exit: number | NodeJS.Signals, hasFinished: boolean): void {
    if (hasFinished && (exit === 0 || (exit === 1 && this.#hasFailure))) return;
    const how = typeof exit === "number" ? `exit code ${exit}` : exit;
    const when = hasFinished ? "after its last test" : "before the file's tests had finished";
    this.#fail(`the process ended with ${how} ${when}${this.#sharing()}`);
  }

  #sharing(): string {
    const [first] = this.#files;
    return this.#current.path === first ? "" : `; its process had also run the files from ${first} on`;
  }

  #fail(error: string, file = this.#current): void {
    this.#summary.addResult(file, { kind: "failed", name: "the file's process", error });
  }
}
