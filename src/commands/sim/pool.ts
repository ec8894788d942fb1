/** Runs seeds on a pool of worker threads. */
import { setMaxListeners } from "node:events";
import { usableThreads } from "../../harness/host/cpu-limits.ts";
import { NO_EDIT } from "../../sim/edit.ts";
import type { SeedResult } from "../../sim/model.ts";
import { SimThread, withThread } from "./thread.ts";
import type { SimWork } from "./work.ts";

interface PoolOptions {
  /** Default: one for each usable core. */
  readonly threads?: number;
  /** Abandons the seeds that are running. */
  readonly signal?: AbortSignal;
  readonly newThread?: () => SimThread;
}

/**
 * Simulates the seeds. `onResult` gets each result as it arrives and may stop the run. The first seed that hangs or
 * kills its thread stops it too, and the promise then rejects with `NoResult`.
 */
export async function simulateAll(
  seeds: Iterable<number>,
  { mutant }: SimWork,
  onResult: (result: SeedResult) => "continue" | "stop",
  { threads = usableThreads(), signal, newThread = () => new SimThread() }: PoolOptions = {},
): Promise<void> {
  const queue = seeds[Symbol.iterator]();
  const stopper = new AbortController();
  const stopped = AbortSignal.any([stopper.signal, ...(signal === undefined ? [] : [signal])]);
  setMaxListeners(threads, stopped);
  const errors: unknown[] = [];
  const work = async (thread: SimThread): Promise<void> => {
    try {
      for (let next = queue.next(); next.done !== true && !stopped.aborted; next = queue.next()) {
        const request = { kind: "simulate", seed: next.value, edit: NO_EDIT, mutant, isTraced: false } as const;
        const { result } = await thread.run(request);
        if (!stopped.aborted && onResult(result) === "stop") stopper.abort();
      }
    } catch (error) {
      // A stop ends the other threads in the middle of their seeds.
      if (!stopped.aborted) errors.push(error);
      stopper.abort();
    }
  };
  await Promise.all(Array.from({ length: threads }, () => withThread(stopped, work, newThread())));
  if (errors.length > 0) throw errors[0];
}
