/** A worker thread that simulates. A bug in the server can hang or kill it, and the command still gets to say so. */
import { Worker } from "node:worker_threads";
import { watchSilence } from "../../harness/host/silence.ts";
import { formatDuration } from "../../harness/model/format.ts";
import { NoResult, type ThreadMessage, type ThreadRequest, type ThreadResults } from "./work.ts";

/**
 * The size of V8's young generation in each worker. Holding most of a seed's short-lived objects saves about 5% of the
 * run time.
 */
const YOUNG_MB = 64;
/**
 * A seed takes about half a second. The simulator ends one that has too many events, so only a loop within one event
 * takes this long.
 */
export const SEED_TIMEOUT_MS = 120_000;

export class SimThread {
  readonly #worker: Worker;
  readonly #timeoutMs: number;

  /** The caller must `end` the thread. */
  constructor(script: URL = new URL("./worker.js", import.meta.url), timeoutMs: number = SEED_TIMEOUT_MS) {
    this.#worker = new Worker(script, { resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB } });
    // Between two requests, an error has no seed to be reported with. The next request then times out.
    this.#worker.on("error", () => undefined);
    this.#timeoutMs = timeoutMs;
  }

  /** Takes one request at a time. Rejects with `NoResult` if the thread hangs, crashes or is ended. */
  async run<Request extends ThreadRequest>(
    request: Request,
    onProgress: (text: string) => void = () => undefined,
  ): Promise<ThreadResults[Request["kind"]]> {
    const worker = this.#worker;
    const { promise, resolve, reject } = Promise.withResolvers<ThreadResults[Request["kind"]]>();
    const fail = (why: string): void => reject(new NoResult(`seed ${request.seed} ${why}`));
    const silence = watchSilence(this.#timeoutMs, () =>
      fail(`hung: it did not end within ${formatDuration(this.#timeoutMs * 1e6)}`),
    );
    const onMessage = (message: ThreadMessage): void => {
      silence.heard();
      if ("progress" in message) onProgress(message.progress);
      else resolve(message.done as ThreadResults[Request["kind"]]);
    };
    const onError = (error: unknown): void => fail(`crashed the simulator: ${String(error)}`);
    const onExit = (): void => fail("has no result, because its thread has ended");
    worker.on("message", onMessage).on("error", onError).on("exit", onExit).postMessage(request);
    try {
      return await promise;
    } finally {
      silence.end();
      worker.off("message", onMessage).off("error", onError).off("exit", onExit);
    }
  }

  async end(): Promise<void> {
    await this.#worker.terminate();
  }
}

/** Calls `use` with a thread, which ends afterwards, or as soon as `signal` is aborted. */
export async function withThread<Result>(
  signal: AbortSignal,
  use: (thread: SimThread) => Promise<Result>,
  thread: SimThread = new SimThread(),
): Promise<Result> {
  const end = (): void => void thread.end();
  if (signal.aborted) end();
  signal.addEventListener("abort", end);
  try {
    return await use(thread);
  } finally {
    signal.removeEventListener("abort", end);
    await thread.end();
  }
}
