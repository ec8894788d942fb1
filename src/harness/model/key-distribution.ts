/** How unevenly each distribution spreads the operations over the keys. */
import type { KeySpace } from "./plan.ts";

/** YCSB's Zipfian exponent (Cooper et al., SoCC 2010). */
export const ZIPF_EXPONENT = 0.99;
/** The defaults of YCSB's hotspot distribution. */
export const HOT_KEYS_SHARE = 0.2;
export const HOT_OPERATIONS_SHARE = 0.8;

/** The approximate share of the operations that go to the upper half of the keys. */
export function upperHalfShare({ count, distribution }: KeySpace): number {
  if (distribution === "hot") return (0.5 * (1 - HOT_OPERATIONS_SHARE)) / (1 - HOT_KEYS_SHARE);
  if (distribution !== "zipfian") return 0.5;
  // An integral stands in for the sum of the weights, which may have millions of terms.
  const weightBelow = (key: number): number => (key + 0.5) ** (1 - ZIPF_EXPONENT) - 0.5 ** (1 - ZIPF_EXPONENT);
  return 1 - weightBelow(count >> 1) / weightBelow(count);
}
