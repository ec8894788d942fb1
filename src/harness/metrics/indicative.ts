/** Detects runs whose latencies are unreliable because the host was noisy. */
import type { Samples } from "../model/samples.ts";

/**
 * The p99 scheduling delay above which latencies reflect the host more than the store: it could hide a 10% change of
 * the p99.
 */
const LAG_MAX_NS = 2e6;

/** Whether the load generator started requests too late for exact latencies. */
export function isIndicativeOnly({ startLag }: Pick<Samples, "startLag">): boolean {
  return startLag.p99Ns !== null && startLag.p99Ns > LAG_MAX_NS;
}

/** How much busier the host was during one run than during another, going by the load generator's scheduling delay. */
export interface BusyHost {
  /** At least 1. Delays that are too short to affect latencies count as equal. */
  readonly ratio: number;
  /** The percentile that gives the ratio, and its value in each run. */
  readonly percentile: "p50" | "p99";
  readonly lagsNs: readonly [number, number];
}

/** Compares the percentile that differs most, of those that both runs have. Null if they share none. */
export function busyHost(a: Pick<Samples, "startLag">, b: Pick<Samples, "startLag">): BusyHost | null {
  const compared = (["p99", "p50"] as const).flatMap((percentile): BusyHost[] => {
    const [inA, inB] = [a.startLag[`${percentile}Ns`], b.startLag[`${percentile}Ns`]];
    if (inA === null || inB === null) return [];
    const ratio = Math.max(LAG_MAX_NS, inA, inB) / Math.max(LAG_MAX_NS, Math.min(inA, inB));
    return [{ ratio, percentile, lagsNs: [inA, inB] }];
  });
  return compared.sort((x, y) => y.ratio - x.ratio)[0] ?? null;
}
