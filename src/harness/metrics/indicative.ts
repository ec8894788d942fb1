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
