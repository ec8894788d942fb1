/** Data helpers that the charts of several reports share. */
import { sum } from "../../../base/sum.ts";
import type { Distribution } from "../../model/samples.ts";

/** A logarithmic axis has no place for 0. */
const LATENCY_MIN_NS = 1000;

/** The points of the complementary CDF: each bucket edge, and the share of operations at or above it. */
export function slowerThan(one: Distribution): (readonly [ns: number, share: number])[] {
  const total = sum(one.counts);
  let left = total;
  return one.counts.flatMap((count, i) => {
    if (count === 0) return [];
    const share = left / total;
    left -= count;
    return [[Math.round(Math.max(one.edgesNs[i] as number, LATENCY_MIN_NS)), Number(share.toPrecision(3))] as const];
  });
}
