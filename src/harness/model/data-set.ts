/** The size of a plan's data set, and whether a run has preloaded it. */
import type { RunEvent } from "./events.ts";
import type { KeySpace } from "./plan.ts";

export const DEFAULT_PER_RANGE = 1000;
/** Up to this many keys are written and read one by one, so that a finding names every wrong key and its write. */
const UNBATCHED_KEYS_MAX = 10_000;
/** The rates that time estimates assume for a preload. */
const PRELOADED_PER_SECOND = { keys: 1000, batchedKeys: 10_000, bytes: 10_000_000 } as const;

/** Whether the data set is preloaded, and so large that the preload and the final reads take many keys at once. */
export function isBatched({ preload, count }: Pick<KeySpace, "preload" | "count">): boolean {
  return preload === true && count > UNBATCHED_KEYS_MAX;
}

/** The number of keys that a `range` covers. */
export function keysPerRange({ count, perRange = DEFAULT_PER_RANGE }: Pick<KeySpace, "count" | "perRange">): number {
  return Math.min(count, perRange);
}

/** The mean size of a value, in bytes. */
export function meanValueBytes({ valueBytes }: Pick<KeySpace, "valueBytes">): number {
  if (typeof valueBytes === "number") return valueBytes;
  const weighted = Object.entries(valueBytes).reduce((sum, [size, weight]) => sum + Number(size) * weight, 0);
  return weighted / Object.values(valueBytes).reduce((sum, weight) => sum + weight, 0);
}

/** The size of the largest value, in bytes. */
export function maxValueBytes({ valueBytes }: Pick<KeySpace, "valueBytes">): number {
  return typeof valueBytes === "number" ? valueBytes : Math.max(...Object.keys(valueBytes).map(Number));
}

/** How many values fit in `bytes` on average, from 1 to `max`. */
export function valuesIn(bytes: number, keys: Pick<KeySpace, "valueBytes">, max: number): number {
  return Math.max(1, Math.min(max, Math.floor(bytes / meanValueBytes(keys))));
}

/** An estimate of the preload's duration in milliseconds, for time budgets. It is 0 without a preload. */
export function preloadMs(keys: Pick<KeySpace, "preload" | "count" | "valueBytes">): number {
  if (keys.preload !== true) return 0;
  const keysPerSecond = isBatched(keys) ? PRELOADED_PER_SECOND.batchedKeys : PRELOADED_PER_SECOND.keys;
  return Math.ceil((1000 * keys.count) / valuesIn(PRELOADED_PER_SECOND.bytes, keys, keysPerSecond));
}

/** Whether the run gave up on its preload, and therefore ran no phase. */
export function hasFailedPreload(events: readonly RunEvent[]): boolean {
  return events.some((event) => event.kind === "preloaded" && event.failure !== undefined);
}
