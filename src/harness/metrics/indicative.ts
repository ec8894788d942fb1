import type { Samples } from "../model/samples.ts";

/** The start lag above which latencies say more about this machine than about the store (a tenth of the p99 would hide in it). */
const LAG_MAX_NS = 2e6;

/** Whether the machine was too busy for exact latencies: the load itself was late. */
export function isIndicativeOnly({ startLag }: Pick<Samples, "startLag">): boolean {
  return startLag.p99Ns !== null && startLag.p99Ns > LAG_MAX_NS;
}
