/** Runs an `EpochChecker` on a thread of its own, so that the load never waits for it. */

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { compiledUrl } from "../../../env/node/compiled.ts";
import type { CheckerSetup, EpochJob, RunSoFar, TrimmedLogs } from "./checker.ts";
import { EXPOSED_GC, LIMITED_GROWTH } from "./heap-flags.ts";

/** The creator must call `close`. */
export class CheckerThread {
  readonly #worker: Worker;
  readonly #ended = new AbortController();

  constructor(setup: CheckerSetup) {
    EXPOSED_GC.hold(this);
    if (setup.header.version === 3) LIMITED_GROWTH.hold(this);
    try {
      // The process's own flags may not suit a thread: `--input-type`, for example, would keep it from starting.
      this.#worker = new Worker(new URL("./worker.js", compiledUrl(import.meta.url)), {
        workerData: setup,
        execArgv: [],
      });
    } catch (error) {
      this.#releaseFlags();
      throw error;
    }
    this.#worker.on("error", (error) => this.#ended.abort(error));
    this.#worker.on("exit", () => this.#ended.abort(new Error("the checking thread has exited")));
  }

  check(job: EpochJob): Promise<RunSoFar> {
    return this.#call(job);
  }

  trimLogs(): Promise<TrimmedLogs> {
    return this.#call("trim-logs");
  }

  /** Calls must not overlap. Rejects if the thread has failed, for example for lack of memory. */
  async #call<Response>(job: EpochJob | "trim-logs"): Promise<Response> {
    const { signal } = this.#ended;
    this.#worker.postMessage(job);
    const [response] = await once(this.#worker, "message", { signal }).catch(() => Promise.reject(signal.reason));
    return response;
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
    this.#releaseFlags();
  }

  #releaseFlags(): void {
    EXPOSED_GC.release(this);
    LIMITED_GROWTH.release(this);
  }
}
