/** Decides when each group of test files gets a process. */
import { setTimeout as delay } from "node:timers/promises";
import { FileProcess, type Launch } from "./file-process.ts";
import { IDLE_WINDOW_MS, watchCores } from "./idle-cores.ts";
import type { Summary } from "./summary.ts";

/** Files that run in one process. */
export interface Group {
  readonly files: readonly string[];
  readonly launch: Launch;
}

export interface Limits {
  /** How many processes run at once. */
  readonly concurrency: number;
  /** Up to how many are added, one by one, while the running ones leave the cores idle. */
  readonly idleConcurrency: number;
}

/** Runs each group of files in one process. If that dies, its current file fails and a new process runs the rest. */
export async function runGroups(groups: readonly Group[], limits: Limits, summary: Summary): Promise<void> {
  const waiting = [...groups];
  const running = new Set<Promise<void>>();
  const startUpTo = (limit: number): void => {
    while (running.size < limit && waiting[0]?.launch.signal.aborted === false) {
      const { files, launch } = waiting.shift()!;
      const run = new FileProcess(files, launch, summary).run().then((unreached) => {
        if (unreached.length > 0) waiting.unshift({ files: unreached, launch });
        running.delete(run);
      });
      running.add(run);
    }
  };
  startUpTo(limits.concurrency);
  while (running.size > 0) {
    const wereIdle = watchCores();
    const hasRoom = await Promise.race([...running, delay(IDLE_WINDOW_MS, null, { ref: false }).then(wereIdle)]);
    startUpTo(hasRoom ? Math.min(running.size + 1, limits.idleConcurrency) : limits.concurrency);
  }
}
