/** The process in a shard's pod or a run's load pod: does the coordinator's tasks, and reports through its log. */
import { mkdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { filesystemOf, inspectMachine } from "../host/environment.ts";
import type { StopSignal } from "../model/events.ts";
import { EXIT, SIGNAL_EXITS } from "../model/exit.ts";
import type { Interruption, Progress } from "../run/hooks.ts";
import { Series, type SeriesContext } from "../run/series/series.ts";
import {
  HEARTBEAT_MS,
  INBOX,
  type Message,
  messageFile,
  recordLine,
  type Task,
  type WorkerRecord,
} from "./protocol.ts";

const INBOX_POLL_MS = 100;
/** Without a task for this long, the coordinator is presumed dead. It must leave time to fetch a large run folder. */
const IDLE_TIMEOUT_MS = 30 * 60_000;
/** Every status is a line in the pod's log, which the kubelet stores. */
const STATUS_INTERVAL_MS = 500;

interface WorkerOptions {
  /** The worker's volume. */
  readonly folder: string;
  readonly tasks: readonly Task<never, unknown>[];
  /** Aborted when the pod is told to terminate. */
  readonly terminated: AbortSignal;
  readonly environment: NodeJS.ProcessEnv;
  /** Writes a line to the pod's log. */
  readonly write: (line: string) => void;
  /**
   * For work that outlasts its coordinator: how long to wait for the task, and how long to keep its files afterwards.
   * Such a worker relays its status line. It sends no heartbeats, which would rotate the result out of its log.
   */
  readonly detached?: { readonly waitMs: number; readonly keptMs: number };
}

export class Worker {
  readonly #options: WorkerOptions;
  readonly #stop = new AbortController();
  readonly #context: SeriesContext;
  #records = 0;
  #messages = 0;
  #isIdle = true;
  #idleUntilMs: number;
  #statusMs = Number.NEGATIVE_INFINITY;
  /** When the load of the task's run began; null before that. */
  #originMs: number | null = null;

  constructor(options: WorkerOptions) {
    this.#options = options;
    this.#idleUntilMs = performance.now() + (options.detached?.waitMs ?? IDLE_TIMEOUT_MS);
    const stop = this.#stop.signal;
    const signal = AbortSignal.any([stop, options.terminated]);
    const interruption: Interruption = {
      signal,
      get by() {
        if (stop.aborted) return stop.reason as StopSignal;
        return signal.aborted ? "SIGTERM" : null;
      },
      again: new Promise(() => undefined),
    };
    const progress: Progress = {
      log: (text, atNs) => this.#send({ type: "log", text, ...this.#timestamp(atNs) }),
      status: (text) => this.#showStatus(text),
      end: () => this.#showStatus(null),
      setClock: (nowNs) => {
        this.#originMs = nowNs === null ? null : performance.now() - nowNs / 1e6;
      },
    };
    this.#context = { progress, interruption, environment: options.environment };
  }

  /**
   * Works until the coordinator sends `exit`, and resolves with the exit code. A pod that is told to terminate waits
   * for that too, because its files vanish with it; its exit code is not 0, so that the Job may replace it.
   */
  async run(): Promise<number> {
    const { folder, terminated, detached } = this.#options;
    mkdirSync(join(folder, INBOX), { recursive: true });
    const { cpu, cores, usableCores, node } = inspectMachine();
    this.#send({
      type: "hello",
      machine: { cpu, cores, usableCores, node, filesystem: filesystemOf(realpathSync(folder)) },
    });
    const beat = (): void => this.#send({ type: "alive", isIdle: this.#isIdle });
    const heartbeat = detached === undefined ? setInterval(beat, HEARTBEAT_MS) : undefined;
    try {
      for (;;) {
        const message = this.#receive();
        if (message?.type === "exit") return terminated.aborted ? SIGNAL_EXITS.SIGTERM : EXIT.pass;
        if (message?.type === "stop") this.#stop.abort(message.signal ?? "SIGTERM");
        else if (message?.type === "task") void this.#work(message.name, message.input);
        else if (terminated.aborted && this.#messages === 0) return SIGNAL_EXITS.SIGTERM;
        else if (this.#isIdle && performance.now() > this.#idleUntilMs) return EXIT.inconclusive;
        else await sleep(INBOX_POLL_MS);
      }
    } finally {
      clearInterval(heartbeat);
    }
  }

  /** A line carries its time, because it may be read hours later. */
  #timestamp(atNs?: number): { readonly atNs?: number } {
    if (this.#originMs === null) return {};
    return { atNs: atNs ?? Math.round((performance.now() - this.#originMs) * 1e6) };
  }

  /** The next message, or null if it has not arrived in full. */
  #receive(): Message | null {
    const file = join(this.#options.folder, INBOX, messageFile(this.#messages));
    try {
      const message = JSON.parse(readFileSync(file, "utf8")) as Message;
      rmSync(file);
      this.#messages++;
      return message;
    } catch (error) {
      if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === "ENOENT") return null;
      throw error;
    }
  }

  async #work(name: string, input: unknown): Promise<void> {
    const { tasks, folder, detached } = this.#options;
    const series = new Series(this.#context);
    const report = (result: unknown): void => this.#send({ type: "result", result });
    this.#isIdle = false;
    const { error } = await series.run(null, async () => {
      const task = tasks.find((one) => one.name === name);
      if (task === undefined) throw new Error(`this image has no task ${name}`);
      if (!series.isInterrupted) await task.run(input as never, { ...this.#context, folder, report });
    });
    // An interrupt ends some steps with an error. A violation is never that kind of error.
    if (error === null || (series.isInterrupted && error.exitCode !== EXIT.safety))
      this.#send({ type: "end", isStopped: series.isInterrupted });
    else this.#send({ type: "error", exitCode: error.exitCode, text: error.text });
    this.#isIdle = true;
    this.#idleUntilMs = performance.now() + (detached?.keptMs ?? IDLE_TIMEOUT_MS);
  }

  #showStatus(text: string | null): void {
    if (this.#options.detached === undefined) return;
    if (text !== null && performance.now() - this.#statusMs < STATUS_INTERVAL_MS) return;
    this.#statusMs = performance.now();
    this.#send({ type: "status", text, ...this.#timestamp() });
  }

  #send(record: WorkerRecord): void {
    this.#options.write(recordLine(this.#records++, record));
  }
}
