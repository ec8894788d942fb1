/** Decides when each group of test files gets a process. */
import { setTimeout as delay } from "node:timers/promises";
import { FileProcess, type Launch } from "./file-process.ts";
import { IDLE_WINDOW_MS, watchCores } from "./idle-cores.ts";
import type { Summary } from "./summary.ts";

export interface Schedule extends Launch {
  /** How many processes run at once. */
  readonly concurrency: number;
  /** Up to how many are added, one by one, while the running ones leave the cores idle. */
  readonly idleConcurrency: number;
}

/** Runs each group of files in one process. If that dies, its current file fails and a new process runs the rest. */
export async function runGroups(groups: readonly (readonly string[])[], launch: Schedule, summary: Summary) {
  const waiting = [...groups];
  const running = new Set<Promise<void>>();
  const startUpTo = (limit: number): void => {
    while (running.size < limit && waiting.length > 0 && !launch.signal.aborted) {
      const run = new FileProcess(waiting.shift()!, launch, summary).run().then((unreached) => {
        if (unreached.length > 0) waiting.unshift(unreached);
        running.delete(run);
      });
      running.add(run);
    }
  };
  startUpTo(launch.concurrency);
  while (running.size > 0) {
    const wereIdle = watchCores();
    const hasRoom = await Promise.race([...running, delay(IDLE_WINDOW_MS, null, { ref: false }).then(wereIdle)]);
    startUpTo(hasRoom ? Math.min(running.size + 1, launch.idleConcurrency) : launch.concurrency);
  }
}
