/** Decides how the cost of a case grows from its small input to its large one. */

export const FACTOR = 10;
/** Sorting, caches and the garbage collector can take sound work somewhat over `FACTOR`. Quadratic work is near 100. */
export const GROWTH_MAX = 2 * FACTOR;
/** Two measurements of the same work differ by about this much. */
const NOISE = { seconds: 0.02, share: 0.1 };

export interface Growth {
  /** The ratio of the two costs, each without the fixed cost. Null if the work of both is lost in the noise. */
  readonly ratio: number | null;
  /** Whether the work of the small input is lost in the noise, so that the true ratio is higher. */
  readonly isLowerBound: boolean;
  /** The ratio if the noise has made the small input look cheap. Only this one marks or fails a case. */
  readonly atLeast: number;
}

/** The arguments are CPU times in seconds. */
export function growthOf(fixed: number, small: number, large: number): Growth {
  const noise = NOISE.seconds + NOISE.share * fixed;
  const [smallWork, largeWork] = [Math.max(0, small - fixed), large - fixed];
  return {
    ratio: largeWork < noise ? null : largeWork / Math.max(smallWork, noise),
    isLowerBound: smallWork < noise,
    atLeast: largeWork / (smallWork + noise),
  };
}
