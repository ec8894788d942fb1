/** The size of a plan's data set, and whether a run has preloaded it. */
import { sum } from "../../base/sum.ts";
import type { RunEvent } from "./events.ts";
import type { KeySpace } from "./plan.ts";

/** The rate that time estimates assume for a preload. Three members that share two cores are about this fast. */
const PRELOADED_PER_SECOND = 2000;

/** The mean size of a value, in bytes. */
export function meanValueBytes({ valueBytes }: Pick<KeySpace, "valueBytes">): number {
  if (typeof valueBytes === "number") return valueBytes;
  const weighted = Object.entries(valueBytes).map(([size, weight]) => Number(size) * weight);
  return sum(weighted) / sum(Object.values(valueBytes));
}

/** How many values fit in `bytes` on average, from 1 to `max`. */
export function valuesIn(bytes: number, keys: Pick<KeySpace, "valueBytes">, max: number): number {
  return Math.max(1, Math.min(max, Math.floor(bytes / meanValueBytes(keys))));
}

/** An estimate of the preload's duration in milliseconds, for time budgets. It is 0 without a preload. */
export function preloadMs({ preload, count }: KeySpace): number {
  return preload === true ? Math.ceil((1000 * count) / PRELOADED_PER_SECOND) : 0;
}

/** Whether the run gave up on its preload, and therefore ran no phase. */
export function hasFailedPreload(events: readonly RunEvent[]): boolean {
  return events.some((event) => event.kind === "preloaded" && event.failure !== undefined);
}
