/** Runs all of a cluster's searches on one thread of their own, so that the load never waits for a user's pattern. */

import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { messageOf } from "../../base/error-message.ts";
import { compiledUrl } from "../../env/node/compiled.ts";
import { type Batch, type Found, UNSEARCHED } from "./search.ts";

/** The CPU time that the thread may use after a signal. Ordinary patterns need far less for the remaining lines. */
const GRACE_MS = 500;
const GRACE_POLL_MS = 100;

/** The creator must call `close`. */
export class PatternThread {
  readonly #signal: AbortSignal;
  readonly #onBroken: (reason: string) => void;
  /** The callers that wait for an answer, oldest first. Each has one batch at a time, which limits the queue. */
  readonly #waiting: ((found?: readonly Found[]) => void)[] = [];
  readonly #closed = new AbortController();
  #worker: Worker | null = null;

  /** `signal` asks for a prompt end. `onBroken` learns if the thread fails, for example for lack of memory. */
  constructor(signal: AbortSignal, onBroken: (reason: string) => void) {
    this.#signal = signal;
    this.#onBroken = onBroken;
  }

  /** The first search would start the thread too, but the load would then share the host with that work. */
  start(): void {
    try {
      if (!this.#closed.signal.aborted) this.#worker ??= this.#newWorker();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Resolves with a result for each search. Never rejects: once the thread has ended, no line is searched. */
  async search(batch: Batch): Promise<readonly Found[]> {
    const { promise, resolve } = Promise.withResolvers<readonly Found[] | undefined>();
    if (batch.searches.length > 0) this.start();
    if (this.#closed.signal.aborted || batch.searches.length === 0) resolve(undefined);
    else {
      this.#waiting.push(resolve);
      this.#worker?.postMessage(batch);
    }
    return (await promise) ?? batch.searches.map(() => UNSEARCHED);
  }

  /** Interrupts a search that is in progress. May be called more than once. */
  async close(): Promise<void> {
    this.#closed.abort();
    for (const resolve of this.#waiting.splice(0)) resolve();
    await this.#worker?.terminate();
  }

  #newWorker(): Worker {
    // The process's own flags may not suit a thread: `--input-type`, for example, would keep it from starting.
    const worker = new Worker(new URL("./worker.js", compiledUrl(import.meta.url)), { execArgv: [] });
    worker.on("message", (found: readonly Found[]) => this.#waiting.shift()?.(found));
    worker.on("error", (error) => this.#fail(error));
    worker.once("online", () => {
      // It rejects only if the thread has ended already.
      const hurry = (): void => void this.#closeAfterGrace(worker).catch(() => undefined);
      if (this.#signal.aborted) hurry();
      else this.#signal.addEventListener("abort", hurry, { signal: this.#closed.signal });
    });
    return worker;
  }

  #fail(error: unknown): void {
    this.#onBroken(`the thread that searches for the plan's patterns failed: ${messageOf(error)}`);
    void this.close();
  }

  async #closeAfterGrace(worker: Worker): Promise<void> {
    const before = await worker.cpuUsage();
    for (;;) {
      await delay(GRACE_POLL_MS, undefined, { signal: this.#closed.signal });
      const { user, system } = await worker.cpuUsage(before);
      if ((user + system) / 1000 > GRACE_MS) return await this.close();
    }
  }
}
