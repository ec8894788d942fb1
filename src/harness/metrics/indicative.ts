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

/**
 * The factor by which the host was busier during one run than during the other, going by the load generator's
 * scheduling delay. It is 1 if neither run is indicative only.
 */
export function busyHostRatio(a: Pick<Samples, "startLag">, b: Pick<Samples, "startLag">): number {
  const ratios = (["p50Ns", "p99Ns"] as const).map((field) => {
    const lags = [a, b].map(({ startLag }) => Math.max(LAG_MAX_NS, startLag[field] ?? 0));
    return Math.max(...lags) / Math.min(...lags);
  });
  return Math.max(...ratios);
}
