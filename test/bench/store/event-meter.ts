/**
 * Counts what the event loop does in a process that preloads this module (`node --import`). The IPC message
 * "count-allocations" or "count-callbacks" starts counting, and "counts" ends it and is answered with `EventCounts`.
 * The two are separate, because the hooks that count callbacks allocate.
 */
import { createHook } from "node:async_hooks";
import { GCProfiler, getHeapStatistics, promiseHooks } from "node:v8";

export type EventCount = "loopPasses" | "timers" | "immediates" | "ticks" | "promiseJobs" | "allocatedBytes";
export type EventCounts = Partial<Record<EventCount, number>>;
export type Counting = "count-allocations" | "count-callbacks";

const CALLBACKS: Readonly<Record<string, EventCount>> = {
  Timeout: "timers",
  Immediate: "immediates",
  TickObject: "ticks",
};

/** Counts bytes on V8's heap, which excludes the contents of large buffers. */
function countAllocations(): () => EventCounts {
  const profiler = new GCProfiler();
  const [usedBefore, passesBefore] = [getHeapStatistics().used_heap_size, loopPasses()];
  profiler.start();
  return () => {
    let allocatedBytes = getHeapStatistics().used_heap_size - usedBefore;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      allocatedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return { allocatedBytes, loopPasses: loopPasses() - passesBefore };
  };
}

function loopPasses(): number {
  return performance.nodeTiming.uvMetricsInfo.loopCount;
}

function countCallbacks(): () => EventCounts {
  const counts: EventCounts = { timers: 0, immediates: 0, ticks: 0, promiseJobs: 0 };
  const add = (name: EventCount | undefined): void => {
    if (name !== undefined) counts[name] = (counts[name] ?? 0) + 1;
  };
  const hook = createHook({ init: (_, type) => add(CALLBACKS[type]) }).enable();
  const stopPromises = promiseHooks.onBefore(() => add("promiseJobs"));
  return () => {
    hook.disable();
    stopPromises();
    return counts;
  };
}

let stop = (): EventCounts => ({});
process.on("message", (message) => {
  if (message === "count-allocations") stop = countAllocations();
  else if (message === "count-callbacks") stop = countCallbacks();
  else if (message === "counts") process.send?.(stop());
});
process.channel?.unref();
