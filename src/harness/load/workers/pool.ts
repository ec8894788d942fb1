/**
 * Spreads the operation mix over worker threads, and merges their operations into the run's history.
 *
 * Load workers are threads, not processes, because threads share the monotonic clock and memory. One atomic counter
 * gives each operation its id, and so its unique value and its place in the history. A worker writes each request into
 * a ring buffer before sending it, so neither a crashed worker nor a killed run leaves a write's effect without the
 * write.
 */

import { Worker } from "node:worker_threads";
import type { Prng } from "../../../base/prng.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import { compiledUrl } from "../../../env/node/compiled.ts";
import type { Recorder } from "../../history/recorder.ts";
import { Merger } from "../../history/relay/merger.ts";
import type { HostStall } from "../../model/samples.ts";
import { LoadError } from "../kind.ts";
import { type KvWorkload, newKeyStates } from "../kv.ts";
import type { PhaseOrder } from "../mix.ts";
import { newRefusalEra } from "../no-space.ts";
import type { WriteBudget } from "../write-budget.ts";
import type { FromWorker, ToWorker, WorkerSetup } from "./messages.ts";

const MERGE_EVERY_MS = 5;
const ABANDONED_REASON = "a load worker crashed";

interface PoolOptions extends Pick<WorkerSetup, "plan" | "users" | "tls" | "originMs" | "connectMs" | "largePuts"> {
  readonly count: number;
  readonly recorder: Recorder;
  readonly writeBudget?: WriteBudget | undefined;
  /** The main thread's workload, which learns of the changes that the workers observe. */
  readonly workload: KvWorkload;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly prng: Prng;
  /** Stops the load: no new operation starts, and those in flight finish by their deadline. */
  readonly signal: AbortSignal;
  /** Called at most once, when a worker has crashed. */
  readonly onCrash: (reason: string) => void;
}

type Reply<Kind> = Extract<FromWorker, { kind: Kind }>;

/**
 * Owns the threads. If one crashes, all are terminated, because the load is no longer the plan's, and the operations
 * in flight get an unknown outcome.
 */
export class WorkerPool {
  /** Why a worker crashed, or null if none has. */
  crash: string | null = null;
  /** The number of large puts that were requested and have not ended. */
  largeInFlight = 0;
  /** The intervals in which a worker's timers were overdue, up to the end of the last phase. They may overlap. */
  hostStalls: readonly HostStall[] = [];
  readonly #options: PoolOptions;
  readonly #merger: Merger;
  readonly #keyStates: SharedArrayBuffer;
  readonly #workers: readonly Worker[];
  /** Each worker's messages that no `#replies` has taken yet: at most one of each kind. */
  readonly #inboxes: Map<FromWorker["kind"], FromWorker>[] = [];
  #wake: () => void = () => {};
  #terminated: Promise<unknown> | null = null;
  #timer: Timer | null = null;

  /** Starts the threads. The caller must call `close`. */
  constructor(options: PoolOptions) {
    const { count, plan, users, tls, originMs, connectMs, largePuts, recorder, workload, clock, signal } = options;
    this.#options = options;
    this.#merger = new Merger({ recorder, workers: count, onChange: (...change) => workload.changed(...change) });
    this.#keyStates = newKeyStates(plan.keys.count);
    const writeBudget = options.writeBudget?.memory;
    const shared = { keyStates: this.#keyStates, largePuts, refusals: newRefusalEra(), writeBudget };
    const common = { plan, users, tls, originMs, connectMs, createdMs: clock.monotonicMs(), ...shared };
    this.#workers = this.#merger.memories.map((relay, index) =>
      this.#start({ ...common, share: { index, count }, seed: options.prng.uint32(), relay }),
    );
    signal.addEventListener("abort", this.#abort);
    if (signal.aborted) this.#abort();
  }

  get tally(): Readonly<Merger["tally"]> {
    return this.#merger.tally;
  }

  /** Resolves with the members that a worker could not connect to. Rejects with `LoadError` if a worker crashes. */
  async opened(): Promise<readonly string[]> {
    const replies = await this.#replies("opened");
    if (replies === null) throw new LoadError(this.crash ?? "the load was closed");
    return replies.flatMap(({ unconnected }) => unconnected);
  }

  /**
   * Runs a phase, and resolves with the number of dropped requests when all its operations are in the history.
   * `stopped` receives the utilization of the busiest worker. A crash ends the phase early, and so does `until`.
   */
  async run(
    order: Pick<PhaseOrder, "phase" | "leader" | "partMs">,
    stopped: (busy: number) => void,
    until?: AbortSignal,
  ): Promise<number> {
    const { nowNs } = this.#options;
    const beganNs = nowNs();
    this.#merger.begin(order.phase, beganNs);
    this.#tellAll({ kind: "run", ...order, beganNs });
    this.#keepMerging();
    const stop = (): void => this.#tellAll({ kind: "end-phase" });
    until?.addEventListener("abort", stop);
    if (until?.aborted) stop();
    const stops = await this.#replies("stopped");
    until?.removeEventListener("abort", stop);
    stopped(Math.max(0, ...(stops ?? []).map(({ busy }) => busy)));
    const ends = await this.#replies("ended");
    this.#timer?.cancel();
    if (ends === null) {
      this.#merger.abandon(nowNs(), ABANDONED_REASON);
      return 0;
    }
    this.#merger.end();
    for (const entry of ends.flatMap(({ dropped }) => dropped)) this.#options.recorder.account.add(entry);
    this.hostStalls = ends.flatMap(({ hostStalls }) => hostStalls);
    return ends.reduce((sum, { unsent }) => sum + unsent, 0);
  }

  /** Tells the workers what the main thread knows about each key. No phase may be running. */
  shareKeyStates(): void {
    new Float64Array(this.#keyStates).set(new Float64Array(this.#options.workload.keyStates));
  }

  /** See `LoadDriver.restartAt`. */
  restartAt(revision: number): void {
    this.#tellAll({ kind: "restart", revision });
  }

  /** Has the first worker send a put with a large value, if it still starts operations. */
  putLarge(members?: readonly string[]): void {
    this.largeInFlight++;
    this.#workers[0]?.postMessage({ kind: "put-large", members } satisfies ToWorker);
  }

  /** Terminates the threads, which closes their connections. */
  close(): void {
    this.#options.signal.removeEventListener("abort", this.#abort);
    this.#terminated ??= Promise.all(this.#workers.map((worker) => worker.terminate()));
    this.#wake();
  }

  #start(setup: WorkerSetup): Worker {
    // The process's own flags may not suit a thread: `--input-type`, for example, would keep it from starting.
    const worker = new Worker(new URL("./worker.js", compiledUrl(import.meta.url)), {
      workerData: setup,
      execArgv: [],
    });
    const inbox = new Map<FromWorker["kind"], FromWorker>();
    this.#inboxes.push(inbox);
    worker.on("message", (message: FromWorker) => {
      if (message.kind === "large-ended") this.largeInFlight--;
      else if (message.kind === "budget-exhausted") this.#options.writeBudget?.onExhausted();
      else inbox.set(message.kind, message);
      this.#wake();
    });
    const crashed = (cause: string): void => {
      if (this.#terminated !== null) return;
      this.crash = `load worker ${setup.share.index + 1} crashed: ${cause}`;
      this.close();
      this.#options.onCrash(this.crash);
    };
    worker.on("error", (error) => crashed(String(error).split("\n")[0] as string));
    worker.on("exit", (code) => crashed(`exit code ${code}`));
    return worker;
  }

  /** Waits for one such message from every worker. Resolves with null once they have all been terminated instead. */
  async #replies<Kind extends FromWorker["kind"]>(kind: Kind): Promise<readonly Reply<Kind>[] | null> {
    while (this.#terminated === null && !this.#inboxes.every((inbox) => inbox.has(kind)))
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    if (this.#terminated !== null) return await this.#terminated.then(() => null);
    const replies = this.#inboxes.map((inbox) => inbox.get(kind) as Reply<Kind>);
    for (const inbox of this.#inboxes) inbox.delete(kind);
    return replies;
  }

  #keepMerging(): void {
    this.#merger.merge();
    this.#timer = this.#options.clock.after(MERGE_EVERY_MS, () => this.#keepMerging());
  }

  readonly #abort = (): void => this.#tellAll({ kind: "abort" });

  #tellAll(message: ToWorker): void {
    for (const worker of this.#workers) worker.postMessage(message);
  }
}
