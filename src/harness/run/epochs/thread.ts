/** Runs an `EpochChecker` on a thread of its own, so that the load never waits for it. */
import { once } from "node:events";
import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";
import type { CheckerSetup, EpochJob, RunSoFar } from "./checker.ts";

/**
 * V8 lets a heap grow to four times its live size between collections. With the large records of format 3, that would
 * be most of a run's memory. The setting applies to all threads, and 0 restores the default.
 */
const HEAP_GROWTH_PERCENT = 50;

/** The creator must call `close`. */
export class CheckerThread {
  readonly #worker: Worker;
  readonly #ended = new AbortController();
  readonly #limitsGrowth: boolean;

  constructor(setup: CheckerSetup) {
    this.#limitsGrowth = setup.header.version === 3;
    if (this.#limitsGrowth) setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
    // The process's own flags may not suit a thread: `--input-type`, for example, would keep it from starting.
    this.#worker = new Worker(new URL("./worker.js", import.meta.url), { workerData: setup, execArgv: [] });
    this.#worker.on("error", (error) => this.#ended.abort(error));
    this.#worker.on("exit", () => this.#ended.abort(new Error("the checking thread has exited")));
  }

  /** Calls must not overlap. Rejects if the thread has failed, for example for lack of memory. */
  async check(job: EpochJob): Promise<RunSoFar> {
    const { signal } = this.#ended;
    this.#worker.postMessage(job);
    const [response] = await once(this.#worker, "message", { signal }).catch(() => Promise.reject(signal.reason));
    return response;
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
    if (this.#limitsGrowth) setFlagsFromString("--heap-growing-percent=0");
  }
}
