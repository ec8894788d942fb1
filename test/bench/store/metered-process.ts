/** Reads a child process's use of resources from /proc, and from the event meter if it has preloaded that. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import type { Counting, EventCounts } from "./event-meter.ts";

export const EVENT_METER: string = new URL("./event-meter.js", import.meta.url).href;

/** Totals since the start, over the threads that are still alive. */
export interface KernelCounts {
  readonly cpuMicros: number;
  /** How often a thread went to sleep, which is how often one had to be woken. */
  readonly wakeUps: number;
  /** System calls that read or write. The waits, and the futexes between threads, are not among them. */
  readonly readsAndWrites: number;
}

export function kernelCounts({ pid }: ChildProcess): KernelCounts {
  const field = (file: string, pattern: RegExp): number =>
    Number(pattern.exec(readFileSync(`/proc/${pid}/${file}`, "utf8"))?.[1]);
  const overThreads = (file: string, pattern: RegExp): number =>
    readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + field(`task/${thread}/${file}`, pattern), 0);
  return {
    cpuMicros: overThreads("schedstat", /^(\d+)/) / 1000,
    wakeUps: overThreads("status", /^voluntary_ctxt_switches:\s+(\d+)/m),
    readsAndWrites: field("io", /^syscr: (\d+)/m) + field("io", /^syscw: (\d+)/m),
  };
}

/** Starts the event meter of `child`. The returned function stops it. */
export function countEvents(child: ChildProcess, counting: Counting): () => Promise<EventCounts> {
  child.send(counting);
  return async () => {
    const reply = once(child, "message");
    child.send("counts");
    return (await reply)[0] as EventCounts;
  };
}
