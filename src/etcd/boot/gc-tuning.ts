/**
 * Tunes V8's garbage collector for short pauses.
 *
 * V8's compilers keep their default thresholds, because a server is warm for most of its life. Among the followers of
 * one cluster on Node 24, `--invocation-count-for-turbofan=30000` saves 16 % of the CPU in the first seconds, but costs
 * 13 % more after a minute. A value of 1,000 saves 4 % then, but needs up to 40 MiB more. `--no-maglev` saves nothing.
 */
import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

/** The young generation doubles until one semi-space holds more than this, so it ends at 8 MiB. */
const GROWS_UP_TO_BYTES = 6 * 1024 ** 2;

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

function semiSpaceBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  return young === undefined ? Number.POSITIVE_INFINITY : young.space_used_size + young.space_available_size;
}
