/**
 * Tunes V8's garbage collector for short pauses, and for few major collections under large requests.
 *
 * V8's compilers keep their default thresholds, because a server is warm for most of its life. Among the followers of
 * one cluster on Node 24, `--invocation-count-for-turbofan=30000` saves 16 % of the CPU in the first seconds, but costs
 * 13 % more after a minute. A value of 1,000 saves 4 % then, but needs up to 40 MiB more. `--no-maglev` saves nothing.
 */
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { countBuffersApartFromHeap } from "../../env/node/buffer-accounting.ts";

/** The young generation doubles until one semi-space holds more than this, so it ends at 8 MiB. */
const GROWS_UP_TO_BYTES = 6 * 1024 ** 2;
/** The growth of buffers at which V8 starts a major collection, whatever the heap's limit. */
const BUFFER_GROWTH_BYTES = 64 * 1024 ** 2;
/** Major collections that start less than this apart are frequent. */
const FREQUENT_MS = 1000;

/**
 * Call before serving. A scavenge pauses the program while it copies the surviving young objects, and written data
 * survives for a while: 20 ms or more at V8's default limit of 16 MiB. That limit can only be set when Node starts, so
 * growth is switched on and off after collections instead. V8 also shrinks the young generation of an idle process.
 *
 * Parallel scavenging is disabled, because on a busy machine a helper thread may wait long for a core. V8 14 (Node 26)
 * may still hand a whole scavenge to one helper thread and wait for it, and has no flag to prevent that.
 */
export function keepCollectionsShort(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
  setFlagsFromString("--no-parallel-scavenge");
  let mayGrow = false;
  // The observer lasts as long as the process, and does not keep it alive.
  new PerformanceObserver(() => {
    if (mayGrow === semiSpaceBytes() <= GROWS_UP_TO_BYTES) return;
    mayGrow = !mayGrow;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }).observe({ entryTypes: ["gc"] });
}

/**
 * Call before serving. Counting buffers apart is enough for the short-lived ones of lists. But the Raft log keeps those
 * of writes, and V8 gives a small heap with many buffers little room to grow: under puts of 100 kB, collections still
 * take a fifth of the CPU. So while they are frequent, `heapGrowingPercent` sets the limit, which halves that share.
 */
export function keepMajorCollectionsRare(frequentMs: number = FREQUENT_MS): void {
  countBuffersApartFromHeap();
  let lastMs = Number.NEGATIVE_INFINITY;
  let percent = 0;
  new PerformanceObserver((list) => {
    for (const { startTime } of list.getEntries().filter(isMajor)) {
      const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
      const wanted = heapGrowingPercent({ isFrequent: startTime - lastMs < frequentMs, heapBytes, bufferBytes });
      lastMs = startTime;
      if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`);
      percent = wanted;
    }
  }).observe({ entryTypes: ["gc"] });
}

/** The state after a major collection. */
export interface Collected {
  readonly isFrequent: boolean;
  readonly heapBytes: number;
  readonly bufferBytes: number;
}

/**
 * How much the heap may grow until the next major collection, or 0 to let V8 decide. That admits `BUFFER_GROWTH_BYTES`
 * of garbage, no more than the buffers that the member holds anyway. V8 applies it at the next collection, so a heap
 * that has grown by then gets more room in proportion, once.
 */
export function heapGrowingPercent({ isFrequent, heapBytes, bufferBytes }: Collected): number {
  const isMostlyBuffers = bufferBytes >= BUFFER_GROWTH_BYTES && heapBytes <= BUFFER_GROWTH_BYTES / 2;
  return isMostlyBuffers && isFrequent ? Math.floor((100 * BUFFER_GROWTH_BYTES) / heapBytes) : 0;
}

function isMajor(entry: PerformanceEntry): boolean {
  const { detail } = entry as PerformanceEntry & { readonly detail: { readonly kind: number } };
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR;
}

function semiSpaceBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  return young === undefined ? Number.POSITIVE_INFINITY : young.space_used_size + young.space_available_size;
}
