/** Runs seeds on a pool of worker threads. */
import { Worker } from "node:worker_threads";
import { usableThreads } from "../../harness/host/cpu-limits.ts";
import type { SeedResult } from "../../sim/model.ts";
import type { SimWork } from "./work.ts";

/**
 * The size of V8's young generation in each worker. Holding most of a seed's short-lived objects saves about 5% of the
 * run time.
 */
const YOUNG_MB = 64;

/**
 * Simulates the seeds, by default with one thread per usable core. `onResult` gets each result as it arrives and may
 * stop the run. Rejects if a thread dies, which is a bug in the simulator.
 */
export async function simulateAll(
  seeds: Iterable<number>,
  work: SimWork,
  onResult: (result: SeedResult) => "continue" | "stop",
  threads: number = usableThreads(),
): Promise<void> {
  const next = seeds[Symbol.iterator]();
  let isStopped = false;
  const runOne = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(new URL("./worker.js", import.meta.url), {
        workerData: work,
        resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
      });
      const feed = (): void => {
        const { value, done } = next.next();
        if (done === true || isStopped) void worker.terminate().then(() => resolve());
        else worker.postMessage(value);
      };
      worker.on("message", (result: SeedResult) => {
        if (!isStopped) isStopped = onResult(result) === "stop";
        feed();
      });
      worker.on("error", reject);
      feed();
    });
  await Promise.all(Array.from({ length: threads }, runOne));
}
