/** The median, for every part of the harness. */
import { assert } from "../../base/assert.ts";

/** The middle value, or the mean of the two middle values. `values` must not be empty, and is left unchanged. */
export function median(values: ArrayLike<number>): number {
  assert(values.length > 0, "a median needs at least one value");
  const sorted = Float64Array.from(values).sort();
  return ((sorted[(sorted.length - 1) >> 1] as number) + (sorted[sorted.length >> 1] as number)) / 2;
}
