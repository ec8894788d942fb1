/** Data helpers that the charts of several reports share. */
import { OPERATIONS } from "../../model/operations.ts";
import type { Distribution } from "../../model/samples.ts";

/** The complementary CDF: for each bucket edge, the fraction of operations at or above it. */
export function slowerThan(one: Distribution): { class: string; ms: number; share: number }[] {
  const total = one.counts.reduce((sum, count) => sum + count, 0);
  let left = total;
  return one.counts.flatMap((count, i) => {
    if (count === 0) return [];
    const share = left / total;
    left -= count;
    return [{ class: OPERATIONS[one.class].label, ms: Math.max((one.edgesNs[i] as number) / 1e6, 0.001), share }];
  });
}
